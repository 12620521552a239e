import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { isRecord, type JsonObject } from '../json.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from './topology.ts';

/**
 * A set of field paths, stored as a tree with FieldsV1 keys. `f:name` is a field, `k:{…}` is a keyed list item, and
 * `v:…` is a set item. `owned` is true if the set contains this node's own path.
 */
export interface FieldSet {
  owned: boolean;
  readonly children: Map<string, FieldSet>;
  /** The result of `toFieldsV1`. A set must not change after it has been serialized. */
  serialized?: JsonObject | undefined;
}

export function emptyFieldSet(): FieldSet {
  return { owned: false, children: new Map(), serialized: undefined };
}

/**
 * Returns the fields that an applied configuration sets: leaf values, list items, and entries of maps with arbitrary
 * keys.
 */
export function collectAppliedFields(value: unknown, topology: MergeTopology, into = emptyFieldSet()): FieldSet {
  if (topology.atomic === true) {
    into.owned = true;
  } else if (isRecord(value)) {
    if (Object.keys(value).length === 0) into.owned = true;
    for (const key in value) {
      const field = getOrCreateChildFieldSet(into, `f:${key}`);
      const inner = mergeTopologyOfField(topology, key);
      collectAppliedFields(value[key], inner, field);
      if (topology.values !== undefined && topology.fields?.[key] === undefined) field.owned = true;
      // Drop a field that owns no paths, such as an empty associative list.
      else if (isEmptyFieldSet(field)) into.children.delete(`f:${key}`);
    }
  } else if (Array.isArray(value) && isAssociativeList(topology)) {
    for (const item of value) {
      const member = getOrCreateChildFieldSet(into, listItemKey(item, topology));
      member.owned = true;
      if (isRecord(item)) collectAppliedFields(item, topology.items ?? {}, member);
    }
  } else {
    into.owned = true;
  }
  return into;
}

export function isEmptyFieldSet(fields: FieldSet): boolean {
  if (fields.owned) return false;
  for (const child of fields.children.values()) if (!isEmptyFieldSet(child)) return false;
  return true;
}

export function areFieldSetsEqual(a: FieldSet, b: FieldSet): boolean {
  if (a.owned !== b.owned || a.children.size !== b.children.size) return false;
  for (const [key, child] of a.children) {
    const other = b.children.get(key);
    if (other === undefined || !areFieldSetsEqual(child, other)) return false;
  }
  return true;
}

/** Returns the union of both sets. It shares their unchanged parts, and is `target` if nothing was added. */
export function addFieldSet(target: FieldSet, added: FieldSet): FieldSet {
  let children: Map<string, FieldSet> | undefined;
  for (const [key, child] of added.children) {
    const old = target.children.get(key);
    const next = old === undefined ? child : addFieldSet(old, child);
    if (next !== old) (children ??= new Map(target.children)).set(key, next);
  }
  return withChanges(target, target.owned || added.owned, children);
}

/** Returns `target` without the paths of `removed`. The result is `target` itself if it has none of them. */
export function subtractFieldSet(target: FieldSet, removed: FieldSet): FieldSet {
  let children: Map<string, FieldSet> | undefined;
  for (const [key, child] of removed.children) {
    const old = target.children.get(key);
    const next = old && subtractFieldSet(old, child);
    if (next === undefined || next === old) continue;
    children ??= new Map(target.children);
    if (next.owned || next.children.size > 0) children.set(key, next);
    else children.delete(key);
  }
  return withChanges(target, target.owned && !removed.owned, children);
}

function withChanges(fields: FieldSet, owned: boolean, children = fields.children): FieldSet {
  return owned === fields.owned && children === fields.children ? fields : { owned, children, serialized: undefined };
}

/** Returns the paths that are in both sets, in the API server's notation: `.spec.containers[name="a"].image`. */
export function findSharedFieldPaths(a: FieldSet, b: FieldSet, path = ''): string[] {
  const found = a.owned && b.owned ? [path] : [];
  for (const [key, child] of sortedChildren(a)) {
    const other = b.children.get(key);
    if (other !== undefined) found.push(...findSharedFieldPaths(child, other, `${path}${formatFieldPathElement(key)}`));
  }
  return found;
}

const LEAF: JsonObject = Object.freeze({});

/** Serializes a field set to the `fieldsV1` format of `metadata.managedFields`. The result is frozen. */
export function toFieldsV1(fields: FieldSet): JsonObject {
  const { owned, children } = fields;
  if (children.size === 0) return LEAF;
  if (fields.serialized !== undefined) return fields.serialized;
  const serialized: JsonObject = {};
  if (owned) serialized['.'] = LEAF;
  for (const key of [...children.keys()].sort()) serialized[key] = toFieldsV1(children.get(key)!);
  return (fields.serialized = Object.freeze(serialized));
}

/** Parses the `fieldsV1` value of a `metadata.managedFields` entry. Values that share a part also share its set. */
export function parseFieldsV1(serialized: JsonObject): FieldSet {
  return withChanges(parseField(serialized), false);
}

const parseField: (serialized: JsonObject) => FieldSet = memoizeByIdentity((serialized: JsonObject) => {
  const children = Object.entries(serialized).filter(([key]) => key !== '.');
  return {
    owned: children.length === 0 || '.' in serialized,
    children: new Map(children.map(([key, child]) => [key, parseField(isRecord(child) ? child : LEAF)] as const)),
  };
});

/** Indexes list items by their FieldsV1 key, which identifies an item in `managedFields`. */
export function indexListItemsByKey(list: readonly unknown[], topology: MergeTopology): Map<string, unknown> {
  return new Map(list.map((item) => [listItemKey(item, topology), item]));
}

export function getOrCreateChildFieldSet(fields: FieldSet, key: string): FieldSet {
  return fields.children.getOrInsertComputed(key, emptyFieldSet);
}

function sortedChildren(fields: FieldSet): [string, FieldSet][] {
  return [...fields.children].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Formats one FieldsV1 path element in the API server's notation, such as `.name` or `[name="a"]`. */
export function formatFieldPathElement(key: string): string {
  if (key.startsWith('f:')) return `.${key.slice(2)}`;
  if (key.startsWith('v:')) return `[=${key.slice(2)}]`;
  const keys = Object.entries(JSON.parse(key.slice(2)) as JsonObject);
  return `[${keys.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(',')}]`;
}
