/** Records the periods of a run in which a custom resource was unavailable or Degraded. */

import type { Disruption, Run } from '../../machines/engine/status/run.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import { conditionStatus, maxMessageBytes, type RunObservation } from './observation.ts';

/** If the objects changed longer ago than this, no operator was watching, and their timestamp is more accurate. */
const maxDetectionDelayMs = 30_000;

/** Returns the start of downtime that this reconcile has found, if it is after `earliest`. Defaults to the current time. */
export function findStartTime({ previous, isUnavailable, observed, now, at }: RunObservation, earliest = at): string {
  const { since = now } = observed?.availability ?? {};
  const isNew = isUnavailable && conditionStatus(previous, 'Available') === 'True';
  return isNew && since > Date.parse(earliest) && now - since > maxDetectionDelayMs
    ? new Date(since).toISOString()
    : at;
}

/** Returns the period that the new status belongs to, or undefined if the resource is not disrupted. */
function describeCurrent(run: Run, observation: RunObservation, isContinued: boolean) {
  const { previous, state, isUnavailable, isFaulty, isRefused } = observation;
  const hasFailedInUse = isFaulty && conditionStatus(previous, 'Available') === 'True';
  if (run.type === 'Deployment' && !isContinued && !hasFailedInUse) return undefined;
  // A refused change leaves the service as it was.
  const isDegraded = state === 'Degraded' && !isRefused && run.type !== 'Restore';
  if (!isUnavailable && !isDegraded) return undefined;
  return {
    available: !isUnavailable,
    planned: run.type === 'Restore' || !(isFaulty || run.type === 'Outage' || run.type === 'Pause'),
    cause: findCause(observation),
  };
}

function findCause({ status, observed, state, cr, isFaulty, isRefused, message }: RunObservation): Disruption['cause'] {
  const { availability } = observed ?? {};
  const isOwnFault =
    isFaulty && !isRefused && status.cause?.needs !== 'Dependency' && availability?.reason !== 'DependencyNotAvailable';
  const source =
    availability?.available === false && !isOwnFault
      ? { ...availability, ...availability.involvedObject }
      : { ...status.cause, message };
  const { kind = cr.kind, name = cr.metadata.name, reason = state } = source;
  return { kind, name, reason, message: truncateMessage(source.message, maxMessageBytes) };
}

function continuePeriod(open: Disruption, current: Disruption, { status }: RunObservation): Disruption {
  // A message about progress must not replace the error that explains the period.
  const { needs } = status.cause ?? {};
  const isBetterCause = needs === 'Retry' || needs === 'UserAction' || (open.planned && !current.planned);
  return { ...open, planned: open.planned && current.planned, cause: (isBetterCause ? current : open).cause };
}

/** Returns the periods of `run` after a reconcile. A new period starts whenever the availability changes. */
export function updateDisruptions(run: Run, observation: RunObservation): Disruption[] {
  const ended = run.disruptions.filter(({ endTime }) => endTime !== undefined);
  const open = run.disruptions.find(({ endTime }) => endTime === undefined);
  const current = describeCurrent(run, observation, open !== undefined);
  if (open !== undefined && open.available === current?.available)
    return [...ended, continuePeriod(open, current, observation)];
  const isFirstObservation = run.message === '';
  const time = isFirstObservation
    ? run.startTime
    : findStartTime(observation, open?.startTime ?? ended.at(-1)?.endTime ?? run.startTime);
  // Dependent resources recover one after another. The moments in between are not a period of their own.
  const isMomentary = open?.available === true && Date.parse(time) - Date.parse(open.startTime ?? '') < 1000;
  return [
    ...ended,
    ...(open && !isMomentary ? [{ ...open, endTime: time }] : []),
    ...(current ? [{ startTime: time, ...current }] : []),
  ];
}

/** Returns the outage that this reconcile has found in the timestamps of the objects, after it had ended. */
export function findUnobservedOutage({ previous, status }: RunObservation): Disruption | undefined {
  const outage = status.outages?.at(-1);
  if (outage?.reason !== 'Unobserved' || previous?.outages?.at(-1)?.endTime === outage.endTime) return undefined;
  const { kind, name, reason, message, ...times } = outage;
  return { ...times, available: false, planned: false, cause: { kind, name, reason, message } };
}
