import { type KubeObject, refOf, type ResourceType } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Observation, PendingDiagnosis } from '../../engine/child.ts';
import type { RenderContext } from '../../engine/scope.ts';
import { isPodReady } from './pods.ts';

/** Somebody has to make room, or mend what is asked before a Pod is let in. */
export const podAdmissionDenied = { reason: 'FailedCreate', stalled: true } as const;

const podCreationRetryMs = 60_000;

/**
 * Who was refused a Pod asks for it more and more rarely, up to every quarter of an hour. Any write of the object has it ask
 * at once, so that what somebody has made room for comes.
 */
export function retryPodCreation(
  type: ResourceType,
  live: KubeObject,
  now: number,
): Pick<Observation, 'action' | 'requeueAt'> {
  const { annotations = {}, creationTimestamp = '' } = live.metadata;
  const last = Date.parse(annotations[Annotation.askedAgain] ?? creationTimestamp);
  // A timestamp in the future must not postpone the retry. The patch overwrites it.
  if (last <= now && now - last < podCreationRetryMs) return { requeueAt: last + podCreationRetryMs };
  const patch = { metadata: { annotations: { [Annotation.askedAgain]: new Date(now).toISOString() } } };
  return {
    action: {
      verb: 'patch',
      type,
      ref: refOf(live),
      patch,
      why: 'updating an annotation so that Kubernetes retries the creation of the missing Pod',
    },
  };
}

/**
 * Where a workload or a Job has no Pod at all, or fewer than it wants, and nobody can see why: that this is so, and what
 * the cluster said when it was asked.
 */
export function diagnoseMissingPods<Spec>(
  { lookup, namespace, now }: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  pods: readonly KubeObject[],
):
  | (Pick<Observation, 'action' | 'requeueAt'> & {
      readonly pendingDiagnosis: PendingDiagnosis;
      readonly denialMessage?: string;
    })
  | undefined {
  const { uid = '' } = live.metadata;
  const { desiredNumberScheduled } = (live['status'] ?? {}) as { desiredNumberScheduled?: number };
  const { replicas = 1 } = (live['spec'] ?? {}) as { replicas?: number };
  const activePods = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  // One that is not ready yet is waited for, and may keep the next from being made.
  if (activePods.length >= (desiredNumberScheduled ?? replicas) || !activePods.every(isPodReady)) return undefined;
  const denialMessage = lookup.diagnosis(uid);
  const createdAt = Date.parse(live.metadata.creationTimestamp ?? '');
  return {
    pendingDiagnosis: { uid, namespace, ...(Number.isNaN(createdAt) ? {} : { createdAt }) },
    ...(denialMessage === undefined ? {} : { denialMessage, ...retryPodCreation(type, live, now) }),
  };
}
