import type { Clock } from '../../src/kube/ports.ts';

/**
 * One operator process as its machine sees it. Everything that reaches it, a timer, an answer or an event, comes through
 * here: a paused process gets it when it goes on, a dead one never. What it has sent already is on its way all the same.
 */
export class SimulatedProcess {
  readonly identity: string;
  readonly #worldClock: Clock;
  readonly #pendingCallbacks: (() => void)[] = [];
  #isDead = false;
  #isPaused = false;
  /** Called once when it dies. */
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

  /** Its clock goes on while it is paused, as CLOCK_BOOTTIME does; its timers ring late. */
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

  /** Runs it now, or when the process goes on, or never. */
  dispatch(run: () => void): void {
    if (this.#isDead) return;
    if (this.#isPaused) this.#pendingCallbacks.push(run);
    else run();
  }

  /** The same answer, when the process can take it. */
  async receive<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      promise.then(
        (value) => this.dispatch(() => resolve(value)),
        (error: unknown) => this.dispatch(() => reject(error)),
      );
    });
  }
}
