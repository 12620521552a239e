import { memoizeByIdentity, memoizeRecent } from '../../kube/memoize.ts';

/**
 * Computes a keyed digest in the format `<key id>:<32 hex digits>`. Equal inputs give equal digests, and a digest
 * reveals nothing about its input.
 */
export type KeyedDigestFn = (text: string) => string;

/**
 * Derives the digest function for one namespace, with its own digests and key ID.
 *
 * Users can read digests in statuses and annotations. If namespaces shared digests, a user could guess another
 * namespace's Secret value and confirm the guess in their own namespace.
 */
export function namespacedDigest(digest: KeyedDigestFn, namespace: string): KeyedDigestFn {
  // Derive the namespace's key ID, which is the prefix of its digests. Do not change the `key-id:` string, because the
  // key IDs in all stored digests depend on it.
  const id = memoizedDigest(digest, `key-id:${namespace}`).slice(9, 17);
  return (text) => `${id}:${digest(`in ${namespace}: ${text}`).slice(9)}`;
}

const digestCaches = new WeakMap<KeyedDigestFn, Map<string, string>>();
const maxCachedDigests = 5000;

/** Returns the digest of a name. The result is cached because every reconcile needs the same names. */
export function memoizedDigest(digest: KeyedDigestFn, name: string): string {
  let digests = digestCaches.get(digest);
  if (digests === undefined || digests.size >= maxCachedDigests) digestCaches.set(digest, (digests = new Map()));
  if (!digests.has(name)) digests.set(name, digest(name));
  return digests.get(name)!;
}

const recentDigests = memoizeByIdentity((digest: KeyedDigestFn) => memoizeRecent(64, digest));

/** Returns the signature of a record without secret values. Each pass of a reconcile signs the same few records. */
export function signRecord(sign: KeyedDigestFn, text: string): string {
  return recentDigests(sign)(text);
}

/**
 * Returns the FNV-1a hash of `text` as 8 hex digits. The hash uses no secret key, so it stays the same if the
 * operator's digest key changes. Do not pass secret text, because the hash does not protect it.
 */
export function unkeyedHash(text: string): string {
  let value = 0x81_1c_9d_c5;
  for (const character of text) value = Math.imul(value ^ (character.codePointAt(0) ?? 0), 0x01_00_01_93);
  return (value >>> 0).toString(16).padStart(8, '0');
}
