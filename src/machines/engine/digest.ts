/** A keyed digest: equal for equal text, tells nothing about it. `<key id>:<32 hex digits>`. */
export type KeyedDigestFn = (text: string) => string;

/**
 * How contents are digested in a namespace. Each has digests and a key id of its own: digests stand in statuses and
 * annotations, and whoever may write a Secret in one namespace would otherwise learn whether another has the same value.
 */
export function namespacedDigest(digest: KeyedDigestFn, namespace: string): KeyedDigestFn {
  const id = memoizedDigest(digest, `the id of digests in ${namespace}`).slice(9, 17);
  return (text) => `${id}:${digest(`in ${namespace}: ${text}`).slice(9)}`;
}

const digestCaches = new WeakMap<KeyedDigestFn, Map<string, string>>();
const maxCachedDigests = 5000;

/** The digest of a name, which every look asks for again. */
export function memoizedDigest(digest: KeyedDigestFn, name: string): string {
  let digests = digestCaches.get(digest);
  if (digests === undefined || digests.size >= maxCachedDigests) digestCaches.set(digest, (digests = new Map()));
  let result = digests.get(name);
  if (result === undefined) digests.set(name, (result = digest(name)));
  return result;
}
