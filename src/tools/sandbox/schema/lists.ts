import { isRecord, type JsonObject } from '../json.ts';
import { childSchemaNode } from './decoding.ts';
import { duplicateValueError, type FieldError, invalidValueError } from './field-error.ts';
import { stringifyGoJson } from './go-format.ts';
import type { SchemaNode } from './schema-node.ts';

/** Returns an error for each duplicate item in a list of type set or map. */
export function validateListUniqueness(value: unknown, node: SchemaNode, path: string): FieldError[] {
  if (!node.hasUniqueLists) return [];
  if (Array.isArray(value)) return [...checkList(value, node, path), ...checkItems(value, node, path)];
  if (!isRecord(value)) return [];
  return Object.keys(value).flatMap((key) => {
    const inner = childSchemaNode(node, key);
    return inner?.hasUniqueLists === true
      ? validateListUniqueness(value[key], inner, childFieldPath(path, key, node))
      : [];
  });
}

/** Returns the path of a child in the API server's notation: `a.b` for a property and `a[b]` for a map key. */
export function childFieldPath(path: string, key: string, node: SchemaNode): string {
  if (!node.properties.has(key)) return `${path}[${key}]`;
  return path === '' ? key : `${path}.${key}`;
}

function checkItems(list: readonly unknown[], { items }: SchemaNode, path: string): FieldError[] {
  if (items?.hasUniqueLists !== true) return [];
  return list.flatMap((item, i) => validateListUniqueness(item, items, `${path}[${i}]`));
}

function checkList(list: readonly unknown[], node: SchemaNode, path: string): FieldError[] {
  if (node.listType === 'atomic') return [];
  if (node.listType === 'set') return duplicateIndexes(list).map((i) => duplicateValueError(`${path}[${i}]`, list[i]));
  const invalidIndex = list.findIndex((item) => item !== null && !isRecord(item));
  if (invalidIndex >= 0) {
    const detail = 'must be an object for an array of list-type map';
    return [invalidValueError(`${path}[${invalidIndex}]`, list[invalidIndex], detail)];
  }
  const keys = list.map((item) => keysOf(item, node.listKeys));
  return duplicateIndexes(keys).map((i) => duplicateValueError(`${path}[${i}]`, keys[i]));
}

/** Returns the index of the second occurrence of each repeated item. Third and later occurrences are not reported. */
function duplicateIndexes(list: readonly unknown[]): number[] {
  const counts = new Map<string, number>();
  return list.flatMap((item, i) => {
    const text = stringifyGoJson(item);
    const count = (counts.get(text) ?? 0) + 1;
    counts.set(text, count);
    return count === 2 ? [i] : [];
  });
}

function keysOf(item: unknown, names: readonly string[]): JsonObject {
  const keys: JsonObject = {};
  if (isRecord(item)) for (const name of names) if (Object.hasOwn(item, name)) keys[name] = item[name];
  return keys;
}
