/**
 * Barbican's key encryption key (KEK). The previous key is `retired-kek`, and earlier ones are `retired-kek-1` (the
 * oldest), `retired-kek-2` and so on. No Pod loads them.
 */

import type { CachedSecret, RenderContext } from '../../../engine/render-context.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { defineDataKey } from '../../credentials/data-key.ts';
import type { BaseServiceSpec } from '../../service/service-spec.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const keyDirectory = '/etc/barbican/keys';

/**
 * The script for Barbican's per-project keys, which the KEK encrypts. The API's readiness check uses it to verify that
 * they can be decrypted. The `kek-rewrap` Job uses it to re-encrypt them with a new KEK.
 */
export const projectKeysScript = pythonProgram(import.meta.url, 'scripts/project_keys.py');

const listNumbers = ({ digests }: CachedSecret): number[] =>
  Object.keys(digests)
    .flatMap((entry) => /^retired-kek-(\d+)$/.exec(entry)?.[1] ?? [])
    .map(Number)
    .toSorted((a, b) => a - b);

const listRetired = (live: CachedSecret): string[] =>
  [...listNumbers(live).map((number) => `retired-kek-${number}`), 'retired-kek'].filter(
    (entry) => entry in live.digests,
  );

function retire(live: CachedSecret): Record<string, string> {
  // A user copies a retired key to `old-kek` after the import of an old dump.
  if (listRetired(live).some((entry) => live.digests[entry] === live.digests['old-kek'])) return {};
  const next = `retired-kek-${Math.max(0, ...listNumbers(live)) + 1}`;
  return { ...('retired-kek' in live.digests && { [next]: 'retired-kek' }), 'retired-kek': 'old-kek' };
}

export const kek = defineDataKey({
  id: 'kek',
  label: 'key encryption key',
  keys: { kek: { generate: 'key', bytes: 32 } },
  entries: { current: () => 'kek', new: 'new-kek', old: 'old-kek', retired: listRetired },
  retire,
  job: { id: 'kek-rewrap', script: projectKeysScript, argument: keyDirectory, keyDirectory },
});

/** Returns the value of the repeatable option `[simple_crypto_plugin] kek`. */
export function kekOption(scope: RenderContext<BaseServiceSpec>): IniSections[string][string] {
  const secret = kek.secret.name(scope);
  return { each: kek.listActiveEntries(scope).map((key) => [{ secret, key, encoding: 'ini' }] as const) };
}
