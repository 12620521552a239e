import { afterEach, describe, expect, it } from 'vitest';
import { endpointsWithConsoles } from '../../../../test/support/console-endpoints.ts';
import { createReadyCluster, isReady, namespace, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';

const [oldRelease, newRelease] = ['2025.2', '2026.1'];
let cloud: TestCluster;

afterEach(() => cloud.stop());

async function start(spec: object = {}): Promise<void> {
  const defaults = { release: oldRelease, ovnNetwork: {}, nova: { virtType: 'fake' } };
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', { ...defaults, ...spec }]], { delays: 'realistic' });
  await cloud.start();
}

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'c');
const stateOf = (kind: string, name: string) => cloud.cr(kind, name)?.status?.machine?.value['Upgrade'];
const patch = (spec: object) => cloud.patch('OpenStackControlPlane', 'c', { spec });
const hasRelease = (object: KubeObject, release: string) => JSON.stringify(object['spec']).includes(`:${release}-`);

/** Returns the names of the workloads and Jobs whose names start with `prefix` and that use `release`, without the prefix. */
const objectsAt = (release: string, prefix: string): string[] =>
  [Builtin.Deployment, Builtin.StatefulSet, Builtin.Job]
    .flatMap((type) => cloud.world.api.store.list(type, namespace))
    .filter((object) => object.metadata.name.startsWith(prefix) && hasRelease(object, release))
    .map(({ metadata }) => metadata.name.slice(prefix.length))
    .toSorted();

/**
 * Patches the control plane, and keeps the Pods that match each of `blockers` from starting, one after the other. Yields
 * after the cluster has been blocked for ten minutes.
 */
async function* holdInTurn(change: object, ...blockers: readonly ((pod: KubeObject) => boolean)[]) {
  const releases = blockers.map((matches) => cloud.world.overridePodBehavior(matches, { imageMissing: true }));
  await patch(change);
  for (const release of releases) {
    await cloud.clock.advance(600_000);
    yield;
    release();
  }
  expect(await cloud.clock.advanceUntil(() => isReady(controlPlane()), 3_600_000)).toBe(true);
}

const podsOf = (prefix: string, release: string) => (pod: KubeObject) =>
  pod.metadata.name.startsWith(prefix) && hasRelease(pod, release);

