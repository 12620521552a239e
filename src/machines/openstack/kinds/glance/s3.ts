/** The S3 store of Glance, and the Deployment that checks it (ADR 14). */

import { parseQuantity } from '../../../../kube/quantity.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import type { SecretValueRef } from '../../../engine/secret-template.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { imageFor } from '../../pods/images.ts';
import { defineStorageCheck } from '../../service/storage-check.ts';
import type { CheckFailure } from '../../../resources/workloads/check-failure.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import { secretDigest, userSecret } from '../../../resources/data/secret.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { checkStorageChange } from '../../ceph/storage-change.ts';
import { imageLocations } from './locations.ts';
import { glanceUid, type GlanceSpec } from './spec.ts';
import { definePolicyDefaults } from '../../service/policy.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<GlanceSpec>;
type S3Spec = NonNullable<GlanceSpec['s3']>;

const caFile = { key: 's3-ca.pem', path: '/etc/glance/s3-ca.pem' };
const keysById = { 's3-key-id': 'accessKeyID', 's3-secret': 'secretAccessKey' } as const;

/** Since version 1.36, boto3 adds checksums that many S3 servers reject. Glance 2025.1 has no option for them. */
const checksumEnv = { AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required' };

const secretRef = ({ secretName }: S3Spec, key: string, encoding: 'ini' | 'certificates' = 'ini'): SecretValueRef => ({
  secret: secretName,
  key,
  providedBy: 'user',
  encoding,
});

/** Returns the CA of the S3 server as a file, if the user's Secret has one. */
function requestedCAFiles(scope: Scope): FileTemplates {
  const ca = scope.cr.spec.s3 && secretRef(scope.cr.spec.s3, 'ca.crt', 'certificates');
  return ca && secretDigest(scope, ca) !== undefined ? { [caFile.key]: [ca] } : {};
}

/** Returns the CA with which the check has passed. Adding or removing the CA also waits for the check. */
function acceptedCAFiles(scope: Scope): FileTemplates {
  if (!glanceS3.hasUncheckedKeys(scope)) return requestedCAFiles(scope);
  const kept = glanceS3.findKeptEntry(scope, caFile.key);
  if (kept !== undefined) return { [caFile.key]: [kept] };
  // A deleted `-config` Secret does not show whether the check has passed without a CA.
  return glanceS3.findKeptEntry(scope, 'glance-api.conf') ? {} : requestedCAFiles(scope);
}

/** Returns the part of the key with which the check has passed. The `-config` Secret has a copy in the entry `id`. */
function acceptedKeyRef(scope: Scope, s3: S3Spec, id: keyof typeof keysById): SecretValueRef {
  const requested = secretRef(s3, keysById[id]);
  // A missing value blocks the configuration, which also keeps the key.
  const kept = secretDigest(scope, requested) === undefined ? undefined : glanceS3.findKeptEntry(scope, id);
  return kept ? { ...kept, encoding: 'ini' } : requested;
}

/** Returns the accepted CA and the copy of the accepted key, for the `-config` Secret. */
export function s3Files(scope: Scope): FileTemplates {
  const { s3 } = scope.cr.spec;
  if (s3 === undefined) return {};
  const copy = (id: keyof typeof keysById): FileTemplates => ({
    [id]: [{ ...acceptedKeyRef(scope, s3, id), encoding: 'verbatim' }],
  });
  return { ...acceptedCAFiles(scope), ...copy('s3-key-id'), ...copy('s3-secret') };
}

/**
 * Up to 2026.1, the location of an image contains the S3 key. By default, the role `service` can read it, and the
 * compute nodes have that role. Cinder also has `admin`, and requests the location with its own token or a service token.
 */
export const s3Policy = definePolicyDefaults<GlanceSpec>('glance', ({ s3 }) => s3 !== undefined, {
  fetch_image_location: '(role:service and role:admin) or (service_roles:service and service_roles:admin)',
});

export const s3MountedFiles = (scope: Scope, caFiles = acceptedCAFiles(scope)): Record<string, string> =>
  caFile.key in caFiles ? { [caFile.path]: caFile.key } : {};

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
      s3_store_access_key: [acceptedKeyRef(scope, s3, 's3-key-id')],
      s3_store_secret_key: [acceptedKeyRef(scope, s3, 's3-secret')],
      s3_store_large_object_chunk_size: getPartMiB(scope.cr.spec),
      s3_store_thread_pools: 4,
      ...(caFile.key in acceptedCAFiles(scope) && { s3_store_cacert: caFile.path }),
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
  return scope.cr.spec.s3 && { ...checksumEnv, OS_S3__S3_STORE_LARGE_OBJECT_SIZE: threshold };
}

