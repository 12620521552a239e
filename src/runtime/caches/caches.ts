import type { KubeClient } from '../../kube/client.ts';
import {
  Builtin,
  refOf,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import type { Clock, Random } from '../../kube/ports.ts';
import { Label, MANAGED_BY } from '../../machines/engine/annotations.ts';
import type { ExternalRef } from '../../machines/engine/child.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { API_GROUP } from '../../machines/engine/resource.ts';
import { ExternalObjectCache } from './foreign.ts';
import { Reflector } from './reflector.ts';
import type { VersionRegression } from './rewind.ts';
import { Store, type StoreChange } from './store.ts';

/**
 * The maximum number of unsigned objects cached per type and namespace. They may belong to the operator if its key was lost.
 * Further objects are read by name, like unowned objects.
 */
const maxUnsignedObjects = 500;

/**
 * Everything the operator knows of the cluster. Our children are watched by label, our resources wholly, and an object
 * of somebody else's, such as a user's Secret, by its name and only while a resource refers to it: nothing here grows
 * with objects that are not ours.
 */
export class Caches {
  readonly #options: CachesOptions;
  readonly #stores = new Map<string, Store>();
  readonly #reflectors: Reflector[] = [];
  readonly #external: ExternalObjectCache;
  /** Resource → what stands in its way. */
  readonly #nameConflicts = new Map<string, readonly ExternalRef[]>();
  readonly #running: Promise<void>[] = [];

  constructor(options: CachesOptions) {
    this.#options = options;
    this.#external = new ExternalObjectCache(options);
    for (const kind of options.kinds) this.#add(kind.type, undefined, { ...indexByNamespace, ...indexByOwner });
    const managedTypes = new Map(
      options.kinds
        .flatMap((kind) => kind.managedResources)
        .filter(({ type }) => type.group !== API_GROUP)
        .map((managed) => [qualifiedResourceName(managed.type), managed.type]),
    );
    for (const type of [...managedTypes.values(), Builtin.Pod]) {
      this.#add(
        type,
        `${Label.managedBy}=${MANAGED_BY}`,
        type === Builtin.Pod ? { ...indexByNamespace, ...indexByOwner } : indexByOwner,
      );
    }
  }

  /** Starts to watch. `onChange` is told of every change with the type it concerns. */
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

  /** What was seen longer than `youngMs` ago is listed again; resolves when that is done. */
  async relistStale(maxAgeMs: number): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.relist(maxAgeMs)));
  }

  /**
   * Everything is listed again, and nothing that is known is believed until then: the cluster went back in time. Resolves
   * when all that had been listed before is.
   */
  async invalidateAndRelist(): Promise<void> {
    await Promise.all(
      [...this.#reflectors, ...this.#external.reflectors].map((reflector) => reflector.invalidateAndRelist()),
    );
  }

  /** Resolves when nothing is watched any more. */
  async waitForStop(): Promise<void> {
    await Promise.all([...this.#running, this.#external.stop()]);
  }

  /** From the label-selected cache; a foreign object from its own watch. */
  get(type: ResourceType, ref: ObjectRef): KubeObject | undefined {
    return this.#store(type)?.get(ref) ?? this.#external.get(type, ref);
  }

  /** Of a foreign object: it was never looked for with success. */
  isUnsynced(type: ResourceType, ref: ObjectRef): boolean {
    return this.#external.isUnsynced(type, ref);
  }

  /** Whether the cluster knows this type of children. */
  isServed(type: ResourceType): boolean {
    return this.#reflectors.some(
      (candidate) => qualifiedResourceName(candidate.type) === qualifiedResourceName(type) && candidate.isServed,
    );
  }

  /** Objects that carry the labels of one resource. */
  listByOwner(type: ResourceType, namespace: string, kind: string, name: string): KubeObject[] {
    return this.#store(type)?.byIndex('owner', `${namespace}/${kind.toLowerCase()}/${name}`) ?? [];
  }

  /** Objects of the same resource and component as this one: the Pods of a Job, for instance. */
  listByComponent(type: ResourceType, object: KubeObject): KubeObject[] {
    const componentOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[Label.component];
    const all = ownerIndexKeys(object).flatMap((owner) => this.#store(type)?.byIndex('owner', owner) ?? []);
    return all.filter((candidate) => componentOf(candidate) === componentOf(object));
  }

  /** All resources of a kind in a namespace. */
  inNamespace(type: ResourceType, namespace: string): KubeObject[] {
    return this.#store(type)?.byIndex('namespace', namespace) ?? [];
  }

  all(type: ResourceType): KubeObject[] {
    return this.#store(type)?.list() ?? [];
  }

  /** The answer to a write of our own, or to a read of this moment. */
  upsert(type: ResourceType, object: KubeObject): void {
    const isManaged =
      object.metadata.labels?.[Label.managedBy] === MANAGED_BY ||
      this.#options.kinds.some((kind) => kind.type === type);
    // What a person adopted has not our labels yet, and is watched by its name.
    const store = isManaged ? this.#store(type) : this.#external.storeOf(type, object.metadata);
    if (store === undefined) return;
    if (store.wasMissedByWatch(object))
      this.#options.onVersionRegression(describeMissedVersion(type, object), { type, ref: refOf(object) });
    store.upsert(object);
  }

  /** An object of somebody else's that has a name which the resource `key` needs: it is watched for it until it is gone. */
  trackNameConflict(key: string, { metadata: { namespace, name }, ...object }: KubeObject): void {
    const type = this.#reflectors.find((candidate) => candidate.type.kind === object.kind)?.type;
    if (type === undefined) return;
    const ref = namespace === undefined ? { name } : { namespace, name };
    this.#nameConflicts.set(key, [...this.#remainingConflicts(key), { type, ref }]);
  }

  /** Those that may still be there. */
  #remainingConflicts(key: string): readonly ExternalRef[] {
    const remaining = (this.#nameConflicts.get(key) ?? []).filter(
      ({ type, ref }) => !this.#external.isKnownMissing(type, ref) && this.#store(type)?.get(ref) === undefined,
    );
    if (remaining.length === 0) this.#nameConflicts.delete(key);
    else this.#nameConflicts.set(key, remaining);
    return remaining;
  }

  /** Looks at exactly these objects and the known strangers for the resource `key`: see `ForeignObjects.lookFor`. */
  setWatches(
    key: string,
    refs: readonly ExternalRef[],
    onChange: (key: string) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    return this.#external.setWatches(key, [...refs, ...this.#remainingConflicts(key)], onChange, signal);
  }

  /** The resource `key` is gone: nothing is looked at for it any more. */
  removeWatches(key: string): void {
    this.#nameConflicts.delete(key);
    this.#external.removeWatches(key);
  }

  #add(type: ResourceType, labelSelector: string | undefined, indexers: Indexers): void {
    const {
      client,
      clock,
      random,
      transform,
      isPossiblyOwned,
      hasValidSignature,
      namespace,
      onError,
      onVersionRegression,
    } = this.#options;
    const trim = transform(type);
    // Anybody can write a label, and whose an object is.
    const unproven = (object: KubeObject): readonly string[] =>
      type === Builtin.Pod || hasValidSignature(object) ? [] : [object.metadata.namespace ?? ''];
    const hasCapacity = (object: KubeObject): boolean =>
      unproven(object).every((namespace) => store.byIndex('unproven', namespace).length < maxUnsignedObjects);
    const transformIfManaged = (object: KubeObject): KubeObject | undefined =>
      isPossiblyOwned(object) ? trim(object) : undefined;
    const store: Store =
      labelSelector === undefined
        ? new Store({ transform: trim, indexers, onHandlerError: onError })
        : new Store({
            transform: transformIfManaged,
            hasCapacity,
            indexers: { ...indexers, unproven },
            onHandlerError: onError,
          });
    this.#stores.set(qualifiedResourceName(type), store);
    const selection = {
      ...(labelSelector === undefined ? {} : { labelSelector }),
      ...(namespace === undefined ? {} : { namespace }),
    };
    this.#reflectors.push(
      new Reflector({ client, clock, random, store, type, ...selection, onError, onVersionRegression }),
    );
  }

  #store(type: ResourceType): Store | undefined {
    return this.#stores.get(qualifiedResourceName(type));
  }
}

export interface CachesOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly kinds: readonly KindDefinition[];
  /** Undefined: all namespaces. */
  readonly namespace: string | undefined;
  readonly transform: (type: ResourceType) => (object: KubeObject) => KubeObject;
  /** Whether an object that bears our label is worth keeping. */
  readonly isPossiblyOwned: (object: KubeObject) => boolean;
  /** Whether it certainly is, by its proof. */
  readonly hasValidSignature: (object: KubeObject) => boolean;
  readonly onError: (error: unknown) => void;
  /** Told that the cluster knows less than it has told before; `about` is the object that proves it, if it is one. */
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
  return `${qualifiedResourceName(type)} ${namespace}/${name} has resourceVersion ${resourceVersion}, but the operator's watch reached a later version without reporting that change`;
}
