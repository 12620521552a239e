/** Decides the phase of a Job. `observeFailedJob` tells a rejection from a failure, and plans the retry. */

import { hasJobFailed } from '../../engine/status/severity.ts';
import { serializeJobInputs, type JobInputs } from '../../engine/checkpoint.ts';
import type { ResourceObservation, JobPhase } from '../../engine/managed-resource.ts';
import type { CachedPod, CachedJob, RenderContext } from '../../engine/render-context.ts';
import { findMainContainerFailure, hasAnyPodStarted, isPodOwnedByJob } from '../pods/pods.ts';
import { readStoredStatus } from '../../engine/status/stored-status.ts';
import { conditionOf, isJobFinished, hasJobPodSucceeded } from './live-job.ts';
import { stalledAfterAttempts, type JobFailure } from './job-failure.ts';

/** A failed container counts as a failure of the Job, even before the Job controller reports it. */
export function findJobFailure(live: CachedJob, pods: readonly CachedPod[]): JobFailure | undefined {
  const [exit] = pods.flatMap((pod) => (isPodOwnedByJob(pod, live) && findMainContainerFailure(pod)) || []);
  return conditionOf(live, 'Failed') ?? (exit && (exit.finishedAt ? { lastTransitionTime: exit.finishedAt } : {}));
}

/** Returns the phase of one attempt, regardless of its inputs and its result. */
export function attemptPhase(live: CachedJob, pods: readonly CachedPod[]): Exclude<JobPhase, 'rejected'> {
  if (conditionOf(live, 'Complete') !== undefined) return 'passed';
  if (!isJobFinished(live) && hasJobPodSucceeded(live, pods)) return 'passed';
  if (findJobFailure(live, pods) !== undefined) return 'failed';
  return hasAnyPodStarted(pods) ? 'running' : 'pending';
}

/** Returns how often the Job has failed with these inputs. */
export function countFailures({ attempts }: RenderContext<unknown>, id: string, inputs: JobInputs): number {
  const previous = attempts[id];
  return previous !== undefined && previous.key === serializeJobInputs(inputs) ? previous.failures : 0;
}

/**
 * Returns the observation of an attempt with the phase of the whole run.
 *
 * @param failures The number of earlier attempts that have failed.
 */
export function withJobPhase(
  scope: RenderContext<unknown>,
  observation: ResourceObservation,
  failures: number,
): ResourceObservation {
  const { completed, reason, severity, stalled, jobPhase = 'pending' } = observation;
  if (completed) return { ...observation, jobPhase: 'passed' };
  if (hasJobFailed(observation)) return observation;
  const isStalled = failures >= stalledAfterAttempts && staysStalled(scope);
  if (reason === 'JobSuspended') return { ...observation, jobPhase: 'pending', ...(isStalled && { stalled: true }) };
  const cannotRun = (severity === 'Failing' || stalled === true) && reason !== 'JobSlow';
  if (failures === 0 && !cannotRun) return { ...observation, jobPhase };
  const failed: ResourceObservation = { ...observation, jobPhase: 'failed' };
  return isStalled ? { ...failed, ...describeJobFailure(failed, `${failures} times`), stalled: true } : failed;
}

/**
 * `Stalled` does not clear with each automatic retry. An edit or a retry request does clear it, because the user has
 * probably fixed the cause.
 */
function staysStalled({ cr, pendingRequest }: RenderContext<unknown>): boolean {
  const { conditions = [], observedGeneration } = readStoredStatus(cr) ?? {};
  const hasUserActed = observedGeneration !== cr.metadata.generation || pendingRequest('retry') !== undefined;
  return !hasUserActed && conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
}

/** The reasons of a retry that has no problem of its own to report. */
const routineReasons = new Set(['JobTerminating', 'PodsTerminating', 'NotRun', 'JobRunning']);

/** Returns the problem of a failed or rejected Job, also during a retry. Returns undefined in the other phases. */
export function describeJobFailure(observation: ResourceObservation, howOften = 'before') {
  if (!hasJobFailed(observation)) return undefined;
  const { reason, message, involvedObject } = observation;
  const retrying = `Job/${involvedObject.name} has failed ${howOften}, and the operator is retrying it`;
  return routineReasons.has(reason) ? { reason: 'JobRetrying', message: retrying } : { reason, message };
}
