import type { KubeClient, WatchEvent } from '../../kube/client.ts';
import { ApiError, isApiError } from '../../kube/errors.ts';
import { resourceName, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock, type Random } from '../../kube/ports.ts';
import { PageSize } from './page-size.ts';
import { isNewer, type Store } from './store.ts';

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
  readonly #pages = new PageSize();
  #isSynced = false;
  #isServed = true;
  #hasEnded = false;
  /** Where the next watch begins; undefined: list first. */
  #version: string | undefined;
  #lastActivity = -Infinity;
  #listedAt = -Infinity;
  /** Told when the next complete list is there, or there will be none. */
  #waiting: (() => void)[] = [];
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
  async relist(youngMs: number): Promise<void> {
    await this.synced;
    if (this.#options.clock.monotonic() - this.#listedAt <= youngMs) return;
    await this.#anew();
  }

  /** Lists again at once, and believes nothing of what it has; what was not listed yet is not waited for. */
  async doubt(): Promise<void> {
    this.#options.store.doubt();
    const done = this.#anew();
    if (this.#isSynced) await done;
  }

  #anew(): Promise<void> {
    this.#version = undefined;
    this.#interrupt();
    return new Promise((resolve) => {
      if (this.#hasEnded) resolve();
      else this.#waiting.push(resolve);
    });
  }

  /** Call once. Resolves when the signal has aborted and nothing more will be stored; never rejects. */
  async start(signal: AbortSignal): Promise<void> {
    const { clock, random, onError } = this.#options;
    let delay = FIRST_DELAY_MS;
    while (!signal.aborted) {
      const turn = this.#beginTurn(signal);
      const startedAt = clock.monotonic();
      const wasServed = this.#isServed;
      const failure = await this.#listAndWatch(turn.signal).catch((error: unknown) => error);
      if (!turn.signal.aborted) {
        if (failure !== undefined) {
          this.#stats.errors++;
          // That the type is not known is told once, not at each look.
          if (wasServed || this.#isServed) onError(failure);
        }
        const lasted = clock.monotonic() - startedAt;
        if (lasted >= STABLE_MS) delay = FIRST_DELAY_MS;
        // Attempts begin at least a delay apart. So a server that answers and fails at once is left alone
        // for longer and longer, while a watch that a proxy cuts every minute goes on without a gap.
        const gap = delay * (0.5 + 0.5 * random.fraction()) - lasted;
        const asked = isApiError(failure) ? (failure.retryAfterMs ?? 0) : 0;
        await sleep(clock, Math.max(gap, asked), turn.signal);
      }
      // Who is told to list again does so at once, however long it would have waited.
      delay = turn.signal.aborted ? FIRST_DELAY_MS : Math.min(delay * 2, LONGEST_DELAY_MS);
      turn.end();
    }
    this.#hasEnded = true;
    this.#tellWaiting();
  }

  /** One list and watch, and the pause after it: a signal that aborts with the given one, or is interrupted. */
  #beginTurn(signal: AbortSignal): { signal: AbortSignal; end: () => void } {
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    signal.addEventListener('abort', abort, { once: true });
    this.#interrupt = abort;
    return { signal: controller.signal, end: () => signal.removeEventListener('abort', abort) };
  }

  async #listAndWatch(signal: AbortSignal): Promise<void> {
    const { clock, listsEveryMs } = this.#options;
    try {
      if (listsEveryMs !== undefined) {
        await this.#list(signal);
        await sleep(clock, listsEveryMs(), signal);
        return;
      }
      if (this.#version === undefined) await this.#list(signal);
      else await this.#compare(this.#version, signal);
      await this.#watch(signal);
    } catch (error) {
      // A server that is only busy is spared the list.
      if (!isApiError(error, 'TooManyRequests')) this.#version = undefined;
      if (isApiError(error, 'Timeout')) this.#pages.failed();
      if (isApiError(error, 'NotFound')) {
        // What it watched cannot be resumed, and a restart would not bring it back: the server has said what there is.
        this.#isServed = false;
        this.#noteActivity();
        if (this.type.isOptional === true) return this.#empty();
        const why = `The API server does not serve the resource type ${resourceName(this.type)}`;
        throw new ApiError('NotFound', why, { code: error.code, cause: error });
      }
      throw error;
    }
  }

  /** One object is enough to tell which version the server has reached. */
  async #compare(version: string, signal: AbortSignal): Promise<void> {
    const { metadata } = await this.#options.client.list<T>(this.type, { ...this.#selection(), limit: 1, signal });
    signal.throwIfAborted();
    this.#noteActivity();
    if (isNewer(version, metadata.resourceVersion)) await this.#list(signal);
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { client, store, onWentBack } = this.#options;
    this.#stats.lists++;
    const listing = store.beginListing();
    const each = (item: KubeObject): KubeObject | undefined => store.slim(item as T);
    for (let next: string | undefined; ;) {
      const from = next === undefined ? {} : { continue: next };
      const page = await client.list<T>(this.type, {
        ...this.#selection(),
        ...from,
        limit: this.#pages.limit,
        each,
        signal,
      });
      signal.throwIfAborted();
      this.#pages.read(page.items.length, page.bytes);
      this.#noteActivity();
      const { resourceVersion } = page.metadata;
      for (const object of page.items) listing.add(object, resourceVersion);
      next = page.metadata.continue;
      if (next === undefined || next === '') {
        const known = listing.end(resourceVersion);
        this.#version = resourceVersion;
        this.#isServed = true;
        this.#listed();
        if (known !== undefined) {
          onWentBack?.(
            `the list of ${resourceName(this.type)} has resourceVersion ${resourceVersion}, which is older than the previously observed ${known}`,
          );
        }
        return;
      }
    }
  }

  /** Of a type that is not served there are no objects, and that is all there is to know. */
  #empty(): void {
    const { store } = this.#options;
    store.beginListing().end(store.newest);
    this.#listed();
  }

  #listed(): void {
    this.#isSynced = true;
    this.#listedAt = this.#options.clock.monotonic();
    this.#setSynced();
    this.#tellWaiting();
  }

  #tellWaiting(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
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
        this.#noteActivity();
        this.#take(event);
      }
      if (watchdog.hasBitten()) {
        throw new ApiError(
          'Network',
          `watch ${resourceName(this.type)}: no data received for ${IDLE_LIMIT_MS / 1000} s`,
        );
      }
      if (!signal.aborted) this.#noteActivity();
    } finally {
      watchdog.stop();
    }
  }

  #take(event: WatchEvent<T>): void {
    const { store } = this.#options;
    if (event.type === 'BOOKMARK') {
      store.progress(event.resourceVersion);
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
    hasBitten: () => boolean;
    stop: () => void;
  } {
    const { clock } = this.#options;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    const startedAt = clock.monotonic();
    let hasBitten = false;
    // Looks now and then instead of being re-armed by each event: there can be thousands a second.
    const check = (): void => {
      const silence = clock.monotonic() - Math.max(startedAt, this.#lastActivity);
      hasBitten = silence >= IDLE_LIMIT_MS;
      if (hasBitten) abort();
      else cancel = clock.after(IDLE_LIMIT_MS - silence, check);
    };
    let cancel = clock.after(IDLE_LIMIT_MS, check);
    return {
      signal: controller.signal,
      hasBitten: () => hasBitten,
      stop: () => {
        cancel();
        signal.removeEventListener('abort', abort);
      },
    };
  }

  #noteActivity(): void {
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
  readonly listsEveryMs?: () => number;
  /** Told of every failure; the reflector goes on by itself. */
  readonly onError: (error: unknown) => void;
  /** Told that the server has listed an earlier state than was known already; the list is in the store. */
  readonly onWentBack?: (why: string) => void;
}

export interface ReflectorStats {
  lists: number;
  watches: number;
  events: number;
  errors: number;
}

/** Longer than the pause between two bookmarks, which is about a minute. */
const IDLE_LIMIT_MS = 90_000;
const FIRST_DELAY_MS = 800;
const LONGEST_DELAY_MS = 30_000;
const STABLE_MS = 60_000;
