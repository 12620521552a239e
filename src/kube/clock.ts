/**
 * The source of time. It is injected, like `Random`, so that simulations are deterministic. Only
 * `src/runtime/system.ts` may use `Date.now`, `setTimeout`, `performance` or the random functions of `node:crypto`.
 */
export interface Clock {
  /**
   * Returns the wall-clock time in milliseconds since the epoch. Use it only for timestamps that are displayed to users
   * or sent to the API server.
   */
  now(): number;
  /** Returns monotonic time in milliseconds. Use it for leases, backoff and durations. */
  monotonic(): number;
  /** Calls `callback` once after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, callback: () => void): () => void;
}

/** The source of randomness. It is injected so that simulations are deterministic. */
export interface Random {
  /** Returns cryptographically strong random bytes. */
  bytes(count: number): Uint8Array;
  /** Returns a uniformly distributed number in [0, 1). Use it only for jitter. */
  fraction(): number;
}

/** Resolves after `ms` milliseconds, or immediately when the signal aborts. It never rejects. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const cancel = clock.after(ms, done);
    signal?.addEventListener('abort', done, { once: true });
    function done(): void {
      cancel();
      signal?.removeEventListener('abort', done);
      resolve();
    }
  });
}
