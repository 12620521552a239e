import type { Clock } from '../../kube/clock.ts';

/** Each group of keys, such as a namespace, may keep this many workers busy without ever being throttled. */
const sustainedWorkers = 1;
/**
 * The burst allowance of a group of keys, such as a namespace. The group is throttled once it uses this much worker
 * time beyond `sustainedWorkers`. The allowance is enough to deploy a dozen custom resources.
 */
const burstMs = 4_000;
/** A group of keys, such as a namespace, counts as idle this long after a worker last started one of them. */
const activityWindowMs = 10_000;

/**
 * Throttles the groups of keys (such as namespaces) that recently used the most worker time. All workers share the API
 * server. One busy group can therefore slow down the others, even when some workers are idle.
 */
export class FairQueuing {
  readonly #clock: Clock;
  /**
   * Each group's worker time in excess of `sustainedWorkers`. `ms` is the excess and `at` is the time of measurement.
   * Entries are ordered by `at`.
   */
  readonly #excessUsage = new Map<string, { readonly ms: number; readonly at: number }>();
  /**
   * When a worker last started a key, and that key's group. `#lastStartOfOtherGroup` holds the latest start in any
   * other group.
   */
  #lastStart: GroupStart | undefined;
  #lastStartOfOtherGroup: GroupStart | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that a worker started a key of `group`. */
  recordStart(group: string): void {
    if (this.#lastStart?.group !== group) this.#lastStartOfOtherGroup = this.#lastStart;
    this.#lastStart = { group, at: this.#clock.monotonic() };
  }

  /** Records that a key of `group` finished after `ms` of processing. */
  recordFinish(group: string, ms: number): void {
    const excessMs = this.#excessMsOf(group) + ms;
    this.#excessUsage.delete(group);
    this.#excessUsage.set(group, { ms: excessMs, at: this.#clock.monotonic() });
    for (const name of this.#excessUsage.keys()) {
      if (this.#excessMsOf(name) > 0) break;
      this.#excessUsage.delete(name);
    }
  }

  /** Returns true if `group`, which already occupies `activeWorkers` workers, may use another one. */
  canUseAnotherWorker(group: string, activeWorkers: number): boolean {
    return activeWorkers < sustainedWorkers || this.#excessMsOf(group) < burstMs || !this.#isAnotherGroupActive(group);
  }

  #excessMsOf(group: string): number {
    const { ms, at } = this.#excessUsage.get(group) ?? { ms: 0, at: 0 };
    return Math.max(0, ms - sustainedWorkers * (this.#clock.monotonic() - at));
  }

  #isAnotherGroupActive(group: string): boolean {
    const other = this.#lastStart?.group === group ? this.#lastStartOfOtherGroup : this.#lastStart;
    return other !== undefined && other.at + activityWindowMs > this.#clock.monotonic();
  }
}

interface GroupStart {
  readonly group: string;
  readonly at: number;
}
