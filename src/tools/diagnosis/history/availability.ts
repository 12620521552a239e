import type { KubeObject } from '../../../kube/object.ts';
import { isIncident, listRuns, type Run } from '../../../machines/engine/status/run.ts';
import { listDisruptions, toInterval } from './disruptions.ts';

/** A period during which the availability of a resource did not change. */
export interface AvailabilitySpan {
  /**
   * The availability during the period. `degraded` means that the resource had a problem but remained available.
   * `changing` means that it was being created, updated or deleted. `unknown` means that the period is not recorded.
   */
  readonly phase: 'available' | 'degraded' | 'unavailable' | 'changing' | 'paused' | 'unknown';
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
    ...crs.flatMap(listDisruptions).map(({ disruption }) => toInterval(disruption, now).end),
  );
  const windowMs = now - lastOutageEnd > dayMs && now - lastOutageEnd < 7 * dayMs ? 7 * dayMs : dayMs;
  return Math.min(Math.max(createdAt, now - windowMs), now - 60_000);
}

/** Returns contiguous spans that cover the lifetime of a resource, oldest first. */
export function buildAvailabilitySpans(cr: KubeObject, now: number): AvailabilitySpan[] {
  const runs = listRuns(cr);
  const createdAt = new Date(cr.metadata.creationTimestamp ?? now).getTime();
  const recordedSince = runs[0] === undefined ? now : Date.parse(runs[0].startTime);
  const base: AvailabilitySpan[] = [
    { ...(runs[0]?.type === 'Deployment' ? describeRun(runs[0]) : unknown), from: createdAt, until: recordedSince },
    { phase: 'available', description: 'available', from: recordedSince, until: now },
  ];
  const ofRuns = runs
    .filter((run) => !isIncident(run))
    .map((run): AvailabilitySpan => {
      const { start, end } = toInterval(run, now);
      return { ...describeRun(run), from: start, until: end };
    });
  // An outage covers a degradation at the same time.
  const disruptions = listDisruptions(cr).sort(
    (a, b) => Number(b.disruption.available) - Number(a.disruption.available),
  );
  const ofDisruptions = disruptions.map(({ disruption }): AvailabilitySpan => {
    const { start, end } = toInterval(disruption, now);
    const phase = disruption.available ? 'degraded' : 'unavailable';
    // A period without a known length must still be visible.
    return {
      phase,
      description: `${phase}: ${disruption.cause.message}`,
      from: Math.min(start, end - 1),
      until: end,
      count: disruption.count,
    };
  });
  return flatten([...base, ...ofRuns, ...ofDisruptions]);
}

const unknown = { phase: 'unknown', description: 'not recorded' } as const;

function describeRun({ type, id }: Run): Pick<AvailabilitySpan, 'phase' | 'description'> {
  return { phase: type === 'Pause' ? 'paused' : 'changing', description: `run ${id} (${type})` };
}

/** Lets each layer cover the earlier ones, and merges adjacent spans that have the same phase and description. */
function flatten(layers: readonly AvailabilitySpan[]): AvailabilitySpan[] {
  const times = [...new Set(layers.flatMap(({ from, until }) => [from, until]))].sort((a, b) => a - b);
  const spans: AvailabilitySpan[] = [];
  for (const [index, from] of times.entries()) {
    const [until = from, last] = [times[index + 1], spans.at(-1)];
    const top = layers.findLast((layer) => layer.from <= from && layer.until > from);
    if (top === undefined) continue;
    // One outage can have several causes.
    if (last?.phase === top.phase && (last.description === top.description || top.phase === 'unavailable'))
      spans[spans.length - 1] = { ...last, until };
    else spans.push({ ...top, from, until });
  }
  return spans;
}
