import type { Clock } from '../../src/kube/clock.ts';

/**
 * Simulates one operator process. All timers, responses and watch events pass through it. A paused process receives
 * them when it resumes, and a dead process never does. Requests that it has already sent still reach the server.
 */
export class SimulatedProcess {
  readonly identity: string;
  readonly #worldClock: Clock;
  readonly #pendingCallbacks: (() => void)[] = [];
  #isDead = false;
  #isPaused = false;
  /** Called once when the process is killed. */
  onDeath: () => void = () => {};

  constructor(identity: string, worldClock: Clock) {
    this.identity = identity;
    this.#worldClock = worldClock;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Like CLOCK_BOOTTIME, this clock advances while the process is paused. Timers fire only after it resumes. */
  readonly clock: Clock = {
    now: () => this.#worldClock.now(),
    monotonic: () => this.#worldClock.monotonic(),
    after: (ms, run) => {
      let isCancelled = false;
      const cancel = this.#worldClock.after(ms, () => {
        this.dispatch(() => {
          if (!isCancelled) run();
        });
      });
      return () => {
        isCancelled = true;
        cancel();
      };
    },
  };

  kill(): void {
    if (this.#isDead) return;
    this.#isDead = true;
    this.#pendingCallbacks.length = 0;
    this.onDeath();
  }

  pause(ms: number): void {
    if (this.#isPaused || this.#isDead) return;
    this.#isPaused = true;
    this.#worldClock.after(ms, () => {
      this.#isPaused = false;
      for (const run of this.#pendingCallbacks.splice(0)) this.dispatch(run);
    });
  }

  /** Runs the callback immediately, defers it while the process is paused, or drops it if the process is dead. */
  dispatch(run: () => void): void {
    if (this.#isDead) return;
    if (this.#isPaused) this.#pendingCallbacks.push(run);
    else run();
  }

  /** Returns a promise that settles like `promise`, but only while the process is running. */
  async receive<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      promise.then(
        (value) => this.dispatch(() => resolve(value)),
        (error: unknown) => this.dispatch(() => reject(error)),
      );
    });
  }
}
