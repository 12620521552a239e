import type { KubeObject } from '../../../kube/object.ts';
import { deepFreeze, isJsonEqual, type JsonObject, recordAt, setOwnProperty } from '../json.ts';
import { StatusError } from '../status-errors.ts';
import { diffFields } from './compare.ts';
import {
  addFieldSet,
  type FieldSet,
  collectAppliedFields,
  emptyFieldSet,
  toFieldsV1,
  isEmptyFieldSet,
  areFieldSetsEqual,
  parseFieldsV1,
  findSharedFieldPaths,
  subtractFieldSet,
} from './field-set.ts';
import { mergeAppliedConfig } from './merge.ts';
import { pruneReleasedFields } from './prune.ts';
import type { MergeTopology } from './topology.ts';

/**
 * Identifies the author of a write. Create, replace and patch use the operation 'Update', and server-side apply uses
 * 'Apply'. Writes to a subresource are tracked separately.
 */
export interface FieldManager {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly subresource?: 'status' | 'scale';
  readonly apiVersion: string;
}

/** One entry of `metadata.managedFields`. */
interface ManagedFieldsEntry {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly apiVersion: string;
  readonly time?: string;
  readonly fieldsType: 'FieldsV1';
  readonly fieldsV1: JsonObject;
  readonly subresource?: 'status' | 'scale';
}

interface FieldOwner {
  readonly writer: FieldManager;
  /** Immutable, so that copies of a tracker can share it. */
  fields: FieldSet;
  /** When this field manager last changed the object. Undefined if it has only applied values that were already set. */
  readonly time: string | undefined;
  /** Cached serialized entry. Undefined if the fields have changed since it was built. */
  entry: ManagedFieldsEntry | undefined;
}

/** Tracks which field manager owns which fields of one object. */
export class ManagedFieldsTracker {
  readonly #topology: MergeTopology;
  readonly #owners = new Map<string, FieldOwner>();
  #entries: readonly ManagedFieldsEntry[] | undefined;

  constructor(topology: MergeTopology) {
    this.#topology = topology;
  }

  /** The value of `metadata.managedFields`. Returns the same array until the ownership changes. */
  get entries(): readonly ManagedFieldsEntry[] {
    this.#entries ??= deepFreeze(
      [...this.#owners.values()].map((owner) => (owner.entry ??= toManagedFieldsEntry(owner))).sort(compareEntries),
    );
    return this.#entries;
  }

  /**
   * True if no field manager owns any field of the object. In that case, updates record no ownership until the next
   * server-side apply.
   */
  get isEmpty(): boolean {
    return this.#owners.size === 0;
  }

