import type { Outage } from './stored-status.ts';
import type { StepStatus } from '../machine/machine-input.ts';
import type { ServiceAvailability } from './dependencies.ts';
import { truncateMessage } from './truncate.ts';

/** The state of a custom resource in one reconcile, as needed to update its outages. */
export interface OutageInput {
  readonly isDegraded: boolean;
  readonly isProgressing?: boolean;
  /** If the resource was Ready in the previous reconcile, the time at which it became Ready (RFC 3339). */
  readonly readySince: string | undefined;
  /** The time at which the machine entered its current state (RFC 3339). */
  readonly since: string;
  readonly now: number;
  readonly blocker: (Pick<StepStatus, 'reason' | 'message'> & Partial<StepStatus>) | undefined;
  /**
   * The kind and name of the custom resource. It is reported as the cause of an outage if no other object is involved.
   */
  readonly self: { readonly kind: string; readonly name: string };
  readonly availability: ServiceAvailability;
  /** The value of `availability.since` in the previous reconcile, or undefined if none was stored. */
  readonly previousAvailableSince: number | undefined;
}

const maxOutages = 20;
/**
 * An interruption must last this long to count as an outage. The longer limit applies while the service keeps serving
 * requests, so that a replacement Pod has time to start.
 */
const [minOutageMs, minOutageWhileAvailableMs] = [10_000, 60_000];
/** If the same object causes another outage within this time, the two outages share one entry. */
const mergeWindowMs = 600_000;

/**
 * Returns the time at which a resource's Degraded state starts to count as an outage, in milliseconds since the epoch.
 * Returns undefined if the state is intentional or an outage is already open.
 */
export function outageRecordingTime(outages: readonly Outage[], input: OutageInput): number | undefined {
  const { isDegraded, blocker, availability, since, now } = input;
  if (!isDegraded || findOngoing(outages) !== undefined) return undefined;
  // The deletion of a namespace is intentional, so it is not an outage.
  if (blocker?.namespaceTerminating === true) return undefined;
  if (blocker?.podsLost === true) return now;
  return outageStartTime(input, since) + (availability.available ? minOutageWhileAvailableMs : minOutageMs);
}

/** Returns the updated list of outages. The function is pure and returns an equal list if nothing has changed. */
export function updateOutages(recorded: readonly Outage[], input: OutageInput): readonly Outage[] {
  const ongoing = findOngoing(recorded);
  const finished = ongoing === undefined ? recorded : recorded.slice(0, -1);
  const { isDegraded, now, availability } = input;
  if (ongoing !== undefined) {
    // Keep the outage open while the resource is Degraded. Also keep it open during a rollout, which may be the repair,
    // until the service is available again.
    if (isDegraded || (input.isProgressing === true && !availability.available))
      return [...finished, updateOngoing(ongoing, input)];
    const from = ongoing.startTime === undefined ? 0 : Date.parse(ongoing.startTime);
    const until =
      availability.since !== undefined && availability.since > from ? Math.min(availability.since, now) : now;
    return [...finished, { ...ongoing, endTime: formatTime(until) }];
  }
  if (!isDegraded) return withUnobservedOutage(recorded, input);
  const recordAt = outageRecordingTime(recorded, input);
  return recordAt === undefined || recordAt > now ? recorded : startOutage(recorded, input);
}

function findOngoing(outages: readonly Outage[]): Outage | undefined {
  const last = outages.at(-1);
  return last?.endTime === undefined ? last : undefined;
}

function startOutage(recorded: readonly Outage[], input: OutageInput): readonly Outage[] {
  const { availability, since } = input;
  const from = outageStartTime(input, since);
  const last = recorded.at(-1);
  const outage: Outage = {
    startTime: formatTime(from),
    ...outageCause(input),
    ...(availability.available ? { remainedAvailable: true } : {}),
  };
  const isRecurrence =
    last?.endTime !== undefined &&
    last.kind === outage.kind &&
    last.name === outage.name &&
    from - Date.parse(last.endTime) < mergeWindowMs;
  if (!isRecurrence) return [...recorded, outage].slice(-maxOutages);
  const { endTime: _, remainedAvailable, ...first } = last;
  const merged = { ...first, reason: outage.reason, message: outage.message, count: (last.count ?? 1) + 1 };
  return [
    ...recorded.slice(0, -1),
    remainedAvailable === true && availability.available ? { ...merged, remainedAvailable } : merged,
  ];
}

/**
 * Updates the entry of an ongoing outage. Its cause is replaced only by a new error, so that a progress message does
 * not overwrite the original cause.
 */
function updateOngoing(ongoing: Outage, input: OutageInput): Outage {
  const { remainedAvailable, ...rest } = ongoing;
  const kept = remainedAvailable === true && input.availability.available ? { ...rest, remainedAvailable } : rest;
  const isBetterCause = input.blocker?.warning === true || input.blocker?.stalled === true;
  return isBetterCause ? { ...kept, ...outageCause(input) } : kept;
}

/**
 * Adds an outage that started and ended between two reconciles. Such an outage is detected because `availability.since`
 * is later than it was in the previous reconcile.
 */
function withUnobservedOutage(
  recorded: readonly Outage[],
  { availability, previousAvailableSince, readySince, now }: OutageInput,
): readonly Outage[] {
  if (
    previousAvailableSince === undefined ||
    availability.since === undefined ||
    availability.since <= previousAvailableSince
  )
    return recorded;
  const { since, interruptedAt, involvedObject } = availability;
  // If the Pod became ready before the custom resource became Ready, there was no outage. The Pod event was only delayed.
  if (readySince === undefined || since <= Date.parse(readySince)) return recorded;
  if (involvedObject === undefined || since > now) return recorded;
  const from = interruptedAt !== undefined && interruptedAt >= previousAvailableSince ? interruptedAt : undefined;
  if (from !== undefined && since - from < minOutageMs) return recorded;
  const last = recorded.at(-1);
  if (last?.endTime !== undefined && Date.parse(last.endTime) >= since) return recorded;
  const message = `${involvedObject.kind}/${involvedObject.name} was temporarily unavailable. The operator detected the outage only after it had ended`;
  const unobserved: Outage = { endTime: formatTime(since), ...involvedObject, reason: 'Unobserved', message };
  return [...recorded, from === undefined ? unobserved : { startTime: formatTime(from), ...unobserved }].slice(
    -maxOutages,
  );
}

function outageCause({ blocker, self }: OutageInput): Pick<Outage, 'kind' | 'name' | 'reason' | 'message'> {
  const { kind, name } = blocker?.involvedObject ?? self;
  return { kind, name, reason: blocker?.reason ?? 'Degraded', message: truncateMessage(blocker?.message ?? '', 300) };
}

/**
 * Returns the start time of an outage. The first rule that applies wins:
 *
 * - If the service became unavailable after it became Degraded, use the time of unavailability.
 * - If the failing object has a plausible timestamp, use that timestamp.
 * - Use the time at which the resource became Degraded.
 */
function outageStartTime({ blocker, availability, previousAvailableSince }: OutageInput, since: string): number {
  const observedAt = Date.parse(since);
  if (!availability.available && availability.since !== undefined && availability.since > observedAt)
    return availability.since;
  const reportedAt = (availability.available ? undefined : availability.since) ?? blocker?.since;
  return reportedAt === undefined ||
    reportedAt > observedAt ||
    (previousAvailableSince !== undefined && reportedAt < previousAvailableSince)
    ? observedAt
    : reportedAt;
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
