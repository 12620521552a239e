import { Builtin, type KubeObject, type ResourceType, qualifiedResourceName } from '../../../kube/object.ts';
import { deepFreeze, recordAt } from '../json.ts';
import { resourceVersionExpiredError } from '../status-errors.ts';
import { matchesLabelSelector } from './selector.ts';

/**
 * One change to the store. `previous` is absent for ADDED. For DELETED, `object` is the final state with the
 * resourceVersion of the deletion.
 */
export interface StoreEvent {
  readonly version: number;
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly resource: ResourceType;
  readonly object: KubeObject;
  readonly previous?: KubeObject;
}

/** All objects in the store at one resourceVersion. */
export interface StoreSnapshot {
  readonly version: number;
  readonly objects: readonly { readonly resource: ResourceType; readonly object: KubeObject }[];
}

interface Table {
  readonly resource: ResourceType;
  readonly objects: Map<string, KubeObject>;
  sortedKeys: readonly string[] | undefined;
  readonly uncontrolled: Map<string, Map<string, KubeObject>>;
  readonly listeners: Set<(event: StoreEvent) => void>;
}

/**
 * The simulated etcd. It stores objects by resource type, and all types share one increasing resourceVersion. It keeps
 * at least the last `historyLength` changes for watches.
 *
 * Stored objects are deep-frozen and returned without copying. Listeners are called synchronously, in the order of the
 * changes.
 */
export class ObjectStore {
  #version = 1;
  #compactedVersion = 0;
  readonly #history: StoreEvent[] = [];
  readonly #tables = new Map<string, Table>();
  readonly #globalListeners = new Set<(event: StoreEvent) => void>();
  readonly #restoreListeners = new Set<() => void>();
  readonly #byUid = new Map<string, KubeObject>();
  readonly #byOwner = new Map<string, Map<string, KubeObject>>();
  /** Indexes each Pod and PodDisruptionBudget under all of its `podIndexKeys`. */
  readonly #podIndex = new Map<string, Map<string, KubeObject>>();
  readonly #byNamespace = new Map<string, Map<string, { resource: ResourceType; object: KubeObject }>>();
  readonly #historyLength: number;

  constructor(historyLength = 20_000) {
    this.#historyLength = historyLength;
  }

  get version(): number {
    return this.#version;
  }

  get(resource: ResourceType, key: string): KubeObject | undefined {
    return this.#table(resource).objects.get(key);
  }

  /** Returns all objects of a type, sorted by key. */
  list(resource: ResourceType, namespace?: string): KubeObject[] {
    const table = this.#table(resource);
    table.sortedKeys ??= [...table.objects.keys()].sort();
    const found: KubeObject[] = [];
    for (const key of table.sortedKeys) {
      const object = table.objects.get(key);
      if (object !== undefined && (namespace === undefined || object.metadata.namespace === namespace)) {
        found.push(object);
      }
    }
    return found;
  }

  /** Lists the objects of a type as they were at an earlier resourceVersion. */
  listAt(resource: ResourceType, version: number, namespace?: string): KubeObject[] {
    const objects = new Map(this.list(resource, namespace).map((object) => [objectStoreKey(object), object]));
    for (const event of this.eventsSince(version).reverse()) {
      if (event.resource.plural !== resource.plural || event.resource.group !== resource.group) continue;
      if (namespace !== undefined && event.object.metadata.namespace !== namespace) continue;
      const key = objectStoreKey(event.object);
      if (event.previous === undefined) objects.delete(key);
      else objects.set(key, event.previous);
    }
    return [...objects.keys()].sort().flatMap((key) => objects.get(key) ?? []);
  }

