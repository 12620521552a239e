/** The Job that compares a service's database with its instances, volumes or images (ADR 13). */

import * as z from 'zod';
import { parseDataAcceptance } from '../../engine/annotations.ts';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { hasJobFailed } from '../../engine/status/severity.ts';
import { readStatusCheckpoint, type StoredResource } from '../../engine/status/stored-status.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { isPodReady, listComponentPods } from '../../resources/pods/pods.ts';
import { verifyDatabaseDataID } from '../database/database.ts';
import { Annotation } from '../operator.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { observeResource } from '../../engine/gate.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import { defineResult } from '../../resources/pods/result.ts';
import { withReport } from '../../resources/refinement.ts';
import { backgroundDatabaseJob } from './background-job.ts';
import { getLiveJob } from '../../resources/jobs/live-job.ts';
import type { JobOptions } from '../../resources/jobs/job-options.ts';

export const auditJobId = 'audit';
const id = auditJobId;
export const auditConditionType = 'DataConsistent';
export const auditPendingReason = 'AuditPending';
const auditFailedReason = 'AuditFailed';

/** While dangerous differences remain, the audit repeats at this interval, so that its condition clears by itself. */
const repeatIntervalMs = 15 * 60_000;
/** The result of another service's audit does not trigger a reconcile. */
const pollIntervalMs = 10_000;

export interface AuditOptions<Spec> {
  /** A Python program that uses the module `audit`. */
  readonly script: PythonProgram;
  /** Returns the program's `settings`. `config` is the path of the configuration file with the database URL. */
  readonly settings: (scope: RenderContext<Spec>) => { readonly config: string };
  readonly container: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name' | 'command'>;
  /** Returns false if the service has no real objects to compare. Defaults to true. */
  readonly isEnabled?: (spec: Spec) => boolean;
  /** Returns the services whose audits must end first, because `settings` reads them with `readAuditResult`. */
  readonly after?: (scope: RenderContext<Spec>) => readonly StoredResource[];
}

const word = z.string().regex(/^[a-z]{1,20}$/);
/** The counts of an audit. Nova adds the ID prefixes of the volumes that differ, or `unknown` if it cannot list them all. */
export const auditResult = defineResult({
  differences: z.array(z.object({ difference: word, type: word, count: z.int(), dangerous: z.boolean() })),
  volumes: z.union([z.literal('unknown'), z.array(z.string().regex(/^[0-9a-f]{8}$/))]).default([]),
});

/** The time at which the last repetition of an audit became due, in milliseconds since the epoch. */
const repetitionEntry = defineEntry('audit-repetition', 'data', z.number());

const getAcceptedData = ({ handledRequests }: Checkpoint): string => handledRequests['acceptedData'] ?? '';
const getRequest = ({ metadata }: Pick<StoredResource, 'metadata'>) =>
  metadata.annotations?.[Annotation.audit]?.slice(0, 64);

function isAuditRequested(service: Pick<StoredResource, 'metadata'>, checkpoint: Checkpoint): boolean {
  const { mode } = parseDataAcceptance(getAcceptedData(checkpoint));
  return getRequest(service) !== undefined || mode === 'restored' || mode === 'moved';
}

/**
 * Returns the result of the audit of another service on the same database server. Returns undefined if that result is
 * older than the data that this resource has accepted, or than the last request.
 */
export function readAuditResult(scope: RenderContext<unknown>, service: StoredResource) {
  const other = readStatusCheckpoint(service);
  const inputs = other?.jobs[id];
  const isCurrent =
    inputs?.['data'] === getAcceptedData(scope.checkpoint) && inputs['request'] === (getRequest(service) ?? '');
  return isCurrent ? auditResult.read(scope, id, other) : undefined;
}

/** A failed audit does not count, because it may never succeed. */
function isAuditExpected(scope: RenderContext<unknown>, service: StoredResource): boolean {
  const hasFailed = service.status?.conditions?.some(({ reason }) => reason === auditFailedReason) === true;
  return isAuditRequested(service, scope.checkpoint) && readAuditResult(scope, service) === undefined && !hasFailed;
}

