import type { DeleteOptions, KubeList } from '../../../kube/client.ts';
import {
  apiVersionOf,
  Builtin,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
  qualifiedResourceName,
} from '../../../kube/object.ts';
import type { Clock, Random } from '../../../kube/clock.ts';
import {
  toApplyConfiguration,
  isEqualIgnoringManagedFieldsTimes,
  ManagedFieldsTracker,
  type FieldManager,
} from '../apply/managed-fields.ts';
import {
  cloneJson,
  deepFreeze,
  isRecord,
  isJsonEqual,
  type JsonObject,
  mergePatch,
  recordAt,
  shareUnchanged,
} from '../json.ts';
import {
  alreadyExistsError,
  badRequestError,
  conflictError,
  internalServerError,
  invalidFieldError,
  invalidPatchError,
  notFoundError,
  resourceNotServedError,
  namespaceTerminatingError,
  DecodeError,
  methodNotAllowedError,
} from '../status-errors.ts';
import { assertCrdSchemasSupported, getCompiledCrdSchema } from '../schema/crd-schema.ts';
import { listObjectsPage, type ListPageOptions } from '../store/pagination.ts';
import { ResourceTypeRegistry, type ServedResourceType } from '../store/registry.ts';
import { ObjectStore, type StoreSnapshot } from '../store/store.ts';
import { admitCreate, admitUpdate } from './admission.ts';
import { withServerDefaults } from './defaults.ts';
import { markForDeletion, canRemoveFromStorage } from './deletion.ts';
import {
  assertHasResourceVersion,
  assertIdentityUnchanged,
  assertTypeMatches,
  assertResourceVersionMatches,
  shouldIncrementGeneration,
  immutableMetadataError,
  isManagedFieldsReset,
  storageKeyFor,
  mergeWritableMetadata,
  objectRefOf,
  uidConflictError,
  withStatus,
} from './identity.ts';
import { validateDecodedCustomResource, decodeRequestObject, type RequestDecodeOptions } from './decode.ts';
import { validateApplyConfigTypes, type ApplySchemaNode } from './apply-type-check.ts';
import { rejectUnsupportedFeatures } from './unsupported.ts';
import { rejectFinalizersAddedDuringDeletion, validateBuiltInObject, validateBuiltInUpdate } from './validation.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

export interface SandboxApiOptions {
  clock: Clock;
  random: Random;
  historyLength?: number;
  /** Set if the objects come from another cluster. A field that the sandbox does not emulate is then no error. */
  isCopy?: boolean;
}

export interface SandboxWriteOptions extends RequestDecodeOptions {
  manager?: string;
  subresource?: 'status' | 'scale' | undefined;
  dryRun?: boolean | undefined;
  /** Whether a server-side apply takes ownership of conflicting fields. Defaults to true. */
  force?: boolean;
}

/** A point-in-time copy of the API server's state. */
export interface ApiServerSnapshot {
  readonly store: StoreSnapshot;
  readonly ownership: ReadonlyMap<string, ManagedFieldsTracker>;
  readonly serial: number;
}

/** The configuration of a server-side apply and the field ownership that results from it. */
interface AppliedConfig {
  readonly config: JsonObject;
  readonly ownership: ManagedFieldsTracker;
}

/**
 * An in-process kube-apiserver. Every method takes effect synchronously and throws only `ApiError`.
 * The operator accesses it through `createSandboxClient`. The simulated controllers call its methods directly.
 */
export class SandboxApi {
  readonly store: ObjectStore;
  readonly registry = new ResourceTypeRegistry();
  /** Hooks that run before an object is created. A hook rejects the object by throwing. */
  readonly admissionHooks = new Set<(type: ResourceType, name: string, labels?: Record<string, string>) => void>();
  readonly #options: SandboxApiOptions;
  readonly #ownership = new Map<string, ManagedFieldsTracker>();
  #serial = 0;

