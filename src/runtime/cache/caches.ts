import type { Cached } from '../../machines/engine/render-context.ts';
import {
  omitUndefined,
  Builtin,
  refOf,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { ExternalRef, ExternalWatch, ObjectQuery } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { ExternalObjectCache, type ExternalObjectCacheOptions } from './external-objects.ts';
import { Reflector } from './reflector.ts';
import type { VersionRegression } from './etcd-restore.ts';
import { Store, type StoreChange } from './store.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { hasIncompatibleState } from '../../machines/engine/state-version.ts';

/**
 * Limits how many unsigned objects are cached per type and namespace. An unsigned object lacks a valid ownership
 * signature, but may be the operator's own if the signing key was lost. Objects beyond the limit are read individually
 * by name.
 */
const maxUnsignedObjects = 500;

/**
 * The operator's in-memory view of the cluster. It caches all custom resources, and selects managed resources by label.
 * An external object, such as a user's Secret, is watched by name while a custom resource refers to it. Unrelated
 * objects therefore use no memory.
 */
export class Caches {
  readonly #options: CachesOptions;
  readonly #operatorName: string;
  readonly #stores = new Map<string, Store>();
  readonly #reflectors: Reflector[] = [];
  readonly #external: ExternalObjectCache;
  /**
   * Maps each custom resource's key to its name conflicts. A conflict is an unowned object with a name that the
   * resource needs.
   */
  readonly #nameConflicts = new Map<string, readonly ExternalRef[]>();
  readonly #running: Promise<void>[] = [];

  constructor(options: CachesOptions) {
    const operator = getOperatorOf(options.kinds);
    this.#options = options;
    this.#operatorName = operator.name;
    this.#external = new ExternalObjectCache(options);
    const incompatible = (object: KubeObject): readonly string[] =>
      hasIncompatibleState(operator, object) ? [object.metadata.namespace ?? ''] : [];
    for (const kind of options.kinds)
      this.#add(kind.type, undefined, { ...indexByNamespace, ...indexByOwner, incompatible });
    const managedTypes = new Map(
      options.kinds
        .flatMap((kind) => kind.managedResources)
        .filter(({ type }) => type.group !== operator.group)
        .map((managed) => [qualifiedResourceName(managed.type), managed.type]),
    );
    for (const type of [...managedTypes.values(), Builtin.Pod]) {
      this.#add(type, `${Label.managedBy}=${operator.name}`, {
        ...indexByNamespace,
        ...indexByOwner,
        ...(type !== Builtin.Pod && { incompatible }),
      });
    }
  }

  /** Starts all reflectors. `onChange` is called for every change, with the type of the changed object. */
  start(signal: AbortSignal, onChange: (type: ResourceType, change: StoreChange) => void): void {
    for (const reflector of this.#reflectors) {
      this.#store(reflector.type)?.onChange((change) => onChange(reflector.type, change));
      this.#running.push(reflector.start(signal));
    }
    signal.addEventListener('abort', () => void this.#external.stop(), { once: true });
  }

  get reflectors(): readonly Reflector[] {
    return this.#reflectors;
  }

  async waitForSync(): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.synced));
  }

  /** Relists every type whose last list is older than `maxAgeMs`. Resolves when those lists are complete. */
  async relistStale(maxAgeMs: number): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.relist(maxAgeMs)));
  }

  /**
   * Discards all known resourceVersions and lists every type again, as required after an etcd restore. Resolves when
   * the new lists are complete. It does not wait for a reflector that has never synced.
   */
  async invalidateAndRelist(): Promise<void> {
    await Promise.all(
      [...this.#reflectors, ...this.#external.reflectors].map((reflector) => reflector.invalidateAndRelist()),
    );
  }

  /** Resolves when all watches have stopped. */
  async waitForStop(): Promise<void> {
    await Promise.all([...this.#running, this.#external.stop()]);
  }

  /** Returns an object from the cache of its type, or from its dedicated watch if it is an external object. */
  get<T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef): Cached<T> | undefined {
    return (this.#store(type)?.get(ref) ?? this.#external.get(type, ref)) as Cached<T> | undefined;
  }

  /**
   * Returns true until the first successful read of an individually watched object, such as a user's Secret. Until
   * then, the object may or may not exist.
   */
  isUnsynced(type: ResourceType, ref: ObjectRef): boolean {
    return this.#external.isUnsynced(type, ref);
  }

  /** Returns the cached objects of the query's type, or undefined until they have been listed. */
  query(query: ObjectQuery): readonly KubeObject[] | undefined {
    return this.#external.query(query);
  }

  isLoading(query: ObjectQuery): boolean {
    return this.#external.isLoading(query);
  }

  /** Returns true if the API server serves this type. A type is not served while its CRD is missing. */
  isServed(type: ResourceType): boolean {
    return this.#reflectors.some(
      (candidate) => qualifiedResourceName(candidate.type) === qualifiedResourceName(type) && candidate.isServed,
    );
  }

  /** Returns the objects whose labels assign them to the given custom resource. */
  listByOwner<T extends KubeObject>(type: ResourceType<T>, namespace: string, kind: string, name: string): Cached<T>[] {
    return (this.#store(type)?.byIndex('owner', `${namespace}/${kind.toLowerCase()}/${name}`) ?? []) as Cached<T>[];
  }

  /** Returns the length of `listByOwner` in constant time. */
  countByOwner(type: ResourceType, namespace: string, kind: string, name: string): number {
    return this.#store(type)?.countByIndex('owner', `${namespace}/${kind.toLowerCase()}/${name}`) ?? 0;
  }

  /** Returns the objects with the same owner and component labels as `object`, for example the Pods of a Job. */
  listByComponent(type: ResourceType, object: KubeObject): KubeObject[] {
    const componentOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[Label.component];
    const all = ownerIndexKeys(object).flatMap((owner) => this.#store(type)?.byIndex('owner', owner) ?? []);
    return all.filter((candidate) => componentOf(candidate) === componentOf(object));
  }

  /** Returns all cached objects of a type in a namespace. */
  inNamespace<T extends KubeObject>(type: ResourceType<T>, namespace: string): Cached<T>[] {
    return (this.#store(type)?.byIndex('namespace', namespace) ?? []) as Cached<T>[];
  }

  /** Returns the objects in a namespace that hold the state of an incompatible operator version. */
  listIncompatible(type: ResourceType, namespace: string): KubeObject[] {
    return this.#store(type)?.byIndex('incompatible', namespace) ?? [];
  }

  all<T extends KubeObject>(type: ResourceType<T>): Cached<T>[] {
    return (this.#store(type)?.list() ?? []) as Cached<T>[];
  }

  /**
   * Caches the API server's response to a write or a direct read. The cache then never returns an older version of the
   * object.
   */
  upsert(type: ResourceType, object: KubeObject): void {
    const isManaged =
      object.metadata.labels?.[Label.managedBy] === this.#operatorName ||
      this.#options.kinds.some((kind) => kind.type === type);
    // An object without the operator's labels goes into the store of its individual watch. One example is an object
    // that a user has just marked for adoption.
    const store = isManaged ? this.#store(type) : this.#external.storeOf(type, object.metadata);
    if (store === undefined) return;
    if (store.wasMissedByWatch(object))
      this.#options.onVersionRegression(describeMissedVersion(type, object), { type, ref: refOf(object) });
    store.upsert(object);
  }

  /**
   * Records a name conflict: an unowned object has a name that the custom resource `key` needs. The operator watches
   * the object until it is deleted.
   */
  trackNameConflict(key: string, object: KubeObject): void {
    const type = this.#reflectors.find((candidate) => candidate.type.kind === object.kind)?.type;
    if (type === undefined) return;
    this.#nameConflicts.set(key, [...this.#remainingConflicts(key), { type, ref: refOf(object) }]);
  }

  /**
   * Returns the remaining name conflicts of the custom resource `key`. A conflict is dropped once it is known to be
   * resolved.
   */
  #remainingConflicts(key: string): readonly ExternalRef[] {
    const remaining = (this.#nameConflicts.get(key) ?? []).filter(
      ({ type, ref }) => !this.#external.isKnownMissing(type, ref) && this.#store(type)?.get(ref) === undefined,
    );
    if (remaining.length === 0) this.#nameConflicts.delete(key);
    else this.#nameConflicts.set(key, remaining);
    return remaining;
  }

  /**
   * Sets the objects to watch by name for the custom resource `key`. These are `refs` and any unowned objects with
   * conflicting names. Returns true if a new watch was started.
   */
  setWatches(
    key: string,
    refs: readonly ExternalWatch[],
    onChange: (key: string, change?: StoreChange) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    return this.#external.setWatches(key, [...refs, ...this.#remainingConflicts(key)], onChange, signal);
  }

  /**
   * Releases the external watches of the deleted custom resource `key`. A watch stops unless another resource needs it.
   */
  removeWatches(key: string): void {
    this.#nameConflicts.delete(key);
    this.#external.removeWatches(key);
  }

  #add(type: ResourceType, labelSelector: string | undefined, indexers: Indexers): void {
    const { kinds: _, transform, isPossiblyOwned, hasValidSignature, namespace, ...shared } = this.#options;
    const { onError } = shared;
    const trim = transform(type);
    // Limit how many objects without a valid ownership signature are cached. Any client can copy the operator's labels
    // and owner references, and could fill the cache that way.
    const unsigned = (object: KubeObject): readonly string[] =>
      type === Builtin.Pod || hasValidSignature(object) ? [] : [object.metadata.namespace ?? ''];
    const hasCapacity = (object: KubeObject): boolean =>
      unsigned(object).every((namespace) => store.countByIndex('unsigned', namespace) < maxUnsignedObjects);
    const transformIfManaged = (object: KubeObject): KubeObject | undefined =>
      isPossiblyOwned(object) ? trim(object) : undefined;
    const store: Store =
      labelSelector === undefined
        ? new Store({ transform: trim, indexers, onHandlerError: onError })
        : new Store({
            transform: transformIfManaged,
            hasCapacity,
            indexers: { ...indexers, unsigned },
            onHandlerError: onError,
          });
    this.#stores.set(qualifiedResourceName(type), store);
    this.#reflectors.push(new Reflector({ ...shared, store, type, ...omitUndefined({ labelSelector, namespace }) }));
  }

  #store(type: ResourceType): Store | undefined {
    return this.#stores.get(qualifiedResourceName(type));
  }
}

export interface CachesOptions extends ExternalObjectCacheOptions {
  readonly kinds: readonly KindDefinition[];
  /** The namespace to watch, or undefined for all namespaces. */
  readonly namespace: string | undefined;
  /** Returns true if an object with the operator's label may belong to the operator and should be cached. */
  readonly isPossiblyOwned: (object: KubeObject) => boolean;
  readonly hasValidSignature: (object: KubeObject) => boolean;
  /**
   * Called when the API server returns older data than before, as happens after an etcd restore. `regression`
   * identifies the object whose version went backward, if there is one.
   */
  readonly onVersionRegression: (reason: string, regression?: VersionRegression) => void;
}

type Indexers = Record<string, (object: KubeObject) => readonly string[]>;

const indexByNamespace: Indexers = { namespace: (object) => [object.metadata.namespace ?? ''] };

const indexByOwner: Indexers = { owner: ownerIndexKeys };

function ownerIndexKeys({ metadata: { namespace, labels } }: KubeObject): string[] {
  const kind = labels?.[Label.name];
  const name = labels?.[Label.instance];
  return kind === undefined || name === undefined ? [] : [`${namespace}/${kind}/${name}`];
}

function describeMissedVersion(
  type: ResourceType,
  { metadata: { namespace, name, resourceVersion } }: KubeObject,
): string {
  return `the operator missed the watch event for resourceVersion ${resourceVersion} of ${qualifiedResourceName(type)} ${namespace}/${name}`;
}
