import type { KubeClient, WatchEvent } from '../../kube/client.ts';
import { ApiError, isApiError } from '../../kube/errors.ts';
import { qualifiedResourceName, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock, type Random } from '../../kube/ports.ts';
import { AdaptivePageSize } from './page-size.ts';
import { isNewerResourceVersion, type Store } from './store.ts';

/**
 * Keeps a store equal to what the server has of one (type, selector).
 * Works until its signal aborts, whatever happens; failures go to `onError`, but for a type that is known to be missing.
 *
 *     list, page by page ──▶ watch ──▶ closed: list one; watch again from the last version
 *              ▲               ├─────▶ failed, silent, Expired ──┐
 *              └───────────────┴─────── the list is older ◀──────┘
 *
 * A watch from a version that the server has not reached says nothing for ever: not even that. So where etcd may have
 * been put back to a copy, which nobody does without an end of all watches, a list is asked first.
 */
export class Reflector<T extends KubeObject = KubeObject> {
  readonly type: ResourceType;
  /** Resolves after the first complete list; stays pending if the signal aborts before. */
  readonly synced: Promise<void>;
  readonly #options: ReflectorOptions<T>;
  readonly #stats = { lists: 0, watches: 0, events: 0, errors: 0 };
  readonly #setSynced: () => void;
  readonly #pages = new AdaptivePageSize();
  #isSynced = false;
  #isServed = true;
  #isStopped = false;
  /** Where the next watch begins; undefined: list first. */
  #version: string | undefined;
  #lastActivity = -Infinity;
  #listedAt = -Infinity;
  /** Told when the next complete list is there, or there will be none. */
  #listWaiters: (() => void)[] = [];
  /** Ends what is under way; then it is listed. */
  #interrupt = (): void => {};

  constructor(options: ReflectorOptions<T>) {
    this.type = options.type;
    this.#options = options;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.synced = promise;
    this.#setSynced = resolve;
  }

  get isSynced(): boolean {
    return this.#isSynced;
  }

  /** False while the server says that it does not know the type: its CustomResourceDefinition is missing. */
  get isServed(): boolean {
    return this.#isServed;
  }

  /** Counts since the start. */
  get stats(): Readonly<ReflectorStats> {
    return this.#stats;
  }

  /** Milliseconds since the server last said anything: a page, an event, a bookmark, an orderly end. Infinite before. */
  lastActivityMs(): number {
    return this.#options.clock.monotonic() - this.#lastActivity;
  }

