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
  readonly #timers = new Set<Timer>();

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
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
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
    let earliest: Timer | undefined;
    for (const timer of this.#timers) {
      if (
        earliest === undefined ||
        timer.dueAtMs < earliest.dueAtMs ||
        (timer.dueAtMs === earliest.dueAtMs && timer.order < earliest.order)
      ) {
        earliest = timer;
      }
    }
    return earliest;
  }

  async #fire(timer: Timer): Promise<void> {
    this.#timers.delete(timer);
    this.#elapsed = Math.max(this.#elapsed, timer.dueAtMs);
    timer.callback();
    await flushMicrotasks();
  }
}

/** Resolves after all pending promise callbacks have run. */
function flushMicrotasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
