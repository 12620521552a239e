import { type KubeObject, refOf, type ResourceType } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Finding, Unexplained } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { isReady } from './pods.ts';

/** Somebody has to make room, or mend what is asked before a Pod is let in. */
export const notLetIn = { reason: 'FailedCreate', stalled: true } as const;

const askAgainMs = 60_000;

/**
 * Who was refused a Pod asks for it more and more rarely, up to every quarter of an hour. Any write of the object has it ask
 * at once, so that what somebody has made room for comes.
 */
export function askedAgain(type: ResourceType, live: KubeObject, now: number): Pick<Finding, 'due' | 'wakeAt'> {
  const { annotations = {}, creationTimestamp = '' } = live.metadata;
  const last = Date.parse(annotations[Annotation.askedAgain] ?? creationTimestamp);
  // A timestamp in the future must not postpone the retry. The patch overwrites it.
  if (last <= now && now - last < askAgainMs) return { wakeAt: last + askAgainMs };
  const patch = { metadata: { annotations: { [Annotation.askedAgain]: new Date(now).toISOString() } } };
  return {
    due: {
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
export function missingPods<Spec>(
  { lookup, namespace, now }: Scope<Spec>,
  type: ResourceType,
  live: KubeObject,
  pods: readonly KubeObject[],
): (Pick<Finding, 'due' | 'wakeAt'> & { readonly unexplained: Unexplained; readonly refusal?: string }) | undefined {
  const { uid = '' } = live.metadata;
  const { desiredNumberScheduled } = (live['status'] ?? {}) as { desiredNumberScheduled?: number };
  const { replicas = 1 } = (live['spec'] ?? {}) as { replicas?: number };
  const there = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  // One that is not ready yet is waited for, and may keep the next from being made.
  if (there.length >= (desiredNumberScheduled ?? replicas) || !there.every(isReady)) return undefined;
  const refusal = lookup.refusal(uid);
  const madeAt = Date.parse(live.metadata.creationTimestamp ?? '');
  return {
    unexplained: { uid, namespace, ...(Number.isNaN(madeAt) ? {} : { madeAt }) },
    ...(refusal === undefined ? {} : { refusal, ...askedAgain(type, live, now) }),
  };
}
