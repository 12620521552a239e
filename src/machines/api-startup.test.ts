import { expect, it } from 'vitest';
import { createReadyCluster } from '../../test/support/test-cluster.ts';
import { Builtin } from '../kube/object.ts';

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
