/** The stores that hold Glance's images: a PersistentVolumeClaim, a Ceph pool, or both during a migration. */

import * as z from 'zod';
import { asset } from '../../engine/asset.ts';
import type { CelValidationRule } from '../../engine/kind.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import { managedResourceName } from '../../engine/render-context.ts';
import type { AuditOptions } from '../../openstack/service/audit.ts';
import { configFileMounts } from '../../openstack/service/service-container.ts';
import { cephConfigPath, defineCephClient, radosTimeoutSeconds } from '../../openstack/ceph/client.ts';
import { cephClusterField, cephPoolField, cephUserFields, cephWithRbdRule } from '../../openstack/ceph/spec.ts';
import { rbdLocation } from '../../openstack/ceph/storage-change.ts';
import type { ServiceSpec } from '../../openstack/service/define-service-kind.ts';
import { imageFor } from '../../openstack/pods/images.ts';
import { storageField, storageRules } from '../../openstack/config/spec-fields.ts';
import type { IniSections } from '../../openstack/config/secret-encodings.ts';
import { isHardened } from '../../resources/security-profile.ts';
import { parseQuantity } from '../../../kube/quantity.ts';

export const glanceUid = 42415;
export const glanceConfigPath = '/etc/glance/glance-api.conf';
export const imageVolumePath = '/var/lib/glance';

export const storeFields = {
  storage: storageField.describe(
    'Size and StorageClass of the persistent volume that stores the images. If rbd is set, the volume is used only with rbd.keepFileStore.',
  ),
  ceph: cephClusterField.optional(),
  rbd: z
    .strictObject({
      pool: cephPoolField.default('images').describe('Name of the Ceph pool for images. Defaults to images.'),
      ...cephUserFields('glance'),
      keepFileStore: z
        .boolean()
        .default(false)
        .describe(
          'Whether Glance also serves the images on its persistent volume, so that you can copy them to Ceph. Glance is then limited to one replica. Defaults to false.',
        ),
    })
    .optional()
    .describe(
      'If set, Glance stores images in Ceph and can run several replicas. Requires spec.ceph. If omitted, Glance stores images on one persistent volume.',
    ),
};

type Spec = ServiceSpec<typeof storeFields>;

export const storeRules: readonly CelValidationRule[] = [
  cephWithRbdRule,
  {
    rule: '!has(self.replicas) || self.replicas <= 1 || (has(self.rbd) && !self.rbd.keepFileStore)',
    message:
      'replicas must be 0 or 1, because only one Glance Pod can write to the image volume. To run more replicas, set rbd without keepFileStore',
  },
  ...storageRules,
];

export function usesFileStore({ rbd }: Spec): boolean {
  return rbd === undefined || rbd.keepFileStore;
}

export const glanceCeph = defineCephClient<Spec>({
  users: { rbd: ({ rbd }) => rbd && { ...rbd, pools: [rbd.pool] } },
  image: (scope) => imageFor(scope, 'glance-api'),
  uid: glanceUid,
  locations: {
    contents: 'images',
    initial: 'pvc',
    list: (spec) => [
      ...(usesFileStore(spec) ? ['pvc'] : []),
      ...(spec.ceph && spec.rbd ? [rbdLocation(spec.ceph.fsid, spec.rbd.pool)] : []),
    ],
  },
});

export const glanceAudit: AuditOptions<Spec> = {
  script: asset(import.meta.url, 'scripts/audit_images.py'),
  settings: ({ cr: { spec } }) => ({
    config: glanceConfigPath,
    ...(spec.rbd && { rbd: { user: spec.rbd.user, pool: spec.rbd.pool } }),
    ...(usesFileStore(spec) && { directory: `${imageVolumePath}/images` }),
  }),
  container: (scope) => {
    const files = { [glanceConfigPath]: 'glance-api.conf', ...glanceCeph.mountedFiles(scope.cr.spec) };
    const container = { image: imageFor(scope, 'glance-api'), user: glanceUid, mounts: configFileMounts(scope, files) };
    if (!usesFileStore(scope.cr.spec)) return container;
    const volume = { path: imageVolumePath, claim: managedResourceName(scope, 'images') };
    return { ...container, mounts: [...container.mounts, volume], nextTo: selectorLabels(scope, 'api') };
  },
};

/**
 * Returns the allowed image import methods. Without the file store, there are none: an import stages the image on a
 * local disk, which works only with a single Pod and its persistent volume. `web-download` is never allowed, because it
 * would let users make Glance fetch any URL from inside the cluster.
 */
function importMethods(spec: Spec): string[] {
  if (!usesFileStore(spec)) return [];
  return spec.rbd === undefined ? ['glance-direct'] : ['glance-direct', 'copy-image'];
}

/** Returns the total size of the images that one project may store: 1 TiB in Ceph, or half of the volume. */
function projectQuota({ rbd, storage }: Spec): string {
  return rbd ? '1TB' : `${Math.ceil((parseQuantity(storage.size) ?? 0) / 2 / 2 ** 20)}MB`;
}

/** Returns the sections of `glance-api.conf` that configure the stores. */
export function storeSections(spec: Spec): IniSections {
  const { rbd } = spec;
  const directory = usesFileStore(spec) ? imageVolumePath : '/tmp';
  return {
    DEFAULT: {
      enabled_backends: [...(usesFileStore(spec) ? ['file:file'] : []), ...(rbd ? ['rbd:rbd'] : [])].join(','),
      enabled_import_methods: `[${importMethods(spec).join(',')}]`,
      ...(isHardened(spec) && { user_storage_quota: projectQuota(spec) }),
      // Nova and Cinder need the RBD location of an image to clone it.
      ...(rbd && { show_image_direct_url: true }),
    },
    glance_store: { default_backend: rbd ? 'rbd' : 'file' },
    ...(usesFileStore(spec) && { file: { filesystem_store_datadir: `${directory}/images` } }),
    ...(rbd && {
      rbd: {
        rbd_store_pool: rbd.pool,
        rbd_store_user: rbd.user,
        rbd_store_ceph_conf: cephConfigPath,
        rados_connect_timeout: radosTimeoutSeconds,
      },
    }),
    os_glance_tasks_store: { filesystem_store_datadir: `${directory}/tasks_work_dir` },
    os_glance_staging_store: { filesystem_store_datadir: `${directory}/staging` },
  };
}
