// @module-tag data-safety
import { describe, expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { conditionOf, createTestCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { Annotation, defaultOperatorConfig } from '../../operator.ts';

const labels = {
  'openstack.k8s.io/compute': `${namespace}.c-nova`,
  'openstack.k8s.io/network': `${namespace}.c-ovn`,
};
const local = { name: 'local', storage: { size: '20Gi' } };
const shared = { name: 'nfs', storage: { size: '50Gi', accessMode: 'ReadWriteMany' } };

/** Starts a cluster with the nodes a, b and c, and labels the `computes`. */
async function startCloud(...computes: string[]) {
  const nodes = ['a', 'b', 'c'].map((name) => ({ name, ...(computes.includes(name) && { labels }) }));
  const cluster = await createTestCluster({ nodes });
  const privileged = { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } };
  await cluster.admin.mergePatch(Builtin.Namespace, { name: namespace }, privileged);
  await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  onTestFinished(cluster.stop);
  const cloud = () => cluster.cr('OpenStackControlPlane', 'c');
  const cinder = () => cluster.cr('Cinder', 'c-cinder');
  const apply = (settings: object, others: object = {}) =>
    cluster.apply('OpenStackControlPlane', 'c', {
      ovnNetwork: {},
      nova: { virtType: 'qemu' },
      cinder: settings,
      ...others,
    });
  const listPods = async (component: string) => {
    const { items } = await cluster.admin.list(Builtin.Pod, { namespace });
    return items.filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/component'] === component);
  };
  return {
    ...cluster,
    apply,
    cinder,
    cloud,
    listPods,
    nodesOf: async (component: string) => (await listPods(component)).map(({ spec }) => spec?.nodeName).sort(),
    deploy: async (settings: object, others?: object) => {
      const { metadata } = await apply(settings, others);
      await cluster.waitFor(
        () => isReady(cloud()) && conditionOf(cloud(), 'Ready')?.observedGeneration === metadata.generation,
      );
    },
    waitForReason: async (reason: string) => {
      await cluster.waitFor(() => conditionOf(cinder(), 'Ready')?.reason === reason);
      return conditionOf(cinder(), 'Ready')?.message;
    },
    annotate: (annotations: object) =>
      cluster.admin.mergePatch(
        cluster.typeOf('Cinder'),
        { namespace, name: 'c-cinder' },
        { metadata: { annotations } },
      ),
  };
}

const problemsOf = (resource: KubeObject | undefined) =>
  (resource?.['status'] as { problems?: { reason: string }[] } | undefined)?.problems?.map(({ reason }) => reason) ??
  [];

describe('A ReadWriteOnce backend', () => {
  it('runs on the compute node without Ceph, and refuses a second node without restarting a Pod', async () => {
    const { admin, cloud, cr, deploy, get, listPods, nodesOf, waitFor, clock } = await startCloud('b');
    await deploy({ backends: [local], backup: { storage: {} }, nodeSelector: { 'kubernetes.io/hostname': 'a' } });
    const components = ['volume-file-local', 'backup', 'compute-node', 'mount-local'];
    for (const component of components) expect(await nodesOf(component), component).toEqual(['b']);
    expect(await nodesOf('ceph-check')).toEqual([]);
    expect(get(Builtin.PersistentVolumeClaim, 'c-cinder-volumes-local')?.spec).toMatchObject({
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '20Gi' } },
    });
    const listUIDs = async () =>
      (await Promise.all(components.map(listPods))).flat().map(({ metadata }) => metadata.uid);
    const before = await listUIDs();

    await admin.mergePatch(Builtin.Node, { name: 'c' }, { metadata: { labels } });
    await waitFor(() => problemsOf(cr('Nova', 'c-nova')).includes('SingleNodeStorage'));
    const later = clock.now() + 900_000;
    await waitFor(() => clock.now() > later);
    expect(await listUIDs()).toEqual(before);
    expect([isReady(cloud()), problemsOf(cloud())]).toEqual([true, expect.arrayContaining(['SingleNodeStorage'])]);
  });

  it('is not added to a cloud with two compute nodes', async () => {
    const { apply, deploy, get, nodesOf, waitForReason } = await startCloud('a', 'b');
    await deploy({ backends: [shared] });
    expect(await nodesOf('mount-nfs')).toEqual(['a', 'b']);
    await apply({ backends: [shared, local] });
    await waitForReason('SingleNodeStorage');
    expect(get(Builtin.PersistentVolumeClaim, 'c-cinder-volumes-local')).toBeUndefined();
    expect(await nodesOf('compute-node')).toEqual(['a', 'b']);
    await deploy({ backends: [shared] });
    expect(await nodesOf('mount-local')).toEqual([]);
  });
});

