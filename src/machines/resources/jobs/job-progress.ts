/** Explains what an unfinished Job is doing. */

import type { ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext, CachedPod, CachedJob } from '../../engine/render-context.ts';
import { findPodFailure, findStuckTerminatingPod, escalatePodFailure } from '../pods/pods.ts';
import { getFirstStartTime, observeImagePull } from '../pods/image-pull.ts';
import { findLostNode } from '../pods/node-cause.ts';
import { podAdmissionDenied, diagnoseMissingPods } from '../pods/missing-pods.ts';
import { Builtin } from '../../../kube/object.ts';
import { conditionOf } from './live-job.ts';
import { getDeadlineSeconds } from './job-failure.ts';
import type { JobState } from './job-options.ts';

/**
 * A Job is reported as slow after this time. Most Jobs complete within a minute, so a slower one is usually waiting for
 * a lock or an unresponsive server.
 */
const slowJobThresholdMs = 10 * 60_000;

/**
 * Returns the status of a running Job. After 10 minutes, the reason is `JobSlow`. A migration past the normal Job
 * deadline is reported as stalled but keeps running. Only an administrator can decide to stop it.
 */
function describeRunningJob<Spec>(
  scope: RenderContext<Spec>,
  live: CachedJob,
  pods: readonly CachedPod[],
  isMigration: boolean,
  deadlineSeconds: number,
): Pick<ResourceObservation, 'reason' | 'message' | 'since' | 'requeueAt' | 'stalled'> {
  const name = `Job/${live.metadata.name}`;
  const running = { reason: 'JobRunning', message: `${name} is running` };
  const since = Date.parse(live.status?.startTime ?? '');
  if (Number.isNaN(since)) return running;
  const slowAt = Math.max(since, ...pods.map(getFirstStartTime)) + slowJobThresholdMs;
  if (scope.now < slowAt) return { ...running, since, requeueAt: slowAt };

  const deadline = since + deadlineSeconds * 1000;
  const node = pods.map((pod) => pod['nodeName']).find((nodeName) => typeof nodeName === 'string');
  const job = node === undefined ? name : `${name} on Node/${node}`;
  const startTime = formatTime(since);
  if (!isMigration)
    return {
      reason: 'JobSlow',
      message: `${job} has been running since ${startTime}, which is unusually long. If the Job is still running at ${formatTime(deadline)}, it will be stopped and retried`,
      since,
    };
  const message = `${job} has been running since ${startTime}, which is unusually long. The operator does not stop database migration Jobs. Check the log of the Job, and check the database for locks`;
  return { reason: 'JobSlow', message, since, ...(scope.now < deadline ? { requeueAt: deadline } : { stalled: true }) };
}

function formatTime(epochMs: number): string {
  return `${new Date(epochMs).toISOString().slice(0, 19)}Z`;
}

/** Explains what an unfinished Job is doing, or why it makes no progress. */
export function describeActiveJob<Spec>(
  { scope, options, pods }: JobState<Spec>,
  live: CachedJob,
): Pick<ResourceObservation, 'reason' | 'message'> & Partial<ResourceObservation> {
  const { name } = live.metadata;
  if (conditionOf(live, 'Suspended') !== undefined) {
    // Report a suspended Job without resuming it, because a queueing controller may be holding it until there is
    // capacity.
    const message =
      `Job/${name} was suspended by a user or a Job queueing controller. To resume it, run: ` +
      `kubectl patch job ${name} --type merge -p '{"spec":{"suspend":false}}'`;
    return { reason: 'JobSuspended', message, severity: 'Failing' };
  }
  const { progress, finishedAt: _, ...pull } = observeImagePull(scope, pods);
  if (progress !== undefined) return { ...pull, ...progress, message: `Job/${name}: ${progress.message}` };
  const podFailure = findPodFailure(pods);
  if (podFailure !== undefined) {
    const { reason, involvedObject, since } = podFailure;
    const message = `Job/${name} is blocked: ${podFailure.message}`;
    return { reason, message, involvedObject, since, ...pull, ...escalatePodFailure(podFailure, scope.now) };
  }
  const { denialMessage, ...diagnosis } = diagnoseMissingPods(scope, Builtin.Job, live, pods) ?? {};
  return denialMessage === undefined
    ? {
        ...describeRunningJob(scope, live, pods, options.isMigration === true, getDeadlineSeconds(scope, options)),
        ...pull,
        ...diagnosis,
      }
    : { message: `Job/${name} cannot create its Pod: ${denialMessage}`, ...podAdmissionDenied, ...diagnosis };
}

/** Reports the wait for a run as stalled if one of its Pods cannot terminate, for example on a lost node. */
export function withStuckPod<Spec>({ scope, pods }: JobState<Spec>, waiting: ResourceObservation): ResourceObservation {
  const stuck = findStuckTerminatingPod(pods, scope.now);
  if (stuck === undefined) return waiting;
  if (typeof stuck === 'number') return { ...waiting, requeueAt: Math.min(stuck, waiting.requeueAt ?? stuck) };
  const { reason, message, involvedObject } = stuck;
  const cause = findLostNode(pods);
  return { ...waiting, reason, message, involvedObject, stalled: true, ...(cause && { cause }) };
}

/** Returns an observation for a managed resource that is progressing and needs no action. */
export function waitingObservation(
  involvedObject: ResourceObservation['involvedObject'],
  message: string,
  reason: string,
): ResourceObservation {
  return { health: 'progressing', completed: false, reason, message, involvedObject };
}
