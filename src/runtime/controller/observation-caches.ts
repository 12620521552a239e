import type { Clock } from '../../kube/clock.ts';
import { ObservationCache } from '../../machines/engine/observation-cache.ts';

/** A custom resource loses its cache if it is not evaluated for this long. */
export const cacheIdleMs = 60_000;

/** Beyond this number, the least recently used cache is released. */
export const maxCaches = 64;

/** Holds the observation caches of the recently evaluated custom resources, by work queue key. */
export class ObservationCaches {
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;
  readonly #entries = new Map<string, { readonly cache: ObservationCache; readonly cancel: () => void }>();

  /** After `signal` is aborted, no cache or timer remains. */
  constructor(clock: Clock, signal?: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
    signal?.addEventListener('abort', () => this.releaseAll(), { once: true });
  }

  /** Returns the cache of a custom resource, and restarts its idle period. */
  acquire(key: string): ObservationCache {
    const cache = this.#entries.get(key)?.cache ?? new ObservationCache();
    if (this.#signal?.aborted === true) return cache;
    this.release(key);
    this.#entries.set(key, { cache, cancel: this.#clock.after(cacheIdleMs, () => this.release(key)) });
    if (this.#entries.size > maxCaches) this.release(this.#entries.keys().next().value!);
    return cache;
  }

  release(key: string): void {
    this.#entries.get(key)?.cancel();
    this.#entries.delete(key);
  }

  releaseAll(): void {
    for (const key of this.#entries.keys()) this.release(key);
  }
}
