/** Explains the time in which a node downloads the image of a Pod. The kubelet reports it only in Events. */

import { Builtin } from '../../../kube/object.ts';
import type { PendingDiagnosis, ResourceObservation } from '../../engine/managed-resource.ts';
import type { CachedPod, ImagePull, RenderContext } from '../../engine/render-context.ts';
import { createdAt, findPodFailure, isPodTerminating, listContainers, stalledAfterMs } from './pods.ts';

const pullFailureReasons: ReadonlySet<string> = new Set(['ErrImagePull', 'ImagePullBackOff']);

/** A wrong name or an unreachable registry fails sooner than this. A later error has interrupted a download. */
export const longPullMs = 120_000;
const maxAttempts = 3;

export interface PullObservation {
  readonly pendingDiagnosis?: PendingDiagnosis;
  /** Set while the pull is in progress. No deadline applies to the Pod meanwhile. */
  readonly progress?: Pick<ResourceObservation, 'reason' | 'message' | 'involvedObject' | 'requeueAt'>;
  /** When the last image arrived, in milliseconds since the epoch. */
  readonly finishedAt?: number | undefined;
}

/** Observes the failing Pod if there is one, and otherwise the oldest Pod whose containers have yet to start. */
export function observeImagePull(scope: RenderContext<unknown>, pods: readonly CachedPod[]): PullObservation {
  const failure = findPodFailure(pods);
  const [pod] = pods
    .filter((each) => (failure ? each.metadata.name === failure.involvedObject.name : isWaitingToStart(each)))
    .sort((a, b) => createdAt(a) - createdAt(b));
  if (pod === undefined) return {};
  if (failure && !(pullFailureReasons.has(failure.reason) && createdAt(pod) + longPullMs <= scope.now)) return {};
  const { name, uid = '' } = pod.metadata;
  const pendingDiagnosis = { uid, namespace: scope.namespace, createdAt: createdAt(pod), isForImagePull: true };
  const pull = scope.lookup.imagePull(uid);
  const involvedObject = { kind: Builtin.Pod.kind, name };
  if (pull !== undefined && failure !== undefined) {
    const message = `Node/${pod.nodeName} retries an interrupted image pull. ${failure.message}`;
    const requeueAt = getRetryDeadline(pull, scope.now);
    const progress = { reason: 'PullingImage', message, involvedObject, ...(requeueAt < Infinity && { requeueAt }) };
    return { pendingDiagnosis, ...(scope.now < requeueAt && { progress }) };
  }
  const image = listContainers(pod).find((container) => container.name === pull?.container)?.image;
  if (image === undefined) return { pendingDiagnosis, finishedAt: pull?.finishedAt };
  const message = `Pod/${name} is waiting for Node/${pod.nodeName} to pull the image ${image}`;
  return { pendingDiagnosis, progress: { reason: 'PullingImage', message, involvedObject } };
}

function isWaitingToStart(pod: CachedPod): boolean {
  const isRunning = listContainers(pod).some(({ state }) => state?.running !== undefined);
  return pod.status?.phase === 'Pending' && !isRunning && !isPodTerminating(pod);
}

/** Returns the time from which a failed pull counts as a failure of the Pod. */
function getRetryDeadline({ startedAt, failingSince, container, attempts }: ImagePull, now: number): number {
  if ((failingSince ?? now) < startedAt + longPullMs) return 0;
  return container !== undefined && attempts <= maxAttempts ? Infinity : (failingSince ?? 0) + stalledAfterMs;
}

/** Returns when the last container of a Pod started for the first time, in milliseconds since the epoch, or else 0. */
export function getFirstStartTime(pod: CachedPod): number {
  const firstRuns = listContainers(pod).filter(({ restartCount }) => restartCount === 0);
  return Math.max(
    0,
    ...firstRuns.map(({ state }) => Date.parse((state?.running ?? state?.terminated)?.startedAt ?? '') || 0),
  );
}
