import { expect, it } from 'vitest';
import { conditionOf } from '../../../../../test/support/test-cluster.ts';
import { startClusteredResourceFixture } from '../../../../../test/support/clustered-resource.ts';
import { createRenderContext } from '../../../../../test/support/render-context.ts';
import { Builtin } from '../../../../kube/object.ts';
import { readStoredStatus } from '../../../engine/status/stored-status.ts';
import { nova } from '../nova/index.ts';
import { defineHaRollout, haRolloutOrder } from './ha-rollout.ts';
import { getTransitionHistory } from '../../../engine/status/run.ts';

const kind = 'OpenStackControlPlane';

it('switches the components of a running control plane to HA in order, and stops at one that fails', async () => {
  const { cluster, log, cr, waitUntilSettled } = await startClusteredResourceFixture(kind, 'c', /^c-/);
  await cluster.apply(kind, 'c', { ovnNetwork: {} });
  await waitUntilSettled();
  log.length = 0;
  // The new volumes of RabbitMQ rerun the Jobs for its users, which restarts no service.
  const isRestart = (line: string) => line.startsWith('ADDED') && !line.includes('-broker-user-');
  const restartedComponents = () => [...new Set(log.filter(isRestart).map((line) => line.split('-')[1]))];
  const clearFault = cluster.world.overridePodBehavior(({ metadata }) => metadata.name === 'c-mariadb-2', {
    neverReady: true,
  });
  // A component rejects the settings for its cluster until it switches.
  await cluster.apply(kind, 'c', {
    availability: 'HA',
    mariadb: { extraConfig: [{ key: 'gcache.size', value: '1G' }] },
    rabbitmq: { replicas: 3 },
    ovnNetwork: { electionTimer: '8s' },
  });
  await cluster.clock.advance(600_000);
  expect(restartedComponents()).toEqual(['mariadb']);
  expect(conditionOf(cr(), 'Ready')?.message).toContain('MariaDB/c-mariadb');
  const machine = () => readStoredStatus(cr()!)?.machine;
  expect(machine()?.value['HARollout']).toBe('SwitchingMariaDB');
  clearFault();
  await waitUntilSettled();
  expect(machine()?.value).toMatchObject({ Provisioning: 'Ready', HARollout: 'Idle' });
  expect(getTransitionHistory(cr()!)).toContainEqual(
    expect.objectContaining({ from: 'HARollout.SwitchingMariaDB', to: 'HARollout.SwitchingRabbitMQ' }),
  );
  // The expected restart order omits Neutron. Neutron restarts out of turn, as soon as the new OVN addresses exist.
  const order = 'mariadb rabbitmq ovn memcached keystone glance placement nova';
  expect(
    restartedComponents()
      .filter((component) => component !== 'neutron')
      .join(' '),
  ).toBe(order);
  // Each API restarts once.
  const templates = new Set(log.flatMap((line) => /^ADDED c-(\w+-api-\w+)-/.exec(line)?.[1] ?? []));
  expect(Array.from(templates, (name) => name.split('-')[0])).toEqual(['keystone', 'glance', 'placement', 'nova']);
  expect(cluster.readSecret('c-nova-config', 'nova.conf')).toContain('c-memcached-server-1.');
  expect(JSON.stringify(cluster.get(Builtin.Deployment, 'c-keystone-api'))).toContain('"cpu":"300m"');
  expect(JSON.stringify(cluster.get(Builtin.StatefulSet, 'c-ovn-sb-db'))).toContain(
    'ELECTION_TIMER_MS","value":"8000"',
  );
});

it('keeps the Memcached servers of a service that waits for its switch to HA', async () => {
  const { cluster, cr, waitUntilSettled } = await startClusteredResourceFixture(kind, 'c', /^c-/);
  const spec = { ovnNetwork: {}, memcached: { replicas: 2 } };
  await cluster.apply(kind, 'c', spec);
  await waitUntilSettled();
  const getGeneration = () => cluster.get(Builtin.Deployment, 'c-placement-api')?.metadata.generation;
  const generation = getGeneration();
  cluster.world.overridePodBehavior(({ metadata }) => metadata.name === 'c-mariadb-2', { neverReady: true });
  await cluster.apply(kind, 'c', { ...spec, availability: 'HA' });
  await cluster.clock.advance(300_000);
  expect(readStoredStatus(cr()!)?.machine?.value['HARollout']).toBe('SwitchingMariaDB');
  expect(getGeneration()).toBe(generation);
  expect(cluster.readSecret('c-placement-config', 'placement.conf')).toContain('c-memcached-server-1.');
});

/**
 * Returns the spec fields that the switch to high availability sets on `component`. `specs` holds the specs of the
 * existing components, by kind.
 */
function haSpecOverrides(component: string, configured: object, specs: Record<string, object> = {}): object {
  const { specOverrides } = defineHaRollout(
    haRolloutOrder([nova]),
    (kind) => kind.toLowerCase(),
    (_, name) => specs[name] && { apiVersion: '', kind: name, metadata: { name }, spec: specs[name] },
    () => false,
  );
  return specOverrides(createRenderContext({ spec: { availability: 'HA' } }), component, configured);
}

it('does not cluster the database before the services are pinned to Single', () => {
  expect(haSpecOverrides('MariaDB', {}, { MariaDB: {}, Nova: {} })).toEqual({});
  const pinned = { MariaDB: {}, Nova: { availability: 'Single' } };
  expect(haSpecOverrides('MariaDB', {}, pinned)).toMatchObject({ replicas: 3 });
});

it('keeps a service in HA mode that has already switched with its database, even if the database is not Ready', () => {
  const components = { MariaDB: { galeraEnabled: true }, Nova: { replicas: 2 } };
  expect(haSpecOverrides('Nova', {}, components)).toEqual({ availability: 'HA', replicas: 2 });
});

it('keeps the tolerations that the user configured for Memcached', () => {
  const tolerations = [{ key: 'control' }, { key: 'node.kubernetes.io/not-ready' }];
  expect(haSpecOverrides('Memcached', { tolerations }, {})).toMatchObject({
    tolerations: [...tolerations, { key: 'node.kubernetes.io/unreachable' }],
  });
});

it.each([
  [{}, 3],
  [{ northboundDBReplicas: 1 }, 1],
  [{ northboundDBReplicas: 5 }, 5],
])('runs OVN configured as %o with %i northbound members', (componentSpec, northboundDBReplicas) => {
  expect(haSpecOverrides('OVNNetwork', componentSpec)).toMatchObject({
    northboundDBReplicas,
  });
});

it('a highly available control plane keeps the northdReplicas of its spec', () => {
  expect(haSpecOverrides('OVNNetwork', { northdReplicas: 3 })).toMatchObject({
    northdReplicas: 3,
  });
  expect(haSpecOverrides('OVNNetwork', {})).toMatchObject({ northdReplicas: 2 });
});