  constructor(options: SandboxApiOptions) {
    this.#options = options;
    // The original can be a sandbox too, so a copy must generate other UIDs and names.
    if (options.isCopy) this.#serial = 100_000_000;
    this.store = new ObjectStore(options.historyLength);
    this.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'default' } });
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  get random(): Random {
    return this.#options.random;
  }

  /** Discards the event history. Watches and paginated lists from older resource versions then fail with `Expired`. */
  compact(): void {
    this.store.compact();
  }

  /** Returns a copy of the current state, for use with `restore`. */
  snapshot(): ApiServerSnapshot {
    const ownership = new Map([...this.#ownership].map(([uid, entry]) => [uid, entry.copy()]));
    return { store: this.store.snapshot(), ownership, serial: this.#serial };
  }

  /**
   * Simulates an etcd restore to a snapshot. Resource versions continue from the snapshot's version, open watches
   * close, and the controllers reconcile every object. A watch from a later version stays silent until the server
   * catches up. Containers keep running.
   */
  restore({ store, ownership, serial }: ApiServerSnapshot): void {
    this.#serial = Math.max(this.#serial, serial);
    for (const { definition } of this.registry.all())
      if (definition !== undefined) this.registry.unregister(definition);
    for (const { object } of store.objects)
      if (object.kind === 'CustomResourceDefinition') this.registry.register(object);
    this.#ownership.clear();
    for (const [uid, entry] of ownership) this.#ownership.set(uid, entry.copy());
    this.store.restoreSnapshot(store);
    this.store.replayAllObjects();
  }

  /** Stores an object from another cluster without validation. It keeps its UID, status and field managers. */
  import(type: ResourceType, object: KubeObject): KubeObject {
    const served = this.registry.find(type);
    const { managedFields } = object.metadata;
    if (managedFields !== undefined) {
      const ownership = new ManagedFieldsTracker(served.topology);
      ownership.setEntries(managedFields);
      this.#setOwnership(object, ownership);
    }
    return this.store.put(served.type, object);
  }

  /** Creates a well-formed built-in object. It skips the type check and the field managers, which cost the most time. */
  insert(type: ResourceType, input: KubeObject): KubeObject {
    const metadata = this.#newObjectMetadata(this.registry.find(type), input, true);
    const admitted = admitCreate(this.store, type, copyRequestObject({ ...input, metadata }), () => ++this.#serial);
    validateBuiltInObject(type, admitted);
    return this.store.put(type, admitted);
  }

  get(type: ResourceType, ref: ObjectRef): KubeObject {
    const object = this.find(type, ref);
    if (object === undefined) throw notFoundError(qualifiedResourceName(type), ref.name);
    return object;
  }

  find(type: ResourceType, ref: ObjectRef): KubeObject | undefined {
    const { type: served } = this.registry.find(type);
    return this.store.get(served, storageKeyFor(served, ref));
  }

  list(type: ResourceType, options: ListPageOptions = {}): KubeList {
    return listObjectsPage(this.store, this.registry.find(type).type, options);
  }

  create(type: ResourceType, input: KubeObject, write: SandboxWriteOptions = {}): KubeObject {
    return this.#create(this.registry.find(type), copyRequestObject(input), write);
  }

  /**
   * Updates an existing object with the result of `change`. Nothing is written if the result equals the live object.
   */
  update(
    type: ResourceType,
    ref: ObjectRef,
    change: (live: KubeObject) => KubeObject,
    write: SandboxWriteOptions = {},
  ): KubeObject {
    const served = this.registry.find(type);
    const live = this.get(type, ref);
    return this.#update(served, live, change(live), write);
  }

  setStatus(type: ResourceType, ref: ObjectRef, status: object): void {
    this.update(type, ref, (live) => ({ ...live, status }), { subresource: 'status' });
  }

  replace(type: ResourceType, input: KubeObject, write: SandboxWriteOptions = {}): KubeObject {
    const served = this.registry.find(type);
    assertTypeMatches(type, input);
    const live = this.find(type, objectRefOf(type, input));
    if (live === undefined) {
      if (served.isCreatedByPut && input.metadata.uid === undefined) return this.create(type, input, write);
      throw notFoundError(qualifiedResourceName(type), input.metadata.name);
    }
    const { uid, resourceVersion } = input.metadata;
    if (uid !== undefined && uid !== live.metadata.uid) throw uidConflictError(type, live, uid);
    assertHasResourceVersion(served, input);
    assertResourceVersionMatches(type, live, resourceVersion);
    return this.#update(served, live, copyRequestObject(input), write);
  }

  mergePatch(type: ResourceType, ref: ObjectRef, patch: object, write: SandboxWriteOptions = {}): KubeObject {
    return this.patch(type, ref, (live) => mergePatch(live, cloneJson(patch)), write);
  }

  /**
   * Applies a patch of any type. `change` computes the patched object from the live object and may share subtrees with
   * it.
   */
  patch(
    type: ResourceType,
    ref: ObjectRef,
    change: (live: KubeObject) => unknown,
    write: SandboxWriteOptions = {},
  ): KubeObject {
    const live = this.get(type, ref);
    const patched = change(live) as KubeObject;
    try {
      if (!isRecord(patched) || !isRecord(patched.metadata))
        throw badRequestError('a patch may not remove the metadata');
      assertIdentityUnchanged(type, live, patched);
      return this.#update(this.registry.find(type), live, patched, write);
    } catch (error) {
      throw error instanceof DecodeError ? invalidPatchError(patched, error) : error;
    }
  }

  /** Performs a server-side apply. Pass `ref` if `input` may omit its namespace. */
  apply(
    type: ResourceType,
    input: KubeObject,
    write: SandboxWriteOptions = {},
    ref: ObjectRef = objectRefOf(type, input),
  ): KubeObject {
    const served = this.registry.find(type);
    assertTypeMatches(type, input);
    const live = this.find(type, ref);
    validateApplyConfigTypes(type, input, served.topology, structuralSchemaOf(served));
    const writer = writerOf(type, write, 'Apply');
    const config = toApplyConfiguration(copyRequestObject(input), served.hasStatus, writer.subresource);
    const { uid, resourceVersion } = input.metadata;
    if (live === undefined) {
      if (writer.subresource !== undefined) throw notFoundError(qualifiedResourceName(type), ref.name);
      if (uid !== undefined) {
        const detail = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`;
        throw conflictError(qualifiedResourceName(type), ref.name, detail);
      }
      const metadata = { ...recordAt(config, 'metadata'), ...ref };
      const newObject = { apiVersion: input.apiVersion, kind: input.kind, ...config, metadata };
      return this.#create(served, newObject, write, config);
    }
    assertResourceVersionMatches(type, live, resourceVersion);
    if (uid !== undefined && uid !== live.metadata.uid) throw immutableMetadataError(type, live, 'uid', uid);
    const ownership = this.#getOwnership(served, live).copy();
    ownership.initializeForFirstApply(writer.apiVersion, served.emptyObject, live, toKubernetesTime(this.clock.now()));
    const merged = ownership.merge(live, config, writer, write.force !== false);
    return this.#update(served, live, merged, write, { config, ownership });
  }

  delete(type: ResourceType, ref: ObjectRef, options: DeleteOptions & { graceSeconds?: number } = {}): void {
    const served = this.registry.find(type);
    const live = this.get(type, ref);
    const marked = markForDeletion(served.type, live, options, this.clock.now());
    if (marked === undefined) this.#remove(served, live);
    else if (!isJsonEqual(live, marked)) this.store.put(served.type, shareUnchanged(live, marked));
  }

  /** Returns a UID that sorts after all earlier ones. */
  generateUid(): string {
    return `00000000-0000-4000-8000-${(++this.#serial).toString(16).padStart(12, '0')}`;
  }

  /** Returns a unique five-character suffix for `metadata.generateName`. */
  generateNameSuffix(): string {
    let rest = (++this.#serial * 9_973_397) % NAME_SUFFIX_ALPHABET.length ** 5;
    let text = '';
    for (let i = 0; i < 5; i++) {
      text += NAME_SUFFIX_ALPHABET.charAt(rest % NAME_SUFFIX_ALPHABET.length);
      rest = Math.floor(rest / NAME_SUFFIX_ALPHABET.length);
    }
    return text;
  }

  /** Creates an object. `config` is the applied configuration if the request is a server-side apply. */
  #create(served: ServedResourceType, input: KubeObject, write: SandboxWriteOptions, config?: JsonObject): KubeObject {
    const { type } = served;
    assertTypeMatches(type, input);
    const object = decodeRequestObject(served, input, undefined, write);
    object.metadata = this.#newObjectMetadata(served, object, config !== undefined);
    const { name } = object.metadata;
    if (served.hasStatus) delete object['status'];
    const defaulted = served.custom
      ? validateDecodedCustomResource(served, object, undefined, undefined, write)
      : withServerDefaults(type, object);
    const admitted = served.custom ? defaulted : admitCreate(this.store, type, defaulted, () => ++this.#serial);
    if (!served.custom) {
      validateBuiltInObject(type, admitted);
      this.#rejectUnsupported(type, admitted);
    }
    const existing = this.store.get(type, storageKeyFor(type, object.metadata));
    if (existing !== undefined) {
      throw alreadyExistsError(qualifiedResourceName(type), name, existing.metadata.deletionTimestamp !== undefined);
    }
    const ownership = new ManagedFieldsTracker(served.topology);
    const writer = writerOf(type, write, config === undefined ? 'Update' : 'Apply');
    const time = toKubernetesTime(this.clock.now());
    // Leave the server's default status out of the owned fields, because no field manager owns it.
    const ownedFields = served.hasStatus ? withStatus(defaulted, served.emptyObject['status']) : defaulted;
    if (config !== undefined) ownership.recordApply(writer, config, served.emptyObject, ownedFields, time);
    else if (this.#tracksUpdate(type, write)) ownership.recordUpdate(writer, served.emptyObject, ownedFields, time);
    const next = withManagedFields(admitted, ownership);
    if (write.dryRun === true) return deepFreeze(next);
    const stored = this.store.put(type, next);
    this.#setOwnership(stored, ownership);
    if (type.kind === 'CustomResourceDefinition') this.registry.register(stored);
    return stored;
  }

  /** Validates the name and namespace of a new object. Returns its metadata, including the server-generated fields. */
  #newObjectMetadata(served: ServedResourceType, object: KubeObject, isApply: boolean): KubeObject['metadata'] {
    const { type } = served;
    const { generateName, ...meta } = object.metadata as KubeObject['metadata'] & { generateName?: string };
    const isNamed = Boolean(meta.name) || !generateName;
    const name = isNamed ? meta.name : generateName + this.generateNameSuffix();
    this.#checkNamespace(type, name, meta.namespace);
    // Reject the creation of a custom resource whose CRD is being deleted. A server-side apply is exempt, because the
    // real API server checks only the `create` verb.
    if (served.custom && !isApply && this.#isCrdTerminating(type))
      throw methodNotAllowedError('create not allowed while custom resource definition is terminating');
    if (meta.resourceVersion && !isApply) {
      throw internalServerError('resourceVersion should not be set on objects to be created');
    }
    if (!name) throw invalidFieldError(type, '', 'metadata.name', 'Required value: name or generateName is required');
    for (const hook of this.admissionHooks) hook(type, name, meta.labels);
    const { deletionTimestamp, deletionGracePeriodSeconds, managedFields, generation, resourceVersion, ...rest } = meta;
    return {
      ...rest,
      name,
      ...(generateName === undefined ? {} : { generateName }),
      uid: this.generateUid(),
      creationTimestamp: toKubernetesTime(this.clock.now()),
      ...(served.hasGeneration ? { generation: 1 } : {}),
    };
  }

  #update(
    served: ServedResourceType,
    live: KubeObject,
    candidate: KubeObject,
    write: SandboxWriteOptions,
    applied?: AppliedConfig,
  ): KubeObject {
    const { type } = served;
    const status = write.subresource === 'status' ? write.subresource : undefined;
    if (status !== undefined && !served.hasStatus) throw resourceNotServedError();
    if (candidate === live && applied === undefined) return live;
    let next = shareUnchanged(
      live,
      decodeRequestObject(served, candidate, live, { ...write, isApplied: applied !== undefined }),
    );
    next = { ...next, apiVersion: live.apiVersion, kind: live.kind, metadata: mergeWritableMetadata(live, next) };
    next = shareUnchanged(live, prepareUpdate(served, live, next, status, write));
    if (next !== live && status === undefined) this.#validateChange(served, live, next);
    const ownership = applied?.ownership ?? this.#ownershipBeforeUpdate(served, live, candidate, write);
    const writer = writerOf(type, write, applied === undefined ? 'Update' : 'Apply');
    const time = toKubernetesTime(this.clock.now());
    if (applied !== undefined) ownership.recordApply(writer, applied.config, live, next, time, candidate !== live);
    else if (!ownership.isEmpty && this.#tracksUpdate(type, write)) ownership.recordUpdate(writer, live, next, time);
    if (status === undefined) next = withNextGeneration(served, live, next);
    next = withManagedFields(next, ownership);
    if (next === live || (applied !== undefined && isEqualIgnoringManagedFieldsTimes(live, next))) return live;
    return this.#commitUpdate(served, live, next, ownership, write);
  }

  /** Stores an updated object, or removes it if the update completes its deletion. */
  #commitUpdate(
    served: ServedResourceType,
    live: KubeObject,
    next: KubeObject,
    ownership: ManagedFieldsTracker,
    { dryRun }: SandboxWriteOptions,
  ): KubeObject {
    if (dryRun === true) return deepFreeze(next);
    this.#setOwnership(live, ownership);
    if (canRemoveFromStorage(next)) {
      // The DELETED watch event carries the object as it was before this update.
      this.#remove(served, live);
      return deepFreeze(next);
    }
    const stored = this.store.put(served.type, next);
    if (served.type.kind === 'CustomResourceDefinition') this.registry.register(stored);
    return stored;
  }

  #validateChange({ type, custom }: ServedResourceType, live: KubeObject, next: KubeObject): void {
    rejectFinalizersAddedDuringDeletion(type, live, next);
    if (custom) return;
    validateBuiltInUpdate(type, live, next, (name) => this.store.get(Builtin.StorageClass, `/${name}`));
    validateBuiltInObject(type, next, live);
    this.#rejectUnsupported(type, next);
  }

  /** A copy of a cluster skips these checks, so it compiles the schema of a CRD only on first use. */
  #rejectUnsupported(type: ResourceType, object: KubeObject): void {
    if (this.#options.isCopy) return;
    rejectUnsupportedFeatures(type, object);
    if (type.kind === 'CustomResourceDefinition') assertCrdSchemasSupported(object);
  }

  #checkNamespace(type: ResourceType, name: string, namespace: string | undefined): void {
    if (!type.namespaced) {
      if (namespace !== undefined) throw badRequestError(`${type.kind} is not namespaced`);
      return;
    }
    if (!namespace) throw badRequestError(`an empty namespace may not be set when a ${type.kind} is created`);
    const namespaceObject = this.store.get(Builtin.Namespace, `/${namespace}`);
    if (namespaceObject === undefined) throw notFoundError('namespaces', namespace);
    if (namespaceObject.metadata.deletionTimestamp !== undefined)
      throw namespaceTerminatingError(qualifiedResourceName(type), name, namespace);
  }

  /** Returns true if the CRD of `type` is being deleted. */
  #isCrdTerminating(type: ResourceType): boolean {
    const definition = this.store.get(Builtin.CustomResourceDefinition, `/${qualifiedResourceName(type)}`);
    return definition?.metadata.deletionTimestamp !== undefined;
  }

  #remove({ type }: ServedResourceType, object: KubeObject): void {
    this.store.remove(type, object);
    this.#ownership.delete(object.metadata.uid ?? '');
    if (type.kind === 'CustomResourceDefinition') this.registry.unregister(object);
  }

  #getOwnership(served: ServedResourceType, object: KubeObject): ManagedFieldsTracker {
    return this.#ownership.get(object.metadata.uid ?? '') ?? new ManagedFieldsTracker(served.topology);
  }

  #setOwnership({ metadata: { uid = '' } }: KubeObject, ownership: ManagedFieldsTracker): void {
    if (ownership.isEmpty) this.#ownership.delete(uid);
    else this.#ownership.set(uid, ownership);
  }

  /** A copy of a cluster records no owner for the fields that only the simulated controllers write. */
  #tracksUpdate(type: ResourceType, { manager, subresource }: SandboxWriteOptions): boolean {
    const isDerived = subresource === 'status' || ['Pod', 'ReplicaSet', 'Event'].includes(type.kind);
    return !(this.#options.isCopy === true && manager === undefined && isDerived);
  }

  /**
   * Returns the field ownership (`managedFields`) at the start of an update. A request can override it by sending
   * different `managedFields`. The default is the stored ownership, which is copied for a dry run.
   */
  #ownershipBeforeUpdate(
    served: ServedResourceType,
    live: KubeObject,
    candidate: KubeObject,
    write: SandboxWriteOptions,
  ): ManagedFieldsTracker {
    const current = this.#getOwnership(served, live);
    const { managedFields } = candidate.metadata;
    const hasNewManagedFields =
      Array.isArray(managedFields) && !isJsonEqual(live.metadata.managedFields, managedFields);
    if (!hasNewManagedFields) return write.dryRun === true ? current.copy() : current;
    const supplied = new ManagedFieldsTracker(served.topology);
    if (!isManagedFieldsReset(managedFields)) supplied.setEntries(managedFields);
    return supplied;
  }
}

const NAME_SUFFIX_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';

/** Copies an object, so that its sender cannot change the stored one. A frozen part needs no copy. */
function copyRequestObject(input: KubeObject): KubeObject {
  return cloneJson({ ...input }, true);
}

function writerOf(
  type: ResourceType,
  { manager = 'sandbox', subresource }: SandboxWriteOptions,
  operation: FieldManager['operation'],
): FieldManager {
  const apiVersion = apiVersionOf(type);
  return { manager, operation, apiVersion, ...(subresource === undefined ? {} : { subresource }) };
}

/** Returns the schema for type-checking a server-side apply. Some built-in kinds have none. */
function structuralSchemaOf({ definition, type, shape }: ServedResourceType): ApplySchemaNode | undefined {
  return definition === undefined ? shape : getCompiledCrdSchema(definition, type.version).root;
}

function withNextGeneration(served: ServedResourceType, live: KubeObject, next: KubeObject): KubeObject {
  if (!served.hasGeneration || !shouldIncrementGeneration(served, live, next)) return next;
  return { ...next, metadata: { ...next.metadata, generation: (live.metadata.generation ?? 0) + 1 } };
}

function withManagedFields(object: KubeObject, { entries }: ManagedFieldsTracker): KubeObject {
  const { managedFields, ...rest } = object.metadata;
  if (entries.length === 0) return managedFields === undefined ? object : { ...object, metadata: rest };
  if (managedFields === entries || isJsonEqual(managedFields, entries)) return object;
  return { ...object, metadata: { ...rest, managedFields: entries as object[] } };
}

/**
 * Runs validation and admission for an update. A write to the status subresource changes only the status, and any other
 * write leaves the status unchanged.
 */
function prepareUpdate(
  served: ServedResourceType,
  live: KubeObject,
  next: KubeObject,
  subresource: 'status' | undefined,
  write: SandboxWriteOptions,
): KubeObject {
  if (served.custom) return validateDecodedCustomResource(served, shareUnchanged(live, next), live, subresource, write);
  if (subresource !== undefined) return withStatus(live, next['status']);
  return admitUpdate(served.type, live, served.hasStatus ? withStatus(next, live['status']) : next);
}
