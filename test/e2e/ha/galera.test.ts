// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { byTier } from '../../support/tier.ts';
import { waitForCondition, runSqlAsRoot } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { applyObject, kubectl, waitFor } from '../support/kubectl.ts';
import {
  expectEqualChecksums,
  ensureGaleraCluster,
  injectFaultUnderWriteLoad,
  findGaleraWriter,
  killMariaDBProcesses,
  galeraMemberPods,
  galeraNamespace,
  waitForGaleraAgentStatus,
} from '../support/galera.ts';
import { runPythonInClientPod, waitForReadyMembers } from '../support/cluster-members.ts';

useDeploymentFixture([galeraNamespace], ensureGaleraCluster);

it('reports an isolated member, the loss of quorum and the missing member, and recovers automatically', async () => {
  const address = await kubectl(['get', 'pod', '-n', galeraNamespace, 'm-0', '-o', 'jsonpath={.status.podIP}']);
  const changeFirewallRule = (operation: '-I' | '-D'): void => {
    for (const direction of ['-s', '-d'])
      execFileSync('iptables', [operation, 'FORWARD', direction, address, '-j', 'DROP']);
  };
  changeFirewallRule('-I');
  try {
    await waitForGaleraAgentStatus('m-0', 'NO_QUORUM');
    await killMariaDBProcesses('m-1', 'm-2');
    await waitForGaleraAgentStatus('m-0', 'MEMBER_MISSING');
  } finally {
    changeFirewallRule('-D');
  }
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  await expectEqualChecksums();
});

it('reports the member that is receiving an SST', async () => {
  await kubectl(['delete', '-n', galeraNamespace, 'pvc/data-m-1', '--wait=false']);
  await kubectl(['delete', '-n', galeraNamespace, 'pod/m-1']);
  // Sends a signal to `socat` to pause or resume Galera's state transfer (SST). An unpaused transfer of a few rows
  // would finish before the test could observe it.
  const signal = (name: string) => kubectl(['exec', '-n', galeraNamespace, 'm-1', '--', 'pkill', name, '-x', 'socat']);
  await waitFor(
    'the SST to start',
    60,
    () =>
      signal('-STOP').then(
        () => true,
        () => false,
      ),
    50,
  );
  await waitForGaleraAgentStatus('m-1', 'RECEIVING_SST');
  await signal('-CONT');
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
});

it('keeps every acknowledged row when all servers are killed simultaneously, several times in a row', async () => {
  for (let attempt = 1; attempt <= byTier({ gate: 3, onDemand: 10 }); attempt++)
    await injectFaultUnderWriteLoad(() => killMariaDBProcesses(...galeraMemberPods));
});

it('rebuilds a member that has lost its volume without a failed write', async () => {
  const { failed } = await injectFaultUnderWriteLoad(async () => {
    await kubectl(['delete', '-n', galeraNamespace, 'pvc/data-m-2', '--wait=false']);
    await kubectl(['delete', '-n', galeraNamespace, 'pod/m-2']);
  });
  expect(failed).toBe(0);
});

it('disconnects an idle client only if its row lock blocks another client', async () => {
  const program = readFileSync(new URL('idle_locks.py', import.meta.url), 'utf8');
  expect(await runPythonInClientPod(galeraNamespace, program)).toEqual({
    blocking: 'disconnected',
    other: 'connected',
  });
});

it('completes the initial schema when the writer is killed during db-sync', async () => {
  const apiVersion = 'openstack.k8s.io/v1alpha1';
  await applyObject({ apiVersion, kind: 'Memcached', metadata: { name: 'memcached', namespace: galeraNamespace } });
  await applyObject({
    apiVersion,
    kind: 'Keystone',
    metadata: { name: 'k', namespace: galeraNamespace },
    spec: { mariadbRef: 'm' },
  });
  const tables = "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'k__keystone'";
  await waitFor(
    'half of the tables',
    120,
    async () => Number(await runSqlAsRoot(galeraNamespace, 'm-1', tables)) > 20,
    50,
  );
  await killMariaDBProcesses(await findGaleraWriter());
  await waitForCondition(galeraNamespace, 'keystone/k', 'Ready', 180);
});
