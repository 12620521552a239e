/** The proof that a component has never started, so that no data depends on its spec (ADR 9). */

import * as z from 'zod';
import { Builtin, type PersistentVolumeClaim, type Workload } from '../../../kube/object.ts';
import { defineEntryPerResource, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { getLiveObject, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { readStatusCheckpoint, type StoredResource } from '../../engine/status/stored-status.ts';
import { createdAt, hasAnyPodStarted, isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { specReplicas } from '../workloads/rollout.ts';

type Scope = RenderContext<unknown>;

const FirstStart = z.object({
  /**
   * - `Unstarted`: the proof holds.
   * - `Stopping`, `Clearing`: the proof holds, and the operator removes the Pods, and then the volumes, of an earlier spec.
   * - `Started`: data may exist. This phase is final.
   */
  phase: z.enum(['Unstarted', 'Stopping', 'Clearing', 'Started']),
  /** The protected fields of the spec for which the objects were created, by path. */
  values: z.record(z.string(), z.unknown()),
  generation: z.number().optional(),
  /** The start of the phase `Stopping`. */
  since: z.number().optional(),
});
export type FirstStart = z.output<typeof FirstStart>;

/** Exists only if the operator has seen the custom resource before it had any object. A missing entry proves nothing. */
export const firstStartEntry = defineEntryPerResource('first-start', 'resource', FirstStart);

/** The time at which the operator created a workload, and the UIDs of the Pods that it has seen since. */
export const firstPodsEntry = defineEntryPerResource(
  'first-pods',
  'resource',
  z.object({ since: z.number(), uids: z.array(z.string()) }),
);

/** A Pod that is created this soon after its workload is the first of its name. A later one may replace one that ran. */
const firstPodDelayMs = 15_000;

/** A Pod that is gone this soon after the phase `Stopping` began was deleted by the operator, which saw it unstarted. */
export const stopDeadlineMs = 120_000;

/** Returns the record that the status of a custom resource has for the Job or workload `id`. */
export function readFirstStart(cr: StoredResource, id: string): FirstStart | undefined {
  return firstStartEntry(id).read(readStatusCheckpoint(cr));
}

/** Returns true if a custom resource has, or has left behind, Secrets or volumes. */
export function hasStoredObjects({ lookup }: Scope, owner?: { kind: string; name: string }): boolean {
  return (
    lookup.listLabeled(Builtin.Secret, owner).length + lookup.listLabeled(Builtin.PersistentVolumeClaim, owner).length >
    0
  );
}

/** The objects that can create the data of a component. */
export interface Writers {
  /** The Jobs or workloads. A Job counts as started as soon as it exists. */
  readonly writers: readonly ManagedResource<unknown>[];
  readonly claims: readonly PersistentVolumeClaim[];
}

/**
 * Checks that a component that had never started still has not. Returns the updates of its records, or undefined if
 * that can no longer be proven.
 */
export function renewProof(scope: Scope, state: FirstStart, { writers, claims }: Writers): EntryUpdates | undefined {
  const { completed, jobs, volumes } = scope.checkpoint;
  const isRecorded = writers.some(({ id }) => id in completed || id in jobs);
  const isVolumeLost =
    state.phase !== 'Clearing' &&
    writers.some(({ type }) => type !== Builtin.Job) &&
    (claims.some(({ metadata }) => metadata.deletionTimestamp !== undefined) ||
      Object.values(volumes).some((uid) => claims.every(({ metadata }) => metadata.uid !== uid)));
  if (isRecorded || isVolumeLost || !claims.every((claim) => isNewVolume(scope, claim))) return undefined;
  // No Pod can have started on a claim without a volume, including the Pods that the operator has not seen.
  const isUnbound = claims.length > 0 && claims.every(({ spec }) => spec?.volumeName === undefined);
  const updates: EntryUpdates = {};
  for (const writer of writers) {
    const [entry, pods] = [firstPodsEntry(writer.id), listComponentPods(scope, writer.id)];
    if (pods.some(mayHaveStarted) || !(isUnbound || areAllPodsKnown(scope, state, writer, pods))) return undefined;
    const record = entry.read(scope.checkpoint);
    const uids = pods.flatMap(({ metadata }) => metadata.uid ?? []).toSorted();
    if (record !== undefined && state.phase === 'Unstarted') Object.assign(updates, entry.write({ ...record, uids }));
  }
  return updates;
}

/**
 * Returns true if the operator has created the claim, and its volume, if any, was provisioned for it. A provisioner
 * names the volume after the UID of the claim. Any other volume may be a retained one.
 */
function isNewVolume(scope: Scope, { metadata, spec, status }: PersistentVolumeClaim): boolean {
  const { name, uid = '', annotations = {}, creationTimestamp = '' } = metadata;
  return (
    ownedObjectExists(scope, { id: '', type: Builtin.PersistentVolumeClaim, retain: true, name }) &&
    annotations[scope.operator.annotations.allowAdoptionBy] === undefined &&
    Date.parse(creationTimestamp) >= createdAt(scope.cr) &&
    (spec?.dataSource ?? spec?.dataSourceRef) === undefined &&
    spec?.volumeName?.endsWith(uid) !== false &&
    status?.phase !== 'Lost'
  );
}

function mayHaveStarted(pod: CachedPod): boolean {
  // When a Pod is deleted, the kubelet reports a container that it never created as terminated with this reason.
  const isNeverCreated = pod.status?.containerStatuses?.every(
    ({ state, lastState }) => state?.terminated?.reason === 'ContainerStatusUnknown' && !lastState?.terminated,
  );
  return hasAnyPodStarted([pod]) && !(isPodTerminating(pod) && isNeverCreated === true);
}

/** Returns true if the writer has had no other Pods than the current ones, and those that the operator has stopped. */
function areAllPodsKnown(
  scope: Scope,
  { phase, since: stoppedAt = 0 }: FirstStart,
  writer: ManagedResource<unknown>,
  pods: readonly CachedPod[],
): boolean {
  const live = getLiveObject(scope, writer) as Workload | undefined;
  const record = firstPodsEntry(writer.id).read(scope.checkpoint);
  if (record === undefined) return live === undefined && pods.length === 0;
  const deadline = record.since + firstPodDelayMs;
  if (pods.some((pod) => !record.uids.includes(pod.metadata.uid ?? '') && createdAt(pod) > deadline)) return false;
  const isMissing = (uid: string): boolean => pods.every(({ metadata }) => metadata.uid !== uid);
  const isDeleted = live === undefined || live.metadata.deletionTimestamp !== undefined;
  if (phase !== 'Unstarted' && isDeleted)
    return phase === 'Clearing' || scope.now <= stoppedAt + stopDeadlineMs || !record.uids.some(isMissing);
  return !record.uids.some(isMissing) && (scope.now <= deadline || (!isDeleted && pods.length >= specReplicas(live)));
}