export function s3ClientEnv(scope: Scope, caFiles = acceptedCAFiles(scope)): NonNullable<ContainerOptions['env']> {
  const { s3 } = scope.cr.spec;
  if (s3 === undefined) return {};
  return {
    S3_ENDPOINT: s3.endpoint,
    S3_BUCKET: s3.bucket,
    AWS_DEFAULT_REGION: s3.region,
    AWS_ACCESS_KEY_ID: { secret: s3.secretName, key: 'accessKeyID' },
    AWS_SECRET_ACCESS_KEY: { secret: s3.secretName, key: 'secretAccessKey' },
    ...(caFile.key in caFiles && { AWS_CA_BUNDLE: caFile.path }),
    ...checksumEnv,
  };
}

/** Maps each code of `check_s3.py` to a status reason and message. */
const causes: Readonly<Record<string, (s3: S3Spec) => CheckFailure>> = {
  unreachable: ({ endpoint }) => ({
    reason: 'S3Unreachable',
    isTransient: true,
    message: `No S3 server responds at ${endpoint}. Check spec.s3.endpoint, the server and the network path from the Pods`,
  }),
  untrusted: ({ endpoint, secretName }) => ({
    reason: 'S3CertificateInvalid',
    message: `The TLS connection to ${endpoint} cannot be verified. Correct spec.s3.endpoint, or store the CA of the server in the CA bundle or in the key 'ca.crt' of Secret/${secretName}`,
  }),
  keyRejected: ({ secretName }) => ({
    reason: 'S3KeyRejected',
    message: `The S3 server rejects the key in Secret/${secretName} (spec.s3.secretName). Correct accessKeyID and secretAccessKey`,
  }),
  keyUnusable: ({ secretName }) => ({
    reason: 'S3KeyRejected',
    message: `The key in Secret/${secretName} (spec.s3.secretName) contains a character that Glance cannot store in a URL. Use a key with only letters, digits and the characters + / = . _ -`,
  }),
  noBucket: ({ bucket }) => ({
    reason: 'S3BucketNotFound',
    message: `The S3 bucket ${bucket} does not exist. Create the bucket, or correct spec.s3.bucket`,
  }),
  wrongRegion: ({ region }) => ({
    reason: 'S3RegionMismatch',
    message: `The S3 bucket is not in the region ${region}. Correct spec.s3.region and spec.s3.endpoint`,
  }),
  noPermission: ({ bucket, secretName }) => ({
    reason: 'S3PermissionDenied',
    message: `The key in Secret/${secretName} cannot list, write, read and delete objects in the bucket ${bucket}. Grant these permissions, or correct spec.s3.bucket`,
  }),
  failing: ({ bucket }) => ({
    reason: 'S3WriteFailed',
    isTransient: true,
    message: `The S3 server responds, but cannot store an object in the bucket ${bucket} (spec.s3.bucket). Check the quota of the bucket and the health of the server`,
  }),
};

const checkEnv = (scope: Scope) => s3ClientEnv(scope, requestedCAFiles(scope));

export const s3CheckScript = pythonProgram(import.meta.url, 'scripts/check_s3.py');

/** The Secret of the S3 store, and the Deployment `-s3-check`. Glance's own health check does not contact S3. */
export const glanceS3 = defineStorageCheck<GlanceSpec>({
  secrets: Object.entries(keysById).map(([id, key]) =>
    userSecret<GlanceSpec>({
      id,
      name: ({ s3 }) => s3?.secretName,
      key,
      field: 's3.secretName',
      hasOptionalCA: key === 'accessKeyID',
    }),
  ),
  id: 's3-check',
  system: 'S3',
  isEnabled: ({ s3 }) => s3 !== undefined,
  address: ({ s3 }) => [s3?.endpoint, s3?.bucket, s3?.secretName],
  files: requestedCAFiles,
  configBlocker: (scope) => checkStorageChange(scope, imageLocations),
  image: (scope) => imageFor(scope, 'glance-api'),
  uid: glanceUid,
  script: s3CheckScript,
  env: checkEnv,
  mountedFiles: (scope) => s3MountedFiles(scope, requestedCAFiles(scope)),
  digest: (scope) => {
    const { s3 } = scope.cr.spec;
    const keys = [...Object.values(keysById), 'ca.crt'].map((key) => s3 && secretDigest(scope, secretRef(s3, key)));
    return scope.digest(JSON.stringify([checkEnv(scope), keys]));
  },
  problems: Object.fromEntries(
    Object.entries(causes).map(([code, describe]) => [code, ({ s3 }: GlanceSpec) => s3 && describe(s3)]),
  ),
});
