import { isObject } from './difference.ts';

type Fields = Record<string, unknown>;

/**
 * Bounds the recursion. The operator's objects are about 12 levels deep, but other clients can nest objects
 * arbitrarily.
 */
const maxDepth = 32;

/**
 * Returns a value with exactly the same JSON as `value`. Where `first` or `second` has an equal subtree at the same
 * path, the result reuses it. This saves memory, because versions and siblings of an object are mostly equal. The
 * arguments are not modified.
 */
export function shareStructure<T>(value: T, first: unknown, second?: unknown, depth = maxDepth): T {
  // Return `first` rather than the equal `value`. Two equal strings can be separate copies in memory, and only one copy
  // should be kept.
  if (value === first) return first as T;
  if (value === second) return second as T;
  if (typeof value !== 'object' || value === null || depth === 0) return value;
  const result = Array.isArray(value)
    ? shareItems(value, asArray(first), asArray(second), depth - 1)
    : shareFields(value as Fields, asObject(first), asObject(second), depth - 1);
  return (result !== first && result !== second && Object.isFrozen(value) ? Object.freeze(result) : result) as T;
}

function shareItems(value: unknown[], first: unknown[] | undefined, second: unknown[] | undefined, depth: number) {
  if (first === undefined && second === undefined) return value;
  const parts = value.map((item, index) => shareStructure(item, first?.[index], second?.[index], depth));
  return isSameList(parts, first) ? first : isSameList(parts, second) ? second : parts;
}

function shareFields(value: Fields, first: Fields | undefined, second: Fields | undefined, depth: number) {
  if (first === undefined && second === undefined) return value;
  const [keys, items] = [Object.keys(value), Object.values(value)];
  const [firstValues, secondValues] = [valuesForKeys(first, keys), valuesForKeys(second, keys)];
  const parts = items.map((item, index) =>
    shareStructure(item, firstValues?.items[index], secondValues?.items[index], depth),
  );
  if (firstValues?.hasSameKeys === true && isSameList(parts, firstValues.items)) return first;
  if (secondValues?.hasSameKeys === true && isSameList(parts, secondValues.items)) return second;
  const copy = { ...value };
  keys.forEach((key, index) => (copy[key] = parts[index]));
  return copy;
}

/**
 * Looks up each of `keys` in `fields`. `hasSameKeys` is true if `fields` has exactly these keys in the same order. The
 * order matters because digests are computed from the serialized JSON.
 */
function valuesForKeys(
  fields: Fields | undefined,
  keys: string[],
): { items: unknown[]; hasSameKeys: boolean } | undefined {
  if (fields === undefined) return undefined;
  if (isSameList(keys, Object.keys(fields))) return { items: Object.values(fields), hasSameKeys: true };
  return { items: keys.map((key) => (Object.hasOwn(fields, key) ? fields[key] : undefined)), hasSameKeys: false };
}

function isSameList(one: readonly unknown[], other: readonly unknown[] | undefined): boolean {
  return one.length === other?.length && one.every((item, index) => item === other[index]);
}

function asArray(value: unknown): unknown[] | undefined {
  return Array.isArray(value) ? value : undefined;
}

function asObject(value: unknown): Fields | undefined {
  return isObject(value) ? value : undefined;
}
