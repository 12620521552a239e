// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { runSqlAsRoot } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import {
  expectEqualChecksums,
  ensureGaleraCluster,
  getGaleraAgentMessage,
  getMemberChecksum,
  scaleToGaleraCluster,
  galeraNamespace,
  waitForGaleraAgentStatus,
  runWithWriteLoad,
  applyMariaDB,
} from '../support/galera.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { deleteMemberVolumes, waitForReadyMembers, withBlockedMembers } from '../support/cluster-members.ts';

useDeploymentFixture([galeraNamespace], ensureGaleraCluster);

const scale = (replicas: number) => applyMariaDB({ galeraEnabled: true, replicas, spread: 'Preferred' });
const deleteClaim = (member: string) => kubectl(['delete', '-n', galeraNamespace, `pvc/data-${member}`]);
const annotate = (text: string) =>
  kubectl(['annotate', '-n', galeraNamespace, '--overwrite', 'mariadb/m', `openstack.k8s.io/${text}`]);
const getField = (object: string, path: string) =>
  kubectl(['get', '-n', galeraNamespace, object, '-o', `jsonpath={${path}}`]);
const signalFirstMember = (signal: string, ...selector: string[]) =>
  kubectl(['exec', '-n', galeraNamespace, 'm-0', '--', 'pkill', signal, ...selector]);
const clusterUuid = async (member: string): Promise<string> =>
  (await runSqlAsRoot(galeraNamespace, member, "SHOW STATUS LIKE 'wsrep_cluster_state_uuid'")).trim().split('\t')[1] ??
  '';

async function getStatus(): Promise<{ dataID?: string; cause?: { reason: string } }> {
  return (await getObject(galeraNamespace, 'mariadb', 'm'))?.['status'] as object;
}

/** Returns true if the agent of a member currently reports the message constant `status`. */
async function hasAgentStatus(member: string, status: string): Promise<boolean> {
  const read = ['exec', '-n', galeraNamespace, member, '--', 'cat', '/run/mysqld/state'];
  return (await kubectl(read).catch(() => '')).includes(getGaleraAgentMessage(status));
}

async function stopAllMembers(): Promise<void> {
  await scale(0);
  const pods = () => listObjects(galeraNamespace, 'pods', '-l', 'app.kubernetes.io/component=server');
  await waitFor('all members to stop', 120, async () => (await pods()).length === 0);
}

/**
 * Scales the Galera cluster to one member and then to three. Asserts that the rows on each member have the checksum
 * `expected`.
 */
async function restartWithOneMember(expected: string): Promise<void> {
  await scale(1);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  expect(await getMemberChecksum('m-0')).toBe(expected);
  await scaleToGaleraCluster();
  await expectEqualChecksums();
  expect(await getMemberChecksum('m-2')).toBe(expected);
}

it('keeps the newest rows when it is scaled 3, 0, 1 and member 0 is out of date', async () => {
  const outdated = await getMemberChecksum('m-0');
  // Keep Galera member 0 down. Suspend its agent first, so that the agent cannot restart MariaDB, and then kill
  // MariaDB. The container restarts only after its liveness probe has failed for 100 s.
  await signalFirstMember('-STOP', '-x', 'python3');
  await signalFirstMember('-KILL', '-x', 'mariadbd');
  await waitFor('a write without member 0', 60, () =>
    runSqlAsRoot(galeraNamespace, 'm-1', 'INSERT INTO written.rows (worker, number) VALUES (9, 9)').then(
      () => true,
      () => false,
    ),
  );
  const expected = await getMemberChecksum('m-1');
  expect(expected).not.toBe(outdated);
  await scale(0);
  await kubectl([
    'wait',
    '-n',
    galeraNamespace,
    'statefulset/m',
    '--for=jsonpath={.spec.replicas}=0',
    kubectlTimeoutFlag(60),
  ]);
  await kubectl(['delete', '-n', galeraNamespace, 'pod/m-0', '--grace-period=1', '--ignore-not-found']);
  await stopAllMembers();
  await restartWithOneMember(expected);
});

it('keeps all rows when it is scaled 3, 0, 1 and member 0 has lost its volume', async () => {
  const [expected, { dataID }] = [await getMemberChecksum('m-1'), await getStatus()];
  await stopAllMembers();
  await deleteClaim('m-0');
  await restartWithOneMember(expected);
  expect(await getStatus()).toMatchObject({ dataID });
});

