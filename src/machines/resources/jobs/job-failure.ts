import { Builtin } from '../../../kube/object.ts';
import type { Action, ResourceObservation, ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext, CachedPod, CachedJob } from '../../engine/render-context.ts';
import { buildDeleteAction } from '../delete-action.ts';
import { findRestartedPod } from '../pods/node-cause.ts';
import { findPodFailure } from '../pods/pods.ts';
import { failureResult, selectByCode, type Failure } from '../pods/result.ts';
import type { Observation } from '../../engine/observation.ts';
import { getLiveJob } from './live-job.ts';

/** Returns the action that deletes a Job and its Pods. A later reconcile recreates the Job. */
export function deleteJobForRerun(live: CachedJob, why: string): { action: Action } {
  return { action: buildDeleteAction(Builtin.Job, live, 'Foreground', why) };
}

/**
 * Returns the delay before a failed Job is retried. It starts at 10 s and doubles with each attempt, up to 10 minutes.
 */
export function jobRetryDelayMs(attempt: number): number {
  return Math.min(10_000 * 2 ** (attempt - 1), 600_000);
}

/** After this many failed attempts, the resource reports `Stalled`. The retries continue. */
export const stalledAfterAttempts = 3;

/** Returns the status for a problem that a program has reported, or undefined to report an ordinary failure. */
type DescribeProblem<Spec> = (
  failure: Failure,
  scope: RenderContext<Spec>,
) => (Pick<Observation, 'reason' | 'message'> & Partial<Observation>) | undefined;

/** How a Job has failed. */
export type JobFailure = Partial<Record<'reason' | 'message' | 'lastTransitionTime', string>>;

/** What the failures of a Job mean. */
export interface FailurePolicy<Spec> {
  readonly id: string;
  /** Describes the outcome `rejected`, by its code. The Job runs again only with other inputs, or on request. */
  readonly rejects?: Readonly<Record<string, DescribeProblem<Spec>>>;
  /** Describes the outcome `failed`, by its code. The Job is retried. */
  readonly failures?: Readonly<Record<string, DescribeProblem<Spec>>>;
  /** For a run-once operation: the number of failed runs after which the operation fails. Defaults to no limit. */
  readonly maxAttempts?: number;
  /** Returns the time limit of one run. Defaults to that of the operator. */
  readonly deadlineSeconds?: (spec: Spec) => number;
}

export function getDeadlineSeconds<Spec>({ cr, settings }: RenderContext<Spec>, policy: FailurePolicy<Spec>): number {
  return policy.deadlineSeconds?.(cr.spec) ?? settings.jobDeadlineSeconds;
}

/** A rejection whose text is withheld (ADR 5) is an ordinary failure, because a retry produces a text to show. */
function findReportedProblem<Spec>(
  scope: RenderContext<Spec>,
  pods: readonly CachedPod[],
  policy: FailurePolicy<Spec>,
) {
  const failure = pods.flatMap(failureResult.list).find(({ outcome }) => outcome !== 'passed');
  const isRejected = failure?.outcome === 'rejected';
  if (failure === undefined || (isRejected && failure.isWithheld)) return {};
  const problem = selectByCode(isRejected ? policy.rejects : policy.failures, failure.code)?.(failure, scope);
  return { problem, isRejected: isRejected && problem !== undefined };
}

/**
 * Reports a failed Job. The Job is deleted for a retry when a user requests it, or when its back-off has elapsed and its
 * program has not rejected the inputs.
 */
export function observeFailedJob<Spec>(
  scope: RenderContext<Spec>,
  live: CachedJob,
  failed: JobFailure,
  pods: readonly CachedPod[],
  policy: FailurePolicy<Spec>,
): ResourceObservation {
  const attempt = attemptOf(scope, live);
  const failedAt = Date.parse(failed.lastTransitionTime ?? '');
  const retryAt = Number.isNaN(failedAt) ? scope.now : failedAt + jobRetryDelayMs(attempt);
  const podFailure = findPodFailure(pods);
  const cause = podFailure?.message ?? failed.message ?? failed.reason ?? 'no reason reported';
  const timeoutNote =
    failed.reason === 'DeadlineExceeded' ? `, deadline of ${getDeadlineSeconds(scope, policy)} s exceeded` : '';
  const retryTime = new Date(retryAt).toISOString();
  const message = `Job/${live.metadata.name} failed (attempt ${attempt}${timeoutNote}): ${cause}`;
  const { problem, isRejected } = failed.reason === 'DeadlineExceeded' ? {} : findReportedProblem(scope, pods, policy);
  const base: ResourceObservation = {
    health: 'failed',
    completed: false,
    reason: failed.reason === 'DeadlineExceeded' ? 'JobDeadlineExceeded' : 'JobFailed',
    message: `${message}; the operator retries the Job at ${retryTime}`,
    involvedObject: { kind: 'Job', name: live.metadata.name },
    failures: attempt,
    jobPhase: isRejected ? 'rejected' : 'failed',
    ...(attempt >= stalledAfterAttempts || isRejected ? { stalled: true } : {}),
    ...blameRestart(pods, scope.now),
    ...problem,
  };
  if (attempt >= (policy.maxAttempts ?? Infinity))
    return { ...base, reason: 'BackoffLimitExceeded', message, isFinal: true };
  const retryNonce = scope.pendingRequest('retry');
  if (retryNonce !== undefined && live.metadata.annotations?.[scope.operator.annotations.retriedFor] !== retryNonce) {
    return {
      ...base,
      ...deleteJobForRerun(
        live,
        `deleting the failed Job to run it again, because the annotation ${scope.operator.annotations.retry} was set to '${retryNonce}'`,
      ),
    };
  }
  if (isRejected) return base;
  const nextAttempt = attempt + 1;
  return scope.now >= retryAt
    ? { ...base, ...deleteJobForRerun(live, `deleting the failed Job to run it again (attempt ${nextAttempt})`) }
    : { ...base, requeueAt: retryAt };
}

function blameRestart(pods: readonly CachedPod[], now: number): Pick<ResourceObservation, 'cause'> {
  const restart = findRestartedPod(pods, now);
  return restart === undefined ? {} : { cause: restart.cause };
}

/** Returns the attempt number of a Job. Any client can write the annotation, so an invalid value counts as 1. */
function attemptOf<Spec>(scope: RenderContext<Spec>, live: CachedJob): number {
  const text = live.metadata.annotations?.[scope.operator.annotations.attempt] ?? '';
  return /^[1-9][0-9]{0,5}$/.test(text) ? Number(text) : 1;
}

/**
 * Marks a user's retry request as handled once a new Job carries the request's value. Marking the request earlier could
 * lose the retry.
 */
export function acknowledgeRetryRequest<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  observation: ResourceObservation,
): Pick<ResourceObservation, 'checkpointPatch'> {
  const retryNonce = scope.pendingRequest('retry');
  const live = getLiveJob(scope, resource.id);
  if (retryNonce === undefined || live?.metadata.annotations?.[scope.operator.annotations.retriedFor] !== retryNonce)
    return {};
  return { checkpointPatch: { ...observation.checkpointPatch, handledRequests: { retry: retryNonce } } };
}
