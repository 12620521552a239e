/** Compares the existing Job and the recorded run with the desired inputs, and plans the next action. */

import { Builtin, refOf } from '../../../kube/object.ts';
import type { ManagedResource, Action, ResourceObservation } from '../../engine/managed-resource.ts';
import {
  stripInvalidationMarker,
  changedJobInputs,
  isInvalidatedForNewData,
  isJobRunInvalidated,
  invalidateJobRun,
  type JobInputs,
  type CheckpointPatch,
} from '../../engine/checkpoint.ts';
import { findOwnershipConflict, isOwned, metadataPatch, buildManagedObject } from '../../engine/ownership.ts';
import type { RenderContext, CachedJob } from '../../engine/render-context.ts';
import { findObjectDifference } from '../applied-resource.ts';
import { revertDrift } from '../drift.ts';
import { observeFailedJob, deleteJobForRerun } from './job-failure.ts';
import { hasPodFinished, hasAnyPodStarted, isPodOwnedByJob, listComponentPods } from '../pods/pods.ts';
import { buildJobManifest, hashOverrides, isCleanup } from './job-manifest.ts';
import { getLiveJob, conditionOf, isJobFinished, hasJobPodSucceeded, readJobInputs, isJobOwned } from './live-job.ts';
import { describeActiveJob, withStuckPod, waitingObservation } from './job-progress.ts';
import { findJobFailure, attemptPhase } from './job-phase.ts';
import type { JobOptions, JobState } from './job-options.ts';

/** Returns the observation of a live Job if the check applies to it, and undefined otherwise. */
type JobCheck = <Spec>(job: JobState<Spec>, live: CachedJob) => ResourceObservation | undefined;

/**
 * These checks apply to an existing Job until its success is recorded. The first matching check determines the result.
 * If none matches, the Job is reported as active.
 */
const liveJobChecks: readonly JobCheck[] = [
  checkTerminating,
  checkOwnership,
  checkOutdatedInputs,
  checkMissingResult,
  checkEnded,
  checkOutdatedOverrides,
  checkUnstartedCleanup,
];

/**
 * Returns a Job's state and next action. A Job with outdated inputs may undo the last successful run, so it is handled
 * first. The operator deletes that Job if it has not started, and lets it finish if it has. The Job then runs with the
 * desired inputs, even if they succeeded before.
 */
export function observeJob<Spec>(
  scope: RenderContext<Spec>,
  options: JobOptions<Spec>,
  resource: ManagedResource<Spec>,
  desired: JobInputs,
): ResourceObservation {
  const involvedObject = { kind: 'Job', name: resource.name(scope) };
  const recorded = scope.checkpoint.jobs[options.id];
  const live = getLiveJob(scope, options.id);
  const job = {
    scope,
    options,
    resource,
    involvedObject,
    desired,
    recorded,
    pods: listComponentPods(scope, options.id),
  };
  const isRecordValid =
    recorded !== undefined && !isJobRunInvalidated(recorded) && changedJobInputs(recorded, desired).length === 0;
  if (isRecordValid) return observeRecordedRun(job, recorded, live);
  if (live === undefined) return observeAbsentJob(job);
  for (const check of liveJobChecks) {
    const observation = check(job, live);
    if (observation !== undefined) return observation;
  }
  return withStuckPod(job, {
    health: 'progressing',
    completed: false,
    involvedObject,
    jobPhase: attemptPhase(live, job.pods) === 'pending' ? 'pending' : 'running',
    ...describeActiveJob(job, live),
    ...repairJobMetadata(job, live),
  });
}

/**
 * Observes a Job that has already succeeded with the desired inputs. It counts as complete unless a newer Job with
 * other inputs has invalidated that run.
 */
function observeRecordedRun<Spec>(
  job: JobState<Spec>,
  recorded: JobInputs,
  live: CachedJob | undefined,
): ResourceObservation {
  const { options, involvedObject, desired } = job;
  // Save the inputs again. This refreshes their digests if the operator's digest key has changed.
  if (live === undefined || !supersedesRecordedRun(job, live))
    return observeSuccess(job, live, { jobs: { [options.id]: desired } });
  const message = `Job/${involvedObject.name} was last started with outdated settings. The operator will rerun it with the current settings`;
  const checkpointPatch = { jobs: { [options.id]: invalidateJobRun(recorded) } };
  return { health: 'lost', completed: false, reason: 'Superseded', message, involvedObject, checkpointPatch };
}

