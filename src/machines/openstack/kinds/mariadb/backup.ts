import * as z from 'zod';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { getControllerRef } from '../../../engine/ownership.ts';
import { readStatusCheckpoint, type StoredResource } from '../../../engine/status/stored-status.ts';
import type { ConditionInput } from '../../../engine/kind.ts';
import { warning } from '../../../engine/status/problem.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { declaredBackupTime, describeExternalBackup, lastBackupTime, isInFuture } from '../../database/backup-time.ts';
import { externalServerOf } from '../../clients/external-server.ts';
import { keyChangeEntry } from '../../database/key-changes.ts';
import { backupJob } from '../../database/database-lock.ts';
import { Annotation } from '../../operator.ts';
import { durationField } from '../../../resources/field-validation.ts';
import { durationToSeconds } from '../../../../kube/time.ts';
import { withReport } from '../../../resources/refinement.ts';

/** The spec field for the maximum age of the last backup. After that time, the `BackedUp` condition expires. */
export const backupMaxAgeField = durationField(
  { min: '1h', max: '8760h' },
  'Maximum age of the latest backup. If the latest backup is older than this, the BackedUp condition becomes False. Each verified OpenStackBackup counts, and so does the time in the openstack.k8s.io/backed-up-at annotation. The operator does not create a backup in response. Defaults to 48h.',
).default('48h');

const hourMs = 3_600_000;

/** The time of the latest verified OpenStackBackup, which a user can delete while its stored backup remains. */
export const lastBackupEntry = defineEntry('last-backup', 'resource', z.string());

/** The same time for an external server, whose OpenStackBackups contain only the keys. */
const lastKeyBackupEntry = defineEntry('last-key-backup', 'resource', z.string());

type Backup = StoredResource<
  { controlPlaneRef: string },
  { backupTime: string; keysOnly: boolean; missingKeys: string[] }
>;

function listBackups({ name, lookup }: RenderContext<unknown>): Backup[] {
  const resources: readonly Backup[] = lookup.namespaceResources();
  return (
    resources
      .filter(({ kind, spec }) => kind === backupJob.kind && `${spec?.controlPlaneRef}-mariadb` === name)
      // An undo backup holds data that is about to be replaced. It must not start an upgrade that waits for a backup.
      .filter((backup) => getControllerRef(backup)?.kind !== 'OpenStackRestore')
  );
}

/** Returns the time of the latest verified backup since this MariaDB was created. An earlier one may hold other data. */
function findLatestBackup(scope: RenderContext<unknown>, entry: typeof lastBackupEntry): string | undefined {
  const { cr, checkpoint, now } = scope;
  const times = listBackups(scope)
    .filter(({ status }) => (status?.keysOnly === true) === (entry === lastKeyBackupEntry))
    .flatMap(({ status }) => status?.backupTime ?? []);
  const isOfThisServer = (time: string) => time >= (cr.metadata.creationTimestamp ?? '');
  // The resource of an older backup does not prove that retention has kept it, so the plugin names the one that remains.
  const [deletedAt = '', ...remaining] = cr.metadata.annotations?.[Annotation.backupDeleted]?.split(',') ?? [];
  // A time in the future would hide all later backups.
  return [...times.filter(isOfThisServer), entry.read(checkpoint) ?? []]
    .flat()
    .filter((time) => time > deletedAt)
    .concat(
      remaining.filter((time) => z.iso.datetime({ precision: 0 }).safeParse(time).success && isOfThisServer(time)),
    )
    .filter((time) => !isInFuture(Date.parse(time), now))
    .sort()
    .at(-1);
}

/** The result of `findMissingKeys`, which must outlive the OpenStackBackup. */
const missingKeysEntry = defineEntry(
  'missing-keys',
  'resource',
  z.object({ time: z.string(), keys: z.array(z.string()) }),
);

/** Returns the key Secrets that cannot decrypt their data in the backup of the given time, or undefined. */
function findMissingKeys(scope: RenderContext<unknown>, time: string | undefined) {
  const { status } =
    listBackups(scope).find((each) => each.status?.backupTime === time && each.status?.missingKeys) ?? {};
  if (time !== undefined && status?.missingKeys) return { time, keys: status.missingKeys };
  const recorded = missingKeysEntry.read(scope.checkpoint);
  return recorded?.time === time ? recorded : undefined;
}

