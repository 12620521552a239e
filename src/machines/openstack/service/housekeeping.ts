/**
 * Scheduled database housekeeping (ADR 3). The checkpoint stores the time of the next run. From that time on, the
 * operator runs the Job `-housekeeping` until it succeeds, and then stores the next scheduled time.
 */

import * as z from 'zod';
import { toKubernetesTime, durationToSeconds } from '../../../kube/time.ts';
import { type ManagedResource, type ResourceObservation, unneeded } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { hasJobFailed } from '../../engine/status/severity.ts';
import { dependencyNotReady, isServingWithHeldChange } from '../../engine/status/dependencies.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { cronScheduleField, nextScheduledTime, timeZoneField } from '../../resources/jobs/schedule.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { upgradeWorkflowName } from '../upgrade/upgrade-workflow.ts';
import { durationField } from '../../resources/field-validation.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { observeResource } from '../../engine/gate.ts';
import { pythonProgram } from '../../engine/asset.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import { withReport, skipWhile } from '../../resources/refinement.ts';
import { backgroundDatabaseJob } from './background-job.ts';
import type { JobOptions } from '../../resources/jobs/job-options.ts';

const id = 'housekeeping';
export const housekeepingConditionType = 'HousekeepingSucceeded';

const defaultSchedule = '0 3 * * *';
const defaultRetention = '720h';
const dayMs = 86_400_000;

/**
 * The schema of `spec.housekeeping`. Its fields have no CRD defaults, so that a field that a service omits can inherit
 * the value from the control plane's `spec.housekeeping`.
 */
export const housekeepingField = z
  .strictObject({
    enabled: z.boolean().optional().describe('Whether housekeeping runs. Defaults to true.'),
    schedule: cronScheduleField
      .optional()
      .describe(`Start times, as a cron expression. Defaults to ${defaultSchedule}.`),
    timeZone: timeZoneField,
    retention: durationField(
      { min: '24h', max: '87600h', step: '24h' },
      `Time for which the rows of deleted objects are kept. Defaults to ${defaultRetention}.`,
    ).optional(),
  })
  .optional()
  .describe(
    'If set, a scheduled Job permanently removes the database rows of deleted objects. In a control plane, omitted fields default to its spec.housekeeping.',
  );

export interface HousekeepingSpec {
  readonly housekeeping?: z.output<typeof housekeepingField>;
}

/**
 * How long to keep deleted database rows. Some purge commands take an age and others a date, so `days` and `before`
 * express the same cutoff in both forms.
 */
export interface Retention {
  readonly days: string;
  /** The cutoff as an ISO 8601 time in UTC, without a time zone suffix. */
  readonly before: string;
}

export interface HousekeepingTask {
  /** Identifies the task in the log and in the error message. */
  readonly name: string;
  readonly command: readonly string[];
  /** The exit codes that mean success. Defaults to 0. */
  readonly successCodes?: readonly number[];
  /**
   * An ambiguous exit code. For example, `nova-manage db archive_deleted_rows` exits with 1 both after archiving rows
   * and after a crash. On this code, the command runs again, and the second exit code decides the result.
   */
  readonly repeatCode?: number;
}

export interface HousekeepingOptions<Spec> {
  /** Returns the tasks in order. They must be idempotent. A failed task does not stop the others. */
  readonly tasks: (scope: RenderContext<Spec>, retention: Retention) => readonly HousekeepingTask[];
  readonly container: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name' | 'command'>;
}

type Scope = RenderContext<HousekeepingSpec>;

const runTasksScript = pythonProgram(import.meta.url, 'scripts/run_housekeeping.py');

const retentionDays = ({ cr }: Scope): number =>
  durationToSeconds(cr.spec.housekeeping?.retention ?? defaultRetention) / 86_400;

/** The time for which the next or the current run is scheduled (RFC 3339). */
const runTimeEntry = defineEntry('housekeeping-time', 'data', z.string());
const storedRunTime = ({ checkpoint }: Scope): string => runTimeEntry.read(checkpoint) ?? '';

/**
 * Declares the `-housekeeping` Job, which never affects the readiness of the service. Add it to the first reconcile
 * step, so that the operator can cancel the Job even while a later step is blocked.
 *
 * @param schemaJobs The Jobs that create and migrate the database.
 */
