import { expect, it } from 'vitest';
import { useFixture } from '../support/fixture.ts';
import { areEqual, begin, during, findWriter, grow, killServers, namespace, whileWriting } from '../support/galera.ts';
import { rootSql } from '../support/cloud.ts';

let rowsBeforeScaling: number;

useFixture([namespace], async () => {
  await begin();
  rowsBeforeScaling = (await whileWriting()).answered;
  await grow();
});

it('keeps all rows when a single server is scaled to a Galera cluster', async () => {
  const count = Number(await rootSql(namespace, 'm-2', 'SELECT COUNT(*) FROM written.rows'));
  expect(count).toBeGreaterThanOrEqual(rowsBeforeScaling);
  expect(await whileWriting()).toMatchObject({ lost: 0, failed: 0 });
  await areEqual();
});

it('fails over to another member and loses no acknowledged row when the writer is killed', async () => {
  const writer = await findWriter();
  await during(() => killServers(writer));
  expect(await findWriter()).not.toBe(writer);
});