/**
 * Declares the `-audit` Job, which never affects the readiness of the service. It runs after a restore, and when the
 * `audit` annotation changes.
 *
 * @param schemaJobs The Jobs that create and migrate the database.
 * @param api The ID of the API's Deployment. The audit waits for it, so that it does not prolong an outage.
 */
export function auditJob<Spec>(
  options: AuditOptions<Spec>,
  schemaJobs: readonly ManagedResource<Spec>[],
  api: string,
): ManagedResource<Spec> {
  const run: JobOptions<Spec> = {
    id,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      if (typeof database !== 'string') return database;
      return {
        data: getAcceptedData(scope.checkpoint),
        request: getRequest(scope.cr) ?? '',
        repetition: String(repetitionEntry.read(scope.checkpoint) ?? ''),
      };
    },
    result: { type: auditResult, missingMessage: 'it does not contain the result of the audit' },
    container: (scope) => {
      const container = options.container(scope);
      const env = { ...container.env, HOME: '/tmp', AUDIT: JSON.stringify(options.settings(scope)) };
      return { ...container, env, command: [kollaVenvBinary('python3'), options.script] };
    },
  };
  const findAwaited = (scope: RenderContext<Spec>) =>
    options.after?.(scope).find((service) => isAuditExpected(scope, service));
  const job = backgroundDatabaseJob(run, schemaJobs, (scope) => {
    if (!listComponentPods(scope, api).some(isPodReady)) return 'the API is available';
    const awaited = findAwaited(scope);
    return awaited && `the audit of ${awaited.kind}/${awaited.metadata.name} has finished`;
  });
  const reported = withReport(job, (scope, { completed }) => {
    const condition = describeAudit(scope, observeResource(scope, job));
    if (!completed) return { condition, ...(findAwaited(scope) && { requeueAt: scope.now + pollIntervalMs }) };
    if (condition.status !== 'False') return { condition };
    const due = Date.parse(getLiveJob(scope, id)?.metadata.creationTimestamp ?? '') + repeatIntervalMs;
    if (scope.now < due) return { condition, requeueAt: due };
    return { condition, checkpointPatch: { entries: repetitionEntry.write(scope.now) }, requeueAt: scope.now };
  });
  return optionalResource(reported, ({ cr, checkpoint }) =>
    options.isEnabled?.(cr.spec) !== false && isAuditRequested(cr, checkpoint) ? undefined : 'No audit is requested',
  );
}

/** Returns the condition for the last audit of the current data. A failed repetition does not hide its differences. */
function describeAudit<Spec>(scope: RenderContext<Spec>, observation: ResourceObservation): ConditionInput {
  const { checkpoint, kind, name, namespace } = scope;
  const [type, service] = [auditConditionType, `${kind}/${name}`];
  const isCurrent = checkpoint.jobs[id]?.['data'] === getAcceptedData(checkpoint);
  const { differences } =
    auditResult.read(scope, id, observation.checkpointPatch ?? {}) ??
    (isCurrent ? auditResult.read(scope, id) : undefined) ??
    {};
  const counts = (differences ?? []).map(
    ({ count, difference, type }) => `${count} ${difference} ${type}${count === 1 ? '' : 's'}`,
  );
  const found = `The audit of ${service} found ${counts.join(', ')}. To list them with their remedies, run: kubectl openstack audit -n ${namespace}`;
  if (differences?.some(({ dangerous }) => dangerous))
    return { type, status: 'False', reason: 'DifferencesFound', message: found, problem: warning };
  const message = `The audit of ${service} has failed. ${observation.message}`;
  if (hasJobFailed(observation))
    return { type, status: 'Unknown', reason: auditFailedReason, message, problem: warning };
  if (differences === undefined)
    return { type, status: 'Unknown', reason: auditPendingReason, message: `The audit of ${service} has not finished` };
  return counts.length > 0
    ? { type, status: 'True', reason: 'OrphansFound', message: found }
    : { type, status: 'True', reason: 'NoDifferences', message: 'The last audit found no differences' };
}
