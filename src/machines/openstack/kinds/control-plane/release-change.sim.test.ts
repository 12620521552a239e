import { afterEach, expect, it } from 'vitest';
import {
  createReadyCluster,
  createTestCluster,
  isReady,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { readStatusCheckpoint, type StoredResource } from '../../../engine/status/stored-status.ts';

const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, barbican: {} };
let cloud: TestCluster;

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'c');
const service = (kind: string): StoredResource | undefined => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_800_000);
const breakKeystone = () =>
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-keystone-api'), { neverReady: true });

afterEach(() => cloud.stop());

it('creates no service before Keystone has been Ready, if the release changes during the first deployment', async () => {
  cloud = await createTestCluster({ delays: 'realistic' });
  await cloud.start();
  const recover = breakKeystone();
  await cloud.apply('OpenStackControlPlane', 'c', { ...spec, release: '2025.1' });
  await waitFor(() => {
    const keystone = service('Keystone');
    return keystone !== undefined && readStatusCheckpoint(keystone)?.jobs['db-sync'] !== undefined;
  });
  await cloud.apply('OpenStackControlPlane', 'c', { ...spec, release: '2025.2' });
  await waitFor(() => service('Keystone')?.status?.workflows?.[0]?.name === 'Upgrade');
  await cloud.clock.advance(120_000);
  expect(service('Glance')).toBeUndefined();
  expect(service('Keystone')?.status?.state).not.toBe('Upgrading');
  recover();
  await waitFor(() => isReady(controlPlane()));
});

it('does not offer a rollback when Keystone fails after the first Nova Pod is upgraded', async () => {
  const status = () => controlPlane()?.['status'] as { rollback?: string; workflows?: readonly { state: string }[] };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', { ...spec, release: '2025.1' }]]);
  await cloud.start();
  const resume = cloud.world.overridePodBehavior(
    ({ metadata }) => metadata.name.startsWith('c-nova-online-migrations'),
    { hang: true },
  );
  await cloud.apply('OpenStackControlPlane', 'c', { ...spec, release: '2025.2' });
  // The operator starts no Job of Nova while Keystone is down, so this Job must already be running.
  await waitFor(() => service('Nova')?.status?.waitingFor?.includes('online-migrations is running') === true);
  breakKeystone();
  await waitFor(() => !isReady(service('Keystone')));
  resume();
  await waitFor(() => status().workflows?.[0]?.state === 'UpgradingKeystone');
  expect(status().rollback).toContain('no longer possible');
});
