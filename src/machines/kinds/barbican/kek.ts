/** Barbican's key encryption key (KEK). After a rotation, the previous key is `retired-kek`, which no Pod loads. */

import { asset } from '../../engine/asset.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { IniSections } from '../../openstack/config/secret-encodings.ts';
import { defineDataKey } from '../../openstack/credentials/data-key.ts';
import type { BaseServiceSpec } from '../../openstack/service/define-service-kind.ts';

const keyDirectory = '/etc/barbican/keys';

/**
 * The script for Barbican's per-project keys, which the KEK encrypts. The API's readiness check uses it to verify that
 * they can be decrypted. The `kek-rewrap` Job uses it to re-encrypt them with a new KEK.
 */
export const projectKeysScript = asset(import.meta.url, 'scripts/project_keys.py');

export const kek = defineDataKey({
  id: 'kek',
  label: 'key encryption key',
  keys: { kek: { generate: 'key', bytes: 32 } },
  entries: { current: () => 'kek', new: 'new-kek', old: 'old-kek', retired: () => 'retired-kek' },
  job: { id: 'kek-rewrap', script: projectKeysScript, argument: keyDirectory, keyDirectory },
});

/** Returns the value of the repeatable option `[simple_crypto_plugin] kek`. */
export function kekOption(scope: RenderContext<BaseServiceSpec>): IniSections[string][string] {
  const secret = kek.secret.name(scope);
  return { each: kek.listActiveEntries(scope).map((key) => [{ secret, key, encoding: 'ini' }] as const) };
}
