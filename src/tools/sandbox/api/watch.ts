import type { WatchEvent, WatchOptions } from '../../../kube/client.ts';
import { ApiError } from '../../../kube/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { badRequestError, resourceVersionExpiredError, notEmulatedError } from '../status-errors.ts';
import { type ObjectPredicate, parseListSelectors } from '../store/selector.ts';
import type { StoreEvent } from '../store/store.ts';
import type { SandboxApi } from './api.ts';

/** An idle watch also gets bookmarks, as on a real API server. Without them, the operator would relist every 90 s. */
const BOOKMARK_INTERVAL_MS = 60_000;

interface DelayedEvent {
  readonly deliverAt: number;
  readonly event: WatchEvent;
  readonly version: number;
}

/**
 * A watch on the simulated API server. It delivers events in order and delays each by `lagMs()`. It starts on the first
 * `next()` call. Closing or aborting it clears its timers.
 */
export class WatchStream implements AsyncIterableIterator<WatchEvent> {
  readonly #api: SandboxApi;
  readonly #type: ResourceType;
  readonly #options: WatchOptions;
  readonly #lagMs: () => number;
  #started = false;
  #done = false;
  #failure: ApiError | undefined;
  #selector: ObjectPredicate | undefined;
  /** The resource version of the last delivered event. */
  #lastSentVersion = 0;
  #delayed: DelayedEvent[] = [];
  #buffered: WatchEvent[] = [];
  #pendingReads: Pick<PromiseWithResolvers<IteratorResult<WatchEvent>>, 'resolve' | 'reject'>[] = [];
  #cancelDelivery: (() => void) | undefined;
  readonly #cleanups: (() => void)[] = [];

  constructor(api: SandboxApi, type: ResourceType, options: WatchOptions, lagMs: () => number) {
    this.#api = api;
    this.#type = type;
    this.#options = options;
    this.#lagMs = lagMs;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<WatchEvent>> {
    if (!this.#started) this.#start();
    const event = this.#buffered.shift();
    if (event !== undefined) return { done: false, value: event };
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#done) return { done: true, value: undefined };
    return new Promise((resolve, reject) => this.#pendingReads.push({ resolve, reject }));
  }

  async return(): Promise<IteratorResult<WatchEvent>> {
    this.#buffered = [];
    this.#close();
    return { done: true, value: undefined };
  }

  #start(): void {
    this.#started = true;
    const { signal, timeoutSeconds, resourceVersion } = this.#options;
    if (signal?.aborted === true) {
      this.#done = true;
      return;
    }
    const { type, registeredAtVersion } = this.#api.registry.find(this.#type);
    this.#selector = parseListSelectors(type.kind, this.#options);
    this.#lastSentVersion = this.#parseStartVersion(resourceVersion);
    if (this.#lastSentVersion < registeredAtVersion)
      throw resourceVersionExpiredError(this.#lastSentVersion, registeredAtVersion);
    for (const event of this.#api.store.eventsSince(this.#lastSentVersion)) {
      if (event.resource === type) this.#onStoreEvent(event);
    }
    const startVersion = this.#lastSentVersion;
    this.#cleanups.push(
      // Like the real API server, a watch from a future resource version sends nothing until that version is reached.
      this.#api.store.subscribe(type, (event) => {
        if (event.version > startVersion) this.#onStoreEvent(event);
      }),
      this.#api.store.onSnapshotRestored(() => this.#fail(new ApiError('Network', 'the connection was reset'))),
    );
    const abort = (): void => void this.return();
    signal?.addEventListener('abort', abort, { once: true });
    this.#cleanups.push(() => signal?.removeEventListener('abort', abort));
    if (timeoutSeconds !== undefined)
      this.#cleanups.push(this.#api.clock.after(timeoutSeconds * 1000, () => this.#onTimeout()));
    this.#scheduleBookmarks();
  }

  #parseStartVersion(text: string): number {
    if (text === '' || text === '0') throw notEmulatedError('watches without a starting resourceVersion');
    const version = Number(text);
    if (!/^\d+$/.test(text)) throw badRequestError(`Invalid value: "${text}": resourceVersion`);
    return version;
  }

  #onStoreEvent(event: StoreEvent): void {
    const { namespace } = this.#options;
    if (namespace !== undefined && event.object.metadata.namespace !== namespace) return;
    const visible = this.#applySelector(event);
    if (visible === undefined) return;
    const lagMs = this.#lagMs();
    if (lagMs <= 0 && this.#delayed.length === 0) {
      this.#send(visible, event.version);
      return;
    }
    const deliverAt = Math.max(this.#delayed.at(-1)?.deliverAt ?? 0, this.#api.clock.monotonic() + lagMs);
    this.#delayed.push({ deliverAt, event: visible, version: event.version });
    if (this.#delayed.length === 1) this.#scheduleDelivery();
  }

  /**
   * Applies the selector to an event. An object that stops matching is reported as DELETED, and one that starts
   * matching as ADDED.
   */
  #applySelector({ type, object, previous }: StoreEvent): WatchEvent | undefined {
    if (this.#selector === undefined) return { type, object };
    const matchedBefore = previous !== undefined && this.#selector(previous);
    const matchesNow = type !== 'DELETED' && this.#selector(object);
    if (matchedBefore && matchesNow) return { type: 'MODIFIED', object };
    if (matchesNow) return { type: 'ADDED', object };
    if (!matchedBefore) return undefined;
    return { type: 'DELETED', object: type === 'DELETED' ? object : withVersionOf(previous, object) };
  }

  #scheduleDelivery(): void {
    const first = this.#delayed[0];
    if (first === undefined) return;
    this.#cancelDelivery = this.#api.clock.after(first.deliverAt - this.#api.clock.monotonic(), () => {
      const now = this.#api.clock.monotonic();
      for (let head = this.#delayed[0]; head !== undefined && head.deliverAt <= now; head = this.#delayed[0]) {
        this.#delayed.shift();
        this.#send(head.event, head.version);
      }
      this.#scheduleDelivery();
    });
  }

  #scheduleBookmarks(): void {
    let cancel = (): void => {};
    const scheduleNext = (): void => {
      cancel = this.#api.clock.after(BOOKMARK_INTERVAL_MS, () => {
        this.#sendBookmark();
        scheduleNext();
      });
    };
    scheduleNext();
    this.#cleanups.push(() => cancel());
  }

  #sendBookmark(): void {
    const { version } = this.#api.store;
    if (this.#delayed.length > 0 || version < this.#lastSentVersion) return;
    this.#send({ type: 'BOOKMARK', resourceVersion: String(version) }, version);
  }

  #onTimeout(): void {
    this.#sendBookmark();
    this.#close();
  }

  #send(event: WatchEvent, version: number): void {
    this.#lastSentVersion = version;
    const next = this.#pendingReads.shift();
    if (next === undefined) this.#buffered.push(event);
    else next.resolve({ done: false, value: event });
  }

  #close(): void {
    this.#started = true;
    this.#done = true;
    this.#delayed = [];
    this.#cancelDelivery?.();
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    for (const { resolve } of this.#pendingReads.splice(0)) resolve({ done: true, value: undefined });
  }

  /** Closes the watch with an error and drops all undelivered events. */
  #fail(failure: ApiError): void {
    this.#failure = failure;
    this.#buffered = [];
    for (const { reject } of this.#pendingReads.splice(0)) reject(failure);
    this.#close();
  }
}

function withVersionOf(previous: KubeObject, { metadata: { resourceVersion = '' } }: KubeObject): KubeObject {
  return Object.freeze({ ...previous, metadata: Object.freeze({ ...previous.metadata, resourceVersion }) });
}
