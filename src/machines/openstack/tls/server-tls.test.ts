import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, createTestCluster } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';

describe('TLS to MariaDB', () => {
  it('is required by a client that is configured before the server exists', async () => {
    const cloud = await createTestCluster();
    await cloud.start();
    await cloud.apply('Keystone', 'keystone');
    await cloud.clock.advanceUntil(() => cloud.get(Builtin.Secret, 'keystone-config')?.data !== undefined);
    expect(cloud.readSecret('keystone-config', 'keystone.conf')).toMatch(/^connection = .*\?ssl_ca=/m);
    cloud.stop();
  });

  it('is used by clients, which receive the CA certificate but not the server key', async () => {
    const cloud = await createTestCluster();
    await cloud.start();
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    const keystone = () => cloud.cr('Keystone', 'keystone');
    expect(
      await cloud.clock.advanceUntil(() => isReady(keystone()), 600_000),
      conditionOf(keystone(), 'Ready')?.message,
    ).toBe(true);
    const dataOf = (name: string) => cloud.get(Builtin.Secret, name)?.['data'] as Record<string, string>;
    const config = dataOf('keystone-config');
    expect(cloud.readSecret('keystone-config', 'keystone.conf')).toContain(
      '/keystone?ssl_ca=/etc/openstack/database.crt\n',
    );
    expect(config['database.crt']).toBe(dataOf('mariadb-tls')['ca.crt']);
    expect(JSON.stringify(config)).not.toContain(dataOf('mariadb-tls')['tls.key']);
    const deployment = cloud.get(Builtin.Deployment, 'keystone-api');
    expect(JSON.stringify(deployment)).toContain('/etc/openstack/database.crt');
    cloud.stop();
  });
});
