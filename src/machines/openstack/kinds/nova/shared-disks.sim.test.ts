// @module-tag data-safety
import { expect, it, onTestFinished } from 'vitest';
import { conditionOf, createTestCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { Annotation, defaultOperatorConfig } from '../../operator.ts';

const storage = { size: '100Gi' };
const [agents, claimName] = [['c-nova-libvirt', 'c-nova-compute'], 'c-nova-instances'];

async function startCloud(settings: object) {
  const labels = {
    'openstack.k8s.io/compute': `${namespace}.c-nova`,
    'openstack.k8s.io/network': `${namespace}.c-ovn`,
  };
  const cluster = await createTestCluster({ nodes: ['a', 'b', 'c'].map((name) => ({ name, labels })) });
  const { admin, clock, get, waitFor, world } = cluster;
  const privileged = { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, privileged);
  await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  onTestFinished(cluster.stop);
  const nova = () => cluster.cr('Nova', 'c-nova');
  const apply = (section: object) =>
    cluster.apply('OpenStackControlPlane', 'c', { ovnNetwork: {}, nova: { virtType: 'qemu', ...section } });
  const mountsClaim = (name: string): boolean => {
    const { volumes = [] } = get(Builtin.DaemonSet, name)?.spec?.template.spec ?? {};
    return volumes.some((each) => each.persistentVolumeClaim?.claimName === claimName);
  };
  const restartCheck = async () => {
    for (const { metadata } of world.api.store.list(Builtin.Pod, namespace))
      if (metadata.name.includes('instances-check'))
        await admin.delete(Builtin.Pod, { namespace, name: metadata.name });
  };
  await apply(settings);
  await waitFor(() => isReady(cluster.cr('OpenStackControlPlane', 'c')));
  return {
    ...cluster,
    apply,
    waitForMounts: (isMounted: boolean) =>
      waitFor(() => isReady(nova()) && agents.every((name) => mountsClaim(name) === isMounted)),
    expectAgentsToStay: async (change: () => Promise<unknown>) => {
      const generations = () => agents.map((name) => get(Builtin.DaemonSet, name)?.metadata.generation);
      const before = generations();
      await change();
      await clock.advanceUntil(() => false, 300_000);
      expect(generations()).toEqual(before);
    },
    waitForReason: async (reason: string) => {
      await waitFor(() => conditionOf(nova(), 'Ready')?.reason === reason);
      return conditionOf(nova(), 'Ready')?.message;
    },
    confirmChange: () => {
      const annotations = { [Annotation.acceptStorageChange]: String(nova()?.metadata.generation) };
      return admin.mergePatch(cluster.typeOf('Nova'), { namespace, name: 'c-nova' }, { metadata: { annotations } });
    },
    /** Makes the check report `code`, and returns the repair. */
    breakCheck: async (code: string, params: object = {}) => {
      const failure = { crash: true, neverReady: true, ...failWith(code, { params }) };
      const undo = world.overridePodBehavior(({ metadata }) => metadata.name.includes('instances-check'), failure);
      await restartCheck();
      return () => (undo(), restartCheck());
    },
  };
}

it('shares one claim between three nodes, and holds its removal', async () => {
  const cloud = await startCloud({ storage });
  await cloud.waitForMounts(true);
  expect(cloud.cr('Nova', 'c-nova')?.['status']).toMatchObject({ computes: '3/3' });
  const claim = cloud.get(Builtin.PersistentVolumeClaim, claimName);
  expect(claim?.spec).toMatchObject({ accessModes: ['ReadWriteMany'], resources: { requests: { storage: '100Gi' } } });

  await cloud.expectAgentsToStay(() => cloud.apply({ storage: { ...storage, storageClassName: 'other' } }));
  await cloud.waitForReason('StorageSettingsChanged');
  await cloud.apply({ storage });
  await cloud.waitForMounts(true);
  await cloud.expectAgentsToStay(() => cloud.apply({}));
  await cloud.waitForReason('StorageChangeUnconfirmed');
  await cloud.confirmChange();
  await cloud.waitForMounts(false);
  expect(cloud.get(Builtin.Deployment, 'c-nova-instances-check')).toBeUndefined();
  expect(cloud.get(Builtin.PersistentVolumeClaim, claimName)?.metadata.uid).toBe(claim?.metadata.uid);
});

it('keeps the local disks until the change is confirmed and the claim has their files', async () => {
  const cloud = await startCloud({});
  const newest = '11111111-2222-4333-8444-555555555555';
  const repair = await cloud.breakCheck('empty', { newest });
  await cloud.expectAgentsToStay(async () => {
    await cloud.apply({ storage });
    await cloud.waitForReason('StorageChangeUnconfirmed');
    await cloud.confirmChange();
    const message = await cloud.waitForReason('StorageEmpty');
    expect(message).toContain(`nova/c-nova ${Annotation.acceptEmptyStorage}=${newest}`);
  });
  await repair();
  await cloud.waitForMounts(true);
});

it('names each problem of the export, and replaces no hypervisor Pod meanwhile', async () => {
  const cloud = await startCloud({ storage });
  const reasons = { stale: 'StorageStale', full: 'StorageFull', storeInUse: 'StoreInUse' };
  for (const [code, reason] of Object.entries(reasons)) {
    const repair = await cloud.breakCheck(code);
    await cloud.waitForReason(reason);
    await repair();
    await cloud.waitForMounts(true);
  }
  const repair = await cloud.breakCheck('unreachable');
  await cloud.waitForReason('StorageUnreachable');
  await cloud.expectAgentsToStay(() => cloud.apply({ storage, nodePriorityClassName: 'system-cluster-critical' }));
  await repair();
  await cloud.waitFor(() =>
    agents.every((name) => JSON.stringify(cloud.get(Builtin.DaemonSet, name)).includes('system-cluster-critical')),
  );
});