function observeAbsentJob<Spec>(job: JobState<Spec>): ResourceObservation {
  const { scope, options, resource, involvedObject, desired, recorded, pods } = job;
  const jobRef = `Job/${involvedObject.name}`;
  if (pods.length > 0) {
    // Kubernetes does not delete the Pods of a Job that was deleted with `--cascade=orphan`.
    const leftover = pods.find((pod) => hasPodFinished(pod) && pod.metadata.deletionTimestamp === undefined);
    const advice = leftover
      ? `. If they remain, run: kubectl delete pod -n ${scope.namespace} ${leftover.metadata.name}`
      : '';
    const message = `Waiting for the Pods of the previous ${jobRef} to be deleted${advice}`;
    return withStuckPod(job, waitingObservation(involvedObject, message, 'PodsTerminating'));
  }
  const object = buildJobManifest(scope, options, resource, desired);
  const writeAhead = recorded && { writeAhead: { jobs: { [options.id]: invalidateJobRun(recorded) } } };
  const action: Action = { verb: 'create', type: Builtin.Job, object, ...writeAhead };
  const message = `${jobRef} must run because ${describeRunReason(job)}`;
  return { health: recorded ? 'lost' : 'absent', completed: false, reason: 'NotRun', message, involvedObject, action };
}

function checkTerminating<Spec>(job: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  const { involvedObject } = job;
  if (live.metadata.deletionTimestamp === undefined) return undefined;
  const message = `Waiting for the previous Job/${involvedObject.name} to be deleted`;
  return withStuckPod(job, waitingObservation(involvedObject, message, 'JobTerminating'));
}

function checkOwnership<Spec>({ scope, resource }: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  return findOwnershipConflict(scope, resource, live, buildManagedObject(scope, resource, resource.id));
}

function checkOutdatedInputs<Spec>(job: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  if (hasDesiredInputs(job, live)) return undefined;
  const { involvedObject, recorded, pods } = job;
  const runReason = describeRunReason(job);
  if (!isJobFinished(live) && hasAnyPodStarted(pods)) {
    const message = `Job/${involvedObject.name} is still running with outdated settings. When it finishes, the operator will rerun it because ${runReason}`;
    return withStuckPod(job, waitingObservation(involvedObject, message, 'OldRunActive'));
  }
  const message = `The operator will rerun Job/${involvedObject.name} because ${runReason}`;
  const health = recorded ? 'lost' : 'absent';
  return {
    ...deleteJobForRerun(live, runReason),
    health,
    completed: false,
    reason: 'KeyChanged',
    message,
    involvedObject,
  };
}

function checkMissingResult<Spec>(job: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  const { scope, options, involvedObject, pods } = job;
  const complete = conditionOf(live, 'Complete');
  if (complete === undefined || hasValidResult(job)) return undefined;
  // The Pod watch can lag behind the Job watch. The termination message is available only after the Pod's exit is
  // observed.
  const isPodExitObserved = pods.some((pod) => isPodOwnedByJob(pod, live) && hasPodFinished(pod));
  const waitUntil = Date.parse(complete.lastTransitionTime ?? '') + maxWatchDelayMs;
  const notObservedMessage = `Job/${involvedObject.name} has completed. The operator is waiting for the final status of the Job's Pod`;
  if (!isPodExitObserved && scope.now < waitUntil)
    return { ...waitingObservation(involvedObject, notObservedMessage, 'PodNotSeen'), requeueAt: waitUntil };
  const message = `the container exited successfully, but its termination message is invalid: ${options.result?.missingMessage}`;
  return observeFailedJob(scope, live, { ...complete, reason: 'JobResultMissing', message }, pods, options);
}

function checkEnded<Spec>(job: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  const { scope, options, desired, pods } = job;
  if (attemptPhase(live, pods) !== 'passed') {
    const failure = findJobFailure(live, pods);
    return failure && observeFailedJob(scope, live, failure, pods, options);
  }
  if (!hasValidResult(job)) return undefined;
  const patch = options.checkpointOnSuccess?.(scope, desired) ?? {};
  const outputPatch = options.result && {
    jobOutputs: { [options.id]: JSON.stringify(options.result.type.ofJob(scope, options.id)) },
  };
  return observeSuccess(job, live, { ...patch, ...outputPatch, jobs: { ...patch.jobs, [options.id]: desired } });
}

/** Replaces a Job that has not started if its overrides have changed, because they may be why it cannot start. */
function checkOutdatedOverrides<Spec>(job: JobState<Spec>, live: CachedJob): ResourceObservation | undefined {
  const { scope, options, involvedObject, pods } = job;
  const applied = live.metadata.annotations?.[scope.operator.annotations.config];
  if (hasAnyPodStarted(pods) || applied === hashOverrides(scope, options.id)) return undefined;
  return {
    ...waitingObservation(involvedObject, `The operator will recreate Job/${involvedObject.name}`, 'NotRun'),
    ...deleteJobForRerun(live, 'it has not started, and spec.overrides has changed'),
  };
}

