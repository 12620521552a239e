import { isRecord, type JsonObject, shareUnchanged } from '../json.ts';
import { indexListItemsByKey } from './field-set.ts';
import { mergeTopologyOfField, isAssociativeList, listItemKey, type MergeTopology } from './topology.ts';

/** Merges an applied configuration into the live value. Unchanged subtrees keep their object identity. */
export function mergeAppliedConfig(live: unknown, config: unknown, topology: MergeTopology): unknown {
  if (topology.atomic === true) return shareUnchanged(live, config);
  if (isRecord(config) && isRecord(live)) {
    let merged: JsonObject | undefined;
    for (const key in config) {
      const value = mergeAppliedConfig(live[key], config[key], mergeTopologyOfField(topology, key));
      if (value !== live[key] || !(key in live)) (merged ??= { ...live })[key] = value;
    }
    return merged ?? live;
  }
  if (Array.isArray(config) && Array.isArray(live) && isAssociativeList(topology)) {
    return shareUnchanged(live, mergeLists(live, config, topology));
  }
  return shareUnchanged(live, config);
}

/**
 * Merges the live and applied versions of a list item by item. Applied items keep their relative order. So do live-only
 * items, which the apply omits. If the order between the two is open, the live-only item comes first.
 */
function mergeLists(live: readonly unknown[], config: readonly unknown[], topology: MergeTopology): unknown[] {
  const liveKeys = live.map((item) => listItemKey(item, topology));
  const configKeys = config.map((item) => listItemKey(item, topology));
  const liveItems = indexListItemsByKey(live, topology);
  const configItems = indexListItemsByKey(config, topology);
  const sharedKeys = configKeys.filter((key) => liveItems.has(key));
  const merged: unknown[] = [];
  const mergedKeys = new Set<string>();
  const appendConfigItem = (key: string): void => {
    mergedKeys.add(key);
    const item = configItems.get(key);
    merged.push(liveItems.has(key) ? mergeAppliedConfig(liveItems.get(key), item, topology.items ?? {}) : item);
    if (key === sharedKeys[0]) sharedKeys.shift();
  };
  for (let l = 0, r = 0; l < liveKeys.length || r < configKeys.length;) {
    const liveKey = liveKeys[l];
    const configKey = configKeys[r];
    if (liveKey !== undefined && liveKey === configKey) {
      appendConfigItem(liveKey);
      l++;
      r++;
    } else if (
      liveKey !== undefined &&
      configKey !== undefined &&
      configItems.has(liveKey) &&
      sharedKeys[0] !== undefined &&
      sharedKeys[0] !== liveKey
    ) {
      // Skip this live item, because the applied configuration contains it too. It is merged at its position in the
      // configuration.
      l++;
    } else if (liveKey !== undefined && !configItems.has(liveKey)) {
      merged.push(live[l]);
      l++;
    } else {
      if (liveKey !== undefined && mergedKeys.has(liveKey)) l++;
      if (configKey !== undefined) {
        appendConfigItem(configKey);
        r++;
      }
    }
  }
  return merged;
}
