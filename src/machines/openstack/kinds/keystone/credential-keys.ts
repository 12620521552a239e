/**
 * The keys that encrypt Keystone's credentials, such as TOTP secrets and EC2 keys, and their rotation (ADR 19).
 *
 * Keystone encrypts with the key that has the highest number, and decrypts with every key. The new key, the old key and
 * the retired keys therefore have negative numbers.
 */

import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type CachedSecret, type RenderContext } from '../../../engine/render-context.ts';
import { defineDataKey } from '../../credentials/data-key.ts';
import type { BaseServiceSpec } from '../../service/service-spec.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<BaseServiceSpec>;

const id = 'credential-keys';
export const credentialKeyDirectory = '/etc/keystone/credential-keys';
const [newEntry, oldEntry] = [-1, -2];
const rotationFile = 'key-rotation';
/** Maps the mount path of the file from `keyRotationFiles` to its key in the `-config` Secret. */
export const keyRotationMountedFiles = { [`/etc/keystone/${rotationFile}`]: rotationFile };

const listNumbers = (live: CachedSecret | undefined): number[] =>
  Object.keys(live?.digests ?? {})
    .filter((entry) => /^-?[0-9]+$/.test(entry))
    .map(Number);

export const credentialKeys = defineDataKey({
  id,
  label: 'credential key',
  keys: { '0': { generate: 'fernet', keep: 3 } },
  entries: {
    current: (live) => String(Math.max(0, ...listNumbers(live))),
    new: String(newEntry),
    old: String(oldEntry),
    retired: (live) =>
      listNumbers(live)
        .filter((number) => number < oldEntry)
        .toSorted((a, b) => b - a)
        .map(String),
  },
  retire: (live) => ({ [Math.min(oldEntry, ...listNumbers(live)) - 1]: String(oldEntry) }),
  job: {
    id: 'key-rewrap',
    script: pythonProgram(import.meta.url, 'scripts/rewrap_credentials.py'),
    argument: `${credentialKeyDirectory}/${oldEntry}`,
    keyDirectory: credentialKeyDirectory,
  },
});

/**
 * Returns a copy of the keys of a running rotation, for the `-config` Secret. Keystone does not read it. It makes each
 * step restart the API Pods, because Kubernetes does not report when a running Pod has received an updated Secret.
 */
export function keyRotationFiles(scope: Scope): FileTemplates {
  const entries = credentialKeys.listActiveEntries(scope);
  if (entries.length === 1) return { [rotationFile]: ['none\n'] };
  const secret = managedResourceName(scope, id);
  return { [rotationFile]: entries.flatMap((key) => [`${key} = `, { secret, key, encoding: 'ini' } as const, '\n']) };
}
