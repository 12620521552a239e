import { afterEach, expect, it } from 'vitest';
import {
  capturedStderr,
  capturedStdout,
  cliTestCluster,
  runCliCommand,
  startCliFixture,
} from '../../../../test/support/terminal.ts';
import { conditionOf, isReady, keystoneStack, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import type { ResourceDiagnosis } from '../diagnosis.ts';
import { fetchPodReport } from '../pod-report.ts';
import { Annotation } from '../../../machines/openstack/operator.ts';

afterEach(() => cliTestCluster.world.stop());

const controlPlane = 'OpenStackControlPlane';
const fakeCloud = { release: '2025.2', ovnNetwork: {}, nova: { virtType: 'fake' } };
const keystone = () => cliTestCluster.cr('Keystone', 'keystone');
const waitFor = (condition: () => boolean) => cliTestCluster.waitFor(condition, 600_000);

async function why(resource: string): Promise<ResourceDiagnosis> {
  await runCliCommand('why', resource, '-o', 'json');
  return JSON.parse(capturedStdout) as ResourceDiagnosis;
}

it('reports that an upgrade needs a backup, and does not blame Keystone', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  await cliTestCluster.patch(controlPlane, 'c', { spec: { release: '2026.1', backupBeforeUpgrade: {} } });
  await cliTestCluster.clock.advance(60_000);
  expect(await why('oscp/c')).toMatchObject({
    workflows: [{ name: 'Change', state: 'WaitingForBackup' }],
    root: { kind: controlPlane, reason: 'BackupRequired', needs: 'UserAction' },
    advice: {},
  });
  expect(conditionOf(cliTestCluster.cr(controlPlane, 'c'), 'Stalled')?.status).not.toBe('True');
});

it('reports a crash that happens while an upgrade is refused', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  await cliTestCluster.patch(controlPlane, 'c', { spec: { release: '2026.2' } });
  await cliTestCluster.clock.advance(10_000);
  cliTestCluster.world.faults.inject('pod-crash:c-keystone-api');
  await cliTestCluster.clock.advance(60_000);
  await runCliCommand('why', '-o', 'json');
  expect(JSON.parse(capturedStdout)).toMatchObject({
    items: [{ root: { reason: 'CrashLoopBackOff' } }, { root: { needs: 'UserAction' }, capabilities: [] }],
  });
});

it('does not report a step of the first deployment as the last change', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  cliTestCluster.world.faults.inject('pod-crash:c-keystone-api');
  await cliTestCluster.clock.advance(60_000);
  const { root, changed } = await why('keystone/c-keystone');
  expect([root?.kind, changed]).toEqual(['Pod', undefined]);
});

it('shows the rollback option while an upgrade is blocked', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  expect((await why('oscp/c')).rollback).toBeUndefined();
  cliTestCluster.world.faults.inject('job-fail:c-keystone-db-sync');
  await cliTestCluster.patch(controlPlane, 'c', { spec: { release: '2026.1' } });
  await waitFor(() => cliTestCluster.cr(controlPlane, 'c')?.status?.state === 'Degraded');
  await runCliCommand('why');
  expect(capturedStdout).toMatch(/Rollback: .*"2025\.2"/);
});

it('names the components of a control plane in the output of rotate and pause', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  expect(await runCliCommand('rotate', 'oscp/c', 'admin-password')).toBe(3);
  expect(capturedStderr).toContain(`rotate -n ${namespace} keystone/c-keystone admin-password`);
  for (const command of ['rotate', 'pause']) {
    expect(await runCliCommand(command, 'oscp/c')).toBe(0);
    expect(capturedStdout).toContain('Keystone/c-keystone');
  }
});

it('reports one start time for a crash loop whose reason changes', async () => {
  await startCliFixture(keystoneStack);
  cliTestCluster.world.faults.inject('pod-crash:keystone-api');
  await cliTestCluster.clock.advance(60_000);
  cliTestCluster.world.faults.inject('pod-oom:keystone-api');
  await waitFor(() => keystone()?.status?.cause?.reason === 'OOMKilled');
  const { since = '', root } = await why('keystone/keystone');
  expect(Math.abs(Date.parse(root?.since ?? '') - Date.parse(since))).toBeLessThan(2000);
});