describe('The Upgrade workflow', () => {
  it('of Nova changes only the objects of the current state', async () => {
    await start({ endpoints: endpointsWithConsoles });
    const isUnpinned = (pod: KubeObject) => JSON.stringify(pod['spec']).includes(`"value":"${newRelease}"`);
    const seen: Record<string, string[]> = {};
    let earlier: string[] = [];
    for await (const _ of holdInTurn(
      { nova: { release: newRelease } },
      ...['db-sync', 'scheduler', 'metadata', 'compute-0', 'compute-versions'].map((id) =>
        podsOf(`c-nova-${id}`, newRelease),
      ),
      (pod) => pod.metadata.name.startsWith('c-nova-api') && isUnpinned(pod),
      podsOf('c-nova-online-migrations', newRelease),
    )) {
      const upgraded = objectsAt(newRelease, 'c-nova-');
      seen[String(stateOf('Nova', 'c-nova'))] = upgraded.filter((name) => !earlier.includes(name));
      earlier = upgraded;
    }
    expect(Object.entries(seen)).toEqual([
      ['MigratingSchema', ['db-sync', 'image-check']],
      ['UpgradingConductor', ['conductor', 'scheduler']],
      ['UpgradingAPI', ['api', 'metadata', 'novncproxy']],
      ['UpgradingComputes', ['compute']],
      ['VerifyingComputes', ['compute-versions']],
      ['UnpinningRPC', []],
      ['MigratingData', ['online-migrations']],
    ]);
    expect(stateOf('Nova', 'c-nova')).toBe('Idle');
  });

  /** Returns the control plane's state, its progress, the services at the new release, and whether it can roll back. */
  function describeControlPlane(): string {
    const { workflows = [], rollback = '' }: { workflows?: readonly object[]; rollback?: string } = {
      ...controlPlane()?.status,
    };
    const [{ state, step, total }] = workflows as [{ state: string; step: number; total: number }];
    const upgraded = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'].filter(
      (kind) => cloud.cr(kind, `c-${kind.toLowerCase()}`)?.spec?.release === newRelease,
    );
    const canRollBack = rollback.includes(`set spec.release to "${oldRelease}"`);
    return `${step}/${total} ${state}: ${upgraded.join(' ')}${canRollBack ? ' (reversible)' : ''}`;
  }

  it('of a control plane changes one service in each state, and reports the point of no return', async () => {
    await start();
    const seen: string[] = [];
    const ids = [
      'keystone-api',
      'glance-api',
      'placement-api',
      'neutron-server',
      'nova-db-sync',
      'nova-conductor',
      'nova-online',
    ];
    for await (const _ of holdInTurn({ release: newRelease }, ...ids.map((id) => podsOf(`c-${id}`, newRelease))))
      seen.push(describeControlPlane());
    expect(seen).toEqual([
      '1/6 UpgradingKeystone: Keystone (reversible)',
      '2/6 UpgradingGlance: Keystone Glance (reversible)',
      '3/6 UpgradingPlacement: Keystone Glance Placement (reversible)',
      '4/6 UpgradingNeutron: Keystone Glance Placement Neutron (reversible)',
      '5/6 UpgradingNova: Keystone Glance Placement Neutron Nova (reversible)',
      '6/6 PointOfNoReturn: Keystone Glance Placement Neutron Nova',
      '6/6 PointOfNoReturn: Keystone Glance Placement Neutron Nova',
    ]);
    expect(stateOf('OpenStackControlPlane', 'c')).toBe('Idle');
    expect(controlPlane()?.status).not.toHaveProperty('rollback');
  });

  it('of a control plane rolls back one service in each state', async () => {
    await start();
    cloud.world.overridePodBehavior(podsOf('c-nova-db-sync', newRelease), { imageMissing: true });
    await patch({ release: newRelease });
    const hasReachedNova = () => objectsAt(newRelease, 'c-nova-').length > 0;
    expect(await cloud.clock.advanceUntil(hasReachedNova, 3_600_000)).toBe(true);
    const seen: string[] = [];
    const ids = ['neutron-server', 'placement-api', 'glance-api', 'keystone-api'];
    for await (const _ of holdInTurn({ release: oldRelease }, ...ids.map((id) => podsOf(`c-${id}`, oldRelease))))
      seen.push(describeControlPlane());
    expect(seen).toEqual([
      '2/5 RollingBackNeutron: Keystone Glance Placement',
      '3/5 RollingBackPlacement: Keystone Glance',
      '4/5 RollingBackGlance: Keystone',
      '5/5 RollingBackKeystone: ',
    ]);
    expect(objectsAt(newRelease, 'c-nova-')).toEqual([]);
  });

  it('shows every state to a watch, and no other state', async () => {
    await start();
    const seen: Record<string, unknown[]> = { OpenStackControlPlane: ['Idle'], Glance: ['Idle'], Nova: ['Idle'] };
    cloud.world.api.store.subscribe(undefined, ({ object }) => {
      const state = (object as StoredResource).status?.machine?.value['Upgrade'];
      if (seen[object.kind]?.at(-1) !== state) seen[object.kind]?.push(state);
    });
    const isSettled = () =>
      isReady(controlPlane()) && controlPlane()?.status?.observedGeneration === controlPlane()?.metadata.generation;
    for (const spec of [
      { release: newRelease, nova: { release: oldRelease } },
      { release: oldRelease },
      { release: newRelease, nova: { release: null } },
    ]) {
      await patch(spec);
      expect(await cloud.clock.advanceUntil(isSettled, 3_600_000)).toBe(true);
    }
    const upgrading = 'UpgradingKeystone UpgradingGlance UpgradingPlacement UpgradingNeutron';
    const rollingBack = 'RollingBackNeutron RollingBackPlacement RollingBackGlance RollingBackKeystone';
    expect(seen['OpenStackControlPlane']?.join(' ')).toBe(
      `Idle ${upgrading} Idle ${rollingBack} Idle ${upgrading} UpgradingNova PointOfNoReturn Idle`,
    );
    expect(seen['Glance']?.join(' ')).toBe(
      'Idle MigratingSchema UpgradingAPI Idle RollingBackAPI Idle UpgradingAPI Idle',
    );
    expect(seen['Nova']?.join(' ')).toBe(
      'Idle MigratingSchema UpgradingConductor UpgradingAPI UpgradingComputes VerifyingComputes UnpinningRPC MigratingData Idle',
    );
  });

  it('of a control plane rejects a rollback past the point of no return, and changes no workload', async () => {
    await start();
    cloud.world.overridePodBehavior(podsOf('c-nova-conductor', newRelease), { neverReady: true });
    await patch({ release: newRelease });
    const isIrreversible = () => stateOf('OpenStackControlPlane', 'c') === 'PointOfNoReturn';
    expect(await cloud.clock.advanceUntil(isIrreversible, 3_600_000)).toBe(true);
    const before = objectsAt(newRelease, 'c-');
    await patch({ release: oldRelease });
    await cloud.clock.advance(600_000);
    expect(stateOf('Nova', 'c-nova')).toBe('ReleaseRejected');
    expect(stateOf('OpenStackControlPlane', 'c')).toBe('RollbackRejected');
    expect(objectsAt(newRelease, 'c-')).toEqual(before.filter((name) => name !== 'nova-image-check'));
  });

  it('of a control plane stays past the point of no return if an upgraded service fails', async () => {
    await start();
    cloud.world.overridePodBehavior(podsOf('c-nova-conductor', newRelease), { neverReady: true });
    await patch({ release: newRelease });
    await cloud.clock.advance(600_000);
    cloud.world.overridePodBehavior(podsOf('c-glance-api', newRelease), { neverReady: true });
    await cloud.clock.advance(600_000);
    expect(isReady(cloud.cr('Glance', 'c-glance'))).toBe(false);
    expect(stateOf('OpenStackControlPlane', 'c')).toBe('PointOfNoReturn');
  });
});
