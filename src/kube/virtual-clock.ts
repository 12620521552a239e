import type { Clock } from './ports.ts';

interface Timer {
  readonly dueAtMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * Time that passes only when told to: the clock of the simulation and of the tests.
 * Between two timers every pending promise is run to its end, so a run is the same each time.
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

  /** Lets `ms` pass, running what falls due on the way, in order. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#elapsed + ms;
    await flushMicrotasks();
    for (let timer = this.#next(); timer !== undefined && timer.dueAtMs <= endMs; timer = this.#next()) {
      await this.#fire(timer);
    }
    this.#elapsed = endMs;
  }

  /** Lets time pass, timer by timer, until `holds` is true. False when `limitMs` passed or no timer was left. */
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

/** Resolves when every promise that can make progress by itself has. */
function flushMicrotasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
