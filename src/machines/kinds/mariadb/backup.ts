import type { ConditionInput } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { describeExternalBackup, lastBackupTime } from '../../openstack/database/backup-time.ts';
import { Annotation } from '../../openstack/operator.ts';
import { durationField } from '../../resources/field-validation.ts';
import { durationToSeconds } from '../../../kube/time.ts';

/** The spec field for the maximum age of the last backup. After that time, the `BackedUp` condition expires. */
export const backupMaxAgeField = durationField(
  { min: '1h', max: '8760h' },
  'Maximum age of the latest backup. If the latest backup is older than this, the BackedUp condition becomes False. The operator reads the backup time from the openstack.k8s.io/backed-up-at annotation, which each OpenStackBackup sets. The operator does not create a backup in response. Defaults to 48h.',
).default('48h');

const hourMs = 3_600_000;

/** Returns the `BackedUp` condition. The client that creates a backup records its time in an annotation. */
export function backedUpCondition({
  cr,
  now,
  namespace,
}: RenderContext<{ readonly backupMaxAge: string }>): ConditionInput {
  const type = 'BackedUp';
  const advice =
    describeExternalBackup(cr) ??
    `Create an OpenStackBackup or an OpenStackBackupSchedule in the namespace ${namespace}`;
  const time = Date.parse(cr.metadata.annotations?.[Annotation.backedUpAt] ?? '');
  if (Number.isNaN(time)) {
    return { type, status: 'Unknown', reason: 'NoBackupRecorded', message: `No backup is recorded. ${advice}` };
  }
  const backupTime = `${new Date(time).toISOString().slice(0, 16)}Z`;
  const latest = `The latest recorded backup is dated ${backupTime}`;
  if (time !== lastBackupTime(cr, now)) {
    const message = `The latest recorded backup is dated ${backupTime}, which is in the future. Correct the clock of the machine that ran the backup command. ${advice}`;
    return { type, status: 'Unknown', reason: 'BackupTimeInvalid', message };
  }
  const expiresAt = time + durationToSeconds(cr.spec.backupMaxAge) * 1000;
  if (now >= expiresAt) {
    const message = `${latest}, more than ${cr.spec.backupMaxAge} ago. ${advice}`;
    return { type, status: 'False', reason: 'BackupExpired', message };
  }
  const requeueAt = Math.min(expiresAt, now + 24 * hourMs);
  return { type, status: 'True', reason: 'BackupRecorded', message: `${latest}.`, requeueAt };
}
