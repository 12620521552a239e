import { sleep, type Clock } from '../../kube/clock.ts';

interface Timer {
  readonly dueAtMs: number;
  readonly callback: () => void;
  cancel: () => void;
}

/** While skipping, the clock advances by `stepMs` and then gives the controllers `pauseMs` of real time to react. */
const stepMs = 5_000;
const pauseMs = 40;
const maxSteppedMs = 300_000;

/** A clock that follows another clock, and that can skip ahead. */
export class SkippableClock implements Clock {
  readonly #base: Clock;
  readonly #timers = new Set<Timer>();
  #offsetMs = 0;

  constructor(base: Clock) {
    this.#base = base;
  }

  /** The total skipped time, in milliseconds. */
  get offsetMs(): number {
    return this.#offsetMs;
  }

  now(): number {
    return this.#base.now() + this.#offsetMs;
  }

  monotonic(): number {
    return this.#base.monotonic() + this.#offsetMs;
  }

  after(ms: number, callback: () => void): () => void {
    const timer = { dueAtMs: this.monotonic() + ms, callback, cancel: () => {} };
    this.#timers.add(timer);
    this.#start(timer, ms);
    return () => {
      this.#timers.delete(timer);
      timer.cancel();
    };
  }

  /**
   * Skips `ms` milliseconds. The first five minutes pass in small steps, so that a sequence of timers, such as the
   * back-off of a crashing container, runs in full. The rest passes in one step, as on a suspended host.
   */
  async skip(ms: number): Promise<void> {
    for (let skippedMs = 0; skippedMs < ms;) {
      const step = Math.min(ms - skippedMs, skippedMs < maxSteppedMs ? stepMs : Infinity);
      skippedMs += step;
      this.#offsetMs += step;
      const now = this.monotonic();
      for (const timer of [...this.#timers].sort((a, b) => a.dueAtMs - b.dueAtMs)) {
        timer.cancel();
        this.#start(timer, Math.max(0, timer.dueAtMs - now));
      }
      await sleep(this.#base, pauseMs);
    }
  }

  #start(timer: Timer, ms: number): void {
    timer.cancel = this.#base.after(ms, () => {
      this.#timers.delete(timer);
      timer.callback();
    });
  }
}
