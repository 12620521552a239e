/** Reports the results and the silence of the monitor in the status, and requests repairs (ADR 24). */

import * as z from 'zod';
import { toKubernetesTime } from '../../../../kube/time.ts';
import { isProvisioned } from '../../../engine/checkpoint.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import type { ConditionInput } from '../../../engine/kind.ts';
import type { ManagedResource, Report } from '../../../engine/managed-resource.ts';
import {
  cachedPerContext,
  hasPassed,
  managedResourceName,
  type RenderContext,
} from '../../../engine/render-context.ts';
import { checksConditionType as type, type ChecksStatus } from '../../../engine/status/checks.ts';
import { dependencyUnavailable, isServingWithHeldChange, isSettled } from '../../../engine/status/dependencies.ts';
import { compareProblems, type Finding } from '../../../engine/status/problem.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { withFollowUp, type FollowUp } from '../../../resources/follow-up.ts';
import { annotate } from '../../../resources/operation.ts';
import { isNodeUnreachable, listComponentPods } from '../../../resources/pods/pods.ts';
import { withReport } from '../../../resources/refinement.ts';
import { monitorId, monitorResultId } from '../../monitor/result.ts';
import { Annotation } from '../../operator.ts';
import type { ControlPlaneComponent } from './component-resource.ts';
import { getComponent } from './components.ts';
import { assessFailures, readFailures, saveFailures, type Failure } from './monitor-failures.ts';
import { describeDrift, findRestoreOfCloud, getFindings, nameOfCheck } from './monitor-findings.ts';
import { isMonitorEnabled } from './monitor.ts';
import type { ControlPlaneSpec } from './spec.ts';

type Scope = RenderContext<ControlPlaneSpec>;
type Components = readonly ControlPlaneComponent<ControlPlaneSpec>[];

const minuteMs = 60_000;
/** The time that the monitor gets for its first result, and for the first one after a restart of its Pod. */
const [startupMs, restartMs] = [5 * minuteMs, 2 * minuteMs];
const repairLimit = { count: 3, periodMs: 24 * 60 * minuteMs, intervalMs: 5 * minuteMs };

const silenceEntry = defineEntry('monitor-silence', 'resource', z.object({ since: z.number(), overdueAt: z.number() }));
const abandonedEntry = defineEntry('monitor-abandoned', 'resource', z.number());

function isIncomplete(scope: Scope): boolean {
  const { checks = [] } = getFindings(scope) ?? {};
  return checks.length === 0 || checks.some(({ status }) => status === 'Unknown');
}

/** Returns the period without a complete result, unless the state of the cloud explains it. */
function findSilence(scope: Scope, components: Components) {
  if (!isMonitorEnabled(scope.cr.spec) || !isIncomplete(scope)) return undefined;
  if (!isProvisioned(scope.checkpoint, scope.cr) || findRestoreOfCloud(scope) !== undefined) return undefined;
  const isDown = ({ id, kind, isEnabled, isAuxiliary }: Components[number]): boolean =>
    isEnabled(scope.cr.spec) &&
    isAuxiliary !== true &&
    dependencyUnavailable({ kind: kind.type.kind, name: id, object: getComponent(scope, kind, id) }) !== undefined;
  // The monitor needs the services to start and to log in, but not to stay ready.
  const isBroken = getFindings(scope) === undefined && listComponentPods(scope, monitorId).length > 0;
  if (!isBroken && components.some(isDown)) return undefined;
  const hasReported = (scope.cr as StoredResource).status?.['checks'] !== undefined;
  const stored = silenceEntry.read(scope.checkpoint);
  return stored ?? { since: scope.now, overdueAt: scope.now + (hasReported ? restartMs : startupMs) };
}

function describeSilence(scope: Scope, since: number): Finding {
  const findings = getFindings(scope);
  const subject = { kind: 'Deployment', name: managedResourceName(scope, monitorId) };
  const drift = findings?.drift.find(({ service }) => service === monitorId);
  const cause = findings === undefined ? 'The monitor reports no results' : 'The monitor cannot run all checks';
  const message = `${cause}, so an outage may go unnoticed. ${drift ? `${describeDrift(drift)}. ` : ''}Run: kubectl logs -n ${scope.namespace} deployment/${subject.name}`;
  const hasLogin = findings?.checks.some(({ name, status }) => name === 'login' && status !== 'Unknown') === true;
  const impact = hasLogin ? ({ severity: 'Warning' } as const) : ({ severity: 'Unknown', capability: 'APIs' } as const);
  const name = findings ? undefined : listComponentPods(scope, monitorId).find(isNodeUnreachable)?.nodeName;
  const node = name !== undefined && { cause: { kind: 'Node', name } };
  return { id: 'monitor', reason: 'MonitorNotReporting', message, subject, since, ...impact, ...node };
}

