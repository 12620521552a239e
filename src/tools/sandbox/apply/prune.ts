import { isRecord, type JsonObject } from '../json.ts';
import { type FieldSet, isEmptyFieldSet } from './field-set.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from './topology.ts';

/**
 * Removes the fields that a field manager has stopped applying, and returns the result. These fields are in the
 * manager's previous apply (`lastApplied`) but have no owner in `owners`.
 */
export function pruneReleasedFields(
  value: unknown,
  topology: MergeTopology,
  lastApplied: FieldSet,
  owners: readonly FieldSet[],
): unknown {
  if (isRecord(value)) {
    let pruned: JsonObject | undefined;
    for (const [path, child] of lastApplied.children) {
      const key = path.slice(2);
      if (!path.startsWith('f:') || !(key in value)) continue;
      const kept = pruneMember(value[key], mergeTopologyOfField(topology, key), child, owners, path);
      if (kept === value[key]) continue;
      pruned ??= { ...value };
      if (kept === REMOVED) delete pruned[key];
      else pruned[key] = kept;
    }
    // If pruning leaves a map empty, the map becomes null, as on the real API server.
    return pruned !== undefined && Object.keys(pruned).length === 0 ? null : (pruned ?? value);
  }
  if (!Array.isArray(value) || !isAssociativeList(topology)) return value;
  let changed = false;
  const items = value.flatMap((item: unknown) => {
    const path = listItemKey(item, topology);
    const child = lastApplied.children.get(path);
    const kept = child === undefined ? item : pruneMember(item, topology.items ?? {}, child, owners, path);
    changed ||= kept !== item;
    return kept === REMOVED ? [] : [kept];
  });
  return changed ? (items.length === 0 ? null : items) : value;
}

const REMOVED = Symbol('removed');

function pruneMember(
  value: unknown,
  topology: MergeTopology,
  lastApplied: FieldSet,
  owners: readonly FieldSet[],
  path: string,
): unknown {
  const remainingOwners = owners
    .flatMap((fields) => fields.children.get(path) ?? [])
    .filter((fields) => !isEmptyFieldSet(fields));
  if (remainingOwners.length === 0) return isEmptyFieldSet(lastApplied) ? value : REMOVED;
  return pruneReleasedFields(value, topology, lastApplied, remainingOwners);
}