it.each([
  { virtType: 'fake', isAdvised: false },
  { virtType: 'kvm', isAdvised: true },
])('with the $virtType driver, advises privileged Pods for OVN: $isAdvised', async ({ virtType, isAdvised }) => {
  await startCliFixture([[controlPlane, 'c', { ...fakeCloud, nova: { virtType } }]]);
  for (const args of [['why'], ['why', 'oscp/c'], ['status']]) {
    await runCliCommand(...args);
    expect(/c-ovn-controller.*clouds\.allowPrivileged/.test(capturedStdout)).toBe(isAdvised);
  }
});

it.each([
  {
    by: 'a deleted restore',
    annotations: { [Annotation.paused]: 'OpenStackRestore/r' },
    root: { name: 'r', reason: 'RestoreIncomplete' },
  },
  { by: 'a user', annotations: {}, root: { reason: 'Paused' } },
])('does not blame a finished rotation after $by has stopped a service', async ({ annotations, root }) => {
  await startCliFixture(keystoneStack);
  await runCliCommand('rotate', 'keystone/keystone', 'db-password');
  await waitFor(() => !isReady(keystone()));
  await waitFor(() => isReady(keystone()));
  await cliTestCluster.clock.advance(60_000);
  await cliTestCluster.patch('Keystone', 'keystone', {
    metadata: { annotations: { [Annotation.paused]: 'true', ...annotations } },
  });
  await waitFor(() => keystone()?.status?.state === 'Paused');
  const api = { namespace, name: 'keystone-api' };
  await cliTestCluster.admin.mergePatch(Builtin.Deployment, api, { spec: { replicas: 0 } });
  await waitFor(() => !isReady(keystone()));
  const diagnosis = await why('keystone/keystone');
  expect([diagnosis.changed, diagnosis.root]).toMatchObject([undefined, root]);
});

it('does not report a rollout as Degraded because of an old evicted Pod', async () => {
  await startCliFixture(keystoneStack);
  const { admin, clock, world } = cliTestCluster;
  world.faults.inject('pod-evicted:keystone-api');
  await waitFor(() => !isReady(keystone()));
  world.faults.clear('pod-evicted:keystone-api');
  await clock.advance(3_600_000);
  expect(JSON.stringify(world.api.store.list(Builtin.Pod))).toContain('"Evicted"');
  expect.soft(await fetchPodReport(admin, namespace, { kind: 'Deployment', name: 'keystone-api' })).toBeUndefined();

  world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('keystone-api'), { readyAfterMs: 60_000 });
  await cliTestCluster.patch('Keystone', 'keystone', { spec: { replicas: 2 } });
  await clock.advance(30_000);
  expect(await why('keystone/keystone')).toMatchObject({ activity: 'Progressing', root: { reason: 'RollingOut' } });
});

it('reports a rollout as Degraded only if its Pod stays unschedulable', async () => {
  await startCliFixture(keystoneStack);
  const { admin, clock, world } = cliTestCluster;
  await cliTestCluster.patch('Keystone', 'keystone', {
    metadata: { annotations: { [Annotation.skipChecks]: 'scheduling' } },
  });
  for (const { metadata } of world.api.store.list(Builtin.Node))
    await admin.mergePatch(Builtin.Node, { name: metadata.name }, { spec: { unschedulable: true } });
  await cliTestCluster.patch('Keystone', 'keystone', { spec: { podLabels: { team: 'a' } } });
  await waitFor(() => keystone()?.status?.cause?.reason === 'Unschedulable');
  await clock.advance(25_000);
  expect(keystone()?.status).toMatchObject({ state: 'Progressing' });
  await clock.advance(10_000);
  expect(keystone()?.status).toMatchObject({ state: 'Degraded', cause: { reason: 'Unschedulable' } });
});

