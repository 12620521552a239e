/** The locations of Cinder's volumes and backups: Ceph pools, PersistentVolumeClaims and an S3 bucket. */

import { Builtin } from '../../../../kube/object.ts';
import { getBySuffix, type RenderContext } from '../../../engine/render-context.ts';
import { isSharedStorage, type StorageSpec } from '../../../resources/data/volume.ts';
import { defineCephClient } from '../../ceph/client.ts';
import {
  checkStorageChange,
  listUsedLocations,
  rbdLocation,
  s3Location,
  type StorageLocations,
} from '../../ceph/storage-change.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { defineS3Check } from '../../service/s3-check.ts';
import { backendClaimId, backupClaimId, cinderUid } from './client.ts';
import { getBackupPool, type CinderSpec } from './spec.ts';

type Scope = RenderContext<CinderSpec>;

const [nodeClaim, sharedClaim] = ['pvc', 'shared-pvc'];
const claimLocation = (storage: StorageSpec): string => (isSharedStorage(storage) ? sharedClaim : nodeClaim);

const locations: StorageLocations<CinderSpec> = {
  contents: 'volumes or backups',
  // Include the backend name in the location. Cinder stores that name with each volume, so renaming a backend orphans
  // its volumes, just as changing its pool does.
  list: ({ backends, backup, ceph }) => [
    ...backends.map(
      ({ name, pool = '', storage }) =>
        `${name}=${storage ? claimLocation(storage) : rbdLocation(ceph?.fsid ?? '', pool)}`,
    ),
    ...(backup?.storage ? [`backups:${claimLocation(backup.storage)}`] : []),
    ...(backup?.s3 ? [`backups:${s3Location(backup.s3)}`] : []),
  ],
  exists: (scope, location) => {
    const id = location.startsWith('backups:') ? backupClaimId : backendClaimId(location.replace(/=.*/, ''));
    return (
      !/[=:](shared-)?pvc$/.test(location) ||
      getBySuffix(scope, Builtin.PersistentVolumeClaim, id)?.status?.phase === 'Bound'
    );
  },
};

const toClaimBackends = (entries: readonly string[]) =>
  entries.flatMap((entry) => {
    const [name = '', location] = entry.split('=');
    return location === nodeClaim || location === sharedClaim ? { name, isShared: location === sharedClaim } : [];
  });

/** Returns the backends whose claim can hold volumes. They include a removed one until its removal is confirmed. */
export const listUsedClaimBackends = (scope: Scope) => toClaimBackends(listUsedLocations(scope, locations));

/** Returns the names of the used and the requested backends that only one node can mount. */
export function listNodeBackends(scope: Scope): string[] {
  const all = [...listUsedClaimBackends(scope), ...toClaimBackends(locations.list(scope.cr.spec))];
  return all.flatMap(({ name, isShared }) => (isShared ? [] : name));
}

export const cinderS3 = defineS3Check<CinderSpec>({
  field: 'backup.s3',
  get: ({ backup }) => backup?.s3,
  caPath: '/etc/cinder/s3-ca.pem',
  configBlocker: (scope) => checkStorageChange(scope, locations),
  image: (scope) => relatedServiceImage(scope, 'cinder-api', 'cinder-backup'),
  uid: cinderUid,
});

export const cinderCeph = defineCephClient<CinderSpec>({
  users: {
    rbd: ({ rbd, backends }) => {
      const pools = backends.flatMap(({ pool }) => pool ?? []);
      return pools.length === 0 ? undefined : { ...rbd, pools };
    },
    backup: (spec) => {
      const pool = getBackupPool(spec);
      return spec.backup && pool !== undefined ? { ...spec.backup, pools: [pool] } : undefined;
    },
  },
  // This value must never change, because existing attachments refer to it. It is also Cinder's default.
  firstSecretUuid: (fsid) => fsid,
  image: (scope) => relatedServiceImage(scope, 'cinder-api', 'cinder-volume'),
  uid: cinderUid,
  locations,
  otherChecks: [cinderS3],
});
