/** The S3 store of Glance, and the Deployment that checks it (ADR 14). */

import { parseQuantity } from '../../../../kube/quantity.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { imageFor } from '../../pods/images.ts';
import { defineS3Check, s3ChecksumEnv } from '../../service/s3-check.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import { checkStorageChange } from '../../ceph/storage-change.ts';
import { imageLocations } from './locations.ts';
import { glanceUid, type GlanceSpec } from './spec.ts';
import { definePolicyDefaults } from '../../service/policy.ts';

type Scope = RenderContext<GlanceSpec>;

const caPath = '/etc/glance/s3-ca.pem';

/** The Secret of the S3 store, and the Deployment `-s3-check`. Glance's own health check does not contact S3. */
export const glanceS3 = defineS3Check<GlanceSpec>({
  field: 's3',
  get: ({ s3 }) => s3,
  caPath,
  configBlocker: (scope) => checkStorageChange(scope, imageLocations),
  image: (scope) => imageFor(scope, 'glance-api'),
  uid: glanceUid,
});

/**
 * Up to 2026.1, the location of an image contains the S3 key. By default, the role `service` can read it, and the
 * compute nodes have that role. Cinder also has `admin`, and requests the location with its own token or a service token.
 */
export const s3Policy = definePolicyDefaults<GlanceSpec>('glance', ({ s3 }) => s3 !== undefined, {
  fetch_image_location: '(role:service and role:admin) or (service_roles:service and service_roles:admin)',
});

/** S3 accepts 10,000 parts, so an upload of unknown size needs parts of this size to reach the quota of 1 TiB. */
const fullPartMiB = Math.ceil(2 ** 20 / 10_000);
const glanceDefaultPartMiB = 10;

/**
 * Returns the size of the parts of an upload. An upload holds about three parts in memory, and one more for each thread.
 * A low memory limit therefore reduces the size, which leaves room for several concurrent uploads.
 */
function getPartMiB({ resources }: GlanceSpec): number {
  const limitMiB = (parseQuantity(resources?.limits?.['memory']) ?? Infinity) / 2 ** 20;
  return Math.min(fullPartMiB, Math.max(glanceDefaultPartMiB, Math.floor(limitMiB / 32)));
}

/** Returns the section of `glance-api.conf` that configures the S3 store. */
export function s3Sections(scope: Scope): IniSections {
  const { s3 } = scope.cr.spec;
  if (s3 === undefined) return {};
  return {
    s3: {
      s3_store_host: s3.endpoint,
      s3_store_region_name: s3.region,
      s3_store_bucket: s3.bucket,
      s3_store_bucket_url_format: 'path',
      s3_store_access_key: [glanceS3.acceptedKeyRef(scope, s3, 's3-key-id')],
      s3_store_secret_key: [glanceS3.acceptedKeyRef(scope, s3, 's3-secret')],
      s3_store_large_object_chunk_size: getPartMiB(scope.cr.spec),
      s3_store_thread_pools: 4,
      ...(caPath in glanceS3.mountedFiles(scope) && { s3_store_cacert: caPath }),
    },
  };
}

/**
 * Returns the environment of the API. It makes every upload a multipart upload, because Glance otherwise holds an image
 * of unknown size completely in memory. glance_store 4.9 (2025.1) rejects the threshold 0, and later versions reject -1,
 * so the value must change together with the image.
 */
export function s3ApiEnv(scope: Scope): Record<string, string> | undefined {
  const threshold = desiredRelease(scope) === '2025.1' ? '-1' : '0';
  return scope.cr.spec.s3 && { ...s3ChecksumEnv, OS_S3__S3_STORE_LARGE_OBJECT_SIZE: threshold };
}
