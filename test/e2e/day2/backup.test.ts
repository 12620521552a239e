// @module-tag data-safety
import { expect, it } from 'vitest';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { runSqlAsRoot } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { deploySingleMariaDB, scaleToGaleraCluster, galeraMemberPods, galeraNamespace } from '../support/galera.ts';
import { readClusterInfo, kubectl } from '../support/kubectl.ts';

useDeploymentFixture([galeraNamespace], () => deploySingleMariaDB());

/** Runs the `mariadb` client in a database Pod, in the way that docs/operate/manual-backup.md describes. */
function runClient(input: string, ...args: string[]): Promise<string> {
  const client = ['mariadb', '--defaults-file=/etc/mariadb/admin.cnf', ...args];
  return kubectl(['exec', '-i', '-n', galeraNamespace, 'm-0', '--', ...client], input);
}

async function expectRestoreToRevertMigration(pods: readonly string[]): Promise<void> {
  const sql = (statements: string): Promise<string> => runSqlAsRoot(galeraNamespace, 'm-0', statements);
  await sql(`CREATE OR REPLACE DATABASE service;
    CREATE TABLE service.older (id INT PRIMARY KEY); INSERT INTO service.older SELECT seq FROM service.seq_1_to_50000;
    CREATE OR REPLACE USER service; GRANT ALL ON service.* TO service;`);
  const describeData = (pod: string): Promise<string> =>
    runSqlAsRoot(
      galeraNamespace,
      pod,
      'SET wsrep_sync_wait = 15; SHOW TABLES IN service; CHECKSUM TABLE service.older; SHOW GRANTS FOR service',
    );
  const before = await describeData('m-0');
  const { code, stdout: dump } = await spawnKubectlPlugin(readClusterInfo().kubeconfig, 'dump', '-n', galeraNamespace)
    .exited;
  expect(code).toBe(0);

  await sql('CREATE TABLE service.newer (id INT PRIMARY KEY); DELETE FROM service.older WHERE id < 10');
  expect(await runClient(`${dump}SELECT 'Restore complete';`, '--skip-column-names')).toBe('Restore complete\n');
  for (const pod of pods) expect(await describeData(pod)).toBe(before);
}

it('a restore removes newer tables and keeps the grants of a single server', () =>
  expectRestoreToRevertMigration(['m-0']));

it('a restore of one database does not drop the others', async () => {
  const sql = (statements: string): Promise<string> => runSqlAsRoot(galeraNamespace, 'm-0', statements);
  const forEachDatabase = (statement: string): string =>
    ['a', 'b', 'c'].map((name) => statement.replaceAll('$', name)).join(';');
  await sql(forEachDatabase('CREATE DATABASE $; CREATE TABLE $.t (id INT PRIMARY KEY); INSERT INTO $.t VALUES (1)'));
  const { stdout: dump } = await spawnKubectlPlugin(readClusterInfo().kubeconfig, 'dump', '-n', galeraNamespace).exited;
  await sql(forEachDatabase('INSERT INTO $.t VALUES (2)'));
  await runClient(dump, '--one-database', 'b');
  expect(await sql(forEachDatabase('SELECT COUNT(*) FROM $.t'))).toBe('2\n1\n2\n');
});

it('a restore removes newer tables from all Galera members', async () => {
  await scaleToGaleraCluster();
  await expectRestoreToRevertMigration(galeraMemberPods);
});
