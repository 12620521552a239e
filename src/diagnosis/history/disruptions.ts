import type { KubeObject } from '../../kube/object.ts';
import { listRuns, type Disruption, type Run } from '../../machines/engine/status/run.ts';

/** A disruption with the run and the resource that it belongs to. */
export interface ResourceDisruption {
  readonly cr: KubeObject;
  readonly run: Run;
  readonly disruption: Disruption;
}

/** Returns the disruptions of a resource, oldest first. One that spans several runs is listed once, with the first run. */
export function listDisruptions(cr: KubeObject): ResourceDisruption[] {
  const found: ResourceDisruption[] = [];
  for (const run of listRuns(cr))
    for (const disruption of run.disruptions) {
      const last = found.at(-1);
      if (
        last === undefined ||
        last.disruption.endTime !== disruption.startTime ||
        last.disruption.available !== disruption.available
      ) {
        found.push({ cr, run, disruption });
        continue;
      }
      const { endTime: _, ...start } = last.disruption;
      found[found.length - 1] = {
        ...last,
        disruption: { ...disruption, ...start, planned: start.planned && disruption.planned },
      };
    }
  return found;
}

/** Returns the start and the end of a period in epoch milliseconds. A period with an unknown start has no length. */
export function toInterval({ startTime, endTime }: Pick<Disruption, 'startTime' | 'endTime'>, now: number) {
  const end = endTime === undefined ? now : Date.parse(endTime);
  return { start: startTime === undefined ? end : Date.parse(startTime), end };
}

/** Describes how long a service was unavailable during a run, such as `none` or `at most 5m`. */
export function describeRunDowntime({ disruptions }: Run, now: number, format: (ms: number) => string): string {
  const down = disruptions.filter(({ available }) => !available);
  if (down.length === 0) return 'none';
  if (down.some(({ startTime }) => startTime === undefined)) return 'unknown';
  const total = down.map((period) => toInterval(period, now)).reduce((sum, { start, end }) => sum + end - start, 0);
  return `${down.some(({ count }) => count !== undefined) ? 'at most ' : ''}${format(total)}`;
}

/** A cause may start this long after its effect, or end this long before it, because each resource detects it on its own. */
const detectionLagMs = 60_000;

/**
 * Follows the chain of causes from a disruption, and returns the last one. Returns `effect` if no disruption of another
 * resource caused it. `find` returns a custom resource in the same namespace.
 */
export function findRootDisruption(
  effect: ResourceDisruption,
  find: (cause: Disruption['cause']) => KubeObject | undefined,
  seen: readonly KubeObject[] = [effect.cr],
): ResourceDisruption {
  const cr = find(effect.disruption.cause);
  if (cr === undefined || seen.includes(cr)) return effect;
  const own = toInterval(effect.disruption, Number.MAX_SAFE_INTEGER);
  const overlapMs = ({ disruption }: ResourceDisruption): number => {
    const { start, end } = toInterval(disruption, Number.MAX_SAFE_INTEGER);
    return Math.min(end, own.end) - Math.max(start, own.start);
  };
  const [cause] = listDisruptions(cr)
    .filter((candidate) => overlapMs(candidate) >= -detectionLagMs)
    .sort((a, b) => overlapMs(b) - overlapMs(a));
  return cause === undefined ? effect : findRootDisruption(cause, find, [...seen, cr]);
}
