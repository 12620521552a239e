import type { KubeObject, ObjectRef } from '../../kube/object.ts';
import { StoreIndex } from './store-index.ts';
import { shareStructure } from './sharing.ts';

/**
 * What we know of the objects of one (type, selector): fed by one reflector, read by everybody.
 *
 * Reads our own writes: `remember` shows the result of a write at once. What the watch or a relist says about a time
 * before that write neither overwrites nor removes it; the first word from a later time does. Relies on the server
 * numbering the changes of a type in one ascending sequence (`resourceVersion`) and on a watch keeping that order.
 * Where that sequence goes back, because etcd was restored from a copy, a list tells, or `doubt` is called: what was
 * undone is forgotten then, and numbers that are given for the second time are not taken for what had them before.
 *
 * Objects handed out are shared and may be stale: never change one.
 */
export class Store<T extends KubeObject = KubeObject> {
  readonly #transform: (object: T) => T | undefined;
  readonly #hasCapacity: (object: T) => boolean;
  readonly #onHandlerError: (error: unknown) => void;
  readonly #objects = new Map<string, T>();
  readonly #indexes: ReadonlyMap<string, StoreIndex<T>>;
  readonly #handlers = new Set<ChangeHandler<T>>();
  /** Versions of our writes that the watch has not reached yet, by key. */
  readonly #pendingWrites = new Map<string, string>();
  /** How far the watch has come. */
  #watchVersion = '0';
  /** The sequence went back, and no list is complete since. */
  #isInvalidated = false;
  /** What was taken in last, with which the next has most in common. */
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

  /** The highest version that it was told of, by whatever way. */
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
   * What would be kept of an object; undefined: nothing, as if it were not there. It is made of the parts of its last version
   * and of the object before it, here and not as it is stored: a page of a list holds next to nothing while it is read.
   */
  transform(object: T): T | undefined {
    const transformed = this.#transform(object);
    if (transformed === undefined) return undefined;
    this.#lastTransformed = shareStructure(transformed, this.get(object.metadata), this.#lastTransformed);
    return this.#lastTransformed;
  }

  /** Objects for which the indexer `name` gives `value`, in no particular order. */
  byIndex(name: string, value: string): T[] {
    const index = this.#indexes.get(name);
    if (index === undefined) throw new Error(`The store has no index named ${name}`);
    return index.get(value);
  }

  /**
   * Calls `handler` for every change from now on, after the store has it, in order. An exception of one handler goes
   * to `onHandlerError` and stops nothing. The returned function ends the subscription.
   */
  onChange(handler: ChangeHandler<T>): () => void {
    this.#handlers.add(handler);
    return () => this.#handlers.delete(handler);
  }

  /** Takes in the answer of our own write. Only for an object that belongs to this store's selection. */
  upsert(object: T): void {
    const version = versionOf(object);
    // The watch is there already: it has told us this version, or a later one, or that the object is gone.
    if (!isNewerResourceVersion(version, this.#watchVersion)) return;
    const key = keyOf(object.metadata);
    const known = this.#pendingWrites.get(key);
    if (known !== undefined && !isNewerResourceVersion(version, known)) return;
    this.#pendingWrites.set(key, version);
    this.#transformAndPut(key, object, 'write');
  }

  /** The watch is past this version of an object and has told of an older one only: that cannot be, unless the sequence went back. */
  wasMissedByWatch(object: T): boolean {
    const known = this.#objects.get(keyOf(object.metadata));
    const version = versionOf(object);
    return (
      known !== undefined &&
      isNewerResourceVersion(version, versionOf(known)) &&
      !isNewerResourceVersion(version, this.#watchVersion)
    );
  }

  /** What it has may be undone: any answer is taken, whatever its version, until the next list is complete. */
  invalidate(): void {
    this.#isInvalidated = true;
    this.#pendingWrites.clear();
    this.#watchVersion = '0';
  }

  /** ADDED or MODIFIED of the watch. */
  observe(object: T): void {
    const version = versionOf(object);
    const key = keyOf(object.metadata);
    if (!this.#isOlderThanPendingWrite(key, version)) {
      this.#pendingWrites.delete(key);
      this.#transformAndPut(key, object, 'watch');
    }
    this.advanceWatchVersion(version);
  }

  /** DELETED of the watch; the version of `object` is that of the deletion. */
  observeDeleted(object: T): void {
    const version = versionOf(object);
    const key = keyOf(object.metadata);
    if (!this.#isOlderThanPendingWrite(key, version)) {
      this.#pendingWrites.delete(key);
      this.#remove(key, 'watch');
    }
    this.advanceWatchVersion(version);
  }

  /** The watch has told us everything up to `version`. */
  advanceWatchVersion(version: string): void {
    if (isNewerResourceVersion(version, this.#watchVersion)) this.#watchVersion = version;
    for (const [key, writtenVersion] of this.#pendingWrites) {
      // Our write should have been among the events by now; so the selector does not match it any more.
      if (isNewerResourceVersion(version, writtenVersion)) {
        this.#pendingWrites.delete(key);
        this.#remove(key, 'watch');
      }
    }
  }

  /**
   * A complete list, page by page: objects show up as they are added; `end` removes those that were not among them.
   * Begin it before it is asked for: a list of an earlier version than was known by then is of an earlier state.
   * A listing that is given up needs no call.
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
    // Told twice, as the answer to a write and by the watch: what is kept of it costs more than to see that.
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
   * What is kept of an object, if anything; by default all but managedFields and kubectl's last-applied annotation. Must
   * be pure.
   */
  transform?: (object: T) => T | undefined;
  /** Whether another object is kept beside those that are; by default each is. */
  hasCapacity?: (object: T) => boolean;
  /** Index name → the values an object is found by. Must be pure, must not throw. */
  indexers?: Record<string, (object: T) => readonly string[]>;
  /** Where the exceptions of change handlers go; by default they end the process as uncaught. */
  onHandlerError?: (error: unknown) => void;
}

/** `old` alone: removed; `new` alone: added; both: changed, or replaced by another object of the same name. */
export interface StoreChange<T extends KubeObject = KubeObject> {
  readonly old?: T;
  readonly new?: T;
  readonly origin: ChangeOrigin;
}

/** Who told us: a (re)list, the watch, or our own write. */
export type ChangeOrigin = 'list' | 'watch' | 'write';

export type ChangeHandler<T extends KubeObject = KubeObject> = (change: StoreChange<T>) => void;

export interface StoreListing<T extends KubeObject> {
  /** An object as `slim` left it. `version` is that of the list, here and below. */
  add(object: T, version: string): void;
  /** Returns what was known when the list was asked for, where the list is of an earlier state. */
  end(version: string): string | undefined;
}

/** Compares two resource versions as decimal integers of any size. */
export function isNewerResourceVersion(version: string, than: string): boolean {
  return version.length === than.length ? version > than : version.length > than.length;
}

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/** Leaves out what no reader needs and what is often half of an object. */
export function stripUnusedMetadata<T extends KubeObject>(object: T): T {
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
