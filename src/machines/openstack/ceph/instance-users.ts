/**
 * The Ceph users with which instances open their disks and volumes (ADR 21). A domain XML and a volume attachment store
 * a user name and the UUID of a libvirt secret, and outlive a change of the spec. Each user therefore has its own UUID.
 */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import { defineEntry, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { hasPassed, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { ActionGate } from '../../engine/managed-resource.ts';

type Scope = RenderContext<unknown>;

const instanceUserSchema = z.object({
  fsid: z.string(),
  user: z.string(),
  secretName: z.string(),
  /** The UUID of the libvirt secret. */
  uuid: z.string(),
  /** The digest of the last key that has passed the Ceph check. */
  keyDigest: z.string().optional(),
});

export type InstanceUser = z.output<typeof instanceUserSchema>;

const usersEntry = defineEntry('instance-users', 'data', z.array(instanceUserSchema));
/** When the operator first saw the key for the current UUID in the Secrets of the libvirt Pods, in milliseconds. */
const publishedEntry = defineEntry('published-key', 'data', z.object({ uuid: z.string(), time: z.number() }));

/** Bounds the checkpoint and the watches. The key of a user that is dropped from the list stays in Nova's Secret. */
const maxLaterUsers = 7;

/** The kubelet updates a mounted Secret within 90 s (its `syncFrequency` plus jitter). libvirt then needs 2 s. */
const keyDeliveryMs = 100_000;
const pollMs = 10_000;

/** The ID of Nova's Secret that has one file for each libvirt secret. */
export const libvirtSecretsId = 'libvirt-secrets';

export const keyFileName = (uuid: string): string => `${uuid}.key`;

/** Returns the users that have passed the Ceph check of a service, starting with its first one. */
export const readInstanceUsers = (checkpoint: Checkpoint | undefined): InstanceUser[] =>
  usersEntry.read(checkpoint) ?? [];

/** Returns a UUID that depends on no stored state, so that a rebuilt cloud arrives at the same one. */
export function deriveSecretUuid(kind: string, { fsid, user }: Pick<InstanceUser, 'fsid' | 'user'>): string {
  return `${unkeyedHash(`${kind}/${fsid}/${user}`)}${fsid.slice(8)}`;
}

/** Returns the UUID of a user's libvirt secret. Only the first user of the service has `firstUuid`. */
export function selectSecretUuid(scope: Scope, user: Pick<InstanceUser, 'fsid' | 'user'>, firstUuid: string): string {
  const [first = user] = readInstanceUsers(scope.checkpoint);
  return first.fsid === user.fsid && first.user === user.user ? firstUuid : deriveSecretUuid(scope.kind, user);
}

/** Returns the recorded users, together with `current`. Without a `keyDigest`, that user keeps its recorded one. */
export function addInstanceUser({ checkpoint }: Scope, current: InstanceUser): InstanceUser[] {
  const users = readInstanceUsers(checkpoint);
  const keyDigest = current.keyDigest ?? users.find(({ uuid }) => uuid === current.uuid)?.keyDigest;
  const [first = current, ...later] = users;
  const updated = { ...current, keyDigest };
  if (first.uuid === current.uuid) return [updated, ...later];
  return [first, ...[...later.filter(({ uuid }) => uuid !== current.uuid), updated].slice(-maxLaterUsers)];
}

/** Returns the entries that store `users`, and the time since which the nodes can load the key for `uuid`. */
export function recordInstanceUsers(scope: Scope, users: InstanceUser[], uuid: string): EntryUpdates {
  const isNew = users.length > 1 && publishedEntry.read(scope.checkpoint)?.uuid !== uuid;
  const isPublished = isNew && listLibvirtSecrets(scope).every(({ digests }) => keyFileName(uuid) in digests);
  return { ...usersEntry.write(users), ...(isPublished && publishedEntry.write({ uuid, time: scope.now })) };
}

/** Returns the Secrets of the libvirt Pods that use the keys of this service. */
function listLibvirtSecrets({ cr, dependents, lookup, namespace }: Scope) {
  return [cr, ...dependents()]
    .filter(({ kind }) => kind === 'Nova')
    .map(({ metadata }) => ({ namespace, name: managedResourceName(metadata, libvirtSecretsId) }))
    .flatMap((ref) => lookup.get(Builtin.Secret, ref) ?? []);
}

/** Returns a hold that keeps a workload from handing out a new UUID before the compute nodes have its key. */
export function untilKeyIsOnNodes<Spec>(
  getUser: (scope: RenderContext<Spec>) => InstanceUser | undefined,
): ActionGate<Spec>['until'] {
  return ({ scope, managed, action }) => {
    const isUpdate = action.verb === 'apply' || (action.verb === 'create' && managed.type !== Builtin.Secret);
    const current = isUpdate ? getUser(scope) : undefined;
    if (current === undefined || addInstanceUser(scope, current).length === 1) return undefined;
    const published = publishedEntry.read(scope.checkpoint);
    const deliveredAt = published?.uuid === current.uuid ? published.time + keyDeliveryMs : undefined;
    if (deliveredAt !== undefined && hasPassed(scope, deliveredAt)) return undefined;
    const [secret] = listLibvirtSecrets(scope);
    if (secret === undefined) return undefined;
    const message = `${managed.type.kind}/${managed.name(scope)} is waiting for the compute nodes to load the key of the Ceph user client.${current.user} from Secret/${secret.metadata.name}`;
    return { health: 'progressing', reason: 'Waiting', message, requeueAt: deliveredAt ?? scope.now + pollMs };
  };
}

/** The status field of a service whose Ceph user the instances use. */
export const instanceUserStatusFields = {
  cephUsers: z
    .array(
      z.object({
        name: z.string().max(64).describe('Name of the Ceph user, without the prefix "client.".'),
        secretUUID: z.string().max(36).describe('UUID of the libvirt secret that has the key of the user.'),
      }),
    )
    .max(maxLaterUsers + 1)
    .optional()
    .describe('Ceph users that spec.rbd.user has named: the first one, and the latest ones after it.'),
};

/** Returns `status.cephUsers`. A change of it also triggers a reconcile of Nova, which then adds the new key. */
export function instanceUserStatus({ checkpoint }: Scope) {
  const cephUsers = readInstanceUsers(checkpoint).map(({ user, uuid }) => ({ name: user, secretUUID: uuid }));
  return cephUsers.length === 0 ? {} : { cephUsers };
}
