import type { KubeObject } from '../../kube/object.ts';
import { unkeyedHash } from '../engine/digest.ts';
import type { RenderContext } from '../engine/render-context.ts';

const HOUR_MS = 3_600_000;

/**
 * How long a drift repair counter is kept after its back-off ends. GitOps tools sync more often than this, so the
 * operator recognizes their repeated changes.
 */
const RETENTION_MS = 2 * HOUR_MS;

/**
 * The maximum number of drift repair counters per object. Each set of changed fields gets its own counter, and sets
 * beyond the limit share one. The back-off therefore works even if a tool changes a different field each time.
 */
const MAX_COUNTERS = 8;
const SHARED_KEY = 'other';

/** Counts how many times in a row the operator has reverted drift in one set of fields. */
interface Counter {
  readonly key: string;
  readonly times: number;
  /** Time of the last repair, in milliseconds since the epoch. */
  readonly last: number;
}

interface Backoff {
  /** How many times in a row the operator has reverted drift in these fields. */
  readonly times: number;
  /** Earliest time of the next repair, in milliseconds since the epoch. */
  readonly next: number;
  /**
   * The new value for the object's `restored` annotation, which stores the repair counters. Write it if the drift is
   * reverted now.
   */
  readonly annotation: string;
}

/**
 * Returns the back-off for reverting drift in the given fields of an object.
 *
 * Only repeated drift in the same set of fields indicates a conflict with another controller. Each set therefore has its
 * own counter, regardless of the values. The object's annotation stores the counters as `<key> <times> <RFC 3339 time>`,
 * separated by commas.
 */
export function driftRepairBackoff(
  { now, operator }: Pick<RenderContext<unknown>, 'now' | 'operator'>,
  live: KubeObject,
  fields: readonly string[],
): Backoff {
  const counters = activeCounters(live.metadata.annotations?.[operator.annotations.restored] ?? '', now);
  const ownKey = unkeyedHash(JSON.stringify(fields.toSorted()));
  const key = counters.length < MAX_COUNTERS || counters.some((entry) => entry.key === ownKey) ? ownKey : SHARED_KEY;
  const counter = counters.find((entry) => entry.key === key);
  const times = counter?.times ?? 0;
  const updated = [
    ...counters.filter((entry) => entry !== counter),
    { key, times: Math.min(times + 1, 99), last: now },
  ];
  return {
    times,
    next: counter === undefined ? now : endOfBackoff(counter),
    annotation: updated.map((entry) => `${entry.key} ${entry.times} ${new Date(entry.last).toISOString()}`).join(','),
  };
}

/**
 * Returns the earliest time of the next drift repair. The delay grows with each repair: 10 s, 1 min, 6 min, 36 min and
 * so on, up to one day.
 */
function endOfBackoff({ times, last }: Counter): number {
  return last + Math.min(10_000 * 6 ** (times - 1), 24 * HOUR_MS);
}

/**
 * Parses the unexpired repair counters from the annotation. Malformed entries and future times are ignored, because any
 * client can write the annotation.
 */
function activeCounters(annotation: string, now: number): Counter[] {
  return annotation.split(',', MAX_COUNTERS + 1).flatMap((entry) => {
    const [, key = '', times = '', time = ''] = /^(\S{1,8}) ([1-9][0-9]?) (\S+)$/.exec(entry) ?? [];
    const counter = { key, times: Number(times), last: Date.parse(time) };
    return counter.last <= now && now < endOfBackoff(counter) + RETENTION_MS ? [counter] : [];
  });
}