/**
 * Starts a cleanup Job, which the operator creates with `parallelism: 0`. The API server can execute a timed-out create
 * request after the custom resource is gone. Such a Job is never started, so it cannot drop the database of a new custom
 * resource with the same name.
 */
function checkUnstartedCleanup<Spec>(
  { scope, involvedObject }: JobState<Spec>,
  live: CachedJob,
): ResourceObservation | undefined {
  if (!isCleanup(scope) || live.spec?.parallelism !== 0) return undefined;
  const patch = { metadata: { uid: live.metadata.uid }, spec: { parallelism: 1 } };
  return {
    ...waitingObservation(involvedObject, `The operator is starting Job/${involvedObject.name}`, 'NotRun'),
    action: { verb: 'patch', type: Builtin.Job, ref: refOf(live), patch, why: 'starting this cleanup Job' },
  };
}

function hasValidResult<Spec>({ scope, options: { id, result } }: JobState<Spec>): boolean {
  return result?.missingMessage === undefined || result.type.ofJob(scope, id) !== undefined;
}

/**
 * Returns true if the live Job has the desired inputs. Returns false if the database was replaced or restored after the
 * Job ran.
 */
function hasDesiredInputs<Spec>({ scope, desired, recorded }: JobState<Spec>, live: CachedJob): boolean {
  const liveInputs = readJobInputs(scope, live);
  const isForReplacedData = recorded !== undefined && isInvalidatedForNewData(recorded, live.metadata.uid ?? '');
  return liveInputs !== undefined && !isForReplacedData && changedJobInputs(liveInputs, desired, recorded).length === 0;
}

/**
 * Returns true if an existing Job with different inputs invalidates the last successful run. Jobs with another owner do
 * not count. Neither do finished Jobs for a different database.
 */
function supersedesRecordedRun<Spec>(job: JobState<Spec>, live: CachedJob): boolean {
  const { scope, resource, desired, pods } = job;
  if (hasDesiredInputs(job, live) || !isJobOwned(scope, resource, live)) return false;
  const { database } = readJobInputs(scope, live) ?? {};
  const isForOtherDatabase =
    database !== undefined && desired['database'] !== undefined && database !== desired['database'];
  return !isForOtherDatabase || !(isJobFinished(live) || hasJobPodSucceeded(live, pods));
}

function describeRunReason<Spec>({ recorded, desired }: JobState<Spec>): string {
  if (recorded === undefined) return 'no successful run of the Job is recorded';
  const changed = changedJobInputs(stripInvalidationMarker(recorded), desired);
  if (changed.length > 0)
    return `it last ran with a different value for ${changed.map((name) => `'${name}'`).join(' and ')}`;
  return isInvalidatedForNewData(recorded)
    ? 'the database or data volume was replaced or restored after the Job last ran'
    : 'the most recent run of the Job may have used outdated settings';
}

function observeSuccess<Spec>(
  job: JobState<Spec>,
  live: CachedJob | undefined,
  checkpointPatch: CheckpointPatch,
): ResourceObservation {
  const { involvedObject, options } = job;
  const message = (live === undefined && options.skippedMessage) || `Job/${involvedObject.name} has succeeded`;
  const repair = repairJobMetadata(job, live);
  return { health: 'ready', completed: true, reason: 'Succeeded', message, involvedObject, checkpointPatch, ...repair };
}

/** Reverts drift in the labels and the ownership of a Job. It uses a metadata patch and never sends the spec again. */
function repairJobMetadata<Spec>(
  { scope, resource }: JobState<Spec>,
  live: CachedJob | undefined,
): Partial<ResourceObservation> {
  if (live === undefined || live.metadata.deletionTimestamp !== undefined) return {};
  const object = buildManagedObject(scope, resource, resource.id);
  if (!isOwned(scope.operator, live, object)) return {};
  const difference = findObjectDifference(scope.operator, live, object);
  if (difference === undefined) return {};
  const patch = metadataPatch(live, object);
  const { action } = revertDrift(scope, live, {
    verb: 'patch',
    type: Builtin.Job,
    ref: refOf(live),
    patch,
    ...difference,
  });
  // Only the action is returned, so that metadata drift does not affect the health of the Job.
  return action === undefined ? {} : { action };
}

/**
 * The longest time that a watch event can be delayed. Within this time, a stalled watch is restarted and delivers the
 * events that it missed.
 */
const maxWatchDelayMs = 120_000;
