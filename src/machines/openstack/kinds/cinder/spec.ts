import * as z from 'zod';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { cephClusterField, cephPoolField, cephUserFields } from '../../ceph/spec.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { shareableStorageField } from '../../../resources/data/volume.ts';
import { s3Field } from '../../backup/spec.ts';
import type { CephUsage } from '../../service/service-descriptor.ts';
import { labelNameField } from '../../../resources/field-validation.ts';

const claimField = shareableStorageField.unwrap().optional();

const backendSchema = z.strictObject({
  name: labelNameField(32, 'the backend name', 'ssd').describe(
    'Name of the backend and of its volume type. Its section in cinder.conf is rbd-NAME or file-NAME.',
  ),
  pool: cephPoolField.optional().describe('Name of the Ceph pool for the volumes. Requires spec.ceph.'),
  storage: claimField.describe(
    'PersistentVolumeClaim for the volumes, instead of a pool. ReadWriteOnce limits the cloud to one compute node.',
  ),
});

/** The spec fields of Cinder, apart from those that all services have. */
export const cinderFields = {
  ceph: cephClusterField.optional(),
  rbd: z
    .strictObject(cephUserFields('cinder'))
    .prefault({})
    .describe('Ceph user with which Cinder and the instances access the pools of all backends.'),
  backends: z
    .array(backendSchema)
    .min(1)
    .max(32)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] })
    .default([{ name: 'ceph', pool: 'volumes' }])
    .describe(
      'Locations for volumes. Each backend gets a volume type, and the first one is the default. Defaults to one backend named ceph with the pool volumes.',
    ),
  backup: z
    .strictObject({
      pool: cephPoolField.optional().describe('Name of the Ceph pool. Defaults to backups without storage and s3.'),
      ...cephUserFields('cinder-backup'),
      storage: claimField.describe('PersistentVolumeClaim for the backups, instead of a pool.'),
      s3: s3Field.omit({ prefix: true }).optional().describe('S3 bucket for the backups, instead of a pool.'),
    })
    .optional()
    .describe('If set, the operator runs cinder-backup, which stores backups of volumes.'),
};

export type CinderSpec = ServiceSpec<typeof cinderFields>;

/** Returns the Ceph pool for backups, or undefined if they are disabled or stored elsewhere. */
export function getBackupPool({ backup }: Pick<CinderSpec, 'backup'>): string | undefined {
  return backup === undefined || (backup.storage ?? backup.s3) ? undefined : (backup.pool ?? 'backups');
}

export const cinderCephUsage: CephUsage = {
  isUsed: (spec: CinderSpec) => spec.backends.some(({ pool }) => pool) || getBackupPool(spec) !== undefined,
  expression: (spec) =>
    `(${spec}.backends.exists(b, has(b.pool)) || (has(${spec}.backup) && !has(${spec}.backup.storage) && !has(${spec}.backup.s3)))`,
};

export const cinderValidationRules: readonly CelValidationRule[] = [
  {
    rule: 'self.backends.all(b, has(b.pool) != has(b.storage))',
    message: 'each backend must have either pool or storage',
  },
  {
    rule: '!has(self.backup) || (!has(self.backup.pool) && !has(self.backup.storage)) || (!has(self.backup.s3) && has(self.backup.pool) != has(self.backup.storage))',
    message: 'backup must have at most one of pool, storage and s3',
  },
  {
    // These options have no effect on backups in Ceph, and manifests of 0.3.0 may set them.
    rule: "!has(self.backup) || !(has(self.backup.s3) || has(self.backup.storage)) || !has(self.extraConfig) || self.extraConfig.all(e, !(e.key in ['backup_container', 'backup_posix_path', 'backup_s3_endpoint_url', 'backup_s3_store_bucket', 'backup_s3_http_proxy', 'backup_s3_https_proxy', 'backup_s3_verify_ssl']))",
    message:
      'extraConfig must not set the path, container, endpoint, bucket, proxy or TLS verification of backups if backup.storage or backup.s3 is set',
  },
  {
    rule: `has(self.ceph) == ${cinderCephUsage.expression('self')}`,
    message: 'ceph must be set if and only if a backend or the backups use a Ceph pool',
  },
  {
    rule: '!has(self.backup) || self.backup.user != self.rbd.user || self.backup.secretName == self.rbd.secretName',
    message:
      'backup.secretName must equal rbd.secretName if both fields name the same user, because a user has one key',
  },
  ...imageTagRequiredRules('cinder-api'),
];
