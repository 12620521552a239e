import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import {
  omitUndefined,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import { sleep, type Clock, type Random } from '../../kube/clock.ts';
import type { ExternalWatch, ObjectQuery } from '../../machines/engine/managed-resource.ts';
import { Reflector } from './reflector.ts';
import { Store, type StoreChange } from './store.ts';

/**
 * The maximum number of watches, per requesting namespace and in total. Each watch needs its own connection. Objects
 * beyond the limit are polled.
 */
const maxWatches = { perNamespace: 8, total: 100 } as const;
const minPollIntervalMs = 10_000;
/** Limits polling to ten requests per second in total. Namespaces share that rate equally. */
const pollSpacingMs = 100;

/**
 * Caches objects that the operator does not manage, such as a user's Secret. The cache tracks single objects and
 * queries (all objects of a type) while any custom resource refers to them. Custom resources share one entry per
 * object. The number of connections is bounded, even for thousands of objects.
 */
export class ExternalObjectCache {
  readonly #options: ExternalObjectCacheOptions;
  readonly #tracked = new Map<string, TrackedObject>();
  /** Maps a custom resource key to the tracking keys of the objects that it refers to. */
  readonly #namesByResource = new Map<string, ReadonlySet<string>>();

  constructor(options: ExternalObjectCacheOptions) {
    this.#options = options;
  }

  /** Returns undefined if the object is not tracked or does not exist. */
  get(type: ResourceType, ref: ObjectRef): KubeObject | undefined {
    return (this.storeOf(type, ref) ?? this.#tracked.get(trackingKey({ type }))?.store)?.get(ref);
  }

  storeOf(type: ResourceType, ref: ObjectRef): Store | undefined {
    return this.#tracked.get(trackingKey({ type, ref }))?.store;
  }

  /** Returns the objects that match a query. Returns undefined if the query is not tracked or not listed yet. */
  query(query: ObjectQuery): readonly KubeObject[] | undefined {
    const tracked = this.#tracked.get(trackingKey(query));
    return tracked?.reflector.isSynced === true ? tracked.store.list() : undefined;
  }

  /** Returns true until the first list of a tracked query has succeeded or was forbidden. */
  isLoading(query: ObjectQuery): boolean {
    const tracked = this.#tracked.get(trackingKey(query));
    return tracked !== undefined && !tracked.reflector.isSynced && tracked.isForbidden !== true;
  }

  /** Returns true if the object was read successfully and does not exist. */
  isKnownMissing(type: ResourceType, ref: ObjectRef): boolean {
    const tracked = this.#tracked.get(trackingKey({ type, ref }));
    return tracked?.reflector.isSynced === true && tracked.store.get(ref) === undefined;
  }

  /** Returns true if no read of the object has succeeded yet. */
  isUnsynced(type: ResourceType, ref: ObjectRef): boolean {
    return this.#tracked.get(trackingKey({ type, ref }))?.reflector.isSynced !== true;
  }

  get reflectors(): readonly Reflector[] {
    return [...this.#tracked.values()].map(({ reflector }) => reflector);
  }

  /** The number of objects that are watched rather than polled. */
  get watchCount(): number {
    return this.#count(({ isWatched }) => isWatched);
  }

  /**
   * Sets the objects to track for the custom resource `key`. Waits up to two seconds for the first read of each new
   * object. A slower object stays unsynced until a read succeeds, which triggers `onChange`.
   *
   * @returns True if tracking started for at least one object.
   */
  async setWatches(
    key: string,
    refs: readonly ExternalWatch[],
    onChange: (key: string, change?: StoreChange) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    const watches = new Map(refs.map((watch) => [trackingKey(watch), watch]));
    const names = new Set(watches.keys());
    for (const name of this.#namesByResource.get(key) ?? []) if (!names.has(name)) this.#release(name, key);
    if (names.size === 0) this.#namesByResource.delete(key);
    else this.#namesByResource.set(key, names);
    // Collect the newly tracked objects, because only their first read is awaited. Waiting for all objects would let
    // one unreadable object delay every reconcile.
    const started: TrackedObject[] = [];
    for (const [name, watch] of watches) {
      const existing = this.#tracked.get(name);
      const tracked = existing ?? this.#track(watch, key.split('/')[1] ?? '', onChange);
      tracked.subscribers.add(key);
      if (existing === undefined) started.push(tracked);
    }
    if (started.length === 0) return false;
    const synced = started.map(({ reflector }) => reflector.synced);
    await Promise.race([Promise.all(synced), sleep(this.#options.clock, 2000, signal)]);
    for (const { reflector, subscribers } of started)
      if (!reflector.isSynced)
        void reflector.synced.then(() => subscribers.forEach((subscriber) => onChange(subscriber)));
    return true;
  }

  /** Releases all objects that are tracked for the custom resource `key`. */
  removeWatches(key: string): void {
    for (const name of this.#namesByResource.get(key) ?? []) this.#release(name, key);
    this.#namesByResource.delete(key);
  }

  /** Stops all watches and polls. Resolves when they have stopped. */
  async stop(): Promise<void> {
    const running = [...this.#tracked.values()].map((tracked) => {
      tracked.controller.abort();
      return tracked.stopped;
    });
    await Promise.all(running);
  }

  #release(name: string, key: string): void {
    const tracked = this.#tracked.get(name);
    if (tracked === undefined || !tracked.subscribers.delete(key) || tracked.subscribers.size > 0) return;
    tracked.controller.abort();
    this.#tracked.delete(name);
  }

  /**
   * Starts to watch or poll an object. A watch counts against the limit of `requesterNamespace`, where the first
   * requesting custom resource lives. The object itself may have no namespace (a StorageClass, for example).
   */
  #track(
    watch: ExternalWatch,
    requesterNamespace: string,
    onChange: (key: string, change?: StoreChange) => void,
  ): TrackedObject {
    const { client, clock, random, transform, onError, onVersionRegression } = this.#options;
    const { type, namespace, fieldSelector } = toListOptions(watch);
    const namespaceCount = this.#count(
      (tracked) => tracked.isWatched && tracked.requesterNamespace === requesterNamespace,
    );
    // There is at most one query for each type. Polling it would list thousands of objects repeatedly.
    const isWatched =
      !('ref' in watch) || (this.watchCount < maxWatches.total && namespaceCount < maxWatches.perNamespace);
    const store = new Store({ transform: transform(type), onHandlerError: onError });
    const reflector = new Reflector({
      client,
      clock,
      random,
      store,
      type,
      onError: (error) => {
        tracked.isForbidden = isApiError(error, 'Forbidden');
        onError(error);
      },
      onVersionRegression,
      ...omitUndefined({ namespace, fieldSelector }),
      ...(isWatched ? {} : { pollIntervalMs: () => this.#pollIntervalMs(requesterNamespace) }),
    });
    const controller = new AbortController();
    const subscribers = new Set<string>();
    store.onChange((change) => {
      // A query can match thousands of objects, so ignore updates of uncached fields, such as the heartbeat of a Node.
      if ('ref' in watch || hasContentChanged(change))
        subscribers.forEach((subscriber) => onChange(subscriber, change));
    });
    const stopped = reflector.start(controller.signal);
    const tracked: TrackedObject = {
      store,
      reflector,
      controller,
      subscribers,
      requesterNamespace,
      isWatched,
      stopped,
    };
    this.#tracked.set(trackingKey(watch), tracked);
    return tracked;
  }

  /**
   * Returns the poll interval for a namespace. A namespace that refers to thousands of objects slows down only its own
   * polls.
   */
  #pollIntervalMs(requesterNamespace: string): number {
    const pollingNamespaces = [...this.#tracked.values()].flatMap((tracked) =>
      tracked.isWatched ? [] : [tracked.requesterNamespace],
    );
    const namespaceCount = pollingNamespaces.filter((each) => each === requesterNamespace).length;
    return Math.max(minPollIntervalMs, pollSpacingMs * namespaceCount * new Set(pollingNamespaces).size);
  }

  #count(predicate: (tracked: TrackedObject) => boolean): number {
    return [...this.#tracked.values()].filter(predicate).length;
  }
}

export interface ExternalObjectCacheOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly transform: (type: ResourceType) => (object: KubeObject) => KubeObject;
  readonly onError: (error: unknown) => void;
  readonly onVersionRegression: (reason: string) => void;
}

interface TrackedObject {
  readonly store: Store;
  readonly reflector: Reflector;
  readonly controller: AbortController;
  /** The keys of the custom resources that refer to the object. */
  readonly subscribers: Set<string>;
  readonly requesterNamespace: string;
  /** False if the object is polled instead of watched. */
  readonly isWatched: boolean;
  readonly stopped: Promise<void>;
  isForbidden?: boolean;
}

function hasContentChanged({ old, new: updated }: StoreChange): boolean {
  const content = (object?: KubeObject) => ({ ...object, metadata: { ...object?.metadata, resourceVersion: '' } });
  return !isDeepStrictEqual(content(old), content(updated));
}

function toListOptions(
  watch: ExternalWatch,
): ObjectQuery & { readonly namespace?: string | undefined; readonly fieldSelector?: string } {
  if (!('ref' in watch)) return watch;
  return { type: watch.type, namespace: watch.ref.namespace, fieldSelector: `metadata.name=${watch.ref.name}` };
}

function trackingKey(watch: ExternalWatch): string {
  const { type, namespace = '', fieldSelector = '' } = toListOptions(watch);
  return `${qualifiedResourceName(type)}/${namespace}/${fieldSelector}`;
}
