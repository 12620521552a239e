import { firstDifference, inShort, isEmpty, isObject, isSame, mergeKeyOf } from './difference.ts';

/** Whose word counts for a field that we leave out. What no rule speaks of is anybody's. */
export interface Whose {
  /** Nobody's but ours: what somebody puts there goes. */
  readonly isOurs?: true;
  /** Nobody's but ours, and by default this. */
  readonly usually?: unknown;
  /** Where we set it, nothing besides: what somebody adds inside goes. */
  readonly isWhole?: true;
  /**
   * The field that selects the variant of a union, such as the `type` of a rollout strategy. An object of another variant
   * is replaced, because the API server rejects a mix of variants. Within the desired variant, `fields` applies.
   */
  readonly discriminator?: string;
  /** Of an object its fields, of a list those of its items. */
  readonly fields?: Readonly<Record<string, Whose>>;
}

/** What others have added to an object where they may not, and the merge patch that takes it away. */
export interface Additions {
  /** `spec.externalIPs is ["192.0.2.1"]`, of each. */
  readonly found: readonly string[];
  /** The path of each addition, such as `spec.externalIPs`. */
  readonly fields: readonly string[];
  readonly patch: object;
  /** The live object with the patch applied. */
  readonly patched: object;
}

/** Maps the path of each addition to its description. */
type Found = Map<string, string>;

/**
 * What a server-side apply would leave, because another manager owns it. The patch also brings back what is missing beside
 * it: of a volume or a variable only one kind of source may be there at a time.
 */
export function additionsTo(wanted: unknown, live: object, whose: Whose): Additions | undefined {
  const found: Found = new Map();
  const patched = restore(wanted, live, whose, '', found) as object;
  if (found.size === 0) return undefined;
  return {
    found: [...found].map(([path, description]) => `${path} ${description}`),
    fields: [...found.keys()],
    patch: patchBetween(live, patched) as object,
    patched,
  };
}

function restore(wanted: unknown, live: unknown, whose: Whose, path: string, found: Found): unknown {
  if (live === undefined) return wanted;
  if (wanted === undefined) {
    if (whose.isOurs === true || 'usually' in whose) {
      if (isNothing(live) || (whose.usually !== undefined && isSame(whose.usually, live))) return live;
      found.set(path, `is ${inShort(live)}`);
      return undefined;
    }
    if (whose.fields === undefined || !isObject(live)) return live;
    return restoreFields(undefined, live, whose, path, found);
  }
  if (isObject(wanted) && isObject(live)) return restoreFields(wanted, live, whose, path, found);
  if (Array.isArray(wanted) && Array.isArray(live)) return restoreItems(wanted, live, whose, path, found);
  return changed(wanted, live, whose, path);
}

/** What is there and has another value is mended by an apply, so that it stays ours, but where all belongs together. */
function changed(wanted: unknown, live: unknown, { isWhole }: Whose, path: string): unknown {
  return isWhole !== true || firstDifference(wanted, live, path) === undefined ? live : wanted;
}

function restoreFields(
  given: Readonly<Record<string, unknown>> | undefined,
  live: Readonly<Record<string, unknown>>,
  whose: Whose,
  path: string,
  found: Found,
): object {
  const wanted = given ?? {};
  const { discriminator } = whose;
  if (discriminator !== undefined && discriminator in wanted && wanted[discriminator] !== live[discriminator]) {
    found.set(path, `is ${inShort(live)}`);
    return wanted;
  }
  const isClosed = whose.isWhole === true && given !== undefined;
  const fields = [...new Set([...Object.keys(live), ...Object.keys(wanted)])].map((name) => {
    const rule = isClosed && wanted[name] === undefined ? ours : { ...whose.fields?.[name], ...inside(whose) };
    const at = path === '' ? name : `${path}.${name}`;
    return [name, restore(wanted[name], live[name], rule, at, found)];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined)) as object;
}

function restoreItems(
  wanted: readonly unknown[],
  live: readonly unknown[],
  whose: Whose,
  path: string,
  found: Found,
): unknown {
  const key = mergeKeyOf(path.slice(path.lastIndexOf('.') + 1), wanted);
  if (key === undefined) return changed(wanted, live, whose, path);
  const left = [...live];
  const restored = wanted.map((item) => {
    const name = (item as Record<string, unknown>)[key];
    const index = left.findIndex((candidate) => isObject(candidate) && candidate[key] === name);
    const match = index === -1 ? undefined : left.splice(index, 1)[0];
    const { isOurs: _, ...rule } = whose;
    return restore(item, match, rule, `${path}[${String(name)}]`, found);
  });
  if (whose.isOurs !== true && whose.isWhole !== true) return [...restored, ...left];
  for (const item of left) found.set(`${path}[${String((item as Record<string, unknown>)[key])}]`, 'was added');
  return restored;
}

const ours: Whose = { isOurs: true };

/** A value that is wanted as a whole is so at every depth. */
function inside({ isWhole }: Whose): Whose {
  return isWhole === true ? { isWhole } : {};
}

/** As good as left out. */
function isNothing(live: unknown): boolean {
  return live === false || isEmpty(live);
}

/** RFC 7386: a list is one value, and what is to go is null. */
export function patchBetween(from: unknown, to: unknown): unknown {
  if (!isObject(from) || !isObject(to)) return to;
  const names = new Set([...Object.keys(from), ...Object.keys(to)]);
  const changed = [...names].filter((name) => !isSame(from[name], to[name]) && from[name] !== to[name]);
  return Object.fromEntries(
    changed.map((name) => [name, to[name] === undefined ? null : patchBetween(from[name], to[name])]),
  );
}