/** Makes a resource save the time and the missing keys of the latest backup. */
export function recordLatestBackup<Spec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(resource, (scope) => {
    const entry = externalServerOf(scope.cr) === undefined ? lastBackupEntry : lastKeyBackupEntry;
    const time = findLatestBackup(scope, entry);
    const entries = { ...entry.write(time), ...missingKeysEntry.write(findMissingKeys(scope, time)) };
    return { checkpointPatch: { entries } };
  });
}

/** Returns a service with keys that no backup contains. Without a control plane, no OpenStackBackup is possible. */
function findUnsavedKeys({ cr, name, checkpoint, lookup }: RenderContext<unknown>): StoredResource | undefined {
  if (externalServerOf(cr) === undefined || getControllerRef(cr)?.kind !== 'OpenStackControlPlane') return undefined;
  const savedAt = Date.parse(lastKeyBackupEntry.read(checkpoint) ?? '') || 0;
  const resources: readonly StoredResource<{ mariadbRef?: string }>[] = lookup.namespaceResources();
  return resources.find(
    (each) => each.spec?.mariadbRef === name && (keyChangeEntry.read(readStatusCheckpoint(each)) ?? 0) > savedAt,
  );
}

export function backedUpCondition(scope: RenderContext<{ readonly backupMaxAge: string }>): ConditionInput {
  const { cr, checkpoint, now, namespace } = scope;
  const type = 'BackedUp';
  const advice =
    describeExternalBackup(cr) ??
    `Create an OpenStackBackup or an OpenStackBackupSchedule in the namespace ${namespace}`;
  const validTime = lastBackupTime(cr, now, lastBackupEntry.read(checkpoint));
  const time = Number.isFinite(validTime) ? validTime : declaredBackupTime(cr);
  if (Number.isNaN(time)) {
    return { type, status: 'Unknown', reason: 'NoBackupRecorded', message: `No backup is recorded. ${advice}` };
  }
  const backupTime = `${new Date(time).toISOString().slice(0, 16)}Z`;
  const latest = `The latest recorded backup is dated ${backupTime}`;
  if (time !== validTime) {
    const message = `The latest recorded backup is dated ${backupTime}, which is in the future. Correct the clock of the machine that ran the backup command. ${advice}`;
    return { type, status: 'Unknown', reason: 'BackupTimeInvalid', message, problem: warning };
  }
  const expiresAt = time + durationToSeconds(cr.spec.backupMaxAge) * 1000;
  if (now >= expiresAt) {
    const message = `${latest}, more than ${cr.spec.backupMaxAge} ago. ${advice}`;
    return { type, status: 'False', reason: 'BackupExpired', message, problem: { ...warning, since: expiresAt } };
  }
  const missing = missingKeysEntry.read(checkpoint);
  if (missing !== undefined && Date.parse(missing.time) === time) {
    const message = `${latest}, and its keys ${missing.keys.join(' and ')} cannot decrypt all of their data. Follow "Recover from missing keys" in the backup documentation`;
    return { type, status: 'False', reason: 'KeysNotBackedUp', message, problem: warning, requeueAt: expiresAt };
  }
  const service = findUnsavedKeys(scope);
  if (service !== undefined) {
    const message = `No backup contains the current encryption keys of ${service.kind}/${service.metadata.name}. Create an OpenStackBackup or an OpenStackBackupSchedule in the namespace ${namespace}`;
    return { type, status: 'False', reason: 'KeysNotBackedUp', message, problem: warning, requeueAt: expiresAt };
  }
  // A rotation in a service does not trigger a reconcile of its MariaDB.
  const requeueAt = Math.min(expiresAt, now + (externalServerOf(cr) === undefined ? 24 * hourMs : 5 * 60_000));
  return { type, status: 'True', reason: 'BackupRecorded', message: `${latest}.`, requeueAt };
}
