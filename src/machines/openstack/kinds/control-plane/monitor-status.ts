/** Turns the findings of the monitor into the health of the control plane, and requests repairs (ADR 24). */

import * as z from 'zod';
import { toKubernetesTime } from '../../../../kube/time.ts';
import { isProvisioned } from '../../../engine/checkpoint.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import type { ManagedResource, ResourceObservation, Report } from '../../../engine/managed-resource.ts';
import {
  hasPassed,
  managedResourceName,
  type RenderContext,
  cachedPerContext,
} from '../../../engine/render-context.ts';
import { checksConditionType, type ChecksStatus } from '../../../engine/status/checks.ts';
import { dependencyUnavailable, isServingWithHeldChange, isSettled } from '../../../engine/status/dependencies.ts';
import { readStoredStatus, type StoredResource } from '../../../engine/status/stored-status.ts';
import { severityOf } from '../../../engine/status/severity.ts';
import { monitorId, monitorResultId } from '../../monitor/result.ts';
import { Annotation } from '../../operator.ts';
import { annotate } from '../../../resources/operation.ts';
import type { ControlPlaneComponent } from './component-resource.ts';
import { getComponent } from './components.ts';
import {
  findRestoreOfCloud,
  getFindings,
  isScaledToZero,
  nameOfCheck,
  type Check,
  type Findings,
} from './monitor-findings.ts';
import { isMonitorEnabled } from './monitor.ts';
import type { ControlPlaneSpec } from './spec.ts';
import { withFollowUp, type FollowUp } from '../../../resources/follow-up.ts';
import { withReport } from '../../../resources/refinement.ts';

type Scope = RenderContext<ControlPlaneSpec>;
type Components = readonly ControlPlaneComponent<ControlPlaneSpec>[];

const minuteMs = 60_000;
/** The time that the monitor gets to repeat its checks after a component has recovered or finished a change. */
const recheckMs = 2 * minuteMs;
/** A planned change explains a failure for at most this long, unless it keeps a component unavailable. */
const maxPlannedFailureMs = 10 * minuteMs;
/** The time that a monitor gets to start. An open incident also lasts this long without a result. */
const startupMs = 5 * minuteMs;
const repairLimit = { count: 3, periodMs: 24 * 60 * minuteMs, intervalMs: 5 * minuteMs };

const Problem = z.object({
  /** The name of the failed check. Omitted if only an object in Keystone has drifted. */
  check: z.string().optional(),
  reason: z.string(),
  message: z.string(),
  involvedObject: z.object({ kind: z.string(), name: z.string() }),
  since: z.number(),
  /** The time from which the check has had no result. */
  unknownSince: z.number().optional(),
});
type Problem = z.output<typeof Problem>;

/** The problem that counts as a fault. It stays one during the change that repairs it, and if the monitor restarts. */
const incidentEntry = defineEntry('monitor-incident', 'resource', Problem);

/** The causes that have their own condition reason, the most fundamental one first. */
const specificCauses: readonly Check['cause'][] = [
  'DatabaseReadOnly',
  'BrokerAlarm',
  'AccountDisabled',
  'EndpointMissing',
  'ServicesDown',
  'OVNNotSynced',
];
/** The IDs of the components whose servers have these causes. */
const serverOfCause: Partial<Record<string, string>> = { DatabaseReadOnly: 'mariadb', BrokerAlarm: 'rabbitmq' };

function refOfComponent(scope: Scope, components: Components, id: string): Problem['involvedObject'] {
  const kind = components.find((component) => component.id === id)?.kind.type.kind;
  return kind === undefined ? { kind: scope.kind, name: scope.name } : { kind, name: managedResourceName(scope, id) };
}

