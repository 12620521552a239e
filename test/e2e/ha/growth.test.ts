import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator } from '../support/cloud.ts';
import { list } from '../support/kubectl.ts';
import { changed, kept, readyAgain, sql, standing } from '../support/life.ts';
import { outages, replies } from '../support/requests.ts';
import { applyControlPlane, cloud } from '../support/whole-cloud.ts';
import { begin, inWords, makeRoom, recovered, seconds, spec, takeDown, tell } from './cloud.ts';

/** A cloud without high availability scales up, down and up again while it serves requests. */

beforeAll(async () => {
  await makeRoom();
  await installOperator();
  await begin(10, spec);
});
afterAll(takeDown);

const highly = { ...spec, availability: 'HA' };

it('becomes highly available by one line', () => change('availability: HA', 3, () => applyControlPlane(highly)));

it('shrinks to one member of each cluster', () =>
  change('3 → 1', 1, () =>
    applyControlPlane({
      ...highly,
      mariadb: { replicas: 1 },
      rabbitmq: { ...spec.rabbitmq, replicas: 1 },
      ovnNetwork: { enableRaftClustering: true, northboundDBReplicas: 1, southboundDBReplicas: 1 },
    }),
  ));

it('grows again, over the volumes of before', () => change('1 → 3', 3, () => applyControlPlane(highly)));

/** No Job runs anew, nothing that was answered is lost, and each of so many members has the same. */
async function change(what: string, members: number, make: () => Promise<unknown>): Promise<void> {
  const before = await standing();
  const start = Date.now();
  await make();
  const ready = await readyAgain(600);
  await recovered(ready);
  const failed = inWords(outages(await replies(cloud, start)), start);
  tell(`${what}: Ready again after ${seconds(start, ready)} s; ${failed || 'no request failed'}`);
  const pods = (await list(cloud, 'pods')).filter(({ metadata }) => /-(mariadb|rabbitmq|db)-\d$/.test(metadata.name));
  expect(pods).toHaveLength(4 * members);
  expect(failed).not.toContain('are gone');
  expect(changed(before.jobs, (await standing()).jobs).filter((job) => job in before.jobs)).toEqual([]);
  for (let member = 0; member < members; member++) expect(await sql(kept, member)).toBe(before.data);
}
