import type { KubeClient, WatchEvent } from '../../kube/client.ts';
import { ApiError, isApiError } from '../../kube/errors.ts';
import { omitUndefined, qualifiedResourceName, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock, type Random } from '../../kube/clock.ts';
import { AdaptivePageSize } from './page-size.ts';
import { isNewerResourceVersion, type Store } from './store.ts';

/**
 * Keeps a store in sync with the API server for one type and selector, like the Reflector of client-go. It retries
 * until its signal aborts. Failures go to `onError`, but a missing type is reported only once.
 *
 * The reflector lists page by page and then watches. It relists if the watch fails or expires.
 *
 * If the server closes the watch, the reflector checks the server's resourceVersion with a one-item list. It relists if
 * that version has regressed, and otherwise resumes the watch. This check detects an etcd restore, which closes all
 * watches. A watch resumed from a rolled-back version would deliver neither events nor an error.
 *
 * An idle watch is either broken or has no bookmarks, which etcd's default settings cause for an unused type. The
 * reflector resumes it in the same way, but asks the server to close it before the idle limit. If that watch also stays
 * idle, it has failed.
 */
export class Reflector<T extends KubeObject = KubeObject> {
  readonly type: ResourceType<T>;
  readonly #firstList = Promise.withResolvers<void>();
  /** Resolves after the first complete list. Stays pending if the signal aborts first. */
  readonly synced = this.#firstList.promise;
  readonly #options: ReflectorOptions<T>;
  readonly #stats = { lists: 0, watches: 0, events: 0, errors: 0 };
  readonly #pages = new AdaptivePageSize();
  #isSynced = false;
  #isServed = true;
  #isStopped = false;
  /** The resourceVersion at which the next watch starts. Undefined forces a list first. */
  #version: string | undefined;
  /** True from an idle watch until the next event or bookmark. */
  #isQuiet = false;
  #lastActivity = -Infinity;
  #listedAt = -Infinity;
  /** Callbacks that run when the next list is complete or the reflector stops. */
  #listWaiters: (() => void)[] = [];
  /** Aborts the current request or backoff, so that the next attempt starts immediately. */
  #interrupt = (): void => {};

  constructor(options: ReflectorOptions<T>) {
    this.type = options.type;
    this.#options = options;
  }

  get isSynced(): boolean {
    return this.#isSynced;
  }

  /** False while the API server responds with NotFound for the type, which means that its CRD is missing. */
  get isServed(): boolean {
    return this.#isServed;
  }

  /** Request, event and error counts since the reflector started. */
  get stats(): Readonly<ReflectorStats> {
    return this.#stats;
  }

  /**
   * Returns the milliseconds since the last page, event, bookmark or clean end of a watch. Returns Infinity before the
   * first response.
   */
  lastActivityMs(): number {
    return this.#options.clock.monotonic() - this.#lastActivity;
  }