  /**
   * Lists again, unless that was done within the last `youngMs`; resolves when it is done, or the signal has aborted.
   * A watch that has been silent may have missed anything. Stays pending if the signal aborts before the first list.
   */
  async relist(maxAgeMs: number): Promise<void> {
    await this.synced;
    if (this.#options.clock.monotonic() - this.#listedAt <= maxAgeMs) return;
    await this.#forceRelist();
  }

  /** Lists again at once, and believes nothing of what it has; what was not listed yet is not waited for. */
  async invalidateAndRelist(): Promise<void> {
    this.#options.store.invalidate();
    const done = this.#forceRelist();
    if (this.#isSynced) await done;
  }

  #forceRelist(): Promise<void> {
    this.#version = undefined;
    this.#interrupt();
    return new Promise((resolve) => {
      if (this.#isStopped) resolve();
      else this.#listWaiters.push(resolve);
    });
  }

  /** Call once. Resolves when the signal has aborted and nothing more will be stored; never rejects. */
  async start(signal: AbortSignal): Promise<void> {
    const { clock, random, onError } = this.#options;
    let delay = INITIAL_BACKOFF_MS;
    while (!signal.aborted) {
      const attempt = this.#beginAttempt(signal);
      const startedAt = clock.monotonic();
      const wasServed = this.#isServed;
      const failure = await this.#listAndWatch(attempt.signal).catch((error: unknown) => error);
      if (!attempt.signal.aborted) {
        if (failure !== undefined) {
          this.#stats.errors++;
          // That the type is not known is told once, not at each look.
          if (wasServed || this.#isServed) onError(failure);
        }
        const elapsedMs = clock.monotonic() - startedAt;
        if (elapsedMs >= BACKOFF_RESET_MS) delay = INITIAL_BACKOFF_MS;
        // Attempts begin at least a delay apart. So a server that answers and fails at once is left alone
        // for longer and longer, while a watch that a proxy cuts every minute goes on without a gap.
        const gap = delay * (0.5 + 0.5 * random.fraction()) - elapsedMs;
        const retryAfterMs = isApiError(failure) ? (failure.retryAfterMs ?? 0) : 0;
        await sleep(clock, Math.max(gap, retryAfterMs), attempt.signal);
      }
      // Who is told to list again does so at once, however long it would have waited.
      delay = attempt.signal.aborted ? INITIAL_BACKOFF_MS : Math.min(delay * 2, MAX_BACKOFF_MS);
      attempt.end();
    }
    this.#isStopped = true;
    this.#resolveListWaiters();
  }

  /** One list and watch, and the pause after it: a signal that aborts with the given one, or is interrupted. */
  #beginAttempt(signal: AbortSignal): { signal: AbortSignal; end: () => void } {
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    signal.addEventListener('abort', abort, { once: true });
    this.#interrupt = abort;
    return { signal: controller.signal, end: () => signal.removeEventListener('abort', abort) };
  }

  async #listAndWatch(signal: AbortSignal): Promise<void> {
    const { clock, pollIntervalMs } = this.#options;
    try {
      if (pollIntervalMs !== undefined) {
        await this.#list(signal);
        await sleep(clock, pollIntervalMs(), signal);
        return;
      }
      if (this.#version === undefined) await this.#list(signal);
      else await this.#relistIfRegressed(this.#version, signal);
      await this.#watch(signal);
    } catch (error) {
      // A server that is only busy is spared the list.
      if (!isApiError(error, 'TooManyRequests')) this.#version = undefined;
      if (isApiError(error, 'Timeout')) this.#pages.recordTimeout();
      if (isApiError(error, 'NotFound')) {
        // What it watched cannot be resumed, and a restart would not bring it back: the server has said what there is.
        this.#isServed = false;
        this.#recordActivity();
        if (this.type.isOptional === true) return this.#markEmpty();
        const reason = `The API server does not serve the resource type ${qualifiedResourceName(this.type)}`;
        throw new ApiError('NotFound', reason, { code: error.code, cause: error });
      }
      throw error;
    }
  }

  /** One object is enough to tell which version the server has reached. */
  async #relistIfRegressed(version: string, signal: AbortSignal): Promise<void> {
    const { metadata } = await this.#options.client.list<T>(this.type, { ...this.#selection(), limit: 1, signal });
    signal.throwIfAborted();
    this.#recordActivity();
    if (isNewerResourceVersion(version, metadata.resourceVersion)) await this.#list(signal);
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { client, store, onVersionRegression } = this.#options;
    this.#stats.lists++;
    const listing = store.beginListing();
    const each = (item: KubeObject): KubeObject | undefined => store.transform(item as T);
    for (let next: string | undefined; ;) {
      const from = next === undefined ? {} : { continue: next };
      const page = await client.list<T>(this.type, {
        ...this.#selection(),
        ...from,
        limit: this.#pages.limit,
        transformItem: each,
        signal,
      });
      signal.throwIfAborted();
      this.#pages.recordPage(page.items.length, page.bytes);
      this.#recordActivity();
      const { resourceVersion } = page.metadata;
      for (const object of page.items) listing.add(object, resourceVersion);
      next = page.metadata.continue;
      if (next === undefined || next === '') {
        const previousVersion = listing.end(resourceVersion);
        this.#version = resourceVersion;
        this.#isServed = true;
        this.#markListed();
        if (previousVersion !== undefined) {
          onVersionRegression?.(
            `the list of ${qualifiedResourceName(this.type)} has resourceVersion ${resourceVersion}, which is older than the previously observed ${previousVersion}`,
          );
        }
        return;
      }
    }
  }

  /** Of a type that is not served there are no objects, and that is all there is to know. */
  #markEmpty(): void {
    const { store } = this.#options;
    store.beginListing().end(store.latestVersion);
    this.#markListed();
  }

