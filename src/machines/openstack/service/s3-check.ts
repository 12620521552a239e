/** The Deployment `-s3-check`, which checks the access of a service to its S3 bucket (ADR 14). */

import { pythonProgram } from '../../engine/asset.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { secretDigest, userSecret } from '../../resources/data/secret.ts';
import type { ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import type { CheckFailure } from '../../resources/workloads/check-failure.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { defineStorageCheck } from './storage-check.ts';

type S3Spec = Readonly<Record<'endpoint' | 'bucket' | 'region' | 'secretName', string>>;

const s3CAKey = 's3-ca.pem';
const s3KeysById = { 's3-key-id': 'accessKeyID', 's3-secret': 'secretAccessKey' } as const;

/** Since version 1.36, boto3 adds checksums that many S3 servers reject. Glance 2025.1 has no option for them. */
export const s3ChecksumEnv = { AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required' };

function s3SecretRef({ secretName }: S3Spec, key: string): SecretValueRef {
  return { secret: secretName, key, providedBy: 'user', encoding: key === 'ca.crt' ? 'certificates' : 'ini' };
}

/** Maps each code of `check_s3.py` to a status reason and message. */
const listCauses = (field: string): Readonly<Record<string, (s3: S3Spec) => CheckFailure>> => ({
  unreachable: ({ endpoint }) => ({
    reason: 'S3Unreachable',
    isTransient: true,
    message: `No S3 server responds at ${endpoint}. Check spec.${field}.endpoint, the server and the network path from the Pods`,
  }),
  untrusted: ({ endpoint, secretName }) => ({
    reason: 'S3CertificateInvalid',
    message: `The TLS connection to ${endpoint} cannot be verified. Correct spec.${field}.endpoint, or store the CA of the server in the CA bundle or in the key 'ca.crt' of Secret/${secretName}`,
  }),
  keyRejected: ({ secretName }) => ({
    reason: 'S3KeyRejected',
    message: `The S3 server rejects the key in Secret/${secretName} (spec.${field}.secretName). Correct accessKeyID and secretAccessKey`,
  }),
  keyUnusable: ({ secretName }) => ({
    reason: 'S3KeyRejected',
    message: `The key in Secret/${secretName} (spec.${field}.secretName) contains a character that Glance cannot store in a URL. Use a key with only letters, digits and the characters + / = . _ -`,
  }),
  noBucket: ({ bucket }) => ({
    reason: 'S3BucketNotFound',
    message: `The S3 bucket ${bucket} does not exist. Create the bucket, or correct spec.${field}.bucket`,
  }),
  wrongRegion: ({ region }) => ({
    reason: 'S3RegionMismatch',
    message: `The S3 bucket is not in the region ${region}. Correct spec.${field}.region and spec.${field}.endpoint`,
  }),
  noPermission: ({ bucket, secretName }) => ({
    reason: 'S3PermissionDenied',
    message: `The key in Secret/${secretName} cannot list, write, read and delete objects in the bucket ${bucket}. Grant these permissions, or correct spec.${field}.bucket`,
  }),
  failing: ({ bucket }) => ({
    reason: 'S3WriteFailed',
    isTransient: true,
    message: `The S3 server responds, but cannot store an object in the bucket ${bucket} (spec.${field}.bucket). Check the quota of the bucket and the health of the server`,
  }),
});

export const s3CheckScript = pythonProgram(import.meta.url, 'scripts/check_s3.py');

/** Declares the Secret of the bucket and the check. `field` is the path of the bucket's settings in the spec. */
export function defineS3Check<Spec extends PodScheduling>(options: {
  readonly field: string;
  readonly get: (spec: Spec) => S3Spec | undefined;
  readonly caPath: string;
  readonly configBlocker: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
}) {
  const { field, get, caPath } = options;
  /** Returns the CA of the S3 server as a file, if the user's Secret has one. */
  const requestedCAFiles = (scope: RenderContext<Spec>): FileTemplates => {
    const s3 = get(scope.cr.spec);
    const ca = s3 && s3SecretRef(s3, 'ca.crt');
    return ca && secretDigest(scope, ca) !== undefined ? { [s3CAKey]: [ca] } : {};
  };
  const check = defineStorageCheck<Spec>({
    secrets: Object.entries(s3KeysById).map(([id, key]) =>
      userSecret<Spec>({
        id,
        name: (spec) => get(spec)?.secretName,
        key,
        field: `${field}.secretName`,
        hasOptionalCA: key === 'accessKeyID',
      }),
    ),
    id: 's3-check',
    system: 'S3',
    isEnabled: (spec) => get(spec) !== undefined,
    address: (spec) => [get(spec)?.endpoint, get(spec)?.bucket, get(spec)?.secretName],
    files: requestedCAFiles,
    configBlocker: options.configBlocker,
    image: options.image,
    uid: options.uid,
    script: s3CheckScript,
    env: (scope) => clientEnv(scope, requestedCAFiles(scope)),
    mountedFiles: (scope) => mountedFiles(scope, requestedCAFiles(scope)),
    digest,
    problems: Object.fromEntries(
      Object.entries(listCauses(field)).map(([code, describe]) => [
        code,
        (spec: Spec) => get(spec) && describe(get(spec)!),
      ]),
    ),
  });

  function digest(scope: RenderContext<Spec>): string {
    const s3 = get(scope.cr.spec);
    const keys = [...Object.values(s3KeysById), 'ca.crt'].map((key) => s3 && secretDigest(scope, s3SecretRef(s3, key)));
    return scope.digest(JSON.stringify([clientEnv(scope, requestedCAFiles(scope)), keys]));
  }

  /** Returns the CA with which the check has passed. Adding or removing the CA also waits for the check. */
  function acceptedCAFiles(scope: RenderContext<Spec>): FileTemplates {
    if (!check.hasUncheckedKeys(scope)) return requestedCAFiles(scope);
    const kept = check.findKeptEntry(scope, s3CAKey);
    if (kept !== undefined) return { [s3CAKey]: [kept] };
    // A deleted `-config` Secret does not show whether the check has passed without a CA.
    return check.findKeptEntry(scope, 's3-key-id') ? {} : requestedCAFiles(scope);
  }

  /** Returns the part of the key with which the check has passed. The `-config` Secret has a copy in the entry `id`. */
  function acceptedKeyRef(scope: RenderContext<Spec>, s3: S3Spec, id: keyof typeof s3KeysById): SecretValueRef {
    const requested = s3SecretRef(s3, s3KeysById[id]);
    // A missing value blocks the configuration, which also keeps the key.
    const kept = secretDigest(scope, requested) === undefined ? undefined : check.findKeptEntry(scope, id);
    return kept ? { ...kept, encoding: 'ini' } : requested;
  }

  /** Returns the accepted CA and the copy of the accepted key, for the `-config` Secret. */
  function files(scope: RenderContext<Spec>): FileTemplates {
    const s3 = get(scope.cr.spec);
    if (s3 === undefined) return {};
    const copy = (id: keyof typeof s3KeysById): FileTemplates => ({
      [id]: [{ ...acceptedKeyRef(scope, s3, id), encoding: 'verbatim' }],
    });
    return { ...acceptedCAFiles(scope), ...copy('s3-key-id'), ...copy('s3-secret') };
  }

  function mountedFiles(scope: RenderContext<Spec>, caFiles = acceptedCAFiles(scope)): Record<string, string> {
    return s3CAKey in caFiles ? { [caPath]: s3CAKey } : {};
  }

  function clientEnv(
    scope: RenderContext<Spec>,
    caFiles = acceptedCAFiles(scope),
  ): NonNullable<ContainerOptions['env']> {
    const s3 = get(scope.cr.spec);
    if (s3 === undefined) return {};
    return {
      S3_ENDPOINT: s3.endpoint,
      S3_BUCKET: s3.bucket,
      AWS_DEFAULT_REGION: s3.region,
      AWS_ACCESS_KEY_ID: { secret: s3.secretName, key: 'accessKeyID' },
      AWS_SECRET_ACCESS_KEY: { secret: s3.secretName, key: 'secretAccessKey' },
      ...(s3CAKey in caFiles && { AWS_CA_BUNDLE: caPath }),
      ...s3ChecksumEnv,
    };
  }

  return { ...check, acceptedKeyRef, files, mountedFiles, clientEnv };
}
