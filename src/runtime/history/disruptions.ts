/** Records the periods in which a custom resource was unavailable or Degraded. */

import { omitUndefined } from '../../kube/object.ts';
import type { Disruption, Run } from '../../machines/engine/status/run.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import { conditionStatus, maxMessageBytes, type RunObservation } from './observation.ts';
import { findOpenChange } from './origins.ts';

/** If the objects changed longer ago than this, no operator was watching, and their timestamp is more accurate. */
const maxDetectionDelayMs = 30_000;

function backdate({ observed, now, at }: RunObservation, earliest: string): string {
  const { since = now } = observed?.availability ?? {};
  return since > Date.parse(earliest) && now - since > maxDetectionDelayMs ? new Date(since).toISOString() : at;
}

/** Returns the start of downtime that this reconcile has found, if it is after `earliest`. Defaults to the current time. */
export function findStartTime(observation: RunObservation, earliest = observation.at): string {
  const isNew = observation.isUnavailable && conditionStatus(observation.previous, 'Available') === 'True';
  return isNew ? backdate(observation, earliest) : observation.at;
}

/** Returns the end of a period. The time at which a workload recovered counts only if that workload was the cause. */
export function findEndTime(observation: RunObservation, { available, startTime, cause }: Disruption): string {
  const { previous, observed, isUnavailable, at } = observation;
  if (available) return findStartTime(observation, startTime);
  const workload = observed?.availability.involvedObject?.name;
  const isCause = workload !== undefined && (cause.name === workload || cause.name.startsWith(`${workload}-`));
  const hasWaited = previous?.conditions.some(({ reason }) => reason === 'DependencyNotAvailable') === true;
  return isCause && !hasWaited && !isUnavailable ? backdate(observation, startTime ?? at) : at;
}

/** Returns true if the status reports a fault of the resource itself, rather than of a dependency or of an edit. */
export function hasOwnFault({ status, observed, isFaulty, isRefused }: RunObservation): boolean {
  const isDependency =
    status.cause?.needs === 'Dependency' || observed?.availability.reason === 'DependencyNotAvailable';
  return isFaulty && !isRefused && !isDependency;
}

export function findCause(observation: RunObservation): Disruption['cause'] {
  const { status, observed, state, cr, message } = observation;
  const { availability } = observed ?? {};
  const source =
    availability?.available === false && !hasOwnFault(observation)
      ? { ...availability, ...availability.involvedObject }
      : { ...status.cause, message };
  const { kind = cr.kind, name = cr.metadata.name, reason = state } = source;
  return { kind, name, reason, message: truncateMessage(source.message, maxMessageBytes) };
}

/** Returns the downtime of a change after a reconcile. Downtime during an incident belongs to the incident. */
export function updatePlannedDowntime(run: Run, observation: RunObservation, hasIncident: boolean): Disruption[] {
  const isDown = observation.isUnavailable && !hasIncident && run.type !== 'Deployment';
  const last = run.disruptions.at(-1);
  if (last !== undefined && last.endTime === undefined)
    return isDown
      ? run.disruptions
      : [...run.disruptions.slice(0, -1), { ...last, endTime: findEndTime(observation, last) }];
  if (!isDown) return run.disruptions;
  const startTime = findStartTime(observation, last?.endTime ?? run.startTime);
  const cause = findCause(observation);
  const origin = findOpenChange(observation, cause);
  return [...run.disruptions, { startTime, available: false, cause, ...omitUndefined({ origin }) }];
}
