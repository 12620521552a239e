import {
  findFirstDifference,
  formatTruncated,
  isEmptyValue,
  isObject,
  isSemanticallyEqual,
  mergeKeyOf,
} from './difference.ts';

/** Whose word counts for a field that we leave out. What no rule speaks of is anybody's. */
export interface FieldPolicy {
  /** Nobody's but ours: what somebody puts there goes. */
  readonly isExclusive?: true;
  /** Nobody's but ours, and by default this. */
  readonly defaultValue?: unknown;
  /** Where we set it, nothing besides: what somebody adds inside goes. */
  readonly isAtomic?: true;
  /**
   * The field that selects the variant of a union, such as the `type` of a rollout strategy. An object of another variant
   * is replaced, because the API server rejects a mix of variants. Within the desired variant, `fields` applies.
   */
  readonly discriminator?: string;
  /** Of an object its fields, of a list those of its items. */
  readonly fields?: Readonly<Record<string, FieldPolicy>>;
}

/** What others have added to an object where they may not, and the merge patch that takes it away. */
export interface ForeignFields {
  /** `spec.externalIPs is ["192.0.2.1"]`, of each. */
  readonly descriptions: readonly string[];
  /** The path of each addition, such as `spec.externalIPs`. */
  readonly fields: readonly string[];
  readonly patch: object;
  /** The live object with the patch applied. */
  readonly patched: object;
}

/** Maps the path of each addition to its description. */
type DescriptionsByPath = Map<string, string>;

/**
 * What a server-side apply would leave, because another manager owns it. The patch also brings back what is missing beside
 * it: of a volume or a variable only one kind of source may be there at a time.
 */
export function findForeignFields(desired: unknown, live: object, policy: FieldPolicy): ForeignFields | undefined {
  const found: DescriptionsByPath = new Map();
  const patched = restoreValue(desired, live, policy, '', found) as object;
  if (found.size === 0) return undefined;
  return {
    descriptions: [...found].map(([path, description]) => `${path} ${description}`),
    fields: [...found.keys()],
    patch: createMergePatch(live, patched) as object,
    patched,
  };
}

function restoreValue(
  desired: unknown,
  live: unknown,
  policy: FieldPolicy,
  path: string,
  found: DescriptionsByPath,
): unknown {
  if (live === undefined) return desired;
  if (desired === undefined) {
    if (policy.isExclusive === true || 'defaultValue' in policy) {
      if (
        isEffectivelyUnset(live) ||
        (policy.defaultValue !== undefined && isSemanticallyEqual(policy.defaultValue, live))
      )
        return live;
      found.set(path, `is ${formatTruncated(live)}`);
      return undefined;
    }
    if (policy.fields === undefined || !isObject(live)) return live;
    return restoreFields(undefined, live, policy, path, found);
  }
  if (isObject(desired) && isObject(live)) return restoreFields(desired, live, policy, path, found);
  if (Array.isArray(desired) && Array.isArray(live)) return restoreItems(desired, live, policy, path, found);
  return resolveChangedValue(desired, live, policy, path);
}

/** What is there and has another value is mended by an apply, so that it stays ours, but where all belongs together. */
function resolveChangedValue(desired: unknown, live: unknown, { isAtomic }: FieldPolicy, path: string): unknown {
  return isAtomic !== true || findFirstDifference(desired, live, path) === undefined ? live : desired;
}

function restoreFields(
  desiredFields: Readonly<Record<string, unknown>> | undefined,
  live: Readonly<Record<string, unknown>>,
  policy: FieldPolicy,
  path: string,
  found: DescriptionsByPath,
): object {
  const desired = desiredFields ?? {};
  const { discriminator } = policy;
  if (discriminator !== undefined && discriminator in desired && desired[discriminator] !== live[discriminator]) {
    found.set(path, `is ${formatTruncated(live)}`);
    return desired;
  }
  const forbidsExtraFields = policy.isAtomic === true && desiredFields !== undefined;
  const fields = [...new Set([...Object.keys(live), ...Object.keys(desired)])].map((name) => {
    const fieldPolicy =
      forbidsExtraFields && desired[name] === undefined
        ? exclusivePolicy
        : { ...policy.fields?.[name], ...inheritedPolicy(policy) };
    const fieldPath = path === '' ? name : `${path}.${name}`;
    return [name, restoreValue(desired[name], live[name], fieldPolicy, fieldPath, found)];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined)) as object;
}

function restoreItems(
  desired: readonly unknown[],
  live: readonly unknown[],
  policy: FieldPolicy,
  path: string,
  found: DescriptionsByPath,
): unknown {
  const key = mergeKeyOf(path.slice(path.lastIndexOf('.') + 1), desired);
  if (key === undefined) return resolveChangedValue(desired, live, policy, path);
  const unmatched = [...live];
  const restored = desired.map((item) => {
    const name = (item as Record<string, unknown>)[key];
    const index = unmatched.findIndex((candidate) => isObject(candidate) && candidate[key] === name);
    const match = index === -1 ? undefined : unmatched.splice(index, 1)[0];
    const { isExclusive: _, ...fieldPolicy } = policy;
    return restoreValue(item, match, fieldPolicy, `${path}[${String(name)}]`, found);
  });
  if (policy.isExclusive !== true && policy.isAtomic !== true) return [...restored, ...unmatched];
  for (const item of unmatched) found.set(`${path}[${String((item as Record<string, unknown>)[key])}]`, 'was added');
  return restored;
}

const exclusivePolicy: FieldPolicy = { isExclusive: true };

/** A value that is wanted as a whole is so at every depth. */
function inheritedPolicy({ isAtomic }: FieldPolicy): FieldPolicy {
  return isAtomic === true ? { isAtomic } : {};
}

/** As good as left out. */
function isEffectivelyUnset(live: unknown): boolean {
  return live === false || isEmptyValue(live);
}

/** RFC 7386: a list is one value, and what is to go is null. */
export function createMergePatch(from: unknown, to: unknown): unknown {
  if (!isObject(from) || !isObject(to)) return to;
  const names = new Set([...Object.keys(from), ...Object.keys(to)]);
  const changedNames = [...names].filter(
    (name) => !isSemanticallyEqual(from[name], to[name]) && from[name] !== to[name],
  );
  return Object.fromEntries(
    changedNames.map((name) => [name, to[name] === undefined ? null : createMergePatch(from[name], to[name])]),
  );
}
