import type { KubeClient } from '../../kube/client.ts';
import { qualifiedResourceName, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock, type Random } from '../../kube/ports.ts';
import type { ExternalRef } from '../../machines/engine/child.ts';
import { Reflector } from './reflector.ts';
import { Store } from './store.ts';

/**
 * So many are watched, each on a connection of its own: for the resources of one namespace, and in all. The others are asked
 * for now and then.
 */
const maxWatches = { perNamespace: 8, total: 100 } as const;
const minPollIntervalMs = 10_000;
/** Of all those together no more than ten are asked for in a second, as many for each namespace. */
const pollSpacingMs = 100;

/**
 * Objects of somebody else's, such as a user's Secret: each is known by its name, once for all resources that need it,
 * and for no longer than one does. Whoever names thousands of them takes no more connections than who names a few.
 */
export class ExternalObjectCache {
  readonly #options: ExternalObjectCacheOptions;
  readonly #tracked = new Map<string, TrackedObject>();
  /** Resource → what it needs. */
  readonly #namesByResource = new Map<string, ReadonlySet<string>>();

  constructor(options: ExternalObjectCacheOptions) {
    this.#options = options;
  }

  /** Undefined: nobody needs it, or it is not there. */
  get(type: ResourceType, ref: ObjectRef): KubeObject | undefined {
    return this.storeOf(type, ref)?.get(ref);
  }

  storeOf(type: ResourceType, ref: ObjectRef): Store | undefined {
    return this.#tracked.get(trackingKey(type, ref))?.store;
  }

  /** Whether it is known not to be there. */
  isKnownMissing(type: ResourceType, ref: ObjectRef): boolean {
    const tracked = this.#tracked.get(trackingKey(type, ref));
    return tracked?.reflector.isSynced === true && tracked.store.get(ref) === undefined;
  }

  /** It was never looked for with success. */
  isUnsynced(type: ResourceType, ref: ObjectRef): boolean {
    return this.#tracked.get(trackingKey(type, ref))?.reflector.isSynced !== true;
  }

  get reflectors(): readonly Reflector[] {
    return [...this.#tracked.values()].map(({ reflector }) => reflector);
  }

  /** How many have a connection of their own. */
  get watchCount(): number {
    return this.#count(({ isWatched }) => isWatched);
  }

  /**
   * Looks at exactly these for the resource `key`, and no longer at those it needed before. Resolves when each has been
   * looked for, or after two seconds: what cannot be read is `isUnread`, and `onChange` is told when it was. True: some are
   * looked at only from now on.
   */
  async setWatches(
    key: string,
    refs: readonly ExternalRef[],
    onChange: (key: string) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    const names = new Set(refs.map(({ type, ref }) => trackingKey(type, ref)));
    for (const name of this.#namesByResource.get(key) ?? []) if (!names.has(name)) this.#release(name, key);
    if (names.size === 0) this.#namesByResource.delete(key);
    else this.#namesByResource.set(key, names);
    // Only for what begins now: one that cannot be read must not hold up every look.
    const started: TrackedObject[] = [];
    for (const { type, ref } of refs) {
      const existing = this.#tracked.get(trackingKey(type, ref));
      const tracked = existing ?? this.#track(type, ref, key.split('/')[1] ?? '', onChange);
      tracked.subscribers.add(key);
      if (existing === undefined) started.push(tracked);
    }
    if (started.length === 0) return false;
    const synced = started.map(({ reflector }) => reflector.synced);
    await Promise.race([Promise.all(synced), sleep(this.#options.clock, 2000, signal)]);
    for (const { reflector, subscribers } of started)
      if (!reflector.isSynced) void reflector.synced.then(() => subscribers.forEach(onChange));
    return true;
  }

  /** Nothing is needed for `key` any more. */
  removeWatches(key: string): void {
    for (const name of this.#namesByResource.get(key) ?? []) this.#release(name, key);
    this.#namesByResource.delete(key);
  }

  /** Looks at nothing any more; resolves when that is so. */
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

  /** `asker`: the namespace of the resource that needs it first. The object itself may lie in none, as a StorageClass does. */
  #track(
    type: ResourceType,
    ref: ObjectRef,
    requesterNamespace: string,
    onChange: (key: string) => void,
  ): TrackedObject {
    const { client, clock, random, transform, onError, onVersionRegression } = this.#options;
    const { namespace } = ref;
    const namespaceCount = this.#count(
      (tracked) => tracked.isWatched && tracked.requesterNamespace === requesterNamespace,
    );
    const isWatched = this.watchCount < maxWatches.total && namespaceCount < maxWatches.perNamespace;
    const store = new Store({ transform: transform(type), onHandlerError: onError });
    const reflector = new Reflector({
      client,
      clock,
      random,
      store,
      type,
      onError,
      onVersionRegression,
      ...(namespace === undefined ? {} : { namespace }),
      fieldSelector: `metadata.name=${ref.name}`,
      ...(isWatched ? {} : { pollIntervalMs: () => this.#pollIntervalMs(requesterNamespace) }),
    });
    const controller = new AbortController();
    const subscribers = new Set<string>();
    store.onChange(() => subscribers.forEach(onChange));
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
    this.#tracked.set(trackingKey(type, ref), tracked);
    return tracked;
  }

  /** Whoever names thousands makes nobody wait but himself. */
  #pollIntervalMs(requesterNamespace: string): number {
    const pollingNamespaces = [...this.#tracked.values()].flatMap((tracked) =>
      tracked.isWatched ? [] : [tracked.requesterNamespace],
    );
    const namespaceCount = pollingNamespaces.filter((each) => each === requesterNamespace).length;
    return Math.max(minPollIntervalMs, pollSpacingMs * namespaceCount * new Set(pollingNamespaces).size);
  }

  #count(predicate: (tracked: TrackedObject) => boolean): number {
    let count = 0;
    for (const tracked of this.#tracked.values()) if (predicate(tracked)) count++;
    return count;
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
  /** Resources that need it. */
  readonly subscribers: Set<string>;
  readonly requesterNamespace: string;
  /** False: it is asked for now and then. */
  readonly isWatched: boolean;
  readonly stopped: Promise<void>;
}

function trackingKey(type: ResourceType, { namespace, name }: ObjectRef): string {
  return `${qualifiedResourceName(type)}/${namespace ?? ''}/${name}`;
}