  /** Returns the changes after `version`. Throws `Expired` if some of them have been compacted. */
  eventsSince(version: number): StoreEvent[] {
    if (version < this.#compactedVersion) {
      throw resourceVersionExpiredError(version, this.#compactedVersion);
    }
    let first = this.#history.length;
    while (first > 0 && (this.#history[first - 1]?.version ?? 0) > version) first--;
    return this.#history.slice(first);
  }

  byUid(uid: string): KubeObject | undefined {
    return this.#byUid.get(uid);
  }

  /** Returns the objects that have an owner reference to `uid`. */
  dependents(uid: string): KubeObject[] {
    return [...(this.#byOwner.get(uid)?.values() ?? [])];
  }

  /** Returns the Pods that are bound to a node, in no particular order. */
  podsOnNode(name: string): KubeObject[] {
    return [...(this.#podIndex.get(`node=${name}`)?.values() ?? [])];
  }

  /** Returns the Pods of a namespace that match a label selector, in no particular order. */
  selectPods(namespace: string | undefined, selector: unknown): KubeObject[] {
    const component = recordAt(selector, 'matchLabels')[COMPONENT_LABEL];
    const candidates =
      typeof component === 'string'
        ? [...(this.#podIndex.get(`component=${component}`)?.values() ?? [])]
        : this.list(Builtin.Pod);
    return candidates.filter((pod) => pod.metadata.namespace === namespace && matchesLabelSelector(pod, selector));
  }

  /** Returns the PodDisruptionBudgets that can select a Pod, sorted by key. The caller must match their selectors. */
  budgetCandidates({ metadata: { namespace, labels } }: KubeObject): KubeObject[] {
    return [...new Set([labels?.[COMPONENT_LABEL], undefined])]
      .flatMap((component) => [...(this.#podIndex.get(`budget=${namespace}/${component}`)?.values() ?? [])])
      .sort(compareByKey);
  }

  /** Returns the objects that have no controller owner reference. The result covers one type in one namespace. */
  uncontrolled(resource: ResourceType, namespace: string): KubeObject[] {
    const found = this.#table(resource).uncontrolled.get(namespace);
    return found === undefined ? [] : [...found.values()];
  }

  listNamespace(namespace: string): { resource: ResourceType; object: KubeObject }[] {
    return [...(this.#byNamespace.get(namespace)?.values() ?? [])];
  }

  /** Creates or updates an object and returns the stored object with its new resourceVersion. */
  put(resource: ResourceType, object: KubeObject): KubeObject {
    const table = this.#table(resource);
    const key = objectStoreKey(object);
    const previous = table.objects.get(key);
    const stored = this.#withNextVersion(object);
    table.objects.set(key, stored);
    if (previous === undefined) table.sortedKeys = undefined;
    else this.#unindex(table, previous);
    this.#index(table, resource, stored);
    const event = { version: this.#version, resource, object: stored };
    this.#publish(
      table,
      previous === undefined ? { ...event, type: 'ADDED' } : { ...event, type: 'MODIFIED', previous },
    );
    return stored;
  }

  /** Deletes an object from the simulated API server's store, and sends a DELETED event to the watches. */
  remove(resource: ResourceType, previous: KubeObject): void {
    const table = this.#table(resource);
    if (!table.objects.delete(objectStoreKey(previous))) return;
    table.sortedKeys = undefined;
    this.#unindex(table, previous);
    const object = this.#withNextVersion(previous);
    this.#publish(table, { version: this.#version, type: 'DELETED', resource, object, previous });
  }

  snapshot(): StoreSnapshot {
    const objects = [...this.#tables.values()].flatMap(({ resource, objects: all }) =>
      [...all.values()].map((object) => ({ resource, object })),
    );
    return { version: this.#version, objects };
  }

  /**
   * Simulates an etcd restore. The store loses its history and all changes after the snapshot. The resourceVersion
   * returns to the snapshot's value. The store sends no change events and calls only the `onSnapshotRestored`
   * listeners.
   */
  restoreSnapshot(snapshot: StoreSnapshot): void {
    for (const map of [this.#byUid, this.#byOwner, this.#podIndex, this.#byNamespace]) map.clear();
    for (const table of this.#tables.values()) {
      table.objects.clear();
      table.uncontrolled.clear();
      table.sortedKeys = undefined;
    }
    for (const { resource, object } of snapshot.objects) {
      const table = this.#table(resource);
      table.objects.set(objectStoreKey(object), object);
      this.#index(table, resource, object);
    }
    this.#version = snapshot.version;
    this.compact();
    for (const listener of this.#restoreListeners) listener();
  }

  /** Sends the listeners an ADDED event for every stored object, like the initial list of an informer. */
  replayAllObjects(): void {
    for (const { resource, object } of this.snapshot().objects) {
      const event: StoreEvent = { version: Number(object.metadata.resourceVersion), type: 'ADDED', resource, object };
      for (const listener of [...this.#table(resource).listeners, ...this.#globalListeners]) listener(event);
    }
  }

  onSnapshotRestored(listener: () => void): () => void {
    this.#restoreListeners.add(listener);
    return () => this.#restoreListeners.delete(listener);
  }

  /**
   * Discards the change history. Watches and paginated lists then fail with `Expired` if they request an older version.
   */
  compact(): void {
    this.#compactedVersion = this.#version;
    this.#history.length = 0;
  }

  /**
   * Subscribes to the changes of one type, or of all types if `resource` is undefined. Returns a function that
   * unsubscribes.
   */
  subscribe(resource: ResourceType | undefined, listener: (event: StoreEvent) => void): () => void {
    const listeners = resource === undefined ? this.#globalListeners : this.#table(resource).listeners;
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  #withNextVersion(object: KubeObject): KubeObject {
    this.#version++;
    return deepFreeze({ ...object, metadata: { ...object.metadata, resourceVersion: String(this.#version) } });
  }

  #publish(table: Table, event: StoreEvent): void {
    this.#history.push(event);
    if (this.#history.length >= this.#historyLength * 2) {
      const dropped = this.#history.splice(0, this.#history.length - this.#historyLength);
      this.#compactedVersion = dropped.at(-1)?.version ?? this.#compactedVersion;
    }
    for (const listener of table.listeners) listener(event);
    for (const listener of this.#globalListeners) listener(event);
  }

  #table(resource: ResourceType): Table {
    return this.#tables.getOrInsertComputed(qualifiedResourceName(resource), () => ({
      resource,
      objects: new Map(),
      sortedKeys: undefined,
      uncontrolled: new Map(),
      listeners: new Set(),
    }));
  }

  #index(table: Table, resource: ResourceType, object: KubeObject): void {
    const { uid = '', namespace, ownerReferences = [] } = object.metadata;
    this.#byUid.set(uid, object);
    for (const key of podIndexKeys(object)) getOrCreateBucket(this.#podIndex, key).set(uid, object);
    for (const owner of ownerReferences) getOrCreateBucket(this.#byOwner, owner.uid).set(uid, object);
    if (!ownerReferences.some(({ controller }) => controller === true)) {
      getOrCreateBucket(table.uncontrolled, namespace ?? '').set(uid, object);
    }
    if (namespace !== undefined) getOrCreateBucket(this.#byNamespace, namespace).set(uid, { resource, object });
  }

  #unindex(table: Table, object: KubeObject): void {
    const { uid = '', namespace, ownerReferences = [] } = object.metadata;
    this.#byUid.delete(uid);
    for (const key of podIndexKeys(object)) removeFromBucket(this.#podIndex, key, uid);
    for (const owner of ownerReferences) removeFromBucket(this.#byOwner, owner.uid, uid);
    removeFromBucket(table.uncontrolled, namespace ?? '', uid);
    if (namespace !== undefined) removeFromBucket(this.#byNamespace, namespace, uid);
  }
}

/** Returns `namespace/name`, or `/name` for a cluster-scoped object. */
export function objectStoreKey(object: KubeObject): string {
  return `${object.metadata.namespace ?? ''}/${object.metadata.name}`;
}

export function compareByKey(a: KubeObject, b: KubeObject): number {
  return objectStoreKey(a) < objectStoreKey(b) ? -1 : 1;
}

const COMPONENT_LABEL = 'app.kubernetes.io/component';

function podIndexKeys(object: KubeObject): string[] {
  if (object.kind === 'PodDisruptionBudget')
    return [
      `budget=${object.metadata.namespace}/${recordAt(object, 'spec', 'selector', 'matchLabels')[COMPONENT_LABEL]}`,
    ];
  if (object.kind !== 'Pod') return [];
  return [
    `node=${recordAt(object, 'spec')['nodeName'] ?? ''}`,
    `component=${object.metadata.labels?.[COMPONENT_LABEL]}`,
  ];
}

function getOrCreateBucket<T>(index: Map<string, Map<string, T>>, key: string): Map<string, T> {
  return index.getOrInsertComputed(key, () => new Map());
}

function removeFromBucket<T>(index: Map<string, Map<string, T>>, key: string, member: string): void {
  const found = index.get(key);
  found?.delete(member);
  if (found?.size === 0) index.delete(key);
}
