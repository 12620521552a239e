import { expect, it } from 'vitest';
import { isReady, createTestCluster } from '../../../test/support/test-cluster.ts';
import { Builtin } from '../../kube/object.ts';

it('drains the connections of API Pods without HA mode, but not the pooled connections of Memcached and HAProxy', async () => {
  const cloud = await createTestCluster();
  const operator = await cloud.start();
  const mariadb = { galeraEnabled: true, replicas: 3, spread: 'Preferred' };
  await cloud.apply('MariaDB', 'galera', mariadb);
  await cloud.apply('OpenStackControlPlane', 'c', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  await cloud.apply('Barbican', 'barbican', {
    mariadbRef: 'c-mariadb',
    memcachedRef: 'c-memcached',
    keystoneRef: 'c-keystone',
  });
  const resources = [
    ['OpenStackControlPlane', 'c'],
    ['MariaDB', 'galera'],
    ['Barbican', 'barbican'],
  ] as const;
  expect(
    await cloud.clock.advanceUntil(() => resources.every(([kind, name]) => isReady(cloud.cr(kind, name))), 1_200_000),
  ).toBe(true);
  const { items } = await cloud.admin.list(Builtin.Deployment);
  operator.kill();
  cloud.world.stop();

  const withHook = (type: 'exec' | 'sleep'): string[] =>
    items
      .filter(({ spec }) => spec?.template.spec?.containers[0]?.lifecycle?.preStop?.[type])
      .map(({ metadata }) => metadata.name)
      .toSorted();
  expect(withHook('exec')).toEqual([
    'barbican-api',
    'c-keystone-api',
    'c-neutron-server',
    'c-nova-api',
    'c-nova-metadata',
    'c-nova-novncproxy',
    'c-placement-api',
  ]);
  expect(withHook('sleep')).toEqual(['c-memcached', 'galera-proxy']);
  // The hook waits for connections on port 5000, which /proc/net/tcp shows in hexadecimal.
  expect(JSON.stringify(items.find(({ metadata }) => metadata.name === 'c-keystone-api'))).toContain('$2 ~ /:(1388)$/');
});
