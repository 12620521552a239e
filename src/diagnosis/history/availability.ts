import type { KubeObject } from '../../kube/object.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { readStoredStatus, type Outage } from '../../machines/engine/status/stored-status.ts';
import { getRecordedOutages } from './outages.ts';

/** A period during which the availability of a resource did not change. */
export interface AvailabilitySpan {
  /**
   * The availability during the period. `degraded` means that the resource had a problem but remained available.
   * `changing` means that it was being created, updated or deleted.
   */
  readonly phase: 'available' | 'degraded' | 'unavailable' | 'changing' | 'paused';
  /** Start of the period, in epoch milliseconds. */
  readonly from: number;
  readonly until: number;
  readonly description: string;
  /** The number of outages, if this period merges several outages and the short recoveries between them. */
  readonly count?: number | undefined;
}

const dayMs = 86_400_000;

/**
 * Returns the start of the availability timeline, in epoch milliseconds. The timeline normally covers one day. It
 * covers one week if the latest outage ended one to seven days ago. The age of the oldest resource limits this period,
 * but the minimum is one minute.
 */
export function getTimelineStartMs(crs: readonly KubeObject[], now: number): number {
  const createdAt = Math.min(...crs.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? '') || now));
  const lastOutageEnd = Math.max(
    ...crs.flatMap(getRecordedOutages).map(({ endTime }) => (endTime === undefined ? now : Date.parse(endTime))),
  );
  const windowMs = now - lastOutageEnd > dayMs && now - lastOutageEnd < 7 * dayMs ? 7 * dayMs : dayMs;
  return Math.min(Math.max(createdAt, now - windowMs), now - 60_000);
}

/**
 * Returns contiguous spans that cover the lifetime of a resource, oldest first. They are derived from the history and
 * outages in its status.
 */
export function buildAvailabilitySpans(cr: KubeObject, now: number): AvailabilitySpan[] {
  const status = readStoredStatus(cr);
  if (status === undefined) return [];
  const { state, machine } = status;
  const history = machine.history.filter(({ workflow }) => workflow === undefined);
  const transitions = history.map(({ at, to }) => ({ at: Date.parse(at), to }));
  const createdAt = Date.parse(cr.metadata.creationTimestamp ?? machine.since);
  const all = [
    { at: Math.min(createdAt, transitions[0]?.at ?? createdAt), to: history[0]?.from ?? state },
    ...transitions,
  ];
  let wasReady = false;
  const lifecycleSpans = all.map(({ at, to }, index): AvailabilitySpan => {
    const until = all[index + 1]?.at ?? now;
    if (isOperatingState(to)) wasReady = true;
    const [phase, description] =
      to === 'Ready' || to === 'Degraded'
        ? (['available', 'available'] as const)
        : to === 'Paused'
          ? (['paused', 'paused'] as const)
          : ([
              'changing',
              `being ${to.startsWith('Deleting') ? 'deleted' : wasReady ? 'updated' : 'created'}`,
            ] as const);
    return { phase, description, from: at, until };
  });
  return mergeAdjacentSpans(
    getRecordedOutages(cr).reduce((spans, outage) => withOutage(spans, outage, now), lifecycleSpans),
  );
}

function withOutage(spans: readonly AvailabilitySpan[], outage: Outage, now: number): AvailabilitySpan[] {
  const until = outage.endTime === undefined ? now : Date.parse(outage.endTime);
  // An outage with an unknown start time is shown as lasting one second.
  const from = outage.startTime === undefined ? until - 1000 : Date.parse(outage.startTime);
  const [phase, description] =
    outage.remainedAvailable === true ? (['degraded', 'degraded'] as const) : (['unavailable', 'unavailable'] as const);
  const before = spans
    .filter((span) => span.from < from)
    .map((span) => ({ ...span, until: Math.min(span.until, from) }));
  const after = spans
    .filter((span) => span.until > until)
    .map((span) => ({ ...span, from: Math.max(span.from, until) }));
  return [
    ...before,
    { phase, description: `${description}: ${outage.message}`, from, until, count: outage.count },
    ...after,
  ];
}

/** Drops empty spans and merges adjacent spans that have the same phase and description. */
function mergeAdjacentSpans(spans: readonly AvailabilitySpan[]): AvailabilitySpan[] {
  const merged: AvailabilitySpan[] = [];
  for (const span of spans) {
    const last = merged.at(-1);
    if (span.until <= span.from) continue;
    if (last?.phase === span.phase && last.description === span.description)
      merged[merged.length - 1] = { ...last, until: span.until };
    else merged.push(span);
  }
  return merged;
}