describe('A backend on a claim', () => {
  it('joins Ceph without restarting the hypervisor Pods, and stays mounted until its removal is confirmed', async () => {
    const { admin, annotate, apply, cinder, cloud, deploy, get, nodesOf, waitFor, waitForReason } =
      await startCloud('a');
    await createCephKeySecrets(admin, namespace);
    const [pool, others] = [{ name: 'ceph', pool: 'volumes' }, { ceph: testCeph }];
    await deploy({ backends: [pool] }, others);
    const generations = () =>
      ['c-nova-libvirt', 'c-nova-compute'].map((name) => get(Builtin.DaemonSet, name)?.metadata.generation);
    const before = generations();
    await deploy({ backends: [pool, shared] }, others);
    await waitFor(() => get(Builtin.DaemonSet, 'c-nova-mount-nfs')?.status?.numberReady === 1);
    expect(generations()).toEqual(before);
    expect(JSON.stringify(get(Builtin.Deployment, 'c-cinder-volume-rbd-ceph'))).not.toContain('persistentVolumeClaim');

    await apply({ backends: [pool] }, others);
    await waitForReason('StorageChangeUnconfirmed');
    expect([await nodesOf('mount-nfs'), (await nodesOf('volume-file-nfs')).length]).toEqual([['a'], 1]);
    await annotate({ [Annotation.acceptStorageChange]: String(cinder()?.metadata.generation) });
    await waitFor(() => isReady(cloud()) && get(Builtin.DaemonSet, 'c-nova-mount-nfs') === undefined);
    expect(get(Builtin.Deployment, 'c-cinder-volume-file-nfs')).toBeUndefined();
    expect(get(Builtin.PersistentVolumeClaim, 'c-cinder-volumes-nfs')).toBeDefined();
  });

  it('names each problem of its check, while the other backend keeps running', async () => {
    const { admin, apply, cinder, deploy, get, listPods, waitFor, waitForReason, world } = await startCloud('a');
    await deploy({ backends: [local, shared] });
    const newest = '11111111-2222-4333-8444-555555555555';
    const reasons = {
      unreachable: 'StorageUnreachable',
      stale: 'StorageStale',
      full: 'StorageFull',
      noPermission: 'StorageNotWritable',
      empty: 'StorageEmpty',
      storeInUse: 'StoreInUse',
    };
    const restart = async () => {
      for (const { metadata } of await listPods('volume-file-nfs'))
        await admin.delete(Builtin.Pod, { namespace, name: metadata.name });
    };
    for (const [code, reason] of Object.entries(reasons)) {
      const failure = { crash: true, neverReady: true, ...failWith(code, { params: { newest } }) };
      const repair = world.overridePodBehavior(({ metadata }) => metadata.name.includes('volume-file-nfs'), failure);
      await restart();
      const message = await waitForReason(reason);
      if (code === 'empty') expect(message).toContain(`${Annotation.acceptEmptyStorage}=${newest}`);
      expect(get(Builtin.Deployment, 'c-cinder-volume-file-local')?.status?.readyReplicas).toBe(1);
      repair();
      await restart();
      await waitFor(() => isReady(cinder()));
    }
    await apply({ backends: [local, { ...shared, storage: { ...shared.storage, storageClassName: 'other' } }] });
    await waitForReason('StorageSettingsChanged');
  });
});

it('stores backups in S3, and holds a change of their location', async () => {
  const { admin, apply, deploy, get, waitForReason } = await startCloud('a');
  const stringData = { accessKeyID: 'id', secretAccessKey: 'secret-key' };
  await admin.create(Builtin.Secret, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace, name: 's3' },
    stringData,
  });
  const s3 = { endpoint: 'https://s3.example.org', bucket: 'backups', secretName: 's3' };
  await deploy({ backends: [local], backup: { s3 } });
  const mentionsKey = (name: string) =>
    JSON.stringify(get(Builtin.Deployment, `c-cinder-${name}`)).includes('s3-secret');
  expect(['api', 'volume-file-local', 'backup'].map(mentionsKey)).toEqual([false, false, true]);
  expect(get(Builtin.Deployment, 'c-cinder-s3-check')?.status?.readyReplicas).toBe(1);
  await apply({ backends: [local], backup: { storage: {} } });
  await waitForReason('StorageChangeUnconfirmed');
});
