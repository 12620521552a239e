/** Tells the recovery Job where the disks of the instances are, and how to connect to Ceph. */

import { Builtin } from '../../../../../kube/object.ts';
import { getBySuffix, managedResourceName, type RenderContext } from '../../../../engine/render-context.ts';
import type { StoredResource } from '../../../../engine/status/stored-status.ts';
import { keyFileName, libvirtSecretsId } from '../../../ceph/instance-users.ts';
import { listMonitorAddresses, type CephSpec } from '../../../ceph/spec.ts';
import { listLibvirtUsers } from '../libvirt-secrets.ts';
import { novaCeph, type StorageSpec } from '../storage.ts';

const keysPath = '/etc/ceph-keys';

/** Returns `settings` of `instance_disks.py`, and the mounts of its keys. They are the keys that the instances use. */
export function describeStorage(scope: RenderContext<StorageSpec>) {
  const { spec } = scope.cr;
  const cinder = scope.hasDependency('volumes')
    ? (scope.dependency('volumes').object as StoredResource<CephSpec> | undefined)
    : undefined;
  const files = getBySuffix(scope, Builtin.Secret, libvirtSecretsId)?.digests ?? {};
  const users = listLibvirtUsers(scope).flatMap(({ uuid, user, fsid }) => {
    const cluster = [spec.ceph, cinder?.spec?.ceph].find((each) => each?.fsid === fsid);
    const [monitors, keyFile] = [listMonitorAddresses(cluster), `${keysPath}/${keyFileName(uuid)}`];
    return cluster && keyFileName(uuid) in files ? [[uuid, { user, fsid, monitors, keyFile }] as const] : [];
  });
  const ceph = Object.fromEntries(users);
  const secret = novaCeph.getInstanceUser(scope)?.uuid ?? '';
  const rbd = spec.rbd && secret in ceph ? { secret, pool: spec.rbd.pool } : undefined;
  return {
    settings: { ceph, rbd, isShared: spec.storage !== undefined },
    mounts: users.length === 0 ? [] : [{ path: keysPath, secret: managedResourceName(scope, libvirtSecretsId) }],
  };
}
