import type { Clock } from '../../kube/ports.ts';

/** So many workers anybody may keep busy without end. */
const sustainedWorkers = 1;
/** So much more may be had at once: what a whole cloud takes beyond that as it comes up. */
const burstMs = 4_000;
/** Who had nothing to do for so long is nobody who waits. */
const activityWindowMs = 10_000;

/**
 * How much of the workers' time each group has had lately. What workers do is asked of the API server, where all wait in one
 * line: a group that never ends asking slows others down there, though a worker is free for each of them.
 */
export class FairQueuing {
  readonly #clock: Clock;
  /** Of each group what it has had beyond its steady share, and when that was so; in order of time. */
  readonly #excessUsage = new Map<string, { readonly ms: number; readonly at: number }>();
  /** Who began last, and who did before that was somebody else. */
  #lastStart: GroupStart | undefined;
  #lastStartOfOtherGroup: GroupStart | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A worker has begun with a key of `group`. */
  recordStart(group: string): void {
    if (this.#lastStart?.group !== group) this.#lastStartOfOtherGroup = this.#lastStart;
    this.#lastStart = { group, at: this.#clock.monotonic() };
  }

  /** It took so long. */
  recordFinish(group: string, ms: number): void {
    const excessMs = this.#excessMsOf(group) + ms;
    this.#excessUsage.delete(group);
    this.#excessUsage.set(group, { ms: excessMs, at: this.#clock.monotonic() });
    for (const name of this.#excessUsage.keys()) {
      if (this.#excessMsOf(name) > 0) break;
      this.#excessUsage.delete(name);
    }
  }

  /** Whether `group`, at which so many work, may have another worker. */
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
