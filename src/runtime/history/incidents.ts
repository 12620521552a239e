/** Decides when an incident starts and ends, and what its cause is. An edit never ends an incident (ADR 6). */

import { omitUndefined } from '../../kube/object.ts';
import { findRootPeriod, formatRunID, ifOpen, type Disruption, type Run } from '../../machines/engine/status/run.ts';
import { isNodeUnreachable } from '../../machines/resources/pods/pods.ts';
import { findCause, findEndTime, findStartTime, hasOwnFault } from './disruptions.ts';
import { conditionStatus, isSettled, type RunObservation } from './observation.ts';
import { findCausingIncident, findIncidentOfNode } from './origins.ts';
import { limitRun } from './retention.ts';
import { appendTransitions, createRun } from './run-entry.ts';

/**
 * An incident must last this long for a Warning Event. The longer limit applies while the service keeps serving
 * requests, so that a replacement Pod has time to start.
 */
const [reportDelayMs, reportDelayWhileAvailableMs] = [10_000, 60_000];

/** Returns the Event about a deleted object that has caused downtime. During a change, the operator may have deleted it. */
function findRepair({ repair, previous, cr, isUnavailable }: RunObservation) {
  const isIdle = previous?.run?.endTime !== undefined && previous.observedGeneration === cr.metadata.generation;
  return isIdle && isUnavailable ? repair : undefined;
}

/** Returns true if something has failed. `type` is the type of the change that is in progress, or `Wait`. */
export function isFailing(observation: RunObservation, type: Run['type']): boolean {
  const { previous, state, isUnavailable, isFaulty, isRefused, isReady } = observation;
  if (type === 'Restore') return false;
  const isOpen = ifOpen(previous?.incident) !== undefined;
  const hasFailedInUse = isFaulty && conditionStatus(previous, 'Available') === 'True';
  if (type === 'Deployment' && !isOpen && !hasFailedInUse) return false;
  // A refused edit leaves the service as it was.
  if (!isUnavailable) return state === 'Degraded' && !isRefused;
  const isStopped = isReady && observation.observed?.availability.reason === 'Stopped';
  return !isStopped && (isFaulty || isOpen || type === 'Pause' || findRepair(observation) !== undefined);
}

/** Returns the unreachable node of the Pod that is the cause. */
function findLostNode({ snapshot, cr }: RunObservation, { kind, name }: Disruption['cause']): string | undefined {
  const pods = kind === 'Pod' ? snapshot?.lookup.pods(cr.metadata.namespace ?? '', {}) : undefined;
  return pods?.find((pod) => pod.metadata.name === name && isNodeUnreachable(pod))?.nodeName;
}

function describePeriod(observation: RunObservation): Disruption {
  const { status, isUnavailable } = observation;
  const [cause, repair] = [findCause(observation), findRepair(observation)];
  if (repair !== undefined)
    return {
      available: false,
      isError: true,
      cause: { ...cause, reason: repair.reason, message: repair.message },
    };
  const node = findLostNode(observation, cause);
  const dependency = status.cause?.needs === 'Dependency' ? status.cause : undefined;
  const origin =
    node === undefined
      ? (findCausingIncident(observation, cause) ?? findCausingIncident(observation, dependency))
      : findIncidentOfNode(observation, node);
  // The status of a refused edit describes that edit, so only the availability has the error.
  const isError = observation.isRefused
    ? origin === undefined && cause.reason !== 'DependencyNotAvailable'
    : hasOwnFault(observation) && ['Retry', 'UserAction'].includes(status.cause?.needs ?? '');
  return {
    available: !isUnavailable,
    cause,
    ...omitUndefined({ origin, node, isError: isError || undefined }),
  };
}

const isExplained = ({ origin, node, isError }: Disruption): boolean =>
  origin !== undefined || node !== undefined || isError === true;

/** Returns the period with its best cause, or undefined if `current` is another failure. */
function continuePeriod(last: Disruption, current: Disruption, isReported: boolean): Disruption | undefined {
  const kept = { ...last, available: current.available };
  // The errors with which Pods recover from a lost node must not replace that cause.
  if (last.node !== undefined)
    return last.node === current.node ? { ...current, ...omitUndefined({ origin: last.origin }) } : kept;
  if (isExplained(current)) {
    if (!isExplained(last)) return current;
    if (last.origin !== current.origin) return undefined;
    // Only a failed attempt has the error of a Job.
    return current.origin === undefined && current.cause.reason !== 'JobRetrying' ? current : kept;
  }
  // The details of a Pod arrive late. A message about the progress of the repair must not replace them.
  const isMoreDetailed = current.cause.kind === 'Pod' || last.cause.kind !== 'Pod';
  return !isReported && !isExplained(last) && isMoreDetailed && last.available === current.available ? current : kept;
}

/** Returns the periods after a reconcile. A new period starts with another availability or another root cause. */
function updatePeriods(
  { disruptions, startTime, isReported }: Run,
  observation: RunObservation,
  current: Disruption | undefined,
) {
  const last = disruptions.at(-1);
  if (last === undefined) return current ? [{ startTime, ...current }] : [];
  const continued = current && continuePeriod(last, current, isReported === true);
  const isOpen = last.endTime === undefined;
  if (isOpen && last.available === continued?.available)
    return [...disruptions.slice(0, -1), { ...continued, ...omitUndefined({ startTime: last.startTime }) }];
  const time = isOpen ? findEndTime(observation, last) : findStartTime(observation, last.endTime);
  const { endTime: _, count: __, ...next } = continued ?? current ?? last;
  // Dependent resources recover one after another. The moments in between are not a period of their own.
  const isMomentary = isOpen && last.available && Date.parse(time) - Date.parse(last.startTime ?? '') < 1000;
  const ended = isMomentary && (current || disruptions.length > 1) ? [] : [{ endTime: time, ...last }];
  return [...disruptions.slice(0, -1), ...ended, ...(current ? [{ ...next, startTime: time }] : [])];
}

