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
  if (!isComposite(value) || levels === 0) return value;
  const one = isComposite(first) ? first : undefined;
  const other = isComposite(second) && second !== first ? second : undefined;
  if (one === undefined && other === undefined) return value;
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Fields;
  const keys = Object.keys(copy);
  for (const key of keys) copy[key] = shared(copy[key], own(one, key), own(other, key), levels - 1);
  if (Object.isFrozen(value)) Object.freeze(copy);
  return (isAlike(copy, keys, one) ? one : isAlike(copy, keys, other) ? other : copy) as T;
}

function isComposite(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function own(fields: Fields | undefined, key: string): unknown {
  return fields !== undefined && Object.hasOwn(fields, key) ? fields[key] : undefined;
}

/** In the same order, too: digests are made of their text. */
function isAlike(value: Fields, keys: readonly string[], other: Fields | undefined): boolean {
  if (other === undefined || Array.isArray(value) !== Array.isArray(other)) return false;
  let at = 0;
  for (const key in other) if (key !== keys[at++] || other[key] !== value[key]) return false;
  return at === keys.length;
}
