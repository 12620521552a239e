import { isRecord, type JsonObject } from '../json.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from './topology.ts';

/**
 * A set of field paths, stored as a tree with FieldsV1 keys. `f:name` is a field, `k:{…}` is a keyed list item, and
 * `v:…` is a set item. `owned` is true if the set contains this node's own path.
 */
export interface FieldSet {
  owned: boolean;
  readonly children: Map<string, FieldSet>;
}

export function emptyFieldSet(): FieldSet {
  return { owned: false, children: new Map() };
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

/** Adds all paths of `added` to `target`, in place. Returns true if `target` changed. */
export function addFieldSet(target: FieldSet, added: FieldSet): boolean {
  let changed = added.owned && !target.owned;
  if (changed) target.owned = true;
  for (const [key, child] of added.children)
    if (addFieldSet(getOrCreateChildFieldSet(target, key), child)) changed = true;
  return changed;
}

/** Removes the paths of `removed` from `target`, in place. Returns true if `target` changed. */
export function subtractFieldSet(target: FieldSet, removed: FieldSet): boolean {
  let changed = removed.owned && target.owned;
  if (changed) target.owned = false;
  for (const [key, child] of removed.children) {
    const targetChild = target.children.get(key);
    if (targetChild === undefined) continue;
    if (subtractFieldSet(targetChild, child)) changed = true;
    if (!targetChild.owned && targetChild.children.size === 0) target.children.delete(key);
  }
  return changed;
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
export function toFieldsV1({ owned, children }: FieldSet): JsonObject {
  if (children.size === 0) return LEAF;
  const serialized: JsonObject = {};
  if (owned) serialized['.'] = LEAF;
  for (const key of [...children.keys()].sort()) serialized[key] = toFieldsV1(children.get(key)!);
  return Object.freeze(serialized);
}

/** Parses the `fieldsV1` value of a `metadata.managedFields` entry. */
export function parseFieldsV1(serialized: JsonObject, isRoot = false): FieldSet {
  const children = Object.entries(serialized).filter(([key]) => key !== '.');
  return {
    owned: !isRoot && (children.length === 0 || '.' in serialized),
    children: new Map(children.map(([key, child]) => [key, parseFieldsV1(isRecord(child) ? child : {})] as const)),
  };
}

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
