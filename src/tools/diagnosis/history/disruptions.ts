import { omitUndefined, type KubeObject } from '../../../kube/object.ts';
import { listRuns, type Disruption, type Run } from '../../../machines/engine/status/run.ts';

/** A disruption with the run and the resource that it belongs to. */
interface ResourceDisruption {
  readonly cr: KubeObject;
  readonly run: Run;
  readonly disruption: Disruption;
}

/** Returns the disruptions of a resource, oldest first. Periods of one run with the same availability are joined if they touch. */
export function listDisruptions(cr: KubeObject): ResourceDisruption[] {
  const all = listRuns(cr).flatMap((run) => run.disruptions.map((disruption) => ({ cr, run, disruption })));
  const interval = ({ disruption }: ResourceDisruption) => toInterval(disruption, Infinity);
  const found: ResourceDisruption[] = [];
  for (const next of all.sort((a, b) => interval(a).start - interval(b).start)) {
    const { available, endTime } = next.disruption;
    const last = found.findLast(({ run, disruption }) => run === next.run && disruption.available === available);
    if (last === undefined || interval(last).end < interval(next).start) found.push(next);
    else if (interval(last).end < interval(next).end) {
      const { endTime: _, ...start } = last.disruption;
      found[found.indexOf(last)] = { ...last, disruption: { ...start, ...omitUndefined({ endTime }) } };
    }
  }
  return found;
}

/** Returns the start and the end of a period in epoch milliseconds. A period with an unknown start has no length. */
export function toInterval({ startTime, endTime }: Pick<Disruption, 'startTime' | 'endTime'>, now: number) {
  const end = endTime === undefined ? now : Date.parse(endTime);
  return { start: startTime === undefined ? end : Date.parse(startTime), end };
}

/** Returns how long a capability was missing, in milliseconds. Overlapping periods count once. */
export function sumDowntime(periods: readonly Disruption[], now: number): number {
  const down = periods.filter(({ available }) => !available).map((period) => toInterval(period, now));
  let [total, covered] = [0, 0];
  for (const { start, end } of down.sort((a, b) => a.start - b.start)) {
    total += Math.max(0, end - Math.max(start, covered));
    covered = Math.max(covered, end);
  }
  return total;
}

/** Describes the downtime of the periods, such as `none` or `at most 5m`. */
export function describePeriods(periods: readonly Disruption[], now: number, format: (ms: number) => string): string {
  const down = periods.filter(({ available }) => !available);
  if (down.length === 0) return 'none';
  if (down.some(({ startTime }) => startTime === undefined)) return 'unknown';
  return `${down.some(({ count }) => count !== undefined) ? 'at most ' : ''}${format(sumDowntime(down, now))}`;
}
