import { expect } from 'vitest';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { UpgradeTestCluster } from './cluster.ts';
import { findDisruptions, getPersistedStates, withoutRolloutEvents } from './harm.ts';
import { qualifiedNameOf } from './objects.ts';
import type { VersionedOperatorProcess } from './operator.ts';
import { loadSampleManifest } from './samples.ts';
import { baselineOperatorVersion, currentOperatorVersion, type OperatorVersion } from './version.ts';

export async function withUpgradeTestCluster(test: (cluster: UpgradeTestCluster) => Promise<void>): Promise<void> {
  const cluster = await UpgradeTestCluster.start();
  try {
    await test(cluster);
  } finally {
    await cluster.stop();
  }
}

/** A whole cloud. */
export async function deployControlPlane(cluster: UpgradeTestCluster, namespace: string): Promise<void> {
  await cluster.createNamespace(namespace);
  await cluster.apply(namespace, loadSampleManifest('controlplane-minimal'));
  await cluster.waitForAllReady(namespace);
}

/** Kinds alone, of which some take their data with them. */
export async function deployStandaloneServices(cluster: UpgradeTestCluster, namespace: string): Promise<void> {
  const deleteData = { deletionPolicy: 'Delete' };
  await cluster.createNamespace(namespace);
  await cluster.apply(
    namespace,
    loadSampleManifest('mariadb', deleteData),
    loadSampleManifest('memcached'),
    loadSampleManifest('keystone', deleteData),
  );
  await cluster.apply(namespace, loadSampleManifest('placement', deleteData), loadSampleManifest('barbican'));
  await cluster.waitForAllReady(namespace);
}

/** How one process follows another. */
interface ReplaceOptions {
  /** The next is up before the other goes, as in the rollout of a Deployment; otherwise one goes, then the next comes. */
  readonly rolling?: boolean;
  /** A resource is not expected to become Ready. */
  readonly staysUnready?: boolean;
  /** Done while neither runs. */
  readonly whileStopped?: () => Promise<void>;
}

/** One version is put over another, as people are told to: its definitions first, then its Pod. */
export async function replaceOperator(
  cluster: UpgradeTestCluster,
  from: VersionedOperatorProcess,
  to: OperatorVersion,
  { rolling = false, staysUnready = false, whileStopped }: ReplaceOptions = {},
): Promise<VersionedOperatorProcess> {
  if (!rolling) expect(await from.stop()).toBe(0);
  await whileStopped?.();
  await cluster.installCrds(to);
  const next = cluster.startOperator(to);
  if (rolling) {
    await cluster.waitFor(`${to.name} is up`, () => next.isReady());
    expect(cluster.leaseHolder).toContain(from.leaseIdentityPart);
    expect(await from.stop()).toBe(0);
  }
  await cluster.waitForLeader(next);
  await (staysUnready ? cluster.waitForIdle(next) : cluster.waitForSettled(next));
  expect(next.errors).toEqual([]);
  return next;
}

/** Lists the harmful events. Rollouts are allowed between different versions, but not when a build replaces itself. */
export function findUpgradeDisruptions(events: readonly StoreEvent[]): string[] {
  return findDisruptions(baselineOperatorVersion === currentOperatorVersion ? events : withoutRolloutEvents(events));
}

/** Replaces the operator and checks that it causes no harm. */
export async function replaceOperatorWithoutDisruption(
  cluster: UpgradeTestCluster,
  from: VersionedOperatorProcess,
  to: OperatorVersion,
  options: ReplaceOptions = {},
): Promise<VersionedOperatorProcess> {
  const { eventCount } = cluster;
  const before = getPersistedStates(cluster.resources());
  const next = await replaceOperator(cluster, from, to, options);
  expect(findUpgradeDisruptions(cluster.eventsSince(eventCount))).toEqual([]);
  if (baselineOperatorVersion === currentOperatorVersion)
    expect(getPersistedStates(cluster.resources())).toMatchObject(before);
  return next;
}

/** What of a resource outlives it. */
export function listRetainedObjects(cluster: UpgradeTestCluster, owner: string, namespace: string) {
  return cluster
    .contents(namespace)
    .filter(({ metadata }) => metadata.annotations?.[Annotation.owner] === owner)
    .filter(({ metadata }) => metadata.ownerReferences === undefined)
    .map((object) => ({ name: qualifiedNameOf(object), uid: object.metadata.uid, data: object['data'] }));
}

export function listCreatedObjects(kind: string, events: readonly StoreEvent[]): string[] {
  return events.flatMap(({ type, object }) =>
    type === 'ADDED' && object.kind === kind ? [qualifiedNameOf(object)] : [],
  );
}
