import type { KubeObject, ObjectRef } from '../../kube/object.ts';
import { shareStructure } from '../../kube/structural-sharing.ts';
import { StoreIndex } from './store-index.ts';

/**
 * The cached objects of one type and selector. One reflector writes to the store.
 *
 * The store provides read-your-writes consistency. `upsert` makes a write response visible immediately. Older watch
 * events and lists cannot overwrite or remove it. This requires that resourceVersions ascend within a type and that
 * watches preserve their order.
 *
 * After an etcd restore, resourceVersions regress and may be reused. A list detects that, or the caller invokes
 * `invalidate`. The store then drops the rolled-back state and stops trusting the versions that it knew.
 *
 * Returned objects are shared and may be stale. Never modify them.
 */
export class Store<T extends KubeObject = KubeObject> {
  readonly #transform: (object: T) => T | undefined;
  readonly #hasCapacity: (object: T) => boolean;
  readonly #onHandlerError: (error: unknown) => void;
  readonly #objects = new Map<string, T>();
  readonly #indexes: ReadonlyMap<string, StoreIndex<T>>;
  readonly #handlers = new Set<ChangeHandler<T>>();
  /**
   * The operator's own writes that the watch has not delivered yet. Maps an object key to the written resourceVersion.
   */
  readonly #pendingWrites = new Map<string, string>();
  /** The resourceVersion up to which the watch has delivered all events. */
  #watchVersion = '0';
  /** True after an etcd restore is suspected, until the next list is complete. */
  #isInvalidated = false;
  /**
   * The most recently transformed object. It is kept so that the next object can reuse its equal subtrees, which saves
   * memory.
   */
  #lastTransformed: T | undefined;

