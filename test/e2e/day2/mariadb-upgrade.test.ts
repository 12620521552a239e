// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { runContainerdCli, runSqlAsRoot } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import {
  expectEqualChecksums,
  deploySingleMariaDB,
  getMemberChecksum,
  injectFaultUnderWriteLoad,
  scaleToGaleraCluster,
  galeraMemberPods,
  galeraNamespace,
  runWithWriteLoad,
  applyMariaDB,
} from '../support/galera.ts';
import { waitForReadyMembers } from '../support/cluster-members.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

/** Upgrades Kolla's MariaDB 10.11 to 11.8 under write load, as a single server and as a Galera cluster. */

const image = (version: string): { readonly image: string } => ({
  image: `quay.io/openstack.kolla/mariadb-server:${version}`,
});
const [oldVersion, newVersion] = ['10.11', '11.8'];

beforeAll(async () => {
  execFileSync('bash', ['cluster/images/mariadb.sh'], { stdio: 'inherit' });
  runContainerdCli('images', 'tag', '--force', image('2026.1-ubuntu-noble').image, image(newVersion).image);
  await deploySingleMariaDB(image(oldVersion));
});
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([galeraNamespace])), 120_000);
});
afterAll(() => kubectl(['delete', 'namespace', galeraNamespace, kubectlTimeoutFlag(120)]));

/** Asserts that the server runs this version and that its system tables need no upgrade. */
async function expectVersion(version: string, pod: string): Promise<void> {
  expect(await runSqlAsRoot(galeraNamespace, pod, 'SELECT VERSION()')).toMatch(
    new RegExp(`^${version.replace('.', '\\.')}\\.`),
  );
  await waitFor(`${pod} to need no upgrade`, 120, async () => {
    const checkScript =
      'mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed || echo none';
    return (
      await kubectl(['exec', '-n', galeraNamespace, pod, '-c', 'mariadb', '--', 'sh', '-c', checkScript])
    ).includes('none');
  });
  // The container must have no zombie processes.
  const processes = await kubectl([
    'exec',
    '-n',
    galeraNamespace,
    pod,
    '-c',
    'mariadb',
    '--',
    'ps',
    '-eo',
    'stat,args',
  ]);
  expect(processes).not.toMatch(/^Z/m);
}

it('upgrades a single server automatically', async () => {
  expect(await runWithWriteLoad()).toMatchObject({ lost: 0, failed: 0 });
  await expectVersion(oldVersion, 'm-0');
  await kubectl(recordBackupArgs(galeraNamespace));
  const writeStats = await runWithWriteLoad(async () => {
    await applyMariaDB(image(newVersion));
    await waitFor('the new version', 240, async () =>
      (await runSqlAsRoot(galeraNamespace, 'm-0', 'SELECT VERSION()').catch(() => '')).startsWith(newVersion),
    );
    await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  });
  console.log(`  single server: ${JSON.stringify(writeStats)}`);
  expect(writeStats.lost).toBe(0);
  await expectVersion(newVersion, 'm-0');
});

it('upgrades a Galera cluster one member at a time', async () => {
  await kubectl(['delete', 'namespace', galeraNamespace, kubectlTimeoutFlag(120)]);
  await deploySingleMariaDB(image(oldVersion));
  await scaleToGaleraCluster(image(oldVersion));
  for (const pod of galeraMemberPods) await expectVersion(oldVersion, pod);
  await kubectl(recordBackupArgs(galeraNamespace));
  const { failed } = await injectFaultUnderWriteLoad(() => scaleToGaleraCluster(image(newVersion)));
  console.log(`  Galera cluster: ${failed} failed`);
  for (const pod of galeraMemberPods) await expectVersion(newVersion, pod);
  await expectEqualChecksums();
});

it('does not start the old version on upgraded data when the image is reverted during a stuck rollout', async () => {
  await kubectl(['delete', 'namespace', galeraNamespace, kubectlTimeoutFlag(120)]);
  await deploySingleMariaDB(image(oldVersion));
  await scaleToGaleraCluster(image(oldVersion));
  await runWithWriteLoad();
  const expected = await getMemberChecksum('m-0');
  const setImage = (name: string) =>
    applyMariaDB({ galeraEnabled: true, replicas: 3, spread: 'Preferred', image: name });
  const getCause = async () =>
    ((await getObject(galeraNamespace, 'mariadb', 'm'))?.['status'] as { cause?: { reason: string } } | undefined)
      ?.cause;

  // Stall the rollout after Pod m-2 is upgraded. A named pipe replaces the version file of Pod m-1 and blocks that
  // Pod's start script.
  const versionFile = '/var/lib/mysql/server-version';
  const inMember = (script: string) => kubectl(['exec', '-n', galeraNamespace, 'm-1', '--', 'sh', '-ec', script]);
  await inMember(`rm -f ${versionFile}; mkfifo ${versionFile}`);
  await kubectl(recordBackupArgs(galeraNamespace));
  await setImage(image(newVersion).image);
  await waitFor('m-1 to start with the new image', 240, async () =>
    (await inMember('mariadbd --version').catch(() => '')).includes(`Ver ${newVersion}.`),
  );
  await setImage(image(oldVersion).image);
  await waitFor('IncompatibleRelease', 60, async () => (await getCause())?.reason === 'IncompatibleRelease');
  await expectVersion(newVersion, 'm-2');

  await inMember(`echo ${oldVersion} >${versionFile}`);
  await scaleToGaleraCluster(image(newVersion));
  for (const pod of galeraMemberPods) await expectVersion(newVersion, pod);

  // Attempt a downgrade under the tag `stable`. The operator cannot derive a version from that tag, so the MariaDB Pod
  // itself must refuse to start.
  runContainerdCli('images', 'tag', '--force', image(oldVersion).image, image('stable').image);
  await setImage(image('stable').image);
  await waitFor('m-2 to exit', 120, async () =>
    (await kubectl(['logs', '-n', galeraNamespace, 'm-2']).catch(() => '')).includes('spec.image'),
  );
  await scaleToGaleraCluster(image(newVersion));
  await expectEqualChecksums();
  expect(await getMemberChecksum('m-2')).toBe(expected);
});
