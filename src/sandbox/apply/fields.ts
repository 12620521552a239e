import { isRecord, type JsonObject } from '../json.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from './topology.ts';

/**
 * A set of field paths as a tree, as FieldsV1 writes it: `f:name` is a field, `k:{…}` an item of a list by its keys,
 * `v:…` an item of a set. `owned` marks a path that is a member itself.
 */
export interface FieldSet {
  owned: boolean;
  readonly children: Map<string, FieldSet>;
}

export function emptyFieldSet(): FieldSet {
  return { owned: false, children: new Map() };
}

/** The fields that an applied configuration sets: leaves, items of lists, and the entries of free maps. */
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
      // An empty list by keys leaves no trace.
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

export function addFieldSet(target: FieldSet, added: FieldSet): void {
  if (added.owned) target.owned = true;
  for (const [key, child] of added.children) addFieldSet(getOrCreateChildFieldSet(target, key), child);
}

/** Takes the members of `removed` out of `target`; true when any was there. */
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

/** The paths that are members of both, as the server prints them: `.spec.containers[name="a"].image`. */
export function findSharedFieldPaths(a: FieldSet, b: FieldSet, path = ''): string[] {
  const found = a.owned && b.owned ? [path] : [];
  for (const [key, child] of sortedChildren(a)) {
    const other = b.children.get(key);
    if (other !== undefined) found.push(...findSharedFieldPaths(child, other, `${path}${formatFieldPathElement(key)}`));
  }
  return found;
}

/** As `fieldsV1` of managedFields. */
export function toFieldsV1(fields: FieldSet): JsonObject {
  const serialized: JsonObject = {};
  if (fields.owned && fields.children.size > 0) serialized['.'] = {};
  for (const [key, child] of sortedChildren(fields)) serialized[key] = toFieldsV1(child);
  return serialized;
}

/** Reads what `fieldsV1` writes. */
export function parseFieldsV1(serialized: JsonObject, isRoot = false): FieldSet {
  const children = Object.entries(serialized).filter(([key]) => key !== '.');
  return {
    owned: !isRoot && (children.length === 0 || '.' in serialized),
    children: new Map(children.map(([key, child]) => [key, parseFieldsV1(isRecord(child) ? child : {})] as const)),
  };
}

export function indexListItemsByKey(list: readonly unknown[], topology: MergeTopology): Map<string, unknown> {
  return new Map(list.map((item) => [listItemKey(item, topology), item]));
}

export function getOrCreateChildFieldSet(fields: FieldSet, key: string): FieldSet {
  let child = fields.children.get(key);
  if (child === undefined) fields.children.set(key, (child = emptyFieldSet()));
  return child;
}

function sortedChildren(fields: FieldSet): [string, FieldSet][] {
  return [...fields.children].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** As the server prints a step of a path: `.name`, `[name="a"]`. */
export function formatFieldPathElement(key: string): string {
  if (key.startsWith('f:')) return `.${key.slice(2)}`;
  if (key.startsWith('v:')) return `[=${key.slice(2)}]`;
  const keys = Object.entries(JSON.parse(key.slice(2)) as JsonObject);
  return `[${keys.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(',')}]`;
}
