import { expect } from 'vitest';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import { UpgradeTestCluster } from './cluster.ts';
import { findDisruptions, getPersistedStates, withoutRolloutEvents } from './disruptions.ts';
import { qualifiedNameOf } from './objects.ts';
import type { VersionedOperatorProcess } from './operator.ts';
import { loadSampleManifest } from './samples.ts';
import type { OperatorVersion } from './version.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

export async function withUpgradeTestCluster(test: (cluster: UpgradeTestCluster) => Promise<void>): Promise<void> {
  const cluster = await UpgradeTestCluster.start();
  try {
    await test(cluster);
  } finally {
    await cluster.stop();
  }
}

/** Deploys the minimal control plane sample in a new namespace and waits until it is Ready. */
export async function deployControlPlane(
  cluster: UpgradeTestCluster,
  namespace: string,
  version: OperatorVersion,
): Promise<void> {
  await cluster.createNamespace(namespace);
  await cluster.apply(namespace, loadSampleManifest(version, 'controlplane-minimal'));
  await cluster.waitForAllReady(namespace);
}

/** Deploys standalone services in a new namespace and waits until they are Ready. Some use `deletionPolicy: Delete`. */
export async function deployStandaloneServices(
  cluster: UpgradeTestCluster,
  namespace: string,
  version: OperatorVersion,
): Promise<void> {
  const deleteData = { deletionPolicy: 'Delete' };
  await cluster.createNamespace(namespace);
  await cluster.apply(
    namespace,
    loadSampleManifest(version, 'mariadb', deleteData),
    loadSampleManifest(version, 'memcached'),
    loadSampleManifest(version, 'keystone', deleteData),
  );
  await cluster.apply(
    namespace,
    loadSampleManifest(version, 'placement', deleteData),
    loadSampleManifest(version, 'barbican'),
  );
  await cluster.waitForAllReady(namespace);
}

/** Options for replacing one operator process with another. */
interface ReplaceOptions {
  /**
   * Starts the new process before the old one stops, as in a Deployment rollout. By default, the old one stops first.
   */
  readonly rolling?: boolean;
  /** Set if a resource is not expected to become Ready. */
  readonly staysUnready?: boolean;
  /** Runs after the old process has stopped and before the new one starts. */
  readonly whileStopped?: () => Promise<void>;
}

/** Replaces the operator in the documented order: first the CRDs, then the process. Returns the new process. */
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

/**
 * Describes the events that an operator upgrade must not cause. Pod rollouts are allowed only if the old and the new
 * operator are different versions.
 */
export function findUpgradeDisruptions(
  events: readonly StoreEvent[],
  from: OperatorVersion,
  to: OperatorVersion,
): string[] {
  return findDisruptions(from === to ? events : withoutRolloutEvents(events));
}

/** Replaces the operator and asserts that this causes no disruption. */
export async function replaceOperatorWithoutDisruption(
  cluster: UpgradeTestCluster,
  from: VersionedOperatorProcess,
  to: OperatorVersion,
  options: ReplaceOptions = {},
): Promise<VersionedOperatorProcess> {
  const { eventCount } = cluster;
  const before = getPersistedStates(cluster.resources());
  const next = await replaceOperator(cluster, from, to, options);
  expect(findUpgradeDisruptions(cluster.eventsSince(eventCount), from.version, to)).toEqual([]);
  if (from.version === to) expect(getPersistedStates(cluster.resources())).toMatchObject(before);
  return next;
}

/** Returns the Kubernetes objects that outlive the deletion of the custom resource `owner`. */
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
