import type { Clock } from '../../kube/ports.ts';

/** So many workers anybody may keep busy without end. */
const steady = 1;
/** So much more may be had at once: what a whole cloud takes beyond that as it comes up. */
const burstMs = 4_000;
/** Who had nothing to do for so long is nobody who waits. */
const recentMs = 10_000;

/**
 * How much of the workers' time each group has had lately. What workers do is asked of the API server, where all wait in one
 * line: a group that never ends asking slows others down there, though a worker is free for each of them.
 */
export class Shares {
  readonly #clock: Clock;
  /** Of each group what it has had beyond its steady share, and when that was so; in order of time. */
  readonly #beyond = new Map<string, { readonly ms: number; readonly at: number }>();
  /** Who began last, and who did before that was somebody else. */
  #last: Begun | undefined;
  #lastOther: Begun | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A worker has begun with a key of `group`. */
  began(group: string): void {
    if (this.#last?.group !== group) this.#lastOther = this.#last;
    this.#last = { group, at: this.#clock.monotonic() };
  }

  /** It took so long. */
  ended(group: string, ms: number): void {
    const beyond = this.#beyondOf(group) + ms;
    this.#beyond.delete(group);
    this.#beyond.set(group, { ms: beyond, at: this.#clock.monotonic() });
    for (const name of this.#beyond.keys()) {
      if (this.#beyondOf(name) > 0) break;
      this.#beyond.delete(name);
    }
  }

  /** Whether `group`, at which so many work, may have another worker. */
  mayHaveMore(group: string, busy: number): boolean {
    return busy < steady || this.#beyondOf(group) < burstMs || !this.#hasOthers(group);
  }

  #beyondOf(group: string): number {
    const { ms, at } = this.#beyond.get(group) ?? { ms: 0, at: 0 };
    return Math.max(0, ms - steady * (this.#clock.monotonic() - at));
  }

  #hasOthers(group: string): boolean {
    const other = this.#last?.group === group ? this.#lastOther : this.#last;
    return other !== undefined && other.at + recentMs > this.#clock.monotonic();
  }
}

interface Begun {
  readonly group: string;
  readonly at: number;
}
