/** The spec of an OpenStackRestore, and the result of its check. */

import * as z from 'zod';
import type { RenderContext } from '../../engine/render-context.ts';
import { objectNameField, secretNameField } from '../../resources/field-validation.ts';
import { checkResult } from '../../openstack/backup/archive.ts';
import { commonFields } from '../../openstack/backup/spec.ts';

export const restoreSpec = z.strictObject({
  ...commonFields,
  storage: commonFields.storage
    .optional()
    .describe('Location of the backup in backupID. Specify either s3 or claimName. Omit it with backupRef.'),
  backupID: objectNameField('a backup', 63)
    .optional()
    .describe('ID of the backup to restore. Requires storage. To list the IDs, run kubectl openstack backup list.'),
  backupRef: objectNameField('an OpenStackBackup', 63)
    .optional()
    .describe('Name of the OpenStackBackup to restore. Specify either this field, or backupID and storage.'),
  privateKeySecretName: secretNameField().describe(
    'Name of a Secret whose key private.pem holds the RSA private key that decrypts the backup. Delete the Secret after the restore.',
  ),
  allowUnauthenticated: z
    .boolean()
    .default(false)
    .describe(
      'Whether to accept a backup without authentication, such as one of operator version 0.1.0 or 0.2.0. Any client with the public key and write access to the storage can forge such a backup. Defaults to false.',
    ),
  backupCurrentState: z
    .boolean()
    .default(true)
    .describe(
      'Whether to back up the current data first, so that you can undo the restore. That backup uses the same storage and key. Defaults to true.',
    ),
});

export const restoreRules = [
  {
    rule: 'has(self.backupRef) != has(self.backupID) && has(self.backupID) == has(self.storage)',
    message:
      'spec must specify either backupRef, or backupID and storage. To list the stored backups, run: kubectl openstack backup list',
  },
];

export type RestoreSpec = z.output<typeof restoreSpec>;
export type RestoreScope = RenderContext<RestoreSpec>;

const uncheckedBackup = {
  id: '',
  keys: '',
  createdAt: '',
  writer: '',
  dumpBytes: 0,
  dataBytes: 0,
  releases: {},
  missingKeys: [],
};

/** Returns the result of the `check` Job. Until that Job has succeeded, the fields are empty and `time` is NaN. */
export function getCheckedBackup(scope: RestoreScope) {
  const backup: NonNullable<ReturnType<typeof checkResult.read>> = checkResult.read(scope, 'check') ?? uncheckedBackup;
  return { ...backup, time: Date.parse(backup.createdAt) };
}
