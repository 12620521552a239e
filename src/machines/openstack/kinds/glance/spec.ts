/** The spec fields of Glance. */

import * as z from 'zod';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { s3Field } from '../../backup/spec.ts';
import { cephClusterField, cephPoolField, cephUserFields, cephWithRbdRule } from '../../ceph/spec.ts';
import { shareableStorageField } from '../../../resources/data/volume.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { dnsNameField } from '../../../resources/field-validation.ts';

export const glanceUid = 42415;

const keepFileStoreField = (target: string) =>
  z
    .boolean()
    .default(false)
    .describe(
      `Whether Glance also serves the images on its persistent volume, so that you can copy them to ${target}. A ReadWriteOnce volume limits Glance to one replica. Defaults to false.`,
    );

export const glanceFields = {
  storage: shareableStorageField.describe(
    'Persistent volume that stores the images. With accessMode ReadWriteMany, Glance can run several replicas. If rbd or s3 is set, the volume is used only with keepFileStore.',
  ),
  ceph: cephClusterField.optional(),
  rbd: z
    .strictObject({
      pool: cephPoolField.default('images').describe('Name of the Ceph pool for images. Defaults to images.'),
      ...cephUserFields('glance'),
      keepFileStore: keepFileStoreField('Ceph'),
    })
    .optional()
    .describe(
      'If set, Glance stores images in Ceph and can run several replicas. Requires spec.ceph. Without rbd and s3, Glance stores images on one persistent volume.',
    ),
  s3: s3Field
    .omit({ prefix: true })
    .extend({ keepFileStore: keepFileStoreField('S3') })
    .optional()
    .describe(
      'If set, Glance stores images in an S3 bucket and can run several replicas. Cannot be combined with rbd.',
    ),
  imageImport: z
    .strictObject({
      convertToRaw: z
        .boolean()
        .optional()
        .describe(
          'Whether imported images are converted to the raw format, which Ceph can clone. Defaults to true if rbd is set, and to false otherwise.',
        ),
      webDownloadHosts: z
        .array(
          dnsNameField(
            253,
            /^[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\.?$/,
            'each entry of webDownloadHosts must be a hostname without a scheme, port or wildcard, such as cloud-images.ubuntu.com',
          ),
        )
        .max(32)
        .optional()
        .describe(
          'Hosts from which users can make Glance download an image, on the ports 80 and 443. Also list the targets of redirects. If omitted or empty, the method web-download is disabled.',
        ),
    })
    .optional()
    .describe(
      'If set, the image import API is enabled with every store. An empty object ({}) is enough. If omitted, only a Glance with a persistent volume imports images, and it does not convert them.',
    ),
};

export type GlanceSpec = ServiceSpec<typeof glanceFields>;

export const glanceRules: readonly CelValidationRule[] = [
  cephWithRbdRule,
  {
    rule: '!has(self.rbd) || !has(self.s3)',
    message:
      'rbd and s3 must not both be set, because Glance shows image locations with rbd, and an S3 location can contain the key',
  },
  {
    rule: "!has(self.s3) || !has(self.extraConfig) || self.extraConfig.all(entry, entry.key != 'show_image_direct_url')",
    message: 'extraConfig must not set show_image_direct_url if s3 is set, because an S3 location can contain the key',
  },
  {
    rule: "!has(self.replicas) || self.replicas <= 1 || (has(self.rbd) && !self.rbd.keepFileStore) || (has(self.s3) && !self.s3.keepFileStore) || (has(self.storage.accessMode) && self.storage.accessMode == 'ReadWriteMany')",
    message:
      'replicas must be 0 or 1, because only one Glance Pod can mount a ReadWriteOnce volume. To run more replicas, use storage.accessMode ReadWriteMany, or set rbd or s3 without keepFileStore',
  },
];

export function usesFileStore({ rbd, s3 }: GlanceSpec): boolean {
  return (rbd ?? s3)?.keepFileStore ?? true;
}
