import type { StepStatus } from '../machine/facts.ts';
import type { ServiceAvailability } from './peers.ts';
import { truncateMessage } from './short.ts';

/** A time in which a resource that had been Ready was not. */
export interface Outage {
  /** RFC 3339, by the objects' own times. Absent where nobody saw it begin. */
  readonly startTime?: string;
  /** Absent while it goes on. */
  readonly endTime?: string;
  /** What decided it. */
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
  readonly message: string;
  /** How often, where it came again within minutes. */
  readonly count?: number;
  /** All the while it did its work: only something of it was missing. */
  readonly remainedAvailable?: true;
}

/** What is known as a resource is looked at. */
export interface OutageInput {
  readonly isDegraded: boolean;
  /** As it was looked at last. */
  readonly wasReady: boolean;
  /** Since when its machine is where it is, RFC 3339. */
  readonly since: string;
  readonly now: number;
  readonly blocker: (Pick<StepStatus, 'reason' | 'message'> & Partial<StepStatus>) | undefined;
  /** The resource itself, where no other object decides. */
  readonly self: { readonly kind: string; readonly name: string };
  readonly availability: ServiceAvailability;
  /** What `serving.since` was as it was looked at last; undefined where nobody noted it. */
  readonly previousAvailableSince: number | undefined;
}

const maxOutages = 20;
/** What is over sooner is no outage; where it goes on serving, a Pod may take so long to come up. */
const [minOutageMs, minOutageWhileAvailableMs] = [10_000, 60_000];
/** Another one of the same object within this time is the same again. */
const mergeWindowMs = 600_000;

/** When the present state becomes an outage that is noted; undefined where it is none, or noted already. */
export function outageRecordingTime(outages: readonly Outage[], input: OutageInput): number | undefined {
  const { isDegraded, blocker, availability, since, now } = input;
  if (!isDegraded || findOngoing(outages) !== undefined) return undefined;
  // Nobody is to mend what goes with its namespace.
  if (blocker?.reason === 'NamespaceTerminating') return undefined;
  if (blocker?.podsLost === true) return now;
  if (isPlanned(input)) return undefined;
  return outageStartTime(input, since) + (availability.available ? minOutageWhileAvailableMs : minOutageMs);
}

/** The outages of a resource, from those that were known. Pure; equal where nothing happened. */
export function updateOutages(recorded: readonly Outage[], input: OutageInput): readonly Outage[] {
  const ongoing = findOngoing(recorded);
  const finished = ongoing === undefined ? recorded : recorded.slice(0, -1);
  const { isDegraded, now, availability } = input;
  if (ongoing !== undefined) {
    if (isDegraded && (ongoing.remainedAvailable === true || !isPlanned(input)))
      return [...finished, updateOngoing(ongoing, input)];
    const from = ongoing.startTime === undefined ? 0 : Date.parse(ongoing.startTime);
    const until =
      availability.since !== undefined && availability.since > from ? Math.min(availability.since, now) : now;
    return [...finished, { ...ongoing, endTime: formatTime(until) }];
  }
  if (!isDegraded) return input.wasReady ? withUnobservedOutage(recorded, input) : recorded;
  const recordAt = outageRecordingTime(recorded, input);
  return recordAt === undefined || recordAt > now ? recorded : startOutage(recorded, input);
}

/** It serves, and is not Ready for a change that was asked for. */
function isPlanned({ availability, blocker }: OutageInput): boolean {
  return availability.available && blocker?.rollingOut === true && blocker.podsLost !== true;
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

/** What was wrong is told better than that something comes up again. */
function updateOngoing(ongoing: Outage, input: OutageInput): Outage {
  const { remainedAvailable, ...rest } = ongoing;
  const kept = remainedAvailable === true && input.availability.available ? { ...rest, remainedAvailable } : rest;
  const isBetterCause = input.blocker?.warning === true || input.blocker?.stalled === true;
  return isBetterCause ? { ...kept, ...outageCause(input) } : kept;
}

/** One that came and went while no operator looked: only that it serves since another time tells of it. */
function withUnobservedOutage(
  recorded: readonly Outage[],
  { availability, previousAvailableSince, now }: OutageInput,
): readonly Outage[] {
  if (
    previousAvailableSince === undefined ||
    availability.since === undefined ||
    availability.since <= previousAvailableSince
  )
    return recorded;
  const { since, interruptedAt, involvedObject } = availability;
  if (involvedObject === undefined || since > now) return recorded;
  const from = interruptedAt !== undefined && interruptedAt >= previousAvailableSince ? interruptedAt : undefined;
  if (from !== undefined && since - from < minOutageMs) return recorded;
  const last = recorded.at(-1);
  if (last?.endTime !== undefined && Date.parse(last.endTime) >= since) return recorded;
  const message = `${involvedObject.kind}/${involvedObject.name} was unavailable for a time, but had already recovered when the operator detected the outage`;
  const unobserved: Outage = { endTime: formatTime(since), ...involvedObject, reason: 'Unobserved', message };
  return [...recorded, from === undefined ? unobserved : { startTime: formatTime(from), ...unobserved }].slice(
    -maxOutages,
  );
}

function outageCause({ blocker, self }: OutageInput): Pick<Outage, 'kind' | 'name' | 'reason' | 'message'> {
  const { kind, name } = blocker?.involvedObject ?? self;
  return { kind, name, reason: blocker?.reason ?? 'Degraded', message: truncateMessage(blocker?.message ?? '', 300) };
}

/** By the object's own word, unless that is from before it was Ready; it may have served on for a while. */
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