it('finds the unready Pod of a workload with more than 100 Pods', async () => {
  await startCliFixture(keystoneStack);
  const { admin, world } = cliTestCluster;
  const pod = world.api.store.list(Builtin.Pod).find(({ metadata }) => metadata.name.startsWith('keystone-api'))!;
  const copy = (name: string) => ({ ...pod, metadata: { ...pod.metadata, name, uid: name } });
  world.import(Array.from({ length: 100 }, (_, index) => copy(`ready-${index}`)));
  world.import([{ ...copy('unready'), status: { phase: 'Pending' } }]);
  const report = await fetchPodReport(admin, namespace, { kind: 'Deployment', name: 'keystone-api' });
  expect(report).toMatchObject({ name: 'unready' });
});

it('reports the time at which a crashing container restarts', async () => {
  await startCliFixture(keystoneStack);
  const { admin, clock, world } = cliTestCluster;
  const report = () => fetchPodReport(admin, namespace, { kind: 'Pod', name: 'mariadb-0' });
  world.faults.inject('pod-crash:mariadb-server');
  await clock.advance(200_000);
  const { nextRestartAt = '', restarts = 0 } = (await report()) ?? {};
  await runCliCommand('why');
  expect(capturedStdout).toMatch(new RegExp(`Next restart: +${nextRestartAt.slice(11)} \\(in \\d`));
  await clock.advance(Date.parse(nextRestartAt) - clock.now() - 1000);
  expect(await report()).toMatchObject({ restarts });
  await clock.advance(3000);
  expect(await report()).toMatchObject({ restarts: restarts + 1 });
});

it('names a read-only database and a crashing Glance once each, and gives MariaDB no tick', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  await cliTestCluster.clock.advance(300_000);
  for (const fault of ['database-read-only', 'pod-crash:c-glance-api']) {
    cliTestCluster.world.faults.inject(fault);
    await cliTestCluster.clock.advance(180_000);
  }
  expect(await runCliCommand('why', '-o', 'json')).toBe(2);
  const { items } = JSON.parse(capturedStdout) as { items: ResourceDiagnosis[] };
  expect(items.map(({ kind, problem, changed }) => [kind, problem?.severity, changed])).toEqual([
    ['Glance', 'Stalled', undefined],
    ['MariaDB', 'Blocked', undefined],
  ]);
  expect(await why('oscp/c')).toMatchObject({
    resource: 'Glance/c-glance',
    otherCauses: [{ resource: 'MariaDB/c-mariadb' }],
  });
  expect(await runCliCommand('status', 'mariadb/c-mariadb')).toBe(2);
  await runCliCommand('status');
  expect(capturedStdout).toMatch(/^.* is unavailable\. Missing: Glance, .*API writes\. Found 2 root causes/);
  expect(capturedStdout).toMatch(/^! MariaDB\/c-mariadb .*read-only/m);
});

it('names a service that is scaled to zero, without an error', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  await cliTestCluster.patch(controlPlane, 'c', { spec: { keystone: { replicas: 0 } } });
  await cliTestCluster.clock.advance(600_000);
  expect(await runCliCommand('status')).toBe(0);
  expect(capturedStdout).toMatch(/^.* is unavailable\. Missing: Keystone/);
  expect(capturedStdout).toMatch(/^◷ Keystone\/c-keystone .*zero replicas/m);
  expect(cliTestCluster.cr(controlPlane, 'c')?.status?.problems?.[0]?.reason).toBe('Stopped');
});

it('reports the crash of a paused service as a fault', async () => {
  await startCliFixture([[controlPlane, 'c', fakeCloud]]);
  await runCliCommand('pause', 'keystone/c-keystone');
  await cliTestCluster.clock.advance(10_000);
  expect(await runCliCommand('status')).toBe(0);
  expect(capturedStdout).toMatch(/^Warning: Keystone\/c-keystone: .*paused/m);
  cliTestCluster.world.faults.inject('pod-crash:c-keystone-api');
  await cliTestCluster.clock.advance(120_000);
  expect(await runCliCommand('why', '-o', 'json')).toBe(2);
  expect(JSON.parse(capturedStdout)).toMatchObject({
    items: [{ kind: 'Keystone', health: 'failed', isPaused: true, root: { kind: 'Pod' }, advice: {} }],
  });
});
