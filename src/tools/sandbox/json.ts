/** Helpers for immutable JSON values: cloning, structural sharing, comparison and freezing. */

import { badRequestError } from './status-errors.ts';

export type JsonObject = Record<string, unknown>;

export function isRecord(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns the value at a path such as `spec.replicas`, or undefined if the path is missing. */
export function valueAt(value: unknown, path: string): unknown {
  return path.split('.').reduce((parent, key) => recordAt(parent)[key], value);
}

/** Returns the record at `path` within `value`, or an empty record if the path is missing. */
export function recordAt(value: unknown, ...path: string[]): JsonObject {
  let current = value;
  for (const key of path) current = isRecord(current) ? current[key] : undefined;
  return isRecord(current) ? current : EMPTY_RECORD;
}

/** Returns the list of records at `path` within `value`, or an empty list if the path is missing. */
export function recordsAt(value: unknown, ...path: string[]): readonly JsonObject[] {
  const last = path.at(-1);
  const parent = path.length > 1 ? recordAt(value, ...path.slice(0, -1)) : value;
  const list = last === undefined ? value : isRecord(parent) ? parent[last] : undefined;
  return Array.isArray(list) ? (list as JsonObject[]) : [];
}

/** Returns a deep copy of a JSON value without `undefined` properties. `sharesFrozen` skips frozen parts. */
export function cloneJson<T>(value: T, sharesFrozen = false): T {
  if (sharesFrozen && typeof value === 'object' && Object.isFrozen(value)) return value;
  if (Array.isArray(value)) return value.map((item) => cloneJson(item, sharesFrozen) as unknown) as T;
  if (!isRecord(value)) {
    if (typeof value === 'function' || typeof value === 'bigint')
      throw badRequestError(`a ${typeof value} is not JSON`);
    return value;
  }
  const copy: JsonObject = {};
  for (const key in value) {
    const item = value[key];
    if (item !== undefined) setOwnProperty(copy, key, cloneJson(item, sharesFrozen));
  }
  return copy as T;
}

/** Sets a property with any key. A plain assignment to the key `__proto__` would change the prototype. */
export function setOwnProperty(record: JsonObject, key: string, value: unknown): void {
  if (key === '__proto__')
    Object.defineProperty(record, key, { value, writable: true, enumerable: true, configurable: true });
  else record[key] = value;
}

/**
 * Returns a value equal to `next` that reuses the unchanged subtrees of `old`. Callers can then compare subtrees by
 * reference. Returns `old` itself if nothing changed.
 */
export function shareUnchanged<T>(old: unknown, next: T): T {
  if (Object.is(old, next)) return next;
  if (Array.isArray(next)) {
    if (!Array.isArray(old)) return next;
    const shared = next.map((item, i) => shareUnchanged(old[i], item as unknown));
    return (old.length === shared.length && shared.every((item, i) => item === old[i]) ? old : shared) as T;
  }
  if (!isRecord(next) || !isRecord(old)) return next;
  const shared: JsonObject = {};
  let isUnchanged = true;
  let count = 0;
  for (const key in next) {
    const item = next[key];
    if (item === undefined) continue;
    const oldItem = old[key];
    const sharedItem = oldItem === item ? item : shareUnchanged(oldItem, item);
    if (sharedItem !== oldItem) isUnchanged = false;
    shared[key] = sharedItem;
    count++;
  }
  return (isUnchanged && count === Object.keys(old).length ? old : shared) as T;
}

export function isJsonEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(b))
    return Array.isArray(a) && a.length === b.length && b.every((item, i) => isJsonEqual(a[i], item));
  if (!isRecord(a) || !isRecord(b)) return false;
  let count = 0;
  for (const key in b) {
    const item = b[key];
    if (item === undefined) continue;
    if (!isJsonEqual(a[key], item)) return false;
    count++;
  }
  return count === Object.keys(a).length;
}

/** Freezes a value recursively. An object that is already frozen is assumed to be deeply frozen. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  if (Array.isArray(value)) for (const item of value as unknown[]) freezeChild(item);
  else for (const key in value) freezeChild(value[key]);
  return Object.freeze(value);
}

// Deep-freezes a nested value if it is an unfrozen object. Most values are strings or numbers, so the type check avoids
// many `deepFreeze` calls.
function freezeChild(part: unknown): void {
  if (typeof part === 'object' && part !== null && !Object.isFrozen(part)) deepFreeze(part);
}

/** Applies a JSON merge patch (RFC 7386). The result shares subtrees with both arguments. */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isRecord(patch)) return patch;
  const merged: JsonObject = isRecord(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else if (value !== undefined) merged[key] = mergePatch(merged[key], value);
  }
  return merged;
}

const EMPTY_RECORD: JsonObject = Object.freeze({});
