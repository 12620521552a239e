import { omitUndefined, type KubeObject } from '../../../kube/object.ts';
import { listRuns, type Disruption, type Run } from '../../../machines/engine/status/run.ts';

/** A disruption with the run and the resource that it belongs to. */
export interface ResourceDisruption {
  readonly cr: KubeObject;
  readonly run: Run;
  readonly disruption: Disruption;
}

/** Returns the disruptions of a resource, oldest first. Adjacent periods of one run with the same availability are joined. */
export function listDisruptions(cr: KubeObject): ResourceDisruption[] {
  const found: ResourceDisruption[] = [];
  for (const run of listRuns(cr))
    for (const disruption of run.disruptions) {
      const last = found.at(-1);
      const { endTime, ...start } = last?.disruption ?? disruption;
      if (last?.run === run && endTime === disruption.startTime && start.available === disruption.available)
        found[found.length - 1] = {
          cr,
          run,
          disruption: { ...start, ...omitUndefined({ endTime: disruption.endTime }) },
        };
      else found.push({ cr, run, disruption });
    }
  return found.sort((a, b) => toInterval(a.disruption, 0).start - toInterval(b.disruption, 0).start);
}

/** Returns the start and the end of a period in epoch milliseconds. A period with an unknown start has no length. */
export function toInterval({ startTime, endTime }: Pick<Disruption, 'startTime' | 'endTime'>, now: number) {
  const end = endTime === undefined ? now : Date.parse(endTime);
  return { start: startTime === undefined ? end : Date.parse(startTime), end };
}

/** Describes how long a service was unavailable, such as `none` or `at most 5m`. Overlapping periods count once. */
export function describePeriods(periods: readonly Disruption[], now: number, format: (ms: number) => string): string {
  const down = periods.filter(({ available }) => !available);
  if (down.length === 0) return 'none';
  if (down.some(({ startTime }) => startTime === undefined)) return 'unknown';
  let [total, covered] = [0, 0];
  for (const { start, end } of down.map((period) => toInterval(period, now)).sort((a, b) => a.start - b.start)) {
    total += Math.max(0, end - Math.max(start, covered));
    covered = Math.max(covered, end);
  }
  return `${down.some(({ count }) => count !== undefined) ? 'at most ' : ''}${format(total)}`;
}
