import type { KubeClient } from '../../kube/client.ts';
import { Builtin, refOf, resourceName, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import type { Clock, Random } from '../../kube/ports.ts';
import { Label, MANAGED_BY } from '../../machines/engine/annotations.ts';
import type { Foreign } from '../../machines/engine/child.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { GROUP } from '../../machines/engine/resource.ts';
import { ForeignObjects } from './foreign.ts';
import { Reflector } from './reflector.ts';
import type { Undone } from './rewind.ts';
import { Store, type Change } from './store.ts';

/**
 * The maximum number of unsigned objects cached per type and namespace. They may belong to the operator if its key was lost.
 * Further objects are read by name, like unowned objects.
 */
const mostUnproven = 500;

/**
 * Everything the operator knows of the cluster. Our children are watched by label, our resources wholly, and an object
 * of somebody else's, such as a user's Secret, by its name and only while a resource refers to it: nothing here grows
 * with objects that are not ours.
 */
export class Caches {
  readonly #options: CachesOptions;
  readonly #stores = new Map<string, Store>();
  readonly #reflectors: Reflector[] = [];
  readonly #foreign: ForeignObjects;
  /** Resource → what stands in its way. */
  readonly #strangers = new Map<string, readonly Foreign[]>();
  readonly #running: Promise<void>[] = [];

  constructor(options: CachesOptions) {
    this.#options = options;
    this.#foreign = new ForeignObjects(options);
    for (const kind of options.kinds) this.#add(kind.type, undefined, { ...indexByNamespace, ...indexByOwner });
    const children = new Map(
      options.kinds
        .flatMap((kind) => kind.children)
        .filter(({ type }) => type.group !== GROUP)
        .map((child) => [resourceName(child.type), child.type]),
    );
    for (const type of [...children.values(), Builtin.Pod]) {
      this.#add(
        type,
        `${Label.managedBy}=${MANAGED_BY}`,
        type === Builtin.Pod ? { ...indexByNamespace, ...indexByOwner } : indexByOwner,
      );
    }
  }

  /** Starts to watch. `onChange` is told of every change with the type it concerns. */
  start(signal: AbortSignal, onChange: (type: ResourceType, change: Change) => void): void {
    for (const reflector of this.#reflectors) {
      this.#store(reflector.type)?.onChange((change) => onChange(reflector.type, change));
      this.#running.push(reflector.start(signal));
    }
    signal.addEventListener('abort', () => void this.#foreign.stop(), { once: true });
  }

  get reflectors(): readonly Reflector[] {
    return this.#reflectors;
  }

  async synced(): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.synced));
  }

  /** What was seen longer than `youngMs` ago is listed again; resolves when that is done. */
  async relisted(youngMs: number): Promise<void> {
    await Promise.all(this.#reflectors.map((reflector) => reflector.relist(youngMs)));
  }

  /**
   * Everything is listed again, and nothing that is known is believed until then: the cluster went back in time. Resolves
   * when all that had been listed before is.
   */
  async doubt(): Promise<void> {
    await Promise.all([...this.#reflectors, ...this.#foreign.reflectors].map((reflector) => reflector.doubt()));
  }

  /** Resolves when nothing is watched any more. */
  async stopped(): Promise<void> {
    await Promise.all([...this.#running, this.#foreign.stop()]);
  }

  /** From the label-selected cache; a foreign object from its own watch. */
  get(type: ResourceType, ref: ObjectRef): KubeObject | undefined {
    return this.#store(type)?.get(ref) ?? this.#foreign.get(type, ref);
  }

  /** Of a foreign object: it was never looked for with success. */
  isUnread(type: ResourceType, ref: ObjectRef): boolean {
    return this.#foreign.isUnread(type, ref);
  }

  /** Whether the cluster knows this type of children. */
  isServed(type: ResourceType): boolean {
    return this.#reflectors.some((one) => resourceName(one.type) === resourceName(type) && one.isServed);
  }

  /** Objects that carry the labels of one resource. */
  ofOwner(type: ResourceType, namespace: string, kind: string, name: string): KubeObject[] {
    return this.#store(type)?.byIndex('owner', `${namespace}/${kind.toLowerCase()}/${name}`) ?? [];
  }

  /** Objects of the same resource and component as this one: the Pods of a Job, for instance. */
  beside(type: ResourceType, object: KubeObject): KubeObject[] {
    const componentOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[Label.component];
    const all = ownersOf(object).flatMap((owner) => this.#store(type)?.byIndex('owner', owner) ?? []);
    return all.filter((one) => componentOf(one) === componentOf(object));
  }

  /** All resources of a kind in a namespace. */
  inNamespace(type: ResourceType, namespace: string): KubeObject[] {
    return this.#store(type)?.byIndex('namespace', namespace) ?? [];
  }

  all(type: ResourceType): KubeObject[] {
    return this.#store(type)?.list() ?? [];
  }

  /** The answer to a write of our own, or to a read of this moment. */
  remember(type: ResourceType, object: KubeObject): void {
    const ours =
      object.metadata.labels?.[Label.managedBy] === MANAGED_BY ||
      this.#options.kinds.some((kind) => kind.type === type);
    // What a person adopted has not our labels yet, and is watched by its name.
    const store = ours ? this.#store(type) : this.#foreign.storeOf(type, object.metadata);
    if (store === undefined) return;
    if (store.isUnheardOf(object)) this.#options.onWentBack(unheardOf(type, object), { type, ref: refOf(object) });
    store.remember(object);
  }

  /** An object of somebody else's that has a name which the resource `key` needs: it is watched for it until it is gone. */
  noteStranger(key: string, { metadata: { namespace, name }, ...object }: KubeObject): void {
    const type = this.#reflectors.find((one) => one.type.kind === object.kind)?.type;
    if (type === undefined) return;
    const ref = namespace === undefined ? { name } : { namespace, name };
    this.#strangers.set(key, [...this.#strangersOf(key), { type, ref }]);
  }

  /** Those that may still be there. */
  #strangersOf(key: string): readonly Foreign[] {
    const left = (this.#strangers.get(key) ?? []).filter(
      ({ type, ref }) => !this.#foreign.isGone(type, ref) && this.#store(type)?.get(ref) === undefined,
    );
    if (left.length === 0) this.#strangers.delete(key);
    else this.#strangers.set(key, left);
    return left;
  }

  /** Looks at exactly these objects and the known strangers for the resource `key`: see `ForeignObjects.lookFor`. */
  watchFor(
    key: string,
    own: readonly Foreign[],
    onChange: (key: string) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    return this.#foreign.lookFor(key, [...own, ...this.#strangersOf(key)], onChange, signal);
  }

  /** The resource `key` is gone: nothing is looked at for it any more. */
  forget(key: string): void {
    this.#strangers.delete(key);
    this.#foreign.forget(key);
  }

  #add(type: ResourceType, labelSelector: string | undefined, indexers: Indexers): void {
    const { client, clock, random, transform, mayBeOurs, isProven, namespace, onError, onWentBack } = this.#options;
    const slim = transform(type);
    // Anybody can write a label, and whose an object is.
    const unproven = (object: KubeObject): readonly string[] =>
      type === Builtin.Pod || isProven(object) ? [] : [object.metadata.namespace ?? ''];
    const hasRoom = (object: KubeObject): boolean =>
      unproven(object).every((of) => store.byIndex('unproven', of).length < mostUnproven);
    const ours = (object: KubeObject): KubeObject | undefined => (mayBeOurs(object) ? slim(object) : undefined);
    const store: Store =
      labelSelector === undefined
        ? new Store({ transform: slim, indexers, onHandlerError: onError })
        : new Store({ transform: ours, hasRoom, indexers: { ...indexers, unproven }, onHandlerError: onError });
    this.#stores.set(resourceName(type), store);
    const selection = {
      ...(labelSelector === undefined ? {} : { labelSelector }),
      ...(namespace === undefined ? {} : { namespace }),
    };
    this.#reflectors.push(new Reflector({ client, clock, random, store, type, ...selection, onError, onWentBack }));
  }

  #store(type: ResourceType): Store | undefined {
    return this.#stores.get(resourceName(type));
  }
}

export interface CachesOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly kinds: readonly Kind[];
  /** Undefined: all namespaces. */
  readonly namespace: string | undefined;
  readonly transform: (type: ResourceType) => (object: KubeObject) => KubeObject;
  /** Whether an object that bears our label is worth keeping. */
  readonly mayBeOurs: (object: KubeObject) => boolean;
  /** Whether it certainly is, by its proof. */
  readonly isProven: (object: KubeObject) => boolean;
  readonly onError: (error: unknown) => void;
  /** Told that the cluster knows less than it has told before; `about` is the object that proves it, if it is one. */
  readonly onWentBack: (why: string, about?: Undone) => void;
}

type Indexers = Record<string, (object: KubeObject) => readonly string[]>;

const indexByNamespace: Indexers = { namespace: (object) => [object.metadata.namespace ?? ''] };

const indexByOwner: Indexers = { owner: ownersOf };

function ownersOf({ metadata: { namespace, labels } }: KubeObject): string[] {
  const kind = labels?.[Label.name];
  const name = labels?.[Label.instance];
  return kind === undefined || name === undefined ? [] : [`${namespace}/${kind}/${name}`];
}

function unheardOf(type: ResourceType, { metadata: { namespace, name, resourceVersion } }: KubeObject): string {
  return `${resourceName(type)} ${namespace}/${name} has resourceVersion ${resourceVersion}, but the operator's watch reached a later version without reporting that change`;
}
