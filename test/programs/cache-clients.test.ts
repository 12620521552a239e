/** Checks that the patch `memcached-tls` reaches each program, whatever the order of its `sys.path`. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { createTestCluster } from '../support/test-cluster.ts';
import { createLocalCloud, type LocalCloud } from './local-cloud.ts';

const [release = ''] = Object.keys(supportedReleases);
const applied = 'Runtime patch memcached-tls: applied';

let cloud: LocalCloud;
beforeAll(async () => {
  cloud = await createLocalCloud(await createTestCluster(), { release });
  await cloud.start('memcached');
});
afterAll(() => cloud.stop());

const readLog = (pod: string, ...command: string[]) => cloud.run(pod, ['sh', '-c', '"$@" 2>&1', 'sh', ...command]);

it('keystone-manage connects to Memcached with TLS', async () => {
  await cloud.run('keystone-db-sync', ['keystone-manage', 'db_sync']);
  expect(await readLog('keystone-bootstrap', 'keystone-manage', 'bootstrap')).toContain(applied);
  const countWrites = `import memcache
print(memcache.Client(["cloud-memcached.default.svc:11213"]).get_stats()[0][1]["cmd_set"])`;
  expect(Number(await cloud.run('keystone-api', ['python3', '-c', countWrites]))).toBeGreaterThan(0);
});

it.each([
  'glance-api',
  'placement-api',
  'neutron-server',
  'nova-api',
  'nova-metadata',
  'nova-conductor',
  'nova-scheduler',
  'nova-cell-setup',
])('a program in %s gets the patch after it has reordered sys.path', async (pod) => {
  expect(await readLog(pod, 'python3', '-c', 'import sys; sys.path.reverse(); import memcache')).toContain(applied);
});
