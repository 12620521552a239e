import { isRecord, type JsonObject } from '../json.ts';
import {
  getOrCreateChildFieldSet,
  collectAppliedFields,
  type FieldSet,
  indexListItemsByKey,
  emptyFieldSet,
} from './field-set.ts';
import { mergeTopologyOfField, isAssociativeList, type MergeTopology } from './topology.ts';

/**
 * The difference between two versions of an object. `changed` holds added and modified field paths, and `removed` holds
 * deleted ones.
 */
export interface FieldDiff {
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

/**
 * Compares two versions of an object. If a subtree exists in only one version, the result includes its intermediate
 * paths as well as its leaves.
 */
export function diffFields(before: unknown, after: unknown, topology: MergeTopology): FieldDiff {
  const diff = { changed: emptyFieldSet(), removed: emptyFieldSet() };
  collectDiff(before, after, topology, diff.changed, diff.removed);
  return diff;
}

function collectDiff(
  before: unknown,
  after: unknown,
  topology: MergeTopology,
  changed: FieldSet,
  removed: FieldSet,
): void {
  if (before === after) return;
  if (before === null || after === null) {
    // A null in place of a map or list is treated as an empty map or list.
    before ??= emptyValueLike(after);
    after ??= emptyValueLike(before);
  }
  if (topology.atomic !== true && isRecord(before) && isRecord(after)) {
    collectRecordDiff(before, after, topology, changed, removed);
  } else if (topology.atomic !== true && Array.isArray(before) && Array.isArray(after) && isAssociativeList(topology)) {
    collectListDiff(before, after, topology, changed, removed);
  } else if (!isSameLeaf(before, after)) {
    changed.owned = true;
    addDescendantPaths(before, topology, removed);
  }
}

function collectRecordDiff(
  before: JsonObject,
  after: JsonObject,
  topology: MergeTopology,
  changed: FieldSet,
  removed: FieldSet,
): void {
  for (const key in before)
    if (!(key in after))
      addPathAndDescendants(
        before[key],
        mergeTopologyOfField(topology, key),
        getOrCreateChildFieldSet(removed, `f:${key}`),
      );
  for (const key in after) {
    const value = after[key];
    if (value !== undefined && value === before[key]) continue;
    const inner = mergeTopologyOfField(topology, key);
    if (key in before) diffChild(before[key], value, inner, changed, removed, `f:${key}`);
    else addPathAndDescendants(value, inner, getOrCreateChildFieldSet(changed, `f:${key}`));
  }
}

/** Compares two associative lists (lists that server-side apply merges item by item), matching their items by key. */
function collectListDiff(
  before: unknown[],
  after: unknown[],
  topology: MergeTopology,
  changed: FieldSet,
  removed: FieldSet,
): void {
  const itemsBefore = indexListItemsByKey(before, topology);
  const itemsAfter = indexListItemsByKey(after, topology);
  const inner = topology.items ?? {};
  for (const [key, item] of itemsBefore)
    if (!itemsAfter.has(key)) addPathAndDescendants(item, inner, getOrCreateChildFieldSet(removed, key));
  for (const [key, item] of itemsAfter) {
    if (!itemsBefore.has(key)) addPathAndDescendants(item, inner, getOrCreateChildFieldSet(changed, key));
    else diffChild(itemsBefore.get(key), item, inner, changed, removed, key);
  }
}

function emptyValueLike(other: unknown): unknown {
  return Array.isArray(other) ? [] : isRecord(other) ? {} : null;
}

function diffChild(
  before: unknown,
  after: unknown,
  topology: MergeTopology,
  changed: FieldSet,
  removed: FieldSet,
  key: string,
): void {
  if (before === after) return;
  const inner = { changed: emptyFieldSet(), removed: emptyFieldSet() };
  collectDiff(before, after, topology, inner.changed, inner.removed);
  if (inner.changed.owned || inner.changed.children.size > 0) changed.children.set(key, inner.changed);
  if (inner.removed.owned || inner.removed.children.size > 0) removed.children.set(key, inner.removed);
}

/** Adds the path of `value` and every path below it to `into`. Used for a subtree that exists in only one version. */
function addPathAndDescendants(value: unknown, topology: MergeTopology, into: FieldSet): void {
  into.owned = true;
  addDescendantPaths(value, topology, into);
}

function addDescendantPaths(value: unknown, topology: MergeTopology, into: FieldSet): void {
  if (topology.atomic === true) return;
  if (isRecord(value)) {
    for (const key in value)
      addPathAndDescendants(
        value[key],
        mergeTopologyOfField(topology, key),
        getOrCreateChildFieldSet(into, `f:${key}`),
      );
  } else if (Array.isArray(value) && isAssociativeList(topology)) {
    const items = indexListItemsByKey(value, topology);
    // The loop misses the paths of items with a duplicate key.
    if (items.size < value.length) collectAppliedFields(value, topology, into);
    for (const [key, item] of items)
      addPathAndDescendants(item, topology.items ?? {}, getOrCreateChildFieldSet(into, key));
  }
}

function isSameLeaf(a: unknown, b: unknown): boolean {
  return a === b || (typeof a === 'object' && typeof b === 'object' && JSON.stringify(a) === JSON.stringify(b));
}
