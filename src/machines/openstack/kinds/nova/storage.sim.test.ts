import { expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { conditionOf, createTestCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { defaultOperatorConfig } from '../../operator.ts';

const newKey = 'AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==';

it('stores disks in RBD, and gives libvirt new Ceph keys without restarting it', async () => {
  const labels = {
    'openstack.k8s.io/compute': `${namespace}.c-nova`,
    'openstack.k8s.io/network': `${namespace}.c-ovn`,
  };
  const cluster = await createTestCluster({ nodes: [{ name: 'a', labels }] });
  const { admin, clock, world, waitFor } = cluster;
  const privileged = { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, privileged);
  await createCephKeySecrets(admin, namespace);
  await cluster.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  onTestFinished(cluster.stop);
  const cloud = () => cluster.cr('OpenStackControlPlane', 'c');
  const novaReason = () => conditionOf(cluster.cr('Nova', 'c-nova'), 'Ready')?.reason;
  const generationOf = (name: string) => cluster.get(Builtin.DaemonSet, name)?.metadata.generation;
  const spec = {
    ovnNetwork: {},
    ceph: testCeph,
    cinder: {},
    nova: { virtType: 'qemu', rbd: { snapshotPool: 'images' } },
  };
  await cluster.apply('OpenStackControlPlane', 'c', spec);
  await waitFor(() => isReady(cloud()));

  const check = JSON.stringify(cluster.get(Builtin.Deployment, 'c-nova-ceph-check')).replaceAll('\\', '');
  expect(check).toContain('{"user":"nova","pool":"images"}');
  // Glance stores its images on a volume.
  expect(conditionOf(cloud(), 'DirectSnapshotsConfigured')?.reason).toBe('SnapshotsSuspendInstances');

  const config = cluster.readSecret('c-nova-config', 'nova-compute.conf');
  expect(config).toContain('images_type = rbd\nimages_rbd_pool = vms\n');
  expect(cluster.readSecret('c-nova-config', 'nova-compute-python.json')).toContain(
    '/etc/ceph/ceph.client.nova.keyring',
  );
  const secretUuids = [config, cluster.readSecret('c-cinder-config', 'cinder.conf')].map(
    (text) => /^rbd_secret_uuid = (.*)$/m.exec(text)?.[1],
  );
  const libvirtKeys = () => secretUuids.map((uuid) => cluster.readSecret('c-nova-libvirt-secrets', `${uuid}.key`));
  const oldKeys = [cluster.readSecret('ceph-nova', 'userKey'), cluster.readSecret('ceph-cinder', 'userKey')];
  expect(libvirtKeys()).toEqual(oldKeys);

  const [libvirt, compute = 0] = ['c-nova-libvirt', 'c-nova-compute'].map(generationOf);
  const setKey = (name: string) =>
    admin.mergePatch(Builtin.Secret, { namespace, name }, { stringData: { userKey: newKey } });
  world.faults.inject('ceph-fail:wrong-key');
  await setKey('ceph-nova');
  await waitFor(
    () =>
      novaReason() === 'CephKeyRejected' &&
      cluster.readSecret('c-nova-config', 'ceph-check.ceph-rbd.keyring').includes(newKey),
  );
  expect([libvirtKeys(), generationOf('c-nova-compute')]).toEqual([oldKeys, compute]);
  await setKey('ceph-cinder');
  await waitFor(() => cluster.readSecret('c-cinder-config', 'ceph-check.ceph-rbd.keyring').includes(newKey));
  await clock.advanceUntil(() => false, 60_000);
  expect(libvirtKeys()).not.toContain(newKey);
  world.faults.clear();
  await waitFor(() => libvirtKeys().every((key) => key === newKey) && isReady(cloud()));
  expect(generationOf('c-nova-compute')).toBeGreaterThan(compute);
  expect(generationOf('c-nova-libvirt')).toBe(libvirt);

  await cluster.apply('OpenStackControlPlane', 'c', { ...spec, nova: { virtType: 'qemu' } });
  await waitFor(() => novaReason() === 'StorageChangeUnconfirmed');
  expect(cluster.readSecret('c-nova-config', 'nova-compute.conf')).toContain('images_type = rbd\n');
});
