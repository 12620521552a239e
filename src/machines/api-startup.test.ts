import { expect, it } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../test/support/ceph.ts';
import { startControlPlaneFixture } from '../../test/support/optional-service.ts';
import { createReadyCluster, namespace } from '../../test/support/test-cluster.ts';
import { Builtin } from '../kube/object.ts';
import { rpcPatchesScript } from './openstack/service-container.ts';

// Glance and Placement register their policy while the application loads.
it.each(['keystone', 'neutron', 'nova', 'barbican'])(
  'the %s API loads its policy before concurrent requests can see it half-loaded',
  async (service) => {
    const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, barbican: {} };
    const cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec]]);
    const settings = atob(cloud.get(Builtin.Secret, `cloud-${service}-config`)?.data?.['ready.json'] ?? '');
    expect(JSON.parse(settings)).toMatchObject({ preload: expect.stringContaining(`from ${service}`) as unknown });
  },
);

it('every process that uses RPC loads the patches for oslo.messaging', async () => {
  const { cluster, deploy, readSecretKey } = await startControlPlaneFixture();
  await createCephKeySecrets(cluster.admin, namespace);
  await deploy({ ovnNetwork: {}, nova: { virtType: 'fake' }, ceph: testCeph, cinder: { backup: {} }, heat: {} });
  const commandOf = (name: string) =>
    cluster.get(Builtin.Deployment, `cloud-${name}`)?.spec?.template.spec?.containers[0]?.command?.join(' ');
  const programs = [
    ...['nova-conductor', 'nova-scheduler', 'heat-engine'].map(commandOf),
    ...['cinder-scheduler', 'cinder-volume', 'cinder-backup'].map(commandOf),
    readSecretKey('cloud-nova-config', 'run_compute.py'),
    ...['nova', 'cinder', 'heat'].map((service) => readSecretKey(`cloud-${service}-config`, 'startup.py')),
  ];
  for (const program of programs) expect(program).toContain(rpcPatchesScript);
});
