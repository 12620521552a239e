/** The spec fields that backups, schedules and restores share. */

import * as z from 'zod';
import { schedulingFields } from '../config/spec-fields.ts';
import {
  optionalTextField,
  celValidations,
  objectNameField,
  patternStringField,
  durationField,
  secretNameField,
} from '../../resources/field-validation.ts';

/** The fields that identify an S3 bucket and its credentials. */
export const s3Field = z.strictObject({
  endpoint: patternStringField(
    253,
    /^https?:\/\/[-A-Za-z0-9.]+(:[0-9]{1,5})?$/,
    'endpoint must be a URL without a path or credentials, such as https://s3.example.org',
  ).describe('URL of the S3 API, such as https://s3.example.org.'),
  bucket: patternStringField(
    63,
    /^[a-z0-9][-a-z0-9.]+[a-z0-9]$/,
    'bucket must be an S3 bucket name without a path',
  ).describe('Name of an existing bucket.'),
  prefix: patternStringField(
    200,
    /^[-A-Za-z0-9_]+(\/[-A-Za-z0-9_]+)*$/,
    'prefix must contain only letters, digits, hyphens, underscores and inner slashes, such as sites/berlin',
  )
    .optional()
    .describe('Folder in the bucket. Use a separate folder for each cloud. Defaults to the root of the bucket.'),
  region: patternStringField(
    63,
    /^[-A-Za-z0-9_]+$/,
    'region must contain only letters, digits, hyphens and underscores',
  )
    .default('us-east-1')
    .describe('Region of the bucket. Defaults to us-east-1.'),
  secretName: secretNameField().describe(
    'Name of a Secret with the keys accessKeyID and secretAccessKey. If the Secret also has the key ca.crt, only that CA is trusted.',
  ),
});

export const storageField = z
  .strictObject({
    s3: s3Field.optional().describe('S3-compatible bucket that stores the backups.'),
    claimName: objectNameField('a PersistentVolumeClaim')
      .optional()
      .describe('Name of an existing PersistentVolumeClaim that stores the backups.'),
  })
  .meta(
    celValidations({
      rule: 'has(self.s3) != has(self.claimName)',
      message: 'storage must specify exactly one of s3 and claimName',
    }),
  )
  .describe('Location of the backups. Specify either s3 or claimName.');

export const commonFields = {
  controlPlaneRef: objectNameField('an OpenStackControlPlane', 20).describe(
    'Name of the OpenStackControlPlane in this namespace.',
  ),
  storage: storageField,
  startDeadline: durationField(
    { min: '1m', max: '168h' },
    'Time after the creation of a backup or restore within which it must pass its checks and start. Otherwise it fails and changes nothing. Defaults to 1h.',
  ).default('1h'),
  timeout: durationField(
    { min: '1m', max: '48h' },
    'Time after which a Job is stopped and retried. Defaults to 4h.',
  ).default('4h'),
  resources: schedulingFields.resources,
};

export type BackupStorage = z.output<typeof storageField>;

/** A restore that names an OpenStackBackup has no `storage`. */
export type CommonSpec = Omit<z.output<z.ZodObject<typeof commonFields>>, 'storage'> & {
  readonly storage?: BackupStorage | undefined;
};

export const keepField = z.int().min(1).max(200);

/** The fields that a schedule passes to its backups. */
export const backupFields = {
  ...commonFields,
  publicKeySecretName: secretNameField().describe(
    'Name of a Secret whose key public.pem holds the RSA public key that encrypts the backup, and whose key authenticationKey authenticates it. Derive both from the private key. Keep the private key outside the cluster.',
  ),
  testRestore: z
    .boolean()
    .default(false)
    .describe(
      'Whether to load the dump into a scratch MariaDB server before it is uploaded. Requires ephemeral storage for the restored data. Not supported with an external database. Defaults to false.',
    ),
};

export const releaseStatusField = optionalTextField(
  64,
  'OpenStack release of the data in the backup. Lists several releases if the services differ.',
);

export const minimalCommonSpec = { controlPlaneRef: 'cloud', storage: { claimName: 'backups' } };

/** The condition reason of a restore that has checked its backup and waits for the user. */
export const confirmationReason = 'ConfirmationRequired';

/** The condition reason of a confirmed restore that cannot back up the current data. */
export const undoUnavailableReason = 'UndoBackupUnavailable';

export const missingKeysStatusField = z
  .array(z.string().max(128))
  .max(64)
  .optional()
  .describe(
    'Keys that cannot decrypt all of their data in the backup, such as barbican-kek for the Secret cloud-barbican-kek. The BackedUp condition is False while the newest backup has missing keys.',
  );
