import { afterAll, beforeAll, it } from 'vitest';
import { kubectl, within } from '../node/kubectl.ts';
import { begin, during, grow, killServers, members, namespace } from '../node/members/galera.ts';

/** What is too long for `test:node`. */

beforeAll(async () => {
  await begin();
  await grow();
});
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

it('has every row that was answered after all servers were killed at once, ten times', async () => {
  for (let time = 1; time <= 10; time++) await during(() => killServers(...members));
});
