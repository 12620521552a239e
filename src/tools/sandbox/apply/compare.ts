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
  collectDiff(before, after, topology, diff);
  return diff;
}

function collectDiff(before: unknown, after: unknown, topology: MergeTopology, diff: FieldDiff): void {
  if (before === after) return;
  if (before === null || after === null) {
    // A null in place of a map or list is treated as an empty map or list.
    before ??= emptyValueLike(after);
    after ??= emptyValueLike(before);
  }
  if (topology.atomic !== true && isRecord(before) && isRecord(after)) {
    collectRecordDiff(before, after, topology, diff);
  } else if (topology.atomic !== true && Array.isArray(before) && Array.isArray(after) && isAssociativeList(topology)) {
    collectListDiff(before, after, topology, diff);
  } else if (!isSameLeaf(before, after)) {
    diff.changed.owned = true;
    addDescendantPaths(before, topology, diff.removed);
  }
}

function collectRecordDiff(before: JsonObject, after: JsonObject, topology: MergeTopology, diff: FieldDiff): void {
  for (const key in before)
    if (!(key in after))
      addPathAndDescendants(
        before[key],
        mergeTopologyOfField(topology, key),
        getOrCreateChildFieldSet(diff.removed, `f:${key}`),
      );
  for (const key in after) {
    const value = after[key];
    if (value !== undefined && value === before[key]) continue;
    const inner = mergeTopologyOfField(topology, key);
    if (key in before) diffChild(before[key], value, inner, diff, `f:${key}`);
    else addPathAndDescendants(value, inner, getOrCreateChildFieldSet(diff.changed, `f:${key}`));
  }
}

/** Compares two associative lists (lists that server-side apply merges item by item), matching their items by key. */
function collectListDiff(before: unknown[], after: unknown[], topology: MergeTopology, diff: FieldDiff): void {
  const itemsBefore = indexListItemsByKey(before, topology);
  const itemsAfter = indexListItemsByKey(after, topology);
  const inner = topology.items ?? {};
  for (const [key, item] of itemsBefore)
    if (!itemsAfter.has(key)) addPathAndDescendants(item, inner, getOrCreateChildFieldSet(diff.removed, key));
  for (const [key, item] of itemsAfter) {
    if (!itemsBefore.has(key)) addPathAndDescendants(item, inner, getOrCreateChildFieldSet(diff.changed, key));
    else diffChild(itemsBefore.get(key), item, inner, diff, key);
  }
}

function emptyValueLike(other: unknown): unknown {
  return Array.isArray(other) ? [] : isRecord(other) ? {} : null;
}

function diffChild(before: unknown, after: unknown, topology: MergeTopology, diff: FieldDiff, key: string): void {
  if (before === after) return;
  const inner = diffFields(before, after, topology);
  if (inner.changed.owned || inner.changed.children.size > 0) diff.changed.children.set(key, inner.changed);
  if (inner.removed.owned || inner.removed.children.size > 0) diff.removed.children.set(key, inner.removed);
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
