/** The stores that hold Glance's images: a PersistentVolumeClaim, a Ceph pool or an S3 bucket. */

import { selectorLabels } from '../../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { AuditOptions } from '../../service/audit.ts';
import { configFileMounts } from '../../pods/service-container.ts';
import { cephConfigPath, defineCephClient, radosTimeoutSeconds } from '../../ceph/client.ts';
import { imageFor } from '../../pods/images.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { parseQuantity } from '../../../../kube/quantity.ts';
import { importMethods, isConvertedToRaw } from './image-import.ts';
import { imageLocations } from './locations.ts';
import { glanceS3, s3Sections } from './s3.ts';
import { glanceUid, usesFileStore, type GlanceSpec as Spec } from './spec.ts';
import { pythonProgram } from '../../../engine/asset.ts';

export const glanceConfigPath = '/etc/glance/glance-api.conf';
export const imageVolumePath = '/var/lib/glance';

export const glanceCeph = defineCephClient<Spec>({
  users: { rbd: ({ rbd }) => rbd && { ...rbd, pools: [rbd.pool] } },
  image: (scope) => imageFor(scope, 'glance-api'),
  uid: glanceUid,
  locations: imageLocations,
  otherChecks: [glanceS3],
});

/** Maps the mount paths of the files that the stores need to their keys in the `-config` Secret. */
export function storeMountedFiles(scope: RenderContext<Spec>): Readonly<Record<string, string>> {
  return { ...glanceCeph.mountedFiles(scope.cr.spec), ...glanceS3.mountedFiles(scope) };
}

export const glanceAudit: AuditOptions<Spec> = {
  script: pythonProgram(import.meta.url, 'scripts/audit_images.py'),
  settings: ({ cr: { spec } }) => ({
    config: glanceConfigPath,
    ...(spec.rbd && { rbd: { user: spec.rbd.user, pool: spec.rbd.pool } }),
    ...(usesFileStore(spec) && { directory: `${imageVolumePath}/images` }),
  }),
  container: (scope) => {
    const files = { [glanceConfigPath]: 'glance-api.conf', ...storeMountedFiles(scope) };
    const container = {
      image: imageFor(scope, 'glance-api'),
      user: glanceUid,
      env: glanceS3.clientEnv(scope),
      mounts: configFileMounts(scope, files),
    };
    if (!usesFileStore(scope.cr.spec)) return container;
    const volume = { path: imageVolumePath, claim: managedResourceName(scope, 'images') };
    return { ...container, mounts: [...container.mounts, volume], nextTo: selectorLabels(scope, 'api') };
  },
};

/** Returns the total size of the images that one project may store: 1 TiB in Ceph or S3, or half of the volume. */
function projectQuota({ rbd, s3, storage }: Spec): string {
  return (rbd ?? s3) ? '1TB' : `${Math.ceil((parseQuantity(storage.size) ?? 0) / 2 / 2 ** 20)}MB`;
}

/** Returns the sections of `glance-api.conf` that configure the stores. */
export function storeSections(scope: RenderContext<Spec>): IniSections {
  const { spec } = scope.cr;
  const { rbd, s3 } = spec;
  const stores = [...(usesFileStore(spec) ? ['file'] : []), ...(rbd ? ['rbd'] : []), ...(s3 ? ['s3'] : [])];
  const directory = usesFileStore(spec) ? imageVolumePath : '/tmp';
  return {
    DEFAULT: {
      enabled_backends: stores.map((store) => `${store}:${store}`).join(','),
      enabled_import_methods: importMethods(spec),
      user_storage_quota: projectQuota(spec),
      // Nova and Cinder need the RBD location of an image to clone it.
      ...(rbd && { show_image_direct_url: true }),
    },
    glance_store: { default_backend: stores.at(-1) ?? 'file' },
    ...(usesFileStore(spec) && { file: { filesystem_store_datadir: `${directory}/images` } }),
    ...(rbd && {
      rbd: {
        rbd_store_pool: rbd.pool,
        rbd_store_user: rbd.user,
        rbd_store_ceph_conf: cephConfigPath,
        rados_connect_timeout: radosTimeoutSeconds,
        // A converted image consists mostly of zeros.
        ...(isConvertedToRaw(spec) && { rbd_thin_provisioning: true }),
      },
    }),
    ...s3Sections(scope),
    os_glance_tasks_store: { filesystem_store_datadir: `${directory}/tasks_work_dir` },
    os_glance_staging_store: { filesystem_store_datadir: `${directory}/staging` },
  };
}
