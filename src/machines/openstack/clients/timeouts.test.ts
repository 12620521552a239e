// @module-tag slow
import { expect, it } from 'vitest';
import { createRenderContext, readyMariaDbWithStatus } from '../../../../test/support/render-context.ts';
import { createTestCluster } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { kinds } from '../../index.ts';
import { servicePodDefaults, tcpKeepaliveSysctls } from './timeouts.ts';

const options = ['read_timeout=20', 'heartbeat_timeout_threshold', 'ovsdb_probe_interval'];
const spread = { spread: 'Preferred' };

it.each([
  { availability: 'HA', expected: options },
  { availability: 'Single', expected: [] },
])(
  'database, broker and OVN clients time out only in a cluster, and migrations never do: $availability',
  async ({ availability, expected }) => {
    const cloud = await createTestCluster();
    await cloud.start();
    await cloud.apply('OpenStackControlPlane', 'c', {
      availability,
      mariadb: spread,
      rabbitmq: spread,
      ovnNetwork: spread,
    });
    const migration = () => cloud.get(Builtin.Job, 'c-neutron-db-sync');
    expect(await cloud.clock.advanceUntil(() => migration() !== undefined, 1_200_000)).toBe(true);
    const files = Object.values(cloud.get(Builtin.Secret, 'c-neutron-config')?.['data'] as Record<string, string>).map(
      (file) => atob(file),
    );
    expect(options.filter((option) => files.some((file) => file.includes(option)))).toEqual(expected);
    expect(JSON.stringify(migration()).includes('OS_DATABASE__CONNECTION_PARAMETERS')).toBe(availability === 'HA');
    expect(JSON.stringify(cloud.get(Builtin.Deployment, 'c-memcached')).includes('unreachable')).toBe(
      availability === 'HA',
    );
    expect(JSON.stringify(cloud.get(Builtin.Deployment, 'c-keystone-api')).includes('tcp_keepalive')).toBe(
      availability === 'HA',
    );
    cloud.stop();
  },
);

it.each(kinds.filter(({ plan }) => plan.dependencies?.['database'] !== undefined))(
  '$declaration.kind uses the Pod defaults of a database client',
  ({ plan }) => {
    const database = readyMariaDbWithStatus({}, { galeraEnabled: true });
    const defaults = plan.podDefaults?.(createRenderContext<unknown>({ dependencies: { database } }));
    expect(defaults?.sysctls).toEqual(tcpKeepaliveSysctls);
    expect(defaults?.jobEnv).toMatchObject({ OS_DATABASE__CONNECTION_PARAMETERS: 'connect_timeout=10' });
  },
);

it('Jobs have no read timeout in a database section with a custom name', () => {
  const database = readyMariaDbWithStatus({}, { galeraEnabled: true });
  expect(servicePodDefaults(createRenderContext({ dependencies: { database } }), 'calendar_db').jobEnv).toHaveProperty(
    'OS_CALENDAR_DB__CONNECTION_PARAMETERS',
  );
});