  constructor(options: StoreOptions<T> = {}) {
    this.#transform = options.transform ?? stripUnusedMetadata;
    this.#hasCapacity = options.hasCapacity ?? (() => true);
    this.#onHandlerError = options.onHandlerError ?? rethrowLater;
    this.#indexes = new Map(
      Object.entries(options.indexers ?? {}).map(([name, valuesOf]) => [name, new StoreIndex(valuesOf)]),
    );
  }

  get size(): number {
    return this.#objects.size;
  }

  /** The highest resourceVersion observed in a list, a watch event or a write response. */
  get latestVersion(): string {
    let latestVersion = this.#watchVersion;
    for (const writtenVersion of this.#pendingWrites.values())
      if (isNewerResourceVersion(writtenVersion, latestVersion)) latestVersion = writtenVersion;
    return latestVersion;
  }

  get(ref: ObjectRef): T | undefined {
    return this.#objects.get(keyOf(ref));
  }

  list(): T[] {
    return [...this.#objects.values()];
  }

  /**
   * Returns the form in which an object is cached, or undefined to skip the object. To save memory, the result shares
   * equal subtrees with its previous version and with the last transformed object. Sharing before insertion also keeps
   * list pages small.
   */
  transform(object: T): T | undefined {
    const transformed = this.#transform(object);
    if (transformed === undefined) return undefined;
    this.#lastTransformed = shareStructure(transformed, this.get(object.metadata), this.#lastTransformed);
    return this.#lastTransformed;
  }

  /** Returns the objects for which the indexer `name` returns `value`, in no particular order. */
  byIndex(name: string, value: string): T[] {
    return this.#getIndex(name).get(value);
  }

  countByIndex(name: string, value: string): number {
    return this.#getIndex(name).count(value);
  }

  #getIndex(name: string): StoreIndex<T> {
    const index = this.#indexes.get(name);
    if (index === undefined) throw new Error(`Bug in the operator: its object cache has no index named ${name}`);
    return index;
  }

  /**
   * Calls `handler` for every later change, in order, after the store is updated. An exception from a handler goes to
   * `onHandlerError` and does not affect other handlers. Returns a function that unsubscribes.
   */
  onChange(handler: ChangeHandler<T>): () => void {
    this.#handlers.add(handler);
    return () => this.#handlers.delete(handler);
  }

  /** Stores the response to one of the operator's own writes. The object must match the store's selector. */
  upsert(object: T): void {
    const version = versionOf(object);
    // Ignore the write response if the watch has already delivered this version, a later version or the object's
    // deletion.
    if (!isNewerResourceVersion(version, this.#watchVersion)) return;
    const key = keyOf(object.metadata);
    const known = this.#pendingWrites.get(key);
    if (known !== undefined && !isNewerResourceVersion(version, known)) return;
    this.#pendingWrites.set(key, version);
    this.#transformAndPut(key, object, 'write');
  }

  /**
   * Returns true if the watch missed this version of the object: the watch is past it, but the store holds an older
   * one. Only an etcd restore can cause that.
   */
  wasMissedByWatch(object: T): boolean {
    const known = this.#objects.get(keyOf(object.metadata));
    const version = versionOf(object);
    return (
      known !== undefined &&
      isNewerResourceVersion(version, versionOf(known)) &&
      !isNewerResourceVersion(version, this.#watchVersion)
    );
  }

  /**
   * Discards the known resourceVersions after a possible etcd restore. The store accepts any version until the next
   * list is complete.
   */
  invalidate(): void {
    this.#isInvalidated = true;
    this.#pendingWrites.clear();
    this.#watchVersion = '0';
  }

  /** Applies an ADDED or MODIFIED watch event. */
  observe(object: T): void {
    this.#applyEvent(object, (key) => this.#transformAndPut(key, object, 'watch'));
  }

  /** Applies a DELETED watch event. `object` has the resourceVersion of the deletion. */
  observeDeleted(object: T): void {
    this.#applyEvent(object, (key) => this.#remove(key, 'watch'));
  }

  #applyEvent(object: T, apply: (key: string) => void): void {
    const [key, version] = [keyOf(object.metadata), versionOf(object)];
    if (!this.#isOlderThanPendingWrite(key, version)) {
      this.#pendingWrites.delete(key);
      apply(key);
    }
    this.advanceWatchVersion(version);
  }

  /** Records that the watch has delivered all events up to `version`. */
  advanceWatchVersion(version: string): void {
    if (isNewerResourceVersion(version, this.#watchVersion)) this.#watchVersion = version;
    for (const [key, writtenVersion] of this.#pendingWrites) {
      // Remove the object if the watch skipped the operator's write to it. The missing event means that the object no
      // longer matches the selector.
      if (isNewerResourceVersion(version, writtenVersion)) {
        this.#pendingWrites.delete(key);
        this.#remove(key, 'watch');
      }
    }
  }

  /**
   * Starts to apply a paginated list to the store. Objects become visible as they are added, and `end` removes those
   * that were not listed. An abandoned listing needs no cleanup.
   *
   * Call this before sending the list request. It records the latest known resourceVersion, and a list older than that
   * indicates an etcd restore.
   */
  beginListing(): StoreListing<T> {
    const { latestVersion } = this;
    const listed = new Set<string>();
    let hasRegressed = false;
    const checkForRegression = (version: string): void => {
      if (hasRegressed || !isNewerResourceVersion(latestVersion, version)) return;
      hasRegressed = true;
      this.invalidate();
    };
    return {
      add: (object, version) => {
        checkForRegression(version);
        const key = keyOf(object.metadata);
        listed.add(key);
        if (this.#isOlderThanPendingWrite(key, version)) return;
        this.#pendingWrites.delete(key);
        this.#put(key, object, 'list');
      },
      end: (version) => {
        checkForRegression(version);
        this.#watchVersion = version;
        for (const key of this.#objects.keys()) {
          if (listed.has(key) || this.#isOlderThanPendingWrite(key, version)) continue;
          this.#pendingWrites.delete(key);
          this.#remove(key, 'list');
        }
        this.#isInvalidated = false;
        return hasRegressed ? latestVersion : undefined;
      },
    };
  }

  #isOlderThanPendingWrite(key: string, version: string): boolean {
    const writtenVersion = this.#pendingWrites.get(key);
    return writtenVersion !== undefined && isNewerResourceVersion(writtenVersion, version);
  }

  #transformAndPut(key: string, object: T, origin: ChangeOrigin): void {
    // Skip the transform if the store already has this version. Each of the operator's writes arrives twice, as a
    // response and as a watch event.
    if (this.#hasSameVersion(key, object)) return;
    const transformed = this.transform(object);
    if (transformed === undefined) this.#remove(key, origin);
    else this.#put(key, transformed, origin);
  }

  #put(key: string, object: T, origin: ChangeOrigin): void {
    if (this.#hasSameVersion(key, object)) return;
    const old = this.#objects.get(key);
    if (old === undefined && !this.#hasCapacity(object)) return;
    this.#objects.set(key, object);
    for (const index of this.#indexes.values()) index.replace(old, object);
    this.#notify(old === undefined ? { new: object, origin } : { old, new: object, origin });
  }

  #hasSameVersion(key: string, object: T): boolean {
    const old = this.#objects.get(key);
    return old !== undefined && !this.#isInvalidated && isSameVersion(old, object);
  }

  #remove(key: string, origin: ChangeOrigin): void {
    const old = this.#objects.get(key);
    if (old === undefined) return;
    for (const index of this.#indexes.values()) index.replace(old, undefined);
    this.#objects.delete(key);
    this.#notify({ old, origin });
  }

  #notify(change: StoreChange<T>): void {
    for (const handler of this.#handlers) {
      try {
        handler(change);
      } catch (error) {
        this.#onHandlerError(error);
      }
    }
  }
}

export interface StoreOptions<T extends KubeObject> {
  /**
   * A pure function that returns the form in which an object is cached, or undefined to skip it. The default drops
   * `managedFields` and kubectl's last-applied annotation.
   */
  transform?: (object: T) => T | undefined;
  /** Returns false to reject a new object because the store is full. By default there is no limit. */
  hasCapacity?: (object: T) => boolean;
  /**
   * Maps an index name to a function that returns an object's index values. The functions must be pure and must not
   * throw.
   */
  indexers?: Record<string, (object: T) => readonly string[]>;
  /**
   * Receives exceptions from change handlers. By default they are rethrown as uncaught exceptions, which exits the
   * process.
   */
  onHandlerError?: (error: unknown) => void;
}

/**
 * A change to a store. A removal has only `old` and an addition has only `new`. An update, or a replacement by another
 * object of the same name, has both.
 */
export interface StoreChange<T extends KubeObject = KubeObject> {
  readonly old?: T;
  readonly new?: T;
  readonly origin: ChangeOrigin;
}

/** The source of a change: a list, the watch or one of the operator's own writes. */
export type ChangeOrigin = 'list' | 'watch' | 'write';

export type ChangeHandler<T extends KubeObject = KubeObject> = (change: StoreChange<T>) => void;

/** A paginated list that is being applied to a store. */
export interface StoreListing<T extends KubeObject> {
  /** Adds an object that has already passed through `Store.transform`. `version` is the resourceVersion of the list. */
  add(object: T, version: string): void;
  /**
   * Completes the list at resourceVersion `version`. Normally returns undefined. After an etcd restore, returns the
   * newer resourceVersion that the store knew before the list started.
   */
  end(version: string): string | undefined;
}

/** Returns true if `version` is greater than `than`. Both are compared as decimal integers of any length. */
export function isNewerResourceVersion(version: string, than: string): boolean {
  return version.length === than.length ? version > than : version.length > than.length;
}

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Drops `managedFields` and kubectl's last-applied annotation. The operator does not read them, and they are often half
 * of an object's size.
 */
function stripUnusedMetadata<T extends KubeObject>(object: T): T {
  const { managedFields, ...metadata } = object.metadata;
  if (metadata.annotations?.[LAST_APPLIED] !== undefined) {
    const { [LAST_APPLIED]: _, ...annotations } = metadata.annotations;
    metadata.annotations = annotations;
  } else if (managedFields === undefined) {
    return object;
  }
  return { ...object, metadata };
}

function keyOf(ref: ObjectRef): string {
  return ref.namespace === undefined ? ref.name : `${ref.namespace}/${ref.name}`;
}

function versionOf(object: KubeObject): string {
  return object.metadata.resourceVersion ?? '0';
}

function isSameVersion(a: KubeObject, b: KubeObject): boolean {
  return (
    a.metadata.uid === b.metadata.uid &&
    a.metadata.resourceVersion !== undefined &&
    a.metadata.resourceVersion === b.metadata.resourceVersion
  );
}

function rethrowLater(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