/** Returns when an incident is due for a Warning Event, in epoch milliseconds, or undefined if it needs none. */
export function getReportTime(
  incident: Run | undefined,
  { state, status, observed, now }: RunObservation,
): number | undefined {
  const period = incident?.disruptions.at(-1);
  if (period === undefined || period.endTime !== undefined || incident?.isReported === true) return undefined;
  // The deletion of a namespace is intentional.
  if (state !== 'Degraded' || status.cause?.reason === 'NamespaceTerminating') return undefined;
  if (observed?.unfinished?.some(({ health, reason }) => health === 'lost' && reason === 'Degraded')) return now;
  return period.available
    ? Date.parse(incident?.startTime ?? '') + reportDelayWhileAvailableMs
    : Date.parse(period.startTime ?? '') + reportDelayMs;
}

/** The changes of the resource, as an incident needs them. */
interface IncidentContext {
  readonly nextID: number;
  /** The change that has recorded the transitions of this reconcile, if there is one. */
  readonly change: Run | undefined;
}

function describeRootCause(disruptions: Disruption[]): string {
  const { node, cause } = findRootPeriod({ disruptions }) ?? {};
  const message = cause?.message ?? '';
  return node === undefined || message.includes(`Node/${node}`) ? message : `Node/${node} was unreachable. ${message}`;
}

function advanceIncident(old: Run, observation: RunObservation, { change }: IncidentContext): Run {
  const current = isFailing(observation, change?.type ?? 'Wait') ? describePeriod(observation) : undefined;
  const disruptions = updatePeriods(old, observation, current);
  const message = describeRootCause(disruptions);
  const incident = { ...(change ? old : appendTransitions(old, observation)), disruptions, message };
  // Without a change, the rollout that completes the repair belongs to the incident.
  if (current === undefined && (change !== undefined || isSettled(observation) || observation.state === 'Degraded')) {
    const last = old.disruptions.at(-1);
    const endTime = last !== undefined && last.endTime === undefined ? findEndTime(observation, last) : observation.at;
    return limitRun({ ...incident, outcome: 'Recovered', endTime });
  }
  const isDue = (getReportTime(incident, observation) ?? Infinity) <= observation.now;
  return limitRun(isDue ? { ...incident, isReported: true } : incident);
}

/** Returns the new version of the incident `last`, followed by the incident that this reconcile has found. */
export function updateIncidents(last: Run | undefined, observation: RunObservation, context: IncidentContext): Run[] {
  if (last !== undefined && last.endTime === undefined) return [advanceIncident(last, observation, context)];
  const { change, nextID } = context;
  const earlier = last === undefined ? [] : [last];
  if (!isFailing(observation, change?.type ?? 'Wait'))
    return [...earlier, ...findUnobserved(last, observation, nextID)];
  const { run } = observation.previous ?? {};
  const earliest = [last?.endTime, run?.endTime ?? run?.startTime, run?.disruptions.at(-1)?.endTime];
  const startTime = findStartTime(observation, earliest.filter(Boolean).sort().at(-1));
  const origin =
    change && mayHaveCaused(change, observation, startTime) ? formatRunID(observation.cr, change.id) : undefined;
  const incident = { ...createRun(nextID, 'Outage', startTime), ...omitUndefined({ origin }) };
  return [...earlier, advanceIncident(incident, observation, context)];
}

/** A change is a suspect if it was rolling out when the resource itself or one of the children that it changed failed. */
function mayHaveCaused(change: Run, observation: RunObservation, startTime: string): boolean {
  if (['Wait', 'Resync', 'Pause'].includes(change.type) || change.outcome === 'Refused') return false;
  if (startTime !== observation.at) return false;
  const { origin } = describePeriod(observation);
  return origin === undefined || (observation.childRun?.changes.length ?? 0) > 0;
}

/** Returns the outage that started and ended between two reconciles. Only the timestamps of the objects reveal it. */
function findUnobserved(last: Run | undefined, { previous, observed, now }: RunObservation, id: number): Run[] {
  const { since = 0, interruptedAt = 0, involvedObject } = observed?.availability ?? {};
  const servingSince = Date.parse(previous?.machine.servingSince ?? '');
  // If the Pod became ready before the custom resource became Ready, the event about the Pod was only delayed.
  const known = [previous?.machine.since, last?.endTime].map((time) => Date.parse(time ?? '') || 0);
  const isNew = previous?.state === 'Ready' && since > Math.max(servingSince, ...known) && since <= now;
  const from = interruptedAt >= servingSince ? interruptedAt : undefined;
  if (!isNew || involvedObject === undefined || since - (from ?? 0) < reportDelayMs) return [];
  const message = `${involvedObject.kind}/${involvedObject.name} was temporarily unavailable. The operator detected the outage only after it had ended`;
  const startTime = from === undefined ? undefined : new Date(from).toISOString();
  const endTime = new Date(since).toISOString();
  const cause = { ...involvedObject, reason: 'Unobserved', message };
  const disruptions = [{ ...omitUndefined({ startTime }), endTime, available: false, cause }];
  const run = createRun(id, 'Outage', startTime ?? endTime);
  return [{ ...run, endTime, outcome: 'Recovered', isReported: true, message, disruptions }];
}