export function housekeepingJob<Spec extends HousekeepingSpec>(
  options: HousekeepingOptions<Spec>,
  schemaJobs: readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  const run: JobOptions<Spec> = {
    id,
    inputs: (scope) => ({ scheduledFor: storedRunTime(scope), retentionDays: String(retentionDays(scope)) }),
    container: (scope) => {
      const days = retentionDays(scope);
      const before = toKubernetesTime(Date.parse(storedRunTime(scope)) - days * dayMs).slice(0, -1);
      const tasks = JSON.stringify(options.tasks(scope, { days: String(days), before }));
      return {
        ...options.container(scope),
        command: [kollaVenvBinary('python3'), '-u', runTasksScript, tasks],
      };
    },
  };
  const job = backgroundDatabaseJob(run, schemaJobs, describeAwaitedChange);
  const due = withReport(job, (scope, { completed }) =>
    completed
      ? scheduleNextRun(scope, job.name(scope), storedRunTime(scope))
      : { condition: describeDueRun(scope, observeResource(scope, job)) },
  );
  const scheduled = skipWhile(due, (scope) =>
    Date.parse(storedRunTime(scope)) <= scope.now
      ? undefined
      : scheduleNextRun(scope, job.name(scope), scope.checkpoint.jobs[id]?.['scheduledFor']),
  );
  const checkpointPatch = { jobs: { [id]: undefined }, entries: runTimeEntry.write(undefined) };
  return optionalResource(scheduled, ({ cr: { spec } }) =>
    spec.housekeeping === undefined || spec.housekeeping.enabled === false
      ? { ...unneeded, message: 'housekeeping is disabled', checkpointPatch }
      : undefined,
  );
}

/**
 * Reports that no housekeeping run is due, and saves the time of the next run in the checkpoint. Scheduled times that
 * passed during the previous run are skipped.
 */
function scheduleNextRun(scope: Scope, name: string, lastRun: string | undefined) {
  const { schedule = defaultSchedule, timeZone } = scope.cr.spec.housekeeping ?? {};
  const time = nextScheduledTime({ schedule, timeZone }, scope.now);
  const result = lastRun === undefined ? 'has not run yet' : `completed the run that was scheduled for ${lastRun}`;
  const message = `Job/${name} ${result}. The next run is scheduled for ${toKubernetesTime(time)}`;
  const outcome =
    lastRun === undefined
      ? ({ status: 'Unknown', reason: 'NotRun' } as const)
      : ({ status: 'True', reason: 'Succeeded' } as const);
  return {
    message,
    condition: { type: housekeepingConditionType, ...outcome, message },
    checkpointPatch: { entries: runTimeEntry.write(toKubernetesTime(time)) },
    requeueAt: Math.min(time, scope.now + dayMs),
  };
}

/** Completes the sentence "The Job is postponed until …". Returns undefined if the Job may run. */
function describeAwaitedChange(scope: Scope): string | undefined {
  const database = scope.dependency('database');
  if (dependencyNotReady(scope.operator, database) !== undefined && !isServingWithHeldChange(database))
    return `${database.kind}/${database.name} is Ready`;
  const isUpgrading = scope.workflowState<string>({ name: upgradeWorkflowName, states: {} }) !== 'Idle';
  return isUpgrading ? 'the upgrade or rollback has finished' : undefined;
}

/** The condition of a due run is Unknown at first. After a failure, it stays False until a retry succeeds. */
function describeDueRun(scope: Scope, observation: ResourceObservation): ConditionInput {
  const { reason, message, involvedObject } = observation;
  const [type, run] = [housekeepingConditionType, `The run that was scheduled for ${storedRunTime(scope)}`];
  // The mutex and the gates of the kind can still delay a Job that is about to be created.
  const detail = reason === 'NotRun' ? `Job/${involvedObject.name} has not started yet` : message;
  return hasJobFailed(observation)
    ? { type, status: 'False', reason: 'HousekeepingFailed', message: `${run} has failed. ${detail}`, problem: warning }
    : { type, status: 'Unknown', reason: 'Waiting', message: `${run} has not finished. ${detail}` };
}
