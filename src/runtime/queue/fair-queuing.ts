import type { Clock } from '../../kube/clock.ts';

/** The number of workers that any group may keep busy indefinitely. */
const sustainedWorkers = 1;
/**
 * The worker time that a group may use beyond its sustained share. It is enough to bring up one complete control plane.
 */
const burstMs = 4_000;
/** A group that has not started a key for this long counts as idle. */
const activityWindowMs = 10_000;

/**
 * Tracks each group's recent use of worker time and throttles heavy users. All workers share the API server, so a
 * constantly busy group slows down the others even if they have idle workers available.
 */
export class FairQueuing {
  readonly #clock: Clock;
  /** Each group's usage beyond its sustained share, and the time of that measurement. Ordered by that time. */
  readonly #excessUsage = new Map<string, { readonly ms: number; readonly at: number }>();
  /** The most recent start. The next field holds the most recent start by a different group. */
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
