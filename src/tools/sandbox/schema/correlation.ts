import { isRecord, type JsonObject, isJsonEqual } from '../json.ts';
import { childSchemaNode } from './decoding.ts';
import { formatGoNumber, quoteGoString } from './go-format.ts';
import type { SchemaNode } from './schema-node.ts';

/** A placeholder that means "no previous value". It marks an object, field or list item that the write adds. */
export const NO_OLD_VALUE = Symbol('no old value');

/** Returns the previous value of a field, or `NO_OLD_VALUE`. */
export function correlateOldField(old: unknown, key: string): unknown {
  return isRecord(old) && Object.hasOwn(old, key) ? old[key] : NO_OLD_VALUE;
}

/**
 * Returns the previous version of a list item, or `NO_OLD_VALUE` if there is none. Items are matched by their map keys,
 * so only lists with `x-kubernetes-list-type: map` have matches.
 */
export function correlateOldListItem(old: unknown, item: unknown, node: SchemaNode): unknown {
  if (node.listType !== 'map' || !Array.isArray(old)) return NO_OLD_VALUE;
  const key = listMapKey(item, node);
  if (key === undefined) return NO_OLD_VALUE;
  return old.find((candidate) => listMapKey(candidate, node) === key) ?? NO_OLD_VALUE;
}

/**
 * Returns true if a value counts as unchanged for validation ratcheting, which ignores errors in unchanged values. The
 * check differs from deep equality in two ways. Item order does not matter in a map-type list. An object always counts
 * as changed if one of its fields has no schema.
 */
export function isUnchangedForRatcheting(value: unknown, old: unknown, node: SchemaNode): boolean {
  if (old === NO_OLD_VALUE) return false;
  if (value === old && node.isClosed) return true;
  if (value === null || old === null) return value === old;
  if (Array.isArray(value) || Array.isArray(old)) {
    if (!Array.isArray(value) || !Array.isArray(old) || value.length !== old.length) return false;
    if (node.listType !== 'map' || node.items === undefined) return isJsonEqual(value, old);
    const { items } = node;
    return value.every((item) => isUnchangedForRatcheting(item, correlateOldListItem(old, item, node), items));
  }
  if (isRecord(value) || isRecord(old)) {
    if (!isRecord(value) || !isRecord(old)) return false;
    const keys = Object.keys(value);
    return (
      keys.length === Object.keys(old).length &&
      keys.every((key) => {
        const inner = childSchemaNode(node, key);
        return inner !== undefined && isUnchangedForRatcheting(value[key], correlateOldField(old, key), inner);
      })
    );
  }
  return value === old;
}

function listMapKey(item: unknown, { listKeys }: SchemaNode): string | undefined {
  if (!isRecord(item)) return undefined;
  const parts = listKeys.map((key) => formatKeyField(item, key));
  return parts.includes(undefined) ? undefined : parts.join('\0');
}

function formatKeyField(item: JsonObject, key: string): string | undefined {
  const value = Object.hasOwn(item, key) ? item[key] : undefined;
  if (typeof value === 'string') return quoteGoString(value);
  if (typeof value === 'number') return formatGoNumber(value);
  return typeof value === 'boolean' ? String(value) : undefined;
}