/** Returns the failed check that explains the most. */
function findFailedCheck(scope: Scope, components: Components, { checks }: Findings): Problem | undefined {
  const failed = checks.filter(({ status }) => status === 'Failed');
  const [specific] = specificCauses.flatMap((cause) => failed.filter((check) => check.cause === cause));
  const check = specific ?? failed[0];
  if (check === undefined) return undefined;
  const others = failed.filter((other) => other !== check).map(nameOfCheck);
  const more = others.length > 3 ? ` and ${others.length - 3} more` : '';
  const suffix = others.length === 0 ? '' : `. Other failed checks: ${others.slice(0, 3).join(', ')}${more}`;
  const server = components.find(({ id }) => id === serverOfCause[check.cause ?? '']);
  return {
    check: nameOfCheck(check),
    reason: specific?.cause ?? 'CheckFailed',
    message: `The check ${nameOfCheck(check)} keeps failing: ${check.message?.replace(/\.$/, '') ?? 'no cause reported'}${suffix}`,
    involvedObject:
      server?.isEnabled(scope.cr.spec) === true
        ? { kind: 'StatefulSet', name: managedResourceName(scope, server.id) }
        : refOfComponent(scope, components, check.service),
    since: Math.min(...failed.map(({ since }) => Date.parse(since))),
  };
}

function describeDrift({ object, reason }: Findings['drift'][number]): string {
  const state = reason === 'Disabled' ? 'disabled' : reason === 'EndpointChanged' ? 'changed' : 'missing';
  return `The ${object} is ${state} in Keystone`;
}

/** Drift of the monitor's own account affects no user, so it makes only the checks unknown. */
function findDrift(scope: Scope, components: Components, { drift }: Findings): Problem | undefined {
  const first = drift.find(({ service }) => service !== monitorId);
  return (
    first && {
      reason: first.reason === 'Disabled' ? 'AccountDisabled' : 'CatalogDrifted',
      message: describeDrift(first),
      involvedObject: refOfComponent(scope, components, first.service),
      since: Date.parse(first.since),
    }
  );
}

/**
 * Returns the time from which a problem is not explained by the state of the components, in milliseconds since the
 * epoch. Returns undefined while a component is unavailable, because that component reports the outage.
 */
function getFaultTime(scope: Scope, components: Components, { since }: Problem): number | undefined {
  const times = [since];
  for (const { id, kind, isEnabled, isAuxiliary } of components) {
    if (!isEnabled(scope.cr.spec) || scope.checkpoint.completed[id] !== 'Ready') continue;
    const object: StoredResource | undefined = getComponent(scope, kind, id);
    if (isScaledToZero(object)) continue;
    const isDown = dependencyUnavailable({ kind: kind.type.kind, name: id, object }) !== undefined;
    if (object === undefined || (isDown && isAuxiliary !== true)) return undefined;
    const { state, machine, conditions = [], observedGeneration } = readStoredStatus(object) ?? {};
    const availableSince = conditions.find(({ type }) => type === 'Available')?.lastTransitionTime;
    const isChanging = state === 'Progressing' || observedGeneration !== object.metadata.generation;
    const changedAt = isChanging ? Infinity : state === 'Ready' ? Date.parse(machine?.since ?? '') : NaN;
    times.push(
      Date.parse(availableSince ?? '') + recheckMs || since,
      Math.min(changedAt + recheckMs, since + maxPlannedFailureMs) || since,
    );
  }
  return Math.max(...times);
}

/** Returns the recorded incident while its check has no confirmed result, because silence is not a recovery. */
function continueIncident(scope: Scope, findings: Findings | undefined): Problem | undefined {
  const incident = incidentEntry.read(scope.checkpoint);
  if (incident?.check === undefined || findRestoreOfCloud(scope) !== undefined) return undefined;
  const check = findings?.checks.find((each) => nameOfCheck(each) === incident.check);
  if (findings !== undefined && check?.status !== 'Unknown' && check?.status !== 'Failing') return undefined;
  const { unknownSince = scope.now } = incident;
  return hasPassed(scope, unknownSince + startupMs) ? undefined : { ...incident, unknownSince };
}

