import type { Clock } from './clock.ts';

interface Timer {
  readonly dueAtMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * A manually advanced clock for simulations and tests. All pending promise callbacks run between two timers, which
 * makes every run deterministic.
 */
export class VirtualClock implements Clock {
  readonly #epoch: number;
  #elapsed = 0;
  #order = 0;
  /** Sorted so that the next timer is the last one. */
  readonly #timers: Timer[] = [];

  constructor(epoch = Date.UTC(2026, 0, 1)) {
    this.#epoch = epoch;
  }

  now(): number {
    return this.#epoch + this.#elapsed;
  }

  monotonic(): number {
    return this.#elapsed;
  }

  after(ms: number, callback: () => void): () => void {
    const timer = { dueAtMs: this.#elapsed + Math.max(0, ms), order: this.#order++, callback };
    this.#timers.splice(this.#positionOf(timer), 0, timer);
    return () => {
      const index = this.#positionOf(timer);
      if (this.#timers[index] === timer) this.#timers.splice(index, 1);
    };
  }

  /** Advances the clock by `ms` milliseconds and fires the expired timers in order. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#elapsed + ms;
    await flushMicrotasks();
    for (let timer = this.#next(); timer !== undefined && timer.dueAtMs <= endMs; timer = this.#next()) {
      await this.#fire(timer);
    }
    this.#elapsed = endMs;
  }

  /** Moves the clock like a suspended host. The timers of that period fire late, so a periodic one fires only once. */
  jump(ms: number): void {
    this.#elapsed += ms;
  }

  /** Fires timers in order until `condition` returns true. Returns false if no timer remains within `limitMs`. */
  async advanceUntil(condition: () => boolean, limitMs = 3_600_000): Promise<boolean> {
    const endMs = this.#elapsed + limitMs;
    await flushMicrotasks();
    while (!condition()) {
      const timer = this.#next();
      if (timer === undefined || timer.dueAtMs > endMs) return false;
      await this.#fire(timer);
    }
    return true;
  }

  #next(): Timer | undefined {
    return this.#timers.at(-1);
  }

  /** Returns the number of timers that fire after this one. */
  #positionOf({ dueAtMs, order }: Timer): number {
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#timers[middle]!;
      if (other.dueAtMs === dueAtMs ? other.order > order : other.dueAtMs > dueAtMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  async #fire(timer: Timer): Promise<void> {
    this.#timers.pop();
    this.#elapsed = Math.max(this.#elapsed, timer.dueAtMs);
    timer.callback();
    await flushMicrotasks();
  }
}

/** Resolves after all pending promise callbacks have run. */
function flushMicrotasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
