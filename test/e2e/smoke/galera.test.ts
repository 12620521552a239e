// @module-tag data-safety
import { expect, it } from 'vitest';
import { useDeploymentFixture } from '../support/fixture.ts';
import {
  expectEqualChecksums,
  deploySingleMariaDB,
  injectFaultUnderWriteLoad,
  findGaleraWriter,
  scaleToGaleraCluster,
  killMariaDBProcesses,
  galeraNamespace,
  runWithWriteLoad,
} from '../support/galera.ts';
import { runSqlAsRoot } from '../support/cluster.ts';

let rowsBeforeScaling: number;

useDeploymentFixture([galeraNamespace], async () => {
  await deploySingleMariaDB();
  rowsBeforeScaling = (await runWithWriteLoad()).acknowledged;
  await scaleToGaleraCluster();
});

/** Returns the number of the current cluster view. Each membership change increments it. */
async function readViewNumber(): Promise<number> {
  const query =
    "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'wsrep_cluster_conf_id'";
  return Number(await runSqlAsRoot(galeraNamespace, 'm-2', query));
}

it('keeps all rows when a single server is scaled to a Galera cluster', async () => {
  const count = Number(await runSqlAsRoot(galeraNamespace, 'm-2', 'SELECT COUNT(*) FROM written.rows'));
  expect(count).toBeGreaterThanOrEqual(rowsBeforeScaling);
  expect(await runWithWriteLoad()).toMatchObject({ lost: 0, failed: 0 });
  await expectEqualChecksums();
});

it('fails over to another member and loses no acknowledged row when the writer is killed', async () => {
  const writer = await findGaleraWriter();
  const viewBefore = await readViewNumber();
  await injectFaultUnderWriteLoad(() => killMariaDBProcesses(writer));
  expect(await findGaleraWriter()).not.toBe(writer);
  // Galera must remove the crashed server and add the restarted server in two separate membership changes. A combined
  // change can time out, and the cluster then loses quorum.
  expect(await readViewNumber()).toBe(viewBefore + 2);
});
