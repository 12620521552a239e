/** The tasks with which a restore replaces the keys of the services. */

import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource, SecretGenerators } from '../../engine/managed-resource.ts';
import { buildManagedObject, isTrustedSecret } from '../../engine/ownership.ts';
import { managedResourceName, type CachedSecret } from '../../engine/render-context.ts';
import { Annotation } from '../../openstack/operator.ts';
import { rotateAction } from '../../resources/data/secret.ts';
import { task, type TaskProgress } from '../../resources/operation.ts';
import { describeObject, listKeySecrets, listServices, waitFor, type CloudService, type DataKinds } from './cloud.ts';
import { getCheckedBackup, type RestoreScope as Scope, type RestoreSpec as Spec } from './restore-spec.ts';
import { dbSyncJobId } from '../../openstack/database/db-sync.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/** Returns the name of the Secret that retains the replaced keys. It is unique, so no later restore overwrites it. */
function replacedKeysSecretName(scope: Pick<Scope, 'name' | 'cr'>): string {
  return managedResourceName(scope, `replaced-keys-${scope.cr.metadata.uid?.slice(-8)}`);
}

const getSecret = ({ lookup, namespace }: Scope, name: string) => lookup.get(Builtin.Secret, { namespace, name });
const nonceOf = (scope: Scope): string => `restore=${scope.cr.metadata.uid}/${getCheckedBackup(scope).id}`;
const versionOf = ({ metadata: { namespace = '', name, resourceVersion = '' } }: CachedSecret) => ({
  namespace,
  name,
  resourceVersion,
});

function listRestoredServices(scope: Scope, kinds: DataKinds): CloudService[] {
  return listServices(scope, kinds).filter(({ id }) => id in getCheckedBackup(scope).releases);
}

function requireSecret(scope: Scope, { live }: CloudService, name: string): CachedSecret | BlockedResult {
  const secret = getSecret(scope, name);
  if (secret !== undefined && isTrustedSecret(scope, secret, describeObject(live))) return secret;
  const message = `Secret/${name} is missing or does not belong to ${describeObject(live)}. Recreate or adopt it`;
  return waitFor(scope, scope.cr, message, 'SecretLost');
}

/** Reports a key Secret that the restore could not write. It would otherwise stall while all services are stopped. */
export function checkKeySecrets(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  const lost = listRestoredServices(scope, kinds)
    .filter(({ checkpoint }) => checkpoint?.jobs[dbSyncJobId] !== undefined)
    .flatMap((service) => listKeySecrets(service).map(({ name }) => requireSecret(scope, service, name)))
    .find((result): result is BlockedResult => !('metadata' in result));
  return lost && { blocked: { ...lost.blocked, stalled: true } };
}

/** Returns the action that writes `keys` to a service's Secret, unless this restore has already written them. */
function replaceOnce(
  scope: Scope,
  secret: CachedSecret | BlockedResult,
  keys: SecretGenerators,
  why: string,
): TaskProgress {
  if (!('metadata' in secret)) return secret;
  const nonce = nonceOf(scope);
  if (secret.metadata.annotations?.[Annotation.rotatedFor] === nonce) return undefined;
  return { ...rotateAction(scope, secret, keys, why), nonce };
}

/** Copies the current encryption keys to a Secret that outlives the restore. The entries are named `SECRET.KEY`. */
function retainKeys(scope: Scope, kinds: DataKinds): TaskProgress {
  const name = replacedKeysSecretName(scope);
  if (getSecret(scope, name) !== undefined) return undefined;
  const secrets = listRestoredServices(scope, kinds).flatMap((service) =>
    listKeySecrets(service).map((each) => requireSecret(scope, service, each.name)),
  );
  const keys: Record<string, SecretGenerators[string]> = {};
  for (const secret of secrets) {
    if (!('metadata' in secret)) return secret;
    for (const key of Object.keys(secret.digests))
      keys[`${secret.metadata.name}.${key}`] = { generate: 'copy', privateKey: versionOf(secret), key };
  }
  const object = buildManagedObject(
    scope,
    { id: 'replaced-keys', type: Builtin.Secret, retain: true, name: () => name },
    'replaced-keys',
  );
  return { verb: 'generate', type: Builtin.Secret, object, keys, isRecreation: false };
}

function restoreKeys(scope: Scope, kinds: DataKinds): TaskProgress {
  const { id, keys: encrypted } = getCheckedBackup(scope);
  const { privateKeySecretName } = scope.cr.spec;
  const privateKey = getSecret(scope, privateKeySecretName);
  const steps = listRestoredServices(scope, kinds).flatMap((service) =>
    listKeySecrets(service).map(({ name, entry }) => {
      const generator = privateKey && ({ generate: 'backup', encrypted, privateKey: versionOf(privateKey) } as const);
      const why = `restoring the keys of backup ${id}`;
      return replaceOnce(scope, requireSecret(scope, service, name), generator ? { [entry]: generator } : {}, why);
    }),
  );
  const next = steps.find((step) => step !== undefined);
  if (next === undefined || privateKey !== undefined) return next;
  const message = `Secret/${privateKeySecretName} (spec.privateKeySecretName) does not exist. The services stay stopped until you recreate it`;
  const involvedObject = { kind: 'Secret', name: privateKeySecretName };
  return { blocked: { reason: 'SecretNotFound', message, involvedObject, stalled: true } };
}

/**
 * Deletes every Fernet key that has encrypted a token. The restored database has lost the later revocations, so an
 * older token could be valid again.
 */
function invalidateTokens(scope: Scope, kinds: DataKinds): TaskProgress {
  return listRestoredServices(scope, kinds)
    .filter(({ kind }) => kind.type.kind === 'Keystone')
    .map((service) => {
      const secret = requireSecret(scope, service, `${service.live.metadata.name}-fernet-keys`);
      return replaceOnce(scope, secret, { '0': { generate: 'fernet', keep: 2 } }, 'invalidating all tokens');
    })
    .find((step) => step !== undefined);
}

/** Declares the task that retains the current encryption keys, writes those of the backup and invalidates the tokens. */
export function replaceKeys(kinds: DataKinds): ManagedResource<Spec> {
  return task<Spec>({
    id: 'keys',
    type: Builtin.Secret,
    name: replacedKeysSecretName,
    done: 'The encryption keys match the databases',
    next: (scope) => retainKeys(scope, kinds) ?? restoreKeys(scope, kinds) ?? invalidateTokens(scope, kinds),
  });
}
