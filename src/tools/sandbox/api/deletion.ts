import type { DeleteOptions } from '../../../kube/client.ts';
import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { isJsonEqual, recordAt, recordsAt } from '../json.ts';
import { conflictError } from '../status-errors.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

export const FOREGROUND_DELETION_FINALIZER = 'foregroundDeletion';
export const ORPHAN_FINALIZER = 'orphan';
/** The finalizer that keeps a CRD until all of its custom resources are deleted. */
export const CRD_CLEANUP_FINALIZER = 'customresourcecleanup.apiextensions.k8s.io';

/** Returns `object` marked for deletion, or undefined if it can be removed immediately. */
export function markForDeletion(
  type: ResourceType,
  object: KubeObject,
  options: DeleteOptions & { graceSeconds?: number },
  nowMs: number,
): KubeObject | undefined {
  checkPreconditions(type, object, options);
  const finalizers = deletionFinalizers(type, object, options.propagationPolicy);
  const isPod = type.kind === 'Pod' && type.group === '';
  const requestedGraceSeconds = isPod ? (options.graceSeconds ?? defaultGraceSeconds(object)) : 0;
  const isAlreadyDeleting = object.metadata.deletionTimestamp !== undefined;
  const graceSeconds = isAlreadyDeleting
    ? Math.min(object.metadata.deletionGracePeriodSeconds ?? 0, requestedGraceSeconds)
    : requestedGraceSeconds;
  const { finalizers: _, ...metadata } = object.metadata;
  const marked: KubeObject = {
    ...object,
    metadata: {
      ...metadata,
      ...(finalizers.length === 0 ? {} : { finalizers }),
      deletionTimestamp: object.metadata.deletionTimestamp ?? toKubernetesTime(nowMs + graceSeconds * 1000),
      ...(type.kind === 'Namespace' ? {} : { deletionGracePeriodSeconds: graceSeconds }),
      ...(isAlreadyDeleting || metadata.generation === undefined ? {} : { generation: metadata.generation + 1 }),
    },
  };
  if (type.kind === 'CustomResourceDefinition' && !isAlreadyDeleting) {
    const message = 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon';
    return withTerminatingCondition(marked, 'InstanceDeletionPending', message, nowMs);
  }
  if (type.kind === 'Namespace') marked['status'] = { ...recordAt(object, 'status'), phase: 'Terminating' };
  return canRemoveFromStorage(marked) ? undefined : marked;
}

/** Returns true if the object is marked for deletion and has no finalizers or grace period left. */
export function canRemoveFromStorage(object: KubeObject): boolean {
  const { deletionTimestamp, finalizers, deletionGracePeriodSeconds } = object.metadata;
  if (deletionTimestamp === undefined || (finalizers?.length ?? 0) > 0 || (deletionGracePeriodSeconds ?? 0) > 0)
    return false;
  return object.kind !== 'Namespace' || recordsAt(object, 'spec', 'finalizers').length === 0;
}

function checkPreconditions(type: ResourceType, object: KubeObject, { preconditions }: DeleteOptions): void {
  const { name, uid, resourceVersion } = object.metadata;
  // Use the kind rather than the plural resource name in the error messages below, as the real API server does.
  const groupKind = type.group === '' ? type.kind : `${type.kind}.${type.group}`;
  if (preconditions?.uid !== undefined && preconditions.uid !== uid) {
    const detail = `the UID in the precondition (${preconditions.uid}) does not match the UID in record (${uid ?? ''}). The object might have been deleted and then recreated`;
    throw conflictError(groupKind, name, detail);
  }
  if (preconditions?.resourceVersion !== undefined && preconditions.resourceVersion !== resourceVersion) {
    const detail = `the ResourceVersion in the precondition (${preconditions.resourceVersion}) does not match the ResourceVersion in record (${resourceVersion ?? ''}). The object might have been modified`;
    throw conflictError(groupKind, name, detail);
  }
}

function deletionFinalizers(
  type: ResourceType,
  object: KubeObject,
  policy: DeleteOptions['propagationPolicy'],
): string[] {
  const { finalizers: present = [], deletionTimestamp } = object.metadata;
  const rest = present.filter(
    (finalizer) => finalizer !== FOREGROUND_DELETION_FINALIZER && finalizer !== ORPHAN_FINALIZER,
  );
  const effectivePolicy = policy ?? defaultPropagationPolicy(type, present);
  const next =
    effectivePolicy === 'Foreground'
      ? [...rest, FOREGROUND_DELETION_FINALIZER]
      : effectivePolicy === 'Orphan'
        ? [...rest, ORPHAN_FINALIZER]
        : rest;
  // Add the cleanup finalizer to a CRD, so that its custom resources are deleted first. The propagation policy is
  // ignored for a CRD.
  if (type.kind === 'CustomResourceDefinition' && deletionTimestamp === undefined)
    return [...present, CRD_CLEANUP_FINALIZER];
  return isJsonEqual(present, next) ? present : next;
}

/**
 * Returns the propagation policy for a delete request that specifies none. An existing `orphan` or `foregroundDeletion`
 * finalizer determines the policy. Without one, batch/v1 Jobs orphan their Pods, and all other kinds use background
 * deletion.
 */
function defaultPropagationPolicy(
  type: ResourceType,
  finalizers: readonly string[],
): DeleteOptions['propagationPolicy'] {
  if (finalizers.includes(ORPHAN_FINALIZER)) return 'Orphan';
  if (finalizers.includes(FOREGROUND_DELETION_FINALIZER)) return 'Foreground';
  return type.kind === 'Job' && type.group === 'batch' ? 'Orphan' : 'Background';
}

/** Sets the `Terminating` condition that a CRD reports while its custom resources are being deleted. */
export function withTerminatingCondition(crd: KubeObject, reason: string, message: string, nowMs: number): KubeObject {
  const conditions = recordsAt(crd, 'status', 'conditions');
  const before = conditions.find(({ type }) => type === 'Terminating');
  const lastTransitionTime = before?.['lastTransitionTime'] ?? toKubernetesTime(nowMs);
  const condition = { type: 'Terminating', status: 'True', reason, message, lastTransitionTime };
  const others = conditions.filter((existing) => existing !== before);
  return { ...crd, status: { ...recordAt(crd, 'status'), conditions: [...others, condition] } };
}

/** Returns a Pod's termination grace period. It is 0 for an unscheduled or finished Pod. */
function defaultGraceSeconds(object: KubeObject): number {
  const { nodeName, terminationGracePeriodSeconds } = recordAt(object, 'spec');
  const phase = recordAt(object, 'status')['phase'];
  if (nodeName === undefined || phase === 'Succeeded' || phase === 'Failed') return 0;
  return Number(terminationGracePeriodSeconds ?? 30);
}