it('waits for the newer members if the volume of one member is an older snapshot', async () => {
  await scale(1);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  await stopAllMembers();
  const volume = await getField(`pv/${await getField('pvc/data-m-0', '.spec.volumeName')}`, '.spec.local.path');
  const snapshot = mkdtempSync(join(tmpdir(), 'snapshot-'));
  onTestFinished(() => rmSync(snapshot, { recursive: true }));
  execFileSync('cp', ['--archive', join(volume, 'data'), snapshot]);
  expect(readFileSync(join(snapshot, 'data/grastate.dat'), 'utf8')).toContain('safe_to_bootstrap: 1');
  await scaleToGaleraCluster();
  await runWithWriteLoad();
  const expected = await getMemberChecksum('m-1');
  await stopAllMembers();
  rmSync(join(volume, 'data'), { recursive: true });
  execFileSync('cp', ['--archive', join(snapshot, 'data'), volume]);

  await withBlockedMembers(galeraNamespace, ['m-1', 'm-2'], async () => {
    await scale(3);
    await waitFor('member 0 to wait', 120, () => hasAgentStatus('m-0', 'MEMBER_MISSING'), 1000);
    // Outlast the longest timeout of the agent, which is two minutes.
    await pause(130_000);
    expect(await hasAgentStatus('m-0', 'MEMBER_MISSING')).toBe(true);
  });
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  await expectEqualChecksums();
  expect(await getMemberChecksum('m-0')).toBe(expected);
});

it('serves no client from an outdated member until its data is accepted', async () => {
  const outdated = await getMemberChecksum('m-2');
  await withBlockedMembers(galeraNamespace, ['m-2'], async () => {
    await kubectl(['delete', '-n', galeraNamespace, 'pod/m-2']);
    await runWithWriteLoad();
    const isListed = async () => atob(await getField('secret/m-members', '.data.outdated')) === 'm-2';
    await waitFor('member 2 to be listed as outdated', 180, isListed, 2000);
    // The members must not depend on a quick reaction of the operator.
    await annotate('paused=true');
    await waitFor('the pause', 30, async () => (await getField('mariadb/m', '.status.state')) === 'Paused');
    await deleteMemberVolumes(galeraNamespace, 'm-0', 'm-1');
  });
  await waitFor('member 2 to refuse the start', 120, () => hasAgentStatus('m-2', 'ONLY_OUTDATED'), 1000);
  await annotate('paused-');

  const isRunning = async () => (await getField('statefulset/m', '.status.readyReplicas')) === '3';
  await waitFor('the members to start', 300, isRunning, 1000);
  expect(await getMemberChecksum('m-0')).toBe(outdated);
  expect(await getStatus()).toMatchObject({ cause: { reason: 'DataReplaced' } });
  expect(await listObjects(galeraNamespace, 'pods', '-l', 'app.kubernetes.io/component=proxy')).toEqual([]);

  await annotate(`accept-data=${(await getStatus()).dataID}=restored`);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  await runWithWriteLoad();
  await expectEqualChecksums();
});

it('reports the loss of its only volume, and overwrites the volumes of removed members only on request', async () => {
  const oldCluster = await clusterUuid('m-0');
  await scale(1);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  await stopAllMembers();
  await deleteClaim('m-0');
  await scale(1);
  await waitFor('DataReplaced', 120, async () => (await getStatus()).cause?.reason === 'DataReplaced');
  await annotate(`accept-data=${(await getStatus()).dataID}=empty`);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  await runWithWriteLoad();

  await scale(3);
  for (const member of ['m-1', 'm-2']) {
    await waitFor(`${member} to report the old cluster`, 120, async () =>
      (await kubectl(['logs', '-n', galeraNamespace, member]).catch(() => '')).includes(
        `discard-cluster-data=${oldCluster}`,
      ),
    );
    const state = await kubectl([
      'exec',
      '-n',
      galeraNamespace,
      member,
      '--',
      'cat',
      '/var/lib/mysql/data/grastate.dat',
    ]);
    expect(state).toContain(oldCluster);
  }
  await waitForGaleraAgentStatus('m-', 'OTHER_CLUSTER');
  await annotate(`discard-cluster-data=${oldCluster}`);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  expect(await clusterUuid('m-2')).not.toBe(oldCluster);
  await expectEqualChecksums();
});
