/** Decides when an incident starts and ends. It lasts while the problem list has a fault or a lost capability (ADR 6). */

import { omitUndefined } from '../../kube/object.ts';
import { toKubernetesTime } from '../../kube/time.ts';
import { findRootPeriod, ifOpen, listOpenPeriods, type Run } from '../../machines/engine/status/run.ts';
import { updatePeriods } from './disruptions.ts';
import type { RunObservation } from './observation.ts';
import { limitRun } from './retention.ts';
import { createRun } from './run-entry.ts';

/**
 * A failure must last this long for a Warning Event. The longer limit applies while the service keeps serving
 * requests, so that a replacement Pod has time to start.
 */
const [reportDelayMs, reportDelayWhileAvailableMs] = [10_000, 60_000];

/** Returns when an incident is due for a Warning Event, in epoch milliseconds, or undefined if it needs none. */
export function getReportTime(incident: Run | undefined): number | undefined {
  const times = listOpenPeriods(incident).flatMap(({ isPlanned, available, startTime = '' }) =>
    isPlanned === true ? [] : Date.parse(startTime) + (available ? reportDelayWhileAvailableMs : reportDelayMs),
  );
  return times.length === 0 || incident?.isReported === true ? undefined : Math.min(...times);
}

/** Returns the outcome of an incident whose periods have all ended. A failure needs evidence of its end. */
function findOutcome({ disruptions }: Run, { problems, isDeleting }: RunObservation): Run['outcome'] {
  if (isDeleting) return 'Unknown';
  const unknown = problems.filter(({ severity }) => severity === 'Unknown');
  if (unknown.length === 0 || disruptions.every(({ isPlanned }) => isPlanned)) return 'Recovered';
  return unknown.some(({ capability }) => capability !== undefined) ? 'InProgress' : 'Unknown';
}

function advanceIncident(old: Run, observation: RunObservation, changes: readonly Run[], last?: Run): Run {
  const earlier = last?.disruptions.filter(({ available }) => !available) ?? [];
  const disruptions = updatePeriods(old, observation, changes, earlier);
  const { node, cause, origin, source, isPlanned } = findRootPeriod({ disruptions }) ?? {};
  const text = cause?.message ?? '';
  const message = node === undefined || text.includes(`Node/${node}`) ? text : `Node/${node} was unreachable. ${text}`;
  const [startTime = ''] = [old.startTime, ...disruptions.flatMap((period) => period.startTime ?? [])].sort();
  const change = old.origin ?? (isPlanned === true || (node === undefined && origin !== source) ? origin : undefined);
  const incident = { ...old, startTime, message, disruptions, ...omitUndefined({ origin: change }) };
  if (listOpenPeriods(incident).length > 0) {
    const isDue = (getReportTime(incident) ?? Infinity) <= observation.now;
    return limitRun(isDue ? { ...incident, isReported: true } : incident);
  }
  const outcome = findOutcome(incident, observation);
  const endTime = disruptions.reduce((end, { endTime: time = end }) => (time > end ? time : end), startTime);
  return limitRun(outcome === 'InProgress' ? incident : { ...incident, outcome, endTime });
}

/**
 * Returns the new version of the incident `last`, followed by the incident that this reconcile has found. `changes` are
 * the changes that this reconcile has advanced.
 */
export function updateIncidents(last: Run | undefined, observation: RunObservation, changes: Run[], id: number): Run[] {
  const open = ifOpen(last);
  if (open !== undefined) return [advanceIncident(open, observation, changes)];
  const found =
    observation.disrupting.length === 0
      ? findUnobserved(last, observation, id)
      : advanceIncident(createRun(id, 'Outage', toKubernetesTime(observation.now)), observation, changes, last);
  return [last, found].filter((incident) => incident !== undefined);
}

/** Returns the outage that started and ended between two reconciles. Only the timestamps of the objects reveal it. */
function findUnobserved(last: Run | undefined, { previous, observed, now }: RunObservation, id: number) {
  const { since = 0, interruptedAt = 0, involvedObject } = observed?.serving ?? {};
  const servingSince = Date.parse(previous?.machine.servingSince ?? '');
  // If the Pod became ready before the custom resource became Ready, the event about the Pod was only delayed.
  const known = [previous?.machine.since, last?.endTime].map((time) => Date.parse(time ?? '') || 0);
  const isNew = previous?.state === 'Ready' && since > Math.max(servingSince, ...known) && since <= now;
  const from = interruptedAt >= servingSince ? interruptedAt : undefined;
  if (!isNew || involvedObject === undefined || since - (from ?? 0) < reportDelayMs) return undefined;
  const message = `${involvedObject.kind}/${involvedObject.name} was temporarily unavailable. The operator detected the outage only after it had ended`;
  const [startTime, endTime] = [from === undefined ? undefined : toKubernetesTime(from), toKubernetesTime(since)];
  const cause = { ...involvedObject, reason: 'Unobserved', message };
  const disruptions = [{ ...omitUndefined({ startTime }), endTime, available: false, cause }];
  const run = createRun(id, 'Outage', startTime ?? endTime);
  return { ...run, endTime, outcome: 'Recovered' as const, isReported: true, message, disruptions };
}
