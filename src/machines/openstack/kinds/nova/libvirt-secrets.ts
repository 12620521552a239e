/** The Secret from which the libvirt Pods load the Ceph keys. They apply a change without a restart. */

import { Builtin } from '../../../../kube/object.ts';
import { isSameInputValue } from '../../../engine/checkpoint.ts';
import type { FileTemplates, ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { readStatusCheckpoint } from '../../../engine/status/stored-status.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { secretDigest } from '../../../resources/data/secret.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { cephKeyRef } from '../../ceph/client.ts';
import {
  deriveSecretUuid,
  keyFileName,
  libvirtSecretsId,
  readInstanceUsers,
  type InstanceUser,
} from '../../ceph/instance-users.ts';
import { configSecret, liveEntryRef } from '../../config/config-secret.ts';
import { novaCeph, type StorageSpec } from './storage.ts';

type Scope = RenderContext<StorageSpec>;

const secretName = (scope: Scope): string => managedResourceName(scope, libvirtSecretsId);
const getLiveSecret = (scope: Scope) =>
  scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: secretName(scope) });

const listLiveFiles = (scope: Scope): string[] =>
  Object.keys(getLiveSecret(scope)?.digests ?? {}).filter((name) => /^[0-9a-f-]{36}\.key$/.test(name));

/**
 * Returns the users of Nova and Cinder, once for each UUID. The first user also gets its derived UUID, which the
 * attachments name if that user was not the first one before the cloud was rebuilt from a backup.
 */
export function listLibvirtUsers(scope: Scope): InstanceUser[] {
  const cinder = scope.hasDependency('volumes') ? scope.dependency('volumes').object : undefined;
  const withDerived = (kind: string, users: InstanceUser[]) => [
    ...users,
    ...users.slice(0, 1).map((first) => ({ ...first, uuid: deriveSecretUuid(kind, first) })),
  ];
  return [
    ...withDerived(scope.kind, novaCeph.listInstanceUsers(scope)),
    ...(cinder ? withDerived(cinder.kind, readInstanceUsers(readStatusCheckpoint(cinder))) : []),
  ];
}

/**
 * Returns one file `<UUID>.key` for each libvirt secret. A file is never dropped, because instances may refer to it. It
 * gets the value of the user's Secret only if that value has passed the Ceph check, and otherwise keeps its own.
 */
function libvirtSecretFiles(scope: Scope): FileTemplates {
  const liveFiles = listLiveFiles(scope);
  const accepted = listLibvirtUsers(scope).flatMap((user) => {
    const [file, digest] = [keyFileName(user.uuid), secretDigest(scope, cephKeyRef(user))];
    // A digest from a lost key of the operator cannot be compared, so it must not replace a copy.
    const isAccepted = liveFiles.includes(file) ? digest === user.keyDigest : isSameInputValue(digest, user.keyDigest);
    return digest !== undefined && isAccepted ? [[file, [cephKeyRef(user)]] as const] : [];
  });
  const files = [
    ...liveFiles.map((file) => [file, [liveEntryRef(scope, libvirtSecretsId, file)]] as const),
    ...accepted,
  ];
  return Object.fromEntries(files.toSorted(([a], [b]) => a.localeCompare(b)));
}

/** An update would drop the files that the cache omits. */
function checkSize(scope: Scope): UndeterminedState | undefined {
  if (getLiveSecret(scope)?.overflowDigest === undefined) return undefined;
  const involvedObject = { kind: 'Secret', name: secretName(scope) };
  const message = `Secret/${involvedObject.name} has too many entries. Remove the keys of retired Ceph users`;
  return { unknown: { reason: 'TooLarge', message, involvedObject, stalled: true } };
}

export const libvirtSecrets: ManagedResource<StorageSpec> = optionalResource(
  {
    ...configSecret<StorageSpec>({ id: libvirtSecretsId, files: libvirtSecretFiles, blocker: checkSize }),
    watches: (scope) =>
      Array.from(new Set(listLibvirtUsers(scope).map((user) => user.secretName)), (name) => ({
        type: Builtin.Secret,
        ref: { namespace: scope.namespace, name },
      })),
  },
  (scope) => {
    const { virtType, rbd, cinderRef } = scope.cr.spec;
    const isUsed = virtType !== 'fake' && ((rbd ?? cinderRef) !== undefined || listLiveFiles(scope).length > 0);
    return isUsed ? undefined : 'libvirt needs no Ceph keys';
  },
);
