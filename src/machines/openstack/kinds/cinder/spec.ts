import * as z from 'zod';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { cephClusterField, cephPoolField, cephUserFields } from '../../ceph/spec.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { labelNameField } from '../../../resources/field-validation.ts';

const backendSchema = z.strictObject({
  name: labelNameField(32, 'the backend name', 'ssd').describe(
    'Name of the backend and of its volume type. Its section in cinder.conf is rbd-NAME.',
  ),
  pool: cephPoolField.describe('Name of the Ceph pool for the volumes of this backend.'),
});

/** The spec fields of Cinder, apart from those that all services have. */
export const cinderFields = {
  ceph: cephClusterField,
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
      'Ceph pools for volumes. The operator creates one volume type for each backend, and the first one is the default. Defaults to one backend named ceph with the pool volumes.',
    ),
  backup: z
    .strictObject({
      pool: cephPoolField.default('backups').describe('Name of the Ceph pool for backups. Defaults to backups.'),
      ...cephUserFields('cinder-backup'),
    })
    .optional()
    .describe('If set, the operator runs cinder-backup, which stores volume backups in a Ceph pool.'),
};

export type CinderSpec = ServiceSpec<typeof cinderFields>;

export const cinderValidationRules: readonly CelValidationRule[] = [
  {
    rule: '!has(self.backup) || self.backup.user != self.rbd.user || self.backup.secretName == self.rbd.secretName',
    message:
      'backup.secretName must equal rbd.secretName if both fields name the same user, because a user has one key',
  },
  ...imageTagRequiredRules('cinder-api'),
];
