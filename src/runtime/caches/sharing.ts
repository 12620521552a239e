import { isObject } from '../../kube/difference.ts';

type Fields = Record<string, unknown>;

/** Ours have a dozen levels; how many another has is chosen by who writes it. */
const deepest = 32;

/**
 * Structural sharing: JSON that is `value` to the byte, made of the parts of `first` or `second` wherever those have the same
 * at the same place. Most of an object is as it was before, and as its neighbour is. None of the three is changed.
 */
export function shared<T>(value: T, first: unknown, second?: unknown, levels = deepest): T {
  // Equal texts may be two in memory.
  if (value === first) return first as T;
  if (value === second) return second as T;
  if (typeof value !== 'object' || value === null || levels === 0) return value;
  const made = Array.isArray(value)
    ? sharedItems(value, itemsOf(first), itemsOf(second), levels - 1)
    : sharedFields(value as Fields, fieldsOf(first), fieldsOf(second), levels - 1);
  return (made !== first && made !== second && Object.isFrozen(value) ? Object.freeze(made) : made) as T;
}

function sharedItems(value: unknown[], first: unknown[] | undefined, second: unknown[] | undefined, levels: number) {
  if (first === undefined && second === undefined) return value;
  const parts = value.map((item, at) => shared(item, first?.[at], second?.[at], levels));
  return isSameList(parts, first) ? first : isSameList(parts, second) ? second : parts;
}

function sharedFields(value: Fields, first: Fields | undefined, second: Fields | undefined, levels: number) {
  if (first === undefined && second === undefined) return value;
  const [keys, items] = [Object.keys(value), Object.values(value)];
  const [ofFirst, ofSecond] = [partsOf(first, keys), partsOf(second, keys)];
  const parts = items.map((item, at) => shared(item, ofFirst?.items[at], ofSecond?.items[at], levels));
  if (ofFirst?.hasSameKeys === true && isSameList(parts, ofFirst.items)) return first;
  if (ofSecond?.hasSameKeys === true && isSameList(parts, ofSecond.items)) return second;
  const copy = { ...value };
  keys.forEach((key, at) => (copy[key] = parts[at]));
  return copy;
}

/** What it has under these keys. They are the same only in the same order: digests are made of the text. */
function partsOf(fields: Fields | undefined, keys: string[]): { items: unknown[]; hasSameKeys: boolean } | undefined {
  if (fields === undefined) return undefined;
  if (isSameList(keys, Object.keys(fields))) return { items: Object.values(fields), hasSameKeys: true };
  return { items: keys.map((key) => (Object.hasOwn(fields, key) ? fields[key] : undefined)), hasSameKeys: false };
}

function isSameList(one: readonly unknown[], other: readonly unknown[] | undefined): boolean {
  return one.length === other?.length && one.every((item, at) => item === other[at]);
}

function itemsOf(value: unknown): unknown[] | undefined {
  return Array.isArray(value) ? value : undefined;
}

function fieldsOf(value: unknown): Fields | undefined {
  return isObject(value) ? value : undefined;
}
