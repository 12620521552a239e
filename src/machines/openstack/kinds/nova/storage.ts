/** Nova's use of external storage: instance disks in RBD or on a shared volume, and Cinder's volumes. */

import * as z from 'zod';
import type { CelValidationRule } from '../../../engine/kind.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { dependencyApiRef } from '../../clients/api.ts';
import { cephConfigPath, defineCephClient } from '../../ceph/client.ts';
import { cephClusterField, cephPoolField, cephUserFields, cephWithRbdRule } from '../../ceph/spec.ts';
import { rbdLocation, type StorageLocations } from '../../ceph/storage-change.ts';
import { getKeystoneRegion } from '../../clients/identity.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { dependencyRefField } from '../../config/spec-fields.ts';
import { apiCallTimeoutOptions } from '../../clients/timeouts.ts';
import { objectNameField, sizeField } from '../../../resources/field-validation.ts';
import type { PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { cinderApiUrl } from '../cinder/client.ts';
import { defineSharedDisks } from './disks-check.ts';
import type { IniSections } from '../../config/secret-encodings.ts';

export const novaUid = 42436;

export const storageFields = {
  cinderRef: dependencyRefField('Cinder', 'cinder')
    .unwrap()
    .optional()
    .describe('Name of the Cinder resource to use, in the same namespace. If omitted, instances cannot use volumes.'),
  ceph: cephClusterField.optional(),
  rbd: z
    .strictObject({
      pool: cephPoolField.default('vms').describe('Name of the Ceph pool for instance disks. Defaults to vms.'),
      ...cephUserFields('nova'),
      snapshotPool: cephPoolField
        .optional()
        .describe(
          "Name of Glance's Ceph pool, if Nova's Ceph user may write to it. With that permission, a snapshot does not suspend its instance, but a compromised compute node can change every image. The operator verifies the permission, and does not grant it. Requires release 2025.2 or later.",
        ),
    })
    .optional()
    .describe(
      'If set, Nova stores the disks of instances in Ceph, as copy-on-write clones of raw images. Requires spec.ceph. Without rbd and storage, the disks are stored on the compute nodes. Volumes do not need this field.',
    ),
  storage: z
    .strictObject({
      size: sizeField({ min: '1Gi' }).describe('Minimum size of the volume. An existing volume never shrinks.'),
      storageClassName: objectNameField('a StorageClass')
        .optional()
        .describe("Name of a StorageClass with ReadWriteMany volumes. Defaults to the cluster's default StorageClass."),
    })
    .optional()
    .describe(
      'If set, Nova stores the disks of instances on a ReadWriteMany volume, such as an NFS export, that all compute nodes share. Cannot be combined with rbd.',
    ),
};

export const storageRules: readonly CelValidationRule[] = [
  cephWithRbdRule,
  {
    rule: "self.virtType != 'fake' || !has(self.rbd)",
    message: 'rbd must not be set when virtType is fake, because simulated instances have no disks',
  },
  {
    rule: "!has(self.storage) || (self.virtType != 'fake' && !has(self.rbd))",
    message: 'storage must not be set together with rbd, or when virtType is fake',
  },
];

/** The fields of the Nova spec that its storage depends on. */
export interface StorageSpec extends z.output<z.ZodObject<typeof storageFields>>, ImageSpec, PodScheduling {
  readonly virtType: string;
}

const locations: StorageLocations<StorageSpec> = {
  contents: 'instance disks',
  initial: 'local',
  list: ({ ceph, rbd, storage }) => [ceph && rbd ? rbdLocation(ceph.fsid, rbd.pool) : storage ? 'pvc' : 'local'],
};

export const sharedDisks = defineSharedDisks(novaUid, locations);

export const novaCeph = defineCephClient<StorageSpec>({
  users: { rbd: ({ rbd }) => rbd && { ...rbd, pools: [rbd.pool, rbd.snapshotPool ?? []].flat() } },
  // This value must never change, because the domain XML of existing instances refers to it.
  firstSecretUuid: () => '0c3f7a52-6d1e-4b8a-9f24-5e7b1d90c6a3',
  image: (scope) => relatedServiceImage(scope, 'nova-api', 'nova-compute'),
  uid: novaUid,
  locations,
  otherChecks: [sharedDisks],
});

/** Returns the options for the section `[libvirt]` that store instance disks in Ceph. */
export function rbdDiskOptions(scope: RenderContext<StorageSpec>): IniSections[string] {
  const [{ rbd }, user] = [scope.cr.spec, novaCeph.getInstanceUser(scope)];
  if (rbd === undefined || user === undefined) return {};
  return {
    images_type: 'rbd',
    images_rbd_pool: rbd.pool,
    images_rbd_ceph_conf: cephConfigPath,
    rbd_user: rbd.user,
    rbd_secret_uuid: user.uuid,
    disk_cachemodes: 'network=writeback',
    // Pass the guest's discard (TRIM) requests to Ceph, so that freed blocks return to the pool.
    hw_disk_discard: 'unmap',
  };
}

/** Returns the section `[cinder]` with a fixed URL, or undefined if the spec refers to no Cinder. */
export function cinderSection(
  scope: RenderContext<StorageSpec>,
  login: IniSections[string],
): IniSections[string] | undefined {
  if (scope.cr.spec.cinderRef === undefined) return undefined;
  return {
    ...login,
    // Use a long timeout, because Cinder answers an attachment request only after an RPC call of up to 60 s.
    ...apiCallTimeoutOptions(scope, 70),
    os_region_name: getKeystoneRegion(scope),
    catalog_info: 'block-storage::internalURL',
    endpoint_template: cinderApiUrl(dependencyApiRef(scope, 'volumes')),
  };
}