  copy(): ManagedFieldsTracker {
    const copy = new ManagedFieldsTracker(this.#topology);
    for (const [key, owner] of this.#owners) copy.#owners.set(key, { ...owner });
    return copy;
  }

  /** Replaces the ownership with the `metadata.managedFields` that a client sent. */
  setEntries(entries: readonly unknown[]): void {
    this.#owners.clear();
    this.#entries = undefined;
    for (const entry of entries as Partial<ManagedFieldsEntry>[]) {
      const { manager, operation, apiVersion, subresource, time, fieldsV1: serialized } = entry;
      if (manager === undefined || operation === undefined || apiVersion === undefined) continue;
      const writer = { manager, operation, apiVersion, ...(subresource === undefined ? {} : { subresource }) };
      const fields = parseFieldsV1(serialized ?? {});
      this.#owners.set(managerKey(writer), { writer, fields, time, entry: undefined });
    }
  }

  /**
   * Assigns all existing fields to the `before-first-apply` manager if the object has no managers yet. This runs on the
   * first server-side apply.
   */
  initializeForFirstApply(apiVersion: string, blank: JsonObject, live: JsonObject, time: string): void {
    if (this.isEmpty) this.recordUpdate({ ...BEFORE_FIRST_APPLY_MANAGER, apiVersion }, blank, live, time);
  }

  /**
   * Records the field ownership after a create, replace or patch. For a create, `before` is the API server's empty
   * object of that type.
   */
  recordUpdate(writer: FieldManager, before: JsonObject, after: JsonObject, time: string): void {
    const { changed, removed } = diffFields(ownableFields(before), ownableFields(after), this.#topology);
    if (isEmptyFieldSet(changed) && isEmptyFieldSet(removed)) return;
    const key = managerKey(writer);
    for (const [other, owner] of this.#owners) {
      const kept = subtractFieldSet(owner.fields, removed);
      this.#reduceOwner(other, owner, other === key ? kept : subtractFieldSet(kept, changed));
    }
    if (isEmptyFieldSet(changed)) return;
    const previous = this.#owners.get(key);
    const owner = {
      writer,
      fields: previous ? addFieldSet(previous.fields, changed) : changed,
      time,
      entry: undefined,
    };
    this.#setOwner(key, owner);
  }

  /**
   * Returns `live` with `config` applied. The ownership does not change until the caller stores the result and calls
   * `recordApply`.
   * @throws A `Conflict` error if the apply changes a field that another manager owns and `force` is false.
   */
  merge(live: JsonObject, config: JsonObject, writer: FieldManager, force: boolean): KubeObject {
    const key = managerKey(writer);
    const appliedFields = collectAppliedFields(config, this.#topology);
    const merged = mergeAppliedConfig(live, config, this.#topology);
    const previousFields = this.#owners.get(key)?.fields;
    const others = [...this.#owners].flatMap(([other, { fields }]) => (other === key ? [] : [fields]));
    const pruned =
      previousFields === undefined
        ? merged
        : pruneReleasedFields(merged, this.#topology, previousFields, [...others, appliedFields, SYSTEM_FIELDS]);
    if (!force) this.#throwOnConflicts(key, live, pruned as JsonObject);
    return pruned as KubeObject;
  }

  /**
   * Records the field ownership after a server-side apply. `writer` now owns the fields in `config`. Other managers
   * lose the fields that the apply changed or removed. `isChange` is true if the merge changed anything, including null
   * or empty values that storage drops.
   */
  recordApply(
    writer: FieldManager,
    config: JsonObject,
    before: JsonObject,
    after: JsonObject,
    time: string,
    isChange = true,
  ): void {
    const key = managerKey(writer);
    // Nothing reads the difference of a new object.
    const { changed, removed } =
      isChange && this.isEmpty
        ? { changed: emptyFieldSet(), removed: emptyFieldSet() }
        : diffFields(ownableFields(before), ownableFields(after), this.#topology);
    for (const [other, owner] of this.#owners)
      if (other !== key)
        this.#reduceOwner(other, owner, subtractFieldSet(subtractFieldSet(owner.fields, removed), changed));
    const fields = collectAppliedFields(config, this.#topology);
    const previousOwner = this.#owners.get(key);
    const isNew = previousOwner === undefined || !areFieldSetsEqual(previousOwner.fields, fields);
    const hasChanged = isChange || !isEmptyFieldSet(changed) || !isEmptyFieldSet(removed);
    if (!isNew && !hasChanged) return;
    fields.owned = false;
    if (isEmptyFieldSet(fields)) this.#owners.delete(key);
    else {
      const shared = shareAppliedFields(this.#topology, fields);
      this.#setOwner(key, { writer, fields: shared, time: hasChanged ? time : previousOwner?.time, entry: undefined });
    }
    this.#entries = undefined;
  }

  #setOwner(key: string, owner: FieldOwner): void {
    this.#owners.set(key, owner);
    this.#entries = undefined;
  }

  #reduceOwner(key: string, owner: FieldOwner, fields: FieldSet): void {
    if (fields === owner.fields) return;
    owner.fields = fields;
    owner.entry = undefined;
    this.#entries = undefined;
    if (isEmptyFieldSet(owner.fields)) this.#owners.delete(key);
  }

  #throwOnConflicts(key: string, live: JsonObject, next: JsonObject): void {
    const { changed } = diffFields(ownableFields(live), ownableFields(next), this.#topology);
    const conflicts = [...this.#owners]
      .filter(([other]) => other !== key)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([, { fields, writer }]) =>
        findSharedFieldPaths(fields, changed).map((field) => ({
          owner: describeManager(writer),
          field,
        })),
      );
    if (conflicts.length === 0) return;
    const causes = conflicts.map(({ owner, field }) => ({
      reason: 'FieldManagerConflict',
      message: `conflict with ${owner}`,
      field,
    }));
    throw new StatusError('Conflict', conflictMessage(conflicts), 409, { causes });
  }
}

/**
 * Returns true if two objects differ only in their `managedFields` timestamps. In that case the API server keeps the
 * old timestamps and skips the write.
 */
export function isEqualIgnoringManagedFieldsTimes(live: KubeObject, next: KubeObject): boolean {
  const withoutTimes = ({ metadata, ...rest }: KubeObject): object => ({
    ...rest,
    metadata: {
      ...metadata,
      managedFields: metadata.managedFields?.map((entry) => ({ ...(entry as object), time: '' })),
    },
  });
  return isJsonEqual(withoutTimes(live), withoutTimes(next));
}

/**
 * Returns the part of an object that a server-side apply can own. Identity fields are removed. If the type has a status
 * subresource, only applies to that subresource include the status.
 */
export function toApplyConfiguration(
  object: KubeObject,
  hasStatus: boolean,
  subresource: 'status' | 'scale' | undefined,
): JsonObject {
  if (subresource === 'status') return object['status'] === undefined ? {} : { status: object['status'] };
  const config = ownableFields(object);
  if (hasStatus) delete config['status'];
  if (Object.keys(config['metadata'] as JsonObject).length === 0) delete config['metadata'];
  return config;
}

const lastAppliedFields = new WeakMap<MergeTopology, FieldSet>();

/** Returns the set of the previous apply of the type if it is equal. A set needs more memory than its object. */
function shareAppliedFields(topology: MergeTopology, fields: FieldSet): FieldSet {
  const last = lastAppliedFields.get(topology);
  if (last !== undefined && areFieldSetsEqual(last, fields)) return last;
  lastAppliedFields.set(topology, fields);
  return fields;
}

const BEFORE_FIRST_APPLY_MANAGER = { manager: 'before-first-apply', operation: 'Update' } as const;

/**
 * The fields that the API server itself owns. `metadata` is listed so that a server-side apply never removes it as a
 * whole.
 */
const SYSTEM_FIELDS: FieldSet = {
  owned: false,
  children: new Map([['f:metadata', { owned: true, children: new Map() }]]),
};

const IDENTITY_FIELDS = new Set(['apiVersion', 'kind', 'metadata']);
const UNOWNABLE_METADATA_FIELDS = new Set([
  'name',
  'namespace',
  'creationTimestamp',
  'selfLink',
  'uid',
  'clusterName',
  'generation',
  'managedFields',
  'resourceVersion',
]);

/** Returns the object without the fields that no manager can own. */
function ownableFields(object: JsonObject): JsonObject {
  const fields = omitKeys(object, IDENTITY_FIELDS);
  fields['metadata'] = omitKeys(recordAt(object, 'metadata'), UNOWNABLE_METADATA_FIELDS);
  return fields;
}

function omitKeys(record: JsonObject, omitted: ReadonlySet<string>): JsonObject {
  const kept: JsonObject = {};
  for (const key in record) if (!omitted.has(key)) setOwnProperty(kept, key, record[key]);
  return kept;
}

function managerKey({ manager, operation, subresource, apiVersion }: FieldManager): string {
  return JSON.stringify([manager, operation, operation === 'Apply' ? '' : apiVersion, subresource ?? '']);
}

function toManagedFieldsEntry({ writer, fields, time }: FieldOwner): ManagedFieldsEntry {
  const { manager, operation, apiVersion, subresource } = writer;
  return deepFreeze({
    manager,
    operation,
    apiVersion,
    ...(time === undefined || subresource === 'scale' ? {} : { time }),
    fieldsType: 'FieldsV1',
    fieldsV1: toFieldsV1(fields),
    ...(subresource === undefined ? {} : { subresource }),
  });
}

function compareEntries(a: ManagedFieldsEntry, b: ManagedFieldsEntry): number {
  const sortKey = (entry: ManagedFieldsEntry): string[] => [
    entry.operation,
    entry.time ?? '',
    entry.manager,
    entry.apiVersion,
    entry.subresource ?? '',
  ];
  const left = sortKey(a);
  const right = sortKey(b);
  const firstDifference = left.findIndex((part, index) => part !== right[index]);
  return firstDifference < 0 ? 0 : (left[firstDifference] ?? '') < (right[firstDifference] ?? '') ? -1 : 1;
}

function describeManager({ manager, operation, subresource, apiVersion }: FieldManager): string {
  const name = `${JSON.stringify(manager)}${subresource === undefined ? '' : ` with subresource "${subresource}"`}`;
  return operation === 'Update' ? `${name} using ${apiVersion}` : name;
}

/**
 * Formats the API server's message: `Apply failed with 1 conflict: conflict with "a": .spec.x`, or a list for several
 * conflicts.
 */
function conflictMessage(causes: readonly { readonly owner: string; readonly field: string }[]): string {
  const [only] = causes;
  if (causes.length === 1 && only !== undefined)
    return `Apply failed with 1 conflict: conflict with ${only.owner}: ${only.field}`;
  const sections = [...Map.groupBy(causes, ({ owner }) => owner)].map(
    ([owner, list]) => `conflicts with ${owner}:\n${list.map(({ field }) => `- ${field}`).join('\n')}`,
  );
  return `Apply failed with ${causes.length} conflicts: ${sections.join('\n')}`;
}
