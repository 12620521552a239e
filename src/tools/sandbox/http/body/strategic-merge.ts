import { mergeTopologyOfField, type MergeTopology } from '../../apply/topology.ts';
import { isRecord, type JsonObject, recordsAt } from '../../json.ts';
import { badRequestError, notEmulatedError } from '../../status-errors.ts';

/**
 * Applies a strategic merge patch, which kubectl sends for built-in kinds. Lists with a merge key are merged by that
 * key. The result may share subtrees with `live` and `patch`.
 */
export function applyStrategicMergePatch(live: unknown, patch: unknown, topology: MergeTopology): unknown {
  return mergeRecord(isRecord(live) ? live : {}, isRecord(patch) ? patch : {}, topology);
}

function mergeRecord(live: JsonObject, patch: JsonObject, topology: MergeTopology): JsonObject {
  switch (patch['$patch']) {
    case 'replace':
      return omitKey(patch, '$patch');
    case 'delete':
      return {};
    case undefined:
    case 'merge':
      break;
    default:
      throw badRequestError(`Unrecognized directive type: ${JSON.stringify(patch['$patch'])}`);
  }
  const retainedKeys = patch['$retainKeys'];
  const merged = Array.isArray(retainedKeys)
    ? Object.fromEntries(Object.entries(live).filter(([key]) => retainedKeys.includes(key)))
    : { ...live };
  for (const [key, value] of Object.entries(patch)) {
    if (key === '$patch' || key === '$retainKeys') continue;
    if (key === '$deleteFromPrimitiveList') throw badRequestError('invalid patch format of primitive list');
    if (key.startsWith('$deleteFromPrimitiveList/')) {
      const field = key.slice(key.indexOf('/') + 1);
      const deleted = new Set(value as unknown[]);
      if (Array.isArray(merged[field])) merged[field] = merged[field].filter((item) => !deleted.has(item));
      continue;
    }
    if (key.startsWith('$setElementOrder/')) continue;
    if (key.startsWith('$')) throw notEmulatedError(`the strategic merge patch directive ${key}`);
    const inner = mergeTopologyOfField(topology, key);
    if (value === null) delete merged[key];
    else if (Array.isArray(value)) merged[key] = mergeList(recordsAt(merged, key), value, inner);
    else if (isRecord(value)) merged[key] = mergeRecord(isRecord(merged[key]) ? merged[key] : {}, value, inner);
    else merged[key] = value;
  }
  for (const [key, order] of Object.entries(patch)) {
    if (!key.startsWith('$setElementOrder/')) continue;
    const field = key.slice(key.indexOf('/') + 1);
    if (Array.isArray(merged[field]) && Array.isArray(order))
      merged[field] = orderMergedList(
        merged[field],
        order,
        recordsAt(live, field),
        mergeTopologyOfField(topology, field),
      );
  }
  return merged;
}

function mergeList(live: readonly unknown[], patch: readonly unknown[], topology: MergeTopology): unknown[] {
  if (topology.set === true)
    return orderMergedList([...live, ...patch.filter((item) => !live.includes(item))], patch, live, topology);
  const key = mergeKeyOf(topology);
  if (key === undefined) return [...patch];
  if (patch.some((item) => isRecord(item) && item['$patch'] === 'replace')) {
    return patch.filter((item) => !(isRecord(item) && item['$patch'] === 'replace'));
  }
  const merged = [...live];
  for (const item of patch) {
    if (!isRecord(item)) throw badRequestError('items of a list with a merge key must be objects');
    const index = merged.findIndex((other) => isRecord(other) && other[key] === item[key]);
    if (item['$patch'] === 'delete') {
      if (index >= 0) merged.splice(index, 1);
    } else if (index < 0) {
      merged.push(omitKey(item, '$patch'));
    } else {
      merged[index] = mergeRecord(merged[index] as JsonObject, item, topology.items ?? {});
    }
  }
  return orderMergedList(merged, patch, live, topology);
}

/**
 * Returns the merge key, which is the field that identifies a list item in a strategic merge patch. Only the list's
 * first key counts, so ports match by number regardless of protocol.
 */
function mergeKeyOf({ keys }: MergeTopology): string | undefined {
  return keys?.[0];
}

/**
 * Sorts the items of a merged list. Patched items keep the patch's order, and unpatched items keep their existing
 * order. The two groups are interleaved by their positions in `live`, the original list. A new item goes before the
 * next unpatched item.
 */
function orderMergedList(
  list: readonly unknown[],
  order: readonly unknown[],
  live: readonly unknown[],
  topology: MergeTopology,
): unknown[] {
  const key = mergeKeyOf(topology);
  const idOf = (item: unknown): unknown => (key === undefined ? item : isRecord(item) ? item[key] : undefined);
  const patchIds = order.map(idOf);
  const liveIds = live.map(idOf);
  const patchItems = patchIds.flatMap((id) => list.filter((item) => idOf(item) === id));
  const liveOnlyItems = list.filter((item) => !patchIds.includes(idOf(item)));
  const ordered: unknown[] = [];
  while (liveOnlyItems.length > 0 || patchItems.length > 0) {
    const [liveOnlyIndex, patchIndex] = [liveIds.indexOf(idOf(liveOnlyItems[0])), liveIds.indexOf(idOf(patchItems[0]))];
    const isLiveOnlyNext =
      patchItems.length === 0 ||
      (liveOnlyItems.length > 0 && liveOnlyIndex >= 0 && patchIndex >= 0 && liveOnlyIndex < patchIndex);
    ordered.push((isLiveOnlyNext ? liveOnlyItems : patchItems).shift());
  }
  return ordered;
}

function omitKey(record: JsonObject, key: string): JsonObject {
  const { [key]: _, ...rest } = record;
  return rest;
}
