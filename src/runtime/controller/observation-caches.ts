import type { Clock } from '../../kube/clock.ts';
import { ObservationCache } from '../../machines/engine/observation-cache.ts';

/** A custom resource loses its cache if it is not reconciled for this long. */
export const cacheIdleMs = 60_000;

/** A typical cache retains about 200 KiB. Beyond this number, the least recently used cache is released. */
export const maxCaches = 64;

/** Holds the observation caches of the recently reconciled custom resources, by work queue key. */
export class ObservationCaches {
  readonly #clock: Clock;
  readonly #entries = new Map<string, { readonly cache: ObservationCache; readonly cancel: () => void }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the cache of a custom resource, and restarts its idle period. */
  acquire(key: string): ObservationCache {
    const cache = this.#entries.get(key)?.cache ?? new ObservationCache();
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