  /**
   * Lists all objects again if the last list is older than `maxAgeMs`, because an idle watch may have missed events.
   * Resolves when the list is complete or the reflector stops. Never resolves if the reflector stops before its first
   * list.
   */
  async relist(maxAgeMs: number): Promise<void> {
    await this.synced;
    if (this.#options.clock.monotonic() - this.#listedAt <= maxAgeMs) return;
    await this.#forceRelist();
  }

  /**
   * Discards the store's known resourceVersions and starts a new list immediately. Resolves when that list is complete.
   * If the reflector has never synced, the call does not wait.
   */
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

  /**
   * Runs the list and watch loop. Call it once. Resolves after the signal has aborted and the last store update is
   * done, and never rejects.
   */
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
          // Report a missing type once, not on every attempt.
          if (wasServed || this.#isServed) onError(failure);
        }
        const elapsedMs = clock.monotonic() - startedAt;
        if (elapsedMs >= BACKOFF_RESET_MS) delay = INITIAL_BACKOFF_MS;
        // Measure the backoff from the start of the attempt. Immediate failures then cause growing delays. A
        // long-running watch resumes at once, for example after a proxy cuts it.
        const gap = delay * (0.5 + 0.5 * random.fraction()) - elapsedMs;
        const retryAfterMs = isApiError(failure) ? (failure.retryAfterMs ?? 0) : 0;
        await sleep(clock, Math.max(gap, retryAfterMs), attempt.signal);
      }
      // A forced relist resets the backoff.
      delay = attempt.signal.aborted ? INITIAL_BACKOFF_MS : Math.min(delay * 2, MAX_BACKOFF_MS);
      attempt.end();
    }
    this.#isStopped = true;
    this.#resolveListWaiters();
  }

  /** Returns the signal for one list, watch and backoff. It aborts when `signal` aborts or `#interrupt` is called. */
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
      // Force a relist after any error except throttling. A relist would add load to a server that is already
      // throttling requests.
      if (!isApiError(error, 'TooManyRequests')) this.#version = undefined;
      if (isApiError(error, 'Timeout')) this.#pages.recordTimeout();
      if (isApiError(error, 'NotFound')) {
        // NotFound means that the API server does not serve this type. Count the response as activity, so that the
        // liveness check passes. Restarting the operator would not restore the type.
        this.#isServed = false;
        this.#recordActivity();
        if (this.type.isOptional === true) return this.#markEmpty();
        const reason = `The API server does not serve the resource type ${qualifiedResourceName(this.type)}`;
        throw new ApiError('NotFound', reason, { code: error.code, cause: error });
      }
      throw error;
    }
  }

  /**
   * Lists all objects again if the server's current resourceVersion is older than `version`, as after an etcd restore.
   * The server's version is read with a one-item list.
   */
  async #relistIfRegressed(version: string, signal: AbortSignal): Promise<void> {
    const { metadata } = await this.#options.client.list(this.type, { ...this.#selection(), limit: 1, signal });
    signal.throwIfAborted();
    this.#recordActivity();
    if (isNewerResourceVersion(version, metadata.resourceVersion)) await this.#list(signal);
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { client, store, pollIntervalMs, onVersionRegression } = this.#options;
    this.#stats.lists++;
    const listing = store.beginListing();
    const each = (item: KubeObject): KubeObject | undefined => store.transform(item as T);
    for (let next: string | undefined; ;) {
      const from = next === undefined ? {} : { continue: next };
      const page = await client.list(this.type, {
        ...this.#selection(),
        ...from,
        limit: this.#pages.limit,
        transformItem: each,
        isFollowedByWatch: pollIntervalMs === undefined,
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

  /** Empties the store and marks it as synced, because a type that is not served has no objects. */
  #markEmpty(): void {
    const { store } = this.#options;
    store.beginListing().end(store.latestVersion);
    this.#markListed();
  }

  #markListed(): void {
    this.#isSynced = true;
    this.#listedAt = this.#options.clock.monotonic();
    this.#firstList.resolve();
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
      const events = client.watch(this.type, {
        ...this.#selection(),
        resourceVersion: this.#version!,
        timeoutSeconds: this.#isQuiet ? QUIET_TIMEOUT_SECONDS : Math.round(300 + 300 * random.fraction()),
        signal: watchdog.signal,
      });
      for await (const event of events) {
        if (signal.aborted) return;
        this.#isQuiet = false;
        this.#recordActivity();
        this.#applyEvent(event);
      }
      if (watchdog.hasTimedOut() && this.#isQuiet) {
        const idleSeconds = IDLE_LIMIT_MS / 1000;
        throw new ApiError(
          'Network',
          `the watch on ${qualifiedResourceName(this.type)} received no data for ${idleSeconds} seconds`,
        );
      }
      if (watchdog.hasTimedOut()) this.#isQuiet = true;
      else if (!signal.aborted) this.#recordActivity();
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

  /**
   * Returns a signal that aborts when the watch is idle for too long, a sign of a half-open connection. It also aborts
   * when `signal` does.
   */
  #startWatchdog(signal: AbortSignal): { signal: AbortSignal; hasTimedOut: () => boolean; stop: () => void } {
    const { clock } = this.#options;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    const startedAt = clock.monotonic();
    let hasTimedOut = false;
    // Check for an idle watch periodically. Resetting a timer on every event would be costly, because there can be
    // thousands of events per second.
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
    return omitUndefined({ namespace, labelSelector, fieldSelector });
  }
}

export interface ReflectorOptions<T extends KubeObject> {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly store: Store<T>;
  readonly type: ResourceType<T>;
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** If set, the reflector polls at this interval instead of watching. */
  readonly pollIntervalMs?: () => number;
  /** Called for every failure. The reflector retries automatically. */
  readonly onError: (error: unknown) => void;
  /**
   * Called when a list reveals an etcd restore: its resourceVersion is older than that of an earlier response. The
   * store already contains the listed objects at that point.
   */
  readonly onVersionRegression?: (reason: string) => void;
}

export interface ReflectorStats {
  lists: number;
  watches: number;
  events: number;
  errors: number;
}

/** The limit exceeds the interval between watch bookmarks, which is about one minute. */
const IDLE_LIMIT_MS = 90_000;
const QUIET_TIMEOUT_SECONDS = 80;
const INITIAL_BACKOFF_MS = 800;
const MAX_BACKOFF_MS = 30_000;
const BACKOFF_RESET_MS = 60_000;