/** The current problem. `requeueAt` is the time at which the assessment changes without a watch event. */
interface Assessment {
  readonly problem?: Problem | undefined;
  readonly isFault: boolean;
  readonly requeueAt?: number | undefined;
}

function assessFindings(scope: Scope, components: Components): Assessment {
  const findings = getFindings(scope);
  const problem =
    (findings && findFailedCheck(scope, components, findings)) ??
    continueIncident(scope, findings) ??
    (findings && findDrift(scope, components, findings));
  if (problem === undefined) return { isFault: false };
  if (incidentEntry.read(scope.checkpoint) !== undefined)
    return { problem, isFault: true, requeueAt: problem.unknownSince && problem.unknownSince + startupMs };
  const faultAt = getFaultTime(scope, components, problem);
  if (faultAt === undefined) return { isFault: false };
  return hasPassed(scope, faultAt) ? { problem, isFault: true } : { problem, isFault: false, requeueAt: faultAt };
}

/** Returns the report with which the fault of a component stops hiding a failed check as the cause. */
export function deferToFailedCheck(scope: Scope, components: Components, fault: ResourceObservation): Report {
  if (severityOf(fault) === 'Planned' || !isMonitorEnabled(scope.cr.spec)) return {};
  const { problem, isFault } = assessFindings(scope, components);
  if (!isFault || problem?.check === undefined) return {};
  if (fault.isTolerated === true) return { impact: { nonBlocking: true } };
  // A broker with an alarm is also unready, but only the check names the alarm.
  const { reason, message, involvedObject } = problem;
  const isSameServer = reason in serverOfCause && involvedObject.name === fault.involvedObject.name;
  return isSameServer && fault.available === true
    ? { reason, message, involvedObject, impact: { severity: 'Failing' } }
    : {};
}

function reportChecks(scope: Scope, components: Components): Report {
  const type = checksConditionType;
  const findings = getFindings(scope);
  const failed = findings && findFailedCheck(scope, components, findings);
  if (failed !== undefined)
    return { condition: { type, status: 'False', reason: failed.reason, message: failed.message } };
  const { checks = [] } = findings ?? {};
  if (checks.length === 0 || checks.some(({ status }) => status === 'Unknown')) return reportUnknown(scope, findings);
  const failing = checks.filter(({ status }) => status === 'Failing').map(nameOfCheck);
  const message =
    failing.length === 0 ? `All ${checks.length} checks pass` : `The monitor is retrying ${failing.join(', ')}`;
  return { condition: { type, status: 'True', reason: 'Succeeded', message } };
}

function reportUnknown(scope: Scope, findings: Findings | undefined): Report {
  const unknown = { type: checksConditionType, status: 'Unknown' } as const;
  const restore = findRestoreOfCloud(scope);
  if (restore !== undefined) {
    const message = `The monitor is paused until OpenStackRestore/${restore} resumes the services`;
    return { condition: { ...unknown, reason: 'RestoreInProgress', message } };
  }
  const condition = { ...unknown, reason: 'Waiting', message: 'Waiting for the results of the monitor' };
  if (!isProvisioned(scope.checkpoint, scope.cr)) return { condition };
  const { conditions = [], machine } = readStoredStatus(scope.cr) ?? {};
  const stored = conditions.find(({ type, status }) => type === unknown.type && status === unknown.status);
  // The monitor starts at the end of a deployment or a restore, so a new state also starts the period again.
  const times = [stored?.lastTransitionTime, machine?.since].map((time) => Date.parse(time ?? '') || scope.now);
  const overdueAt = Math.max(...times) + startupMs;
  if (!hasPassed(scope, overdueAt)) return { condition, requeueAt: overdueAt };
  const deployment = `deployment/${managedResourceName(scope, monitorId)}`;
  const drift = findings?.drift.find(({ service }) => service === monitorId);
  const cause = findings === undefined ? 'The monitor reports no results' : 'The monitor cannot run all checks';
  const message = `${cause}, so an outage may go unnoticed. ${drift ? `${describeDrift(drift)}. ` : ''}Run: kubectl logs -n ${scope.namespace} ${deployment}`;
  return { condition: { ...unknown, reason: 'MonitorNotReporting', message } };
}

