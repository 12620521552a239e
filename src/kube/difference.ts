import { storedMillis } from './quantity.ts';

/** Where an object is not what we want: `spec.replicas`, and both values in short. */
export interface Difference {
  readonly path: string;
  readonly wanted: string;
  readonly found: string;
}

/**
 * The first field of `wanted` that `live` does not have, or has otherwise. What the server or others added besides is
 * no difference. Lists of named things are matched by their merge key, as server-side apply does; quantities are
 * compared by value. Neither argument is changed.
 */
export function firstDifference(
  wanted: unknown,
  live: unknown,
  path = '',
  ignoredPaths?: ReadonlySet<string>,
): Difference | undefined {
  if (ignoredPaths?.has(path) === true || (live === undefined && isEmpty(wanted))) return undefined;
  if (Array.isArray(wanted)) {
    return Array.isArray(live) ? listDifference(wanted, live, path, ignoredPaths) : different(wanted, live, path);
  }
  if (isObject(wanted)) {
    if (!isObject(live)) return different(wanted, live, path);
    for (const [key, value] of Object.entries(wanted)) {
      if (value === undefined) continue;
      const found = firstDifference(value, live[key], path === '' ? key : `${path}.${key}`, ignoredPaths);
      if (found !== undefined) return found;
    }
    return undefined;
  }
  return isSameScalar(wanted, live, path) ? undefined : different(wanted, live, path);
}

/** Returns the paths of all fields that differ, by the rules of `firstDifference`. */
export function differentPaths(wanted: unknown, live: unknown): string[] {
  const paths = new Set<string>();
  for (;;) {
    const difference = firstDifference(wanted, live, '', paths);
    if (difference === undefined) return [...paths];
    paths.add(difference.path);
  }
}

/** The keys by which the API merges lists of objects. Tried in order; the first that every wanted item has counts. */
const mergeKeys: Readonly<Record<string, readonly string[]>> = {
  containers: ['name'],
  initContainers: ['name'],
  volumes: ['name'],
  env: ['name'],
  imagePullSecrets: ['name'],
  volumeMounts: ['mountPath'],
  ports: ['containerPort', 'port'],
  ownerReferences: ['uid'],
};

/** Lists to which servers and policies append, and of which the order says nothing. */
const sets: ReadonlySet<string> = new Set(['tolerations', 'drop']);

function listDifference(
  wanted: readonly unknown[],
  live: readonly unknown[],
  path: string,
  ignoredPaths: ReadonlySet<string> | undefined,
): Difference | undefined {
  const field = path.slice(path.lastIndexOf('.') + 1);
  const key = mergeKeyOf(field, wanted);
  if (sets.has(field)) {
    const isThere = (item: unknown): boolean => live.some((candidate) => isSame(item, candidate));
    return wanted.every(isThere) ? undefined : different(wanted, live, path);
  }
  if (key === undefined) {
    if (wanted.length !== live.length) return different(wanted, live, path);
    for (const [index, item] of wanted.entries()) {
      const found = firstDifference(item, live[index], `${path}[${index}]`, ignoredPaths);
      if (found !== undefined) return found;
    }
    return undefined;
  }
  for (const item of wanted) {
    if (!isObject(item)) continue;
    const at = `${path}[${String(item[key])}]`;
    const match = live.find((candidate) => isObject(candidate) && candidate[key] === item[key]);
    const found = firstDifference(item, match, at, ignoredPaths);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** By which field the items of a list are told apart; undefined: the list is one value. */
export function mergeKeyOf(field: string, items: readonly unknown[]): string | undefined {
  return mergeKeys[field]?.find((name) => items.every((item) => isObject(item) && name in item));
}

/** Neither has anything that the other lacks. */
export function isSame(a: unknown, b: unknown): boolean {
  return firstDifference(a, b) === undefined && firstDifference(b, a) === undefined;
}

/** Also where a policy has written beside the tag which digest it stands for. */
export function isSameImage(wanted: unknown, live: unknown): boolean {
  return (
    wanted === live || (typeof live === 'string' && !String(wanted).includes('@') && live.split('@')[0] === wanted)
  );
}

function isSameScalar(wanted: unknown, live: unknown, path: string): boolean {
  if (wanted === live || (path.endsWith('].image') && isSameImage(wanted, live))) return true;
  if (!/\b(limits|requests|capacity)\./.test(path) && !path.endsWith('sizeLimit')) return false;
  const millis = storedMillis(wanted);
  return millis !== undefined && millis === storedMillis(live);
}

/** What the server leaves out: nothing, an empty text or list, and an object of only such. */
export function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (isObject(value)) return Object.values(value).every(isEmpty);
  return value === undefined || value === null || value === '';
}

function different(wanted: unknown, live: unknown, path: string): Difference {
  const texts = [textOf(wanted), textOf(live)] as const;
  const [a, b] = texts;
  let same = 0;
  while (same < a.length && a[same] === b[same]) same += 1;
  // From a little before where they part; whole as long as they are short.
  const from = Math.max(a.length, b.length) > longest ? Math.max(0, same - 20) : 0;
  return { path, wanted: cut(a, from), found: cut(b, from) };
}

const longest = 80;

export function inShort(value: unknown): string {
  return cut(textOf(value), 0);
}

function textOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function cut(text: string, from: number): string {
  const rest = text.slice(from);
  return `${from > 0 ? '…' : ''}${rest.length > longest ? `${rest.slice(0, longest - 3)}…` : rest}`;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