/** Reports for a moment that nothing will show the end of the failures that a disabled monitor had found. */
function findAbandoned(scope: Scope): Finding | undefined {
  const hasFailure = readFailures(scope).some(({ isExplained }) => isExplained !== true);
  const requeueAt = abandonedEntry.read(scope.checkpoint) ?? (hasFailure ? scope.now + 5000 : undefined);
  if (requeueAt === undefined || hasPassed(scope, requeueAt)) return undefined;
  const message = 'The monitor was disabled while a check was failing';
  return { id: 'monitor', reason: 'MonitorNotReporting', severity: 'Unknown', message, requeueAt };
}

function describeChecks(scope: Scope, problems: readonly Finding[], silence: Finding | undefined) {
  const { checks = [] } = getFindings(scope) ?? {};
  const [failure] = checks.some(({ status }) => status === 'Failed') ? problems.toSorted(compareProblems) : [];
  if (failure !== undefined) return { status: 'False', reason: failure.reason, message: failure.message } as const;
  if (!isIncomplete(scope)) {
    const failing = checks.filter(({ status }) => status === 'Failing').map(nameOfCheck);
    const message =
      failing.length === 0 ? `All ${checks.length} checks pass` : `The monitor is retrying ${failing.join(', ')}`;
    return { status: 'True', reason: 'Succeeded', message } as const;
  }
  const restore = findRestoreOfCloud(scope);
  const paused = `The monitor is paused until OpenStackRestore/${restore} resumes the services`;
  if (restore !== undefined) return { status: 'Unknown', reason: 'RestoreInProgress', message: paused } as const;
  const { reason, message } = silence ?? { reason: 'Waiting', message: 'Waiting for the results of the monitor' };
  return { status: 'Unknown', reason, message } as const;
}

/**
 * Requests another run of a service's registration Job. The annotation lists the times of the recent requests, so the
 * limit survives the loss of the status.
 */
function requestRepair(scope: Scope, components: Components, failures: readonly Failure[]): FollowUp {
  const { drift = [] } = getFindings(scope) ?? {};
  const dueTimes: number[] = [];
  for (const { id, kind } of components) {
    const found = drift.find(({ service, reason }) => service === id && reason !== 'Disabled');
    const live = found && getComponent(scope, kind, id);
    if (found === undefined || live === undefined) continue;
    // The drift can be older than the last registration.
    if (failures.some(({ service, checks, isExplained }) => service === id && isExplained && checks.length === 0))
      continue;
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

/** Returns the hooks of the control plane. The ConfigMap of the result, one of `resources`, saves their state. */
export function defineMonitorStatus(resources: readonly ManagedResource<ControlPlaneSpec>[], components: Components) {
  const assess = cachedPerContext((scope: Scope) => {
    const isEnabled = isMonitorEnabled(scope.cr.spec);
    const { failures = [], problems = [] } = isEnabled ? assessFailures(scope, components) : {};
    const period = findSilence(scope, components);
    const silence = period && hasPassed(scope, period.overdueAt) ? describeSilence(scope, period.since) : undefined;
    const abandoned = isEnabled ? undefined : findAbandoned(scope);
    const requeue = period && !silence && { requeueAt: period.overdueAt };
    const conditions: ConditionInput[] = [{ type, ...describeChecks(scope, problems, silence), ...requeue }];
    return {
      failures,
      problems: [...problems, silence ?? [], abandoned ?? []].flat(),
      conditions: isEnabled ? conditions : [],
      entries: {
        ...saveFailures(failures),
        ...silenceEntry.write(period),
        ...abandonedEntry.write(abandoned?.requeueAt),
      },
    };
  });
  const repair = (scope: Scope): FollowUp =>
    isMonitorEnabled(scope.cr.spec) ? requestRepair(scope, components, assess(scope).failures) : {};
  const save = (scope: Scope): Report => ({ checkpointPatch: { entries: assess(scope).entries } });
  return {
    resources: resources.map((each) =>
      each.id === monitorResultId ? withReport(withFollowUp(each, repair), save) : each,
    ),
    problems: (scope: Scope): readonly Finding[] => assess(scope).problems,
    conditions: (scope: Scope): readonly ConditionInput[] => assess(scope).conditions,
  };
}

/** Returns the field `status.checks`, or nothing if the monitor has no current result. */
export function buildChecksStatus(scope: Scope): { checks?: ChecksStatus } {
  const { checks = [] } = getFindings(scope) ?? {};
  return checks.length === 0 ? {} : { checks: checks.map(({ service, name, status }) => ({ service, name, status })) };
}
