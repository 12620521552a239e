import { beforeEach, expect, it } from 'vitest';
import { createTestCluster, isReady, namespace, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { passWith, type PodBehavior } from '../../../tools/sandbox/nodes/behavior.ts';

let cloud: TestCluster;
beforeEach(async () => {
  cloud = await createTestCluster();
  await cloud.start();
  return () => cloud.stop();
});

const deploy = () => cloud.apply('OpenStackControlPlane', 'c', { ovnNetwork: {}, nova: { virtType: 'fake' } });
const waitForReady = () => cloud.waitFor(() => isReady(cloud.cr('OpenStackControlPlane', 'c')));
const override = (prefix: string, behavior: PodBehavior) =>
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith(prefix), behavior);
const hasJob = (id: string) => cloud.get(Builtin.Job, `c-nova-${id}`) !== undefined;
const listNovaDeployments = () =>
  cloud.world.api.store
    .list(Builtin.Deployment, namespace)
    .filter(({ metadata }) => metadata.name.startsWith('c-nova'));

it('grants the credentials during the schema migration, and starts no workload before it has finished', async () => {
  override('c-nova-db-sync', { runMs: 300_000 });
  await deploy();
  await cloud.waitFor(() => hasJob('db-sync'));
  await cloud.clock.advance(120_000);

  const ids = ['app-credential-grant', 'node-user-grant', 'broker-user-grant', 'cell-setup'];
  expect(ids.map(hasJob)).toEqual([true, true, true, false]);
  expect([...listNovaDeployments(), cloud.get(Builtin.StatefulSet, 'c-nova-compute')]).toEqual([undefined]);
  await waitForReady();
  // The migration has not reported empty databases.
  expect(hasJob('online-migrations')).toBe(true);
});

it('starts nova-compute before the conductor is ready', async () => {
  const compute = () => cloud.get(Builtin.StatefulSet, 'c-nova-compute');
  const repair = override('c-nova-conductor', { neverReady: true });
  await deploy();
  await cloud.waitFor(() => compute() !== undefined);
  repair();
  await waitForReady();
});

it('skips the online data migrations if the databases were empty, but runs them in the first upgrade', async () => {
  const restore = override('c-nova-db-sync', passWith({ isNewSchema: true }));
  await deploy();
  await waitForReady();
  await cloud.clock.advance(60_000);
  expect(hasJob('online-migrations')).toBe(false);

  restore();
  await cloud.patch('OpenStackControlPlane', 'c', { spec: { release: '2026.2' } });
  await cloud.waitFor(() =>
    JSON.stringify(cloud.get(Builtin.Job, 'c-nova-online-migrations') ?? '').includes('2026.2'),
  );
});
