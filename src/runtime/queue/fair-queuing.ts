import type { Clock } from '../../kube/clock.ts';

/**
 * The number of workers that one group of keys, such as a namespace, may keep busy indefinitely without being
 * throttled.
 */
const sustainedWorkers = 1;
/**
 * The extra worker time that a group of keys, such as a namespace, may use beyond `sustainedWorkers` before it is
 * throttled. It is enough to deploy one complete control plane.
 */
const burstMs = 4_000;
/** A group of keys, such as a namespace, counts as idle if no worker has started one of its keys for this long. */
const activityWindowMs = 10_000;

/**
 * Tracks how much worker time each group of keys (such as a namespace) has used recently, and throttles the heaviest
 * groups. All workers share the API server, so a constantly busy group slows down the others even when some workers are
 * idle.
 */
export class FairQueuing {
  readonly #clock: Clock;
  /**
   * For each group, the worker time (`ms`) that it has used beyond what `sustainedWorkers` allows, and when that was
   * measured (`at`). Entries are ordered by `at`.
   */
  readonly #excessUsage = new Map<string, { readonly ms: number; readonly at: number }>();
  /**
   * The group and time of the key that a worker started most recently. `#lastStartOfOtherGroup` holds the latest start
   * in any other group.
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