/**
 * Requests another run of a service's registration Job. The annotation lists the times of the recent requests, so the
 * limit survives the loss of the status.
 */
function requestRepair(scope: Scope, components: Components): FollowUp {
  const { drift = [] } = getFindings(scope) ?? {};
  const dueTimes: number[] = [];
  for (const { id, kind } of components) {
    const found = drift.find(({ service, reason }) => service === id && reason !== 'Disabled');
    const live = found && getComponent(scope, kind, id);
    if (found === undefined || live === undefined) continue;
    if (!isSettled(live) && !isServingWithHeldChange({ kind: kind.type.kind, name: id, object: live })) continue;
    const requests = (live.metadata.annotations?.[Annotation.repair] ?? '')
      .split(',')
      .map((time) => Date.parse(time))
      .filter((time) => time <= scope.now);
    const dueAt = Math.max(
      (requests.at(-1) ?? -Infinity) + repairLimit.intervalMs,
      (requests.at(-repairLimit.count) ?? -Infinity) + repairLimit.periodMs,
    );
    dueTimes.push(dueAt);
    if (scope.now < dueAt) continue;
    const value = [...requests, scope.now].slice(-repairLimit.count).map(toKubernetesTime).join(',');
    const why = `repairing the ${found.object} in Keystone`;
    return { action: annotate(kind.type, live, { [Annotation.repair]: value }, why) };
  }
  return dueTimes.length === 0 ? {} : { requeueAt: Math.min(...dueTimes) };
}

/** A problem is tolerated, so that no change, repair or restore waits for it. */
function reportProblem({ check, reason, message, involvedObject, since }: Problem, isFault: boolean): Report {
  const impact = {
    completed: true,
    nonBlocking: false,
    isTolerated: true,
    ...(check !== undefined && { available: false }),
    ...(isFault && { severity: 'Failing' as const }),
  };
  return { health: 'progressing', reason: isFault ? reason : 'Waiting', message, involvedObject, since, impact };
}

/** Adds the findings of the monitor to the observation of the ConfigMap that holds them, which is one of `resources`. */
export function withFindings(
  resources: readonly ManagedResource<ControlPlaneSpec>[],
  components: Components,
): ManagedResource<ControlPlaneSpec>[] {
  const assess = cachedPerContext((scope: Scope) => assessFindings(scope, components));
  const repair = (scope: Scope): FollowUp => {
    if (!isMonitorEnabled(scope.cr.spec)) return {};
    const { problem, isFault } = assess(scope);
    // Drift can be the reason why a component is unavailable, for example without an endpoint of Keystone.
    return isFault || problem === undefined ? requestRepair(scope, components) : {};
  };
  const report = (scope: Scope): Report => {
    if (!isMonitorEnabled(scope.cr.spec)) return { checkpointPatch: { entries: incidentEntry.write(undefined) } };
    const { problem, isFault, requeueAt = Infinity } = assess(scope);
    const checks = reportChecks(scope, components);
    return {
      ...(problem && reportProblem(problem, isFault)),
      ...checks,
      requeueAt: Math.min(requeueAt, checks.requeueAt ?? Infinity),
      checkpointPatch: { entries: incidentEntry.write(isFault ? problem : undefined) },
    };
  };
  return resources.map((each) => (each.id === monitorResultId ? withReport(withFollowUp(each, repair), report) : each));
}

/** Returns the field `status.checks`, or nothing if the monitor has no current result. */
export function buildChecksStatus(scope: Scope): { checks?: ChecksStatus } {
  const { checks = [] } = getFindings(scope) ?? {};
  return checks.length === 0 ? {} : { checks: checks.map(({ service, name, status }) => ({ service, name, status })) };
}