  #markListed(): void {
    this.#isSynced = true;
    this.#listedAt = this.#options.clock.monotonic();
    this.#setSynced();
    this.#resolveListWaiters();
  }

  #resolveListWaiters(): void {
    for (const resolve of this.#listWaiters.splice(0)) resolve();
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { client, random } = this.#options;
    signal.throwIfAborted();
    this.#stats.watches++;
    const watchdog = this.#startWatchdog(signal);
    try {
      const events = client.watch<T>(this.type, {
        ...this.#selection(),
        resourceVersion: this.#version!,
        timeoutSeconds: Math.round(300 + 300 * random.fraction()),
        signal: watchdog.signal,
      });
      for await (const event of events) {
        if (signal.aborted) return;
        this.#recordActivity();
        this.#applyEvent(event);
      }
      if (watchdog.hasTimedOut()) {
        throw new ApiError(
          'Network',
          `watch ${qualifiedResourceName(this.type)}: no data received for ${IDLE_LIMIT_MS / 1000} s`,
        );
      }
      if (!signal.aborted) this.#recordActivity();
    } finally {
      watchdog.stop();
    }
  }

  #applyEvent(event: WatchEvent<T>): void {
    const { store } = this.#options;
    if (event.type === 'BOOKMARK') {
      store.advanceWatchVersion(event.resourceVersion);
      this.#version = event.resourceVersion;
      return;
    }
    this.#stats.events++;
    if (event.type === 'DELETED') store.observeDeleted(event.object);
    else store.observe(event.object);
    this.#version = event.object.metadata.resourceVersion ?? this.#version;
  }

  /** A signal that aborts with the given one, and when nothing was heard for too long: the connection may be half dead. */
  #startWatchdog(signal: AbortSignal): {
    signal: AbortSignal;
    hasTimedOut: () => boolean;
    stop: () => void;
  } {
    const { clock } = this.#options;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    const startedAt = clock.monotonic();
    let hasTimedOut = false;
    // Looks now and then instead of being re-armed by each event: there can be thousands a second.
    const check = (): void => {
      const idleMs = clock.monotonic() - Math.max(startedAt, this.#lastActivity);
      hasTimedOut = idleMs >= IDLE_LIMIT_MS;
      if (hasTimedOut) abort();
      else cancel = clock.after(IDLE_LIMIT_MS - idleMs, check);
    };
    let cancel = clock.after(IDLE_LIMIT_MS, check);
    return {
      signal: controller.signal,
      hasTimedOut: () => hasTimedOut,
      stop: () => {
        cancel();
        signal.removeEventListener('abort', abort);
      },
    };
  }

  #recordActivity(): void {
    this.#lastActivity = this.#options.clock.monotonic();
  }

  #selection(): { namespace?: string; labelSelector?: string; fieldSelector?: string } {
    const { namespace, labelSelector, fieldSelector } = this.#options;
    return {
      ...(namespace !== undefined && { namespace }),
      ...(labelSelector !== undefined && { labelSelector }),
      ...(fieldSelector !== undefined && { fieldSelector }),
    };
  }
}

export interface ReflectorOptions<T extends KubeObject> {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly store: Store<T>;
  readonly type: ResourceType;
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Nothing is watched: it is listed, and again after so long. */
  readonly pollIntervalMs?: () => number;
  /** Told of every failure; the reflector goes on by itself. */
  readonly onError: (error: unknown) => void;
  /** Told that the server has listed an earlier state than was known already; the list is in the store. */
  readonly onVersionRegression?: (reason: string) => void;
}

export interface ReflectorStats {
  lists: number;
  watches: number;
  events: number;
  errors: number;
}

/** Longer than the pause between two bookmarks, which is about a minute. */
const IDLE_LIMIT_MS = 90_000;
const INITIAL_BACKOFF_MS = 800;
const MAX_BACKOFF_MS = 30_000;
const BACKOFF_RESET_MS = 60_000;
