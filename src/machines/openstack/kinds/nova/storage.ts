/** Nova's use of Ceph and Cinder: instance disks in RBD, volumes, and the libvirt secrets for both. */

import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import type { CelValidationRule } from '../../../engine/kind.ts';
import {
  type FileTemplates,
  type ManagedResource,
  type Observation,
  unneeded,
} from '../../../engine/managed-resource.ts';
import type { RenderContext, ResolvedDependency } from '../../../engine/render-context.ts';
import { dependencyApiRef } from '../../service/api.ts';
import { cephConfigPath, cephKeyRef, defineCephClient, isKeyAccepted } from '../../ceph/client.ts';
import { cephClusterField, cephPoolField, cephUserFields, cephWithRbdRule } from '../../ceph/spec.ts';
import { rbdLocation } from '../../ceph/storage-change.ts';
import { configSecret } from '../../config/config-secret.ts';
import { getKeystoneRegion } from '../../service/identity.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { dependencyRefField } from '../../config/spec-fields.ts';
import { apiCallTimeoutOptions } from '../../config/timeouts.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import type { PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { cinderApiUrl, type VolumeAccessSpec } from '../cinder/client.ts';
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
      'If set, Nova stores the disks of instances in Ceph, as copy-on-write clones of raw images. Requires spec.ceph. If omitted, the disks are stored on the compute nodes. Volumes do not need this field.',
    ),
};

export const storageRules: readonly CelValidationRule[] = [
  cephWithRbdRule,
  {
    rule: "self.virtType != 'fake' || !has(self.rbd)",
    message: 'rbd must not be set when virtType is fake, because simulated instances have no disks',
  },
];

/** The fields of the Nova spec that its storage depends on. */
export interface StorageSpec extends z.output<z.ZodObject<typeof storageFields>>, ImageSpec, PodScheduling {
  readonly virtType: string;
}

export const novaCeph = defineCephClient<StorageSpec>({
  users: { rbd: ({ rbd }) => rbd && { ...rbd, pools: [rbd.pool, rbd.snapshotPool ?? []].flat() } },
  image: (scope) => relatedServiceImage(scope, 'nova-api', 'nova-compute'),
  uid: novaUid,
  locations: {
    contents: 'instance disks',
    initial: 'local',
    list: ({ ceph, rbd }) => [ceph && rbd ? rbdLocation(ceph.fsid, rbd.pool) : 'local'],
  },
});

/**
 * The UUID of the libvirt secret that holds the Ceph key for instance disks. It must never change, because the libvirt
 * domain XML of each instance refers to it.
 */
const diskSecretUuid = '0c3f7a52-6d1e-4b8a-9f24-5e7b1d90c6a3';

/** Returns the options for the section `[libvirt]` that store instance disks in Ceph. */
export function rbdDiskOptions({ rbd }: StorageSpec): IniSections[string] {
  if (rbd === undefined) return {};
  return {
    images_type: 'rbd',
    images_rbd_pool: rbd.pool,
    images_rbd_ceph_conf: cephConfigPath,
    rbd_user: rbd.user,
    rbd_secret_uuid: diskSecretUuid,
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

export const libvirtSecretsId = 'libvirt-secrets';

/**
 * Returns the Cinder resource, the FSID of its Ceph cluster and a reference to its Ceph key. Returns undefined if
 * `spec.cinderRef` is not set or that resource does not exist.
 */
function findVolumeAccess(scope: RenderContext<StorageSpec>) {
  if (scope.cr.spec.cinderRef === undefined) return undefined;
  const { object: cinder }: ResolvedDependency<VolumeAccessSpec> = scope.dependency('volumes');
  const { ceph, rbd } = cinder?.spec ?? {};
  return cinder && ceph && rbd && { cinder, fsid: ceph.fsid, key: cephKeyRef(rbd) };
}

/**
 * Returns one file `<UUID>.key` with the Ceph key for each libvirt secret. The secret for Cinder volumes uses the Ceph
 * FSID as its UUID. Its file is omitted until Cinder's Ceph check has accepted the key, so that a wrong Cinder key does
 * not block Nova. In the meantime, libvirt keeps the key that it already has.
 */
function libvirtSecretFiles(scope: RenderContext<StorageSpec>): FileTemplates {
  const { rbd } = scope.cr.spec;
  const volumes = findVolumeAccess(scope);
  const hasVolumeKey = volumes !== undefined && isKeyAccepted(scope, volumes.cinder, 'rbd', volumes.key);
  return {
    ...(rbd && { [`${diskSecretUuid}.key`]: [cephKeyRef(rbd)] }),
    ...(hasVolumeKey && { [`${volumes.fsid}.key`]: [volumes.key] }),
  };
}

const keysSecret = configSecret<StorageSpec>({ id: libvirtSecretsId, files: libvirtSecretFiles });
const checkedKeysSecret = novaCeph.holdUntilChecked(keysSecret);

/**
 * Delays an update of the Secret with the Ceph keys until the Ceph check has passed. The Secret is created without that
 * delay, because the check starts only after all Secrets exist.
 */
function observeKeysSecret(scope: RenderContext<StorageSpec>): Observation {
  const observation = keysSecret.observe(scope);
  return observation.action?.verb === 'apply' ? checkedKeysSecret.observe(scope) : observation;
}

/** The Secret from which the libvirt Pods load the Ceph keys. They apply a change without a restart. */
export const libvirtSecrets: ManagedResource<StorageSpec> = optionalResource(
  {
    ...keysSecret,
    observe: observeKeysSecret,
    watches: (scope) => {
      const name = findVolumeAccess(scope)?.key.secret;
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
  },
  ({ cr: { spec } }) =>
    spec.virtType === 'fake' || (spec.rbd ?? spec.cinderRef) === undefined
      ? { ...unneeded, message: 'libvirt needs no Ceph keys' }
      : undefined,
);
