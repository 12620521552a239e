/** The OpenStackBackupSchedule kind, which creates an OpenStackBackup at each scheduled time. */

import * as z from 'zod';
import { defineKind, type KindDefinition } from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import type { Report } from '../../engine/managed-resource.ts';
import { buildManagedObject, getControllerRef } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { buildCapability, type Capability } from '../../engine/status/capability.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { selectUpgradeSchedule } from '../database/backup-wait.ts';
import { waitingForBackupState } from '../../openstack/upgrade/upgrade-workflow.ts';
import { buildDeleteAction } from '../../resources/delete-action.ts';
import { task, type TaskProgress } from '../../resources/operation.ts';
import {
  cronScheduleField,
  latestScheduledTime,
  nextScheduledTime,
  timeZoneField,
} from '../../resources/jobs/schedule.ts';
import {
  checkTestRestore,
  describeObject,
  getControlPlane,
  isKeysOnly,
  isWaiting,
  listServices,
  requireMariaDB,
  type DataKinds,
} from './cloud.ts';
import { keyChangeEntry } from '../database/key-changes.ts';
import { backupKeys, s3Credentials } from './containers.ts';
import { backupFields, keepField, minimalCommonSpec } from '../../openstack/backup/spec.ts';
import { openStackOperator } from '../../openstack/operator.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { withReport } from '../../resources/refinement.ts';
import { optionalTextField } from '../../resources/field-validation.ts';

const spec = z.strictObject({
  schedule: cronScheduleField.describe('Times of the backups, as a cron expression such as 0 2 * * SUN or @daily.'),
  timeZone: timeZoneField,
  suspend: z
    .boolean()
    .default(false)
    .describe(
      'Whether the schedule stops creating backups, including those for an upgrade. A backup that already exists continues. If a scheduled time has passed when you resume the schedule, it creates one backup immediately. Defaults to false.',
    ),
  keep: keepField
    .default(7)
    .describe(
      'Number of verified backups to keep. The operator deletes an older backup only after it has verified a new one, or if a full volume has no room for the new one. A lower value needs an approval if it would delete backups. Defaults to 7.',
    ),
  ...backupFields,
});

type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

/** The name suffix of the newest OpenStackBackup. Without it, the schedule would recreate a backup that a user deleted. */
const newestEntry = defineEntry('newest-backup', 'resource', z.string());
/** The name suffix of a backup that failed or was skipped, until a later one has succeeded. */
const missedEntry = defineEntry('missed-backup', 'resource', z.string());
/** Identifies the last upgrade for which the schedule has created a backup. */
const upgradeEntry = defineEntry('upgrade-backup', 'resource', z.string());
/** The schedule polls for an upgrade that needs a backup, because changes of the control plane trigger no reconcile. */
const pollIntervalMs = 60_000;

const suspendedCondition = {
  type: 'Suspended',
  status: 'True',
  reason: 'ScheduleSuspended',
  message: 'The schedule creates no backups. To resume it, set spec.suspend to false',
  problem: warning,
} as const;

/** Returns the name suffix for a scheduled time, such as `202601020300`. */
const suffixFor = (time: number): string => new Date(time).toISOString().replaceAll(/\D/g, '').slice(0, 12);
const suffixOf = ({ metadata }: StoredResource): string => metadata.name.slice(-12);
const isCompleted = ({ status }: StoredResource): boolean =>
  status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
const hasFailed = ({ status }: StoredResource): boolean => ['Retry', 'UserAction'].includes(status?.cause?.needs ?? '');
/** Returns true if the backup has failed, or if the operator is retrying one of its Jobs. */
const isFailing = (backup: StoredResource): boolean =>
  hasFailed(backup) || Object.keys(backup.status?.machine?.attempts ?? {}).length > 0;

const requireSupportedMariaDB = (scope: Scope) => checkTestRestore(scope) ?? requireMariaDB(scope);

const isWaitingForBackup = (scope: Scope): boolean =>
  getControlPlane(scope)?.status?.workflows?.some(({ state }) => state === waitingForBackupState) === true;

/** Returns an ID of the upgrade that waits for a backup from this schedule, or undefined if there is none. */
function findWaitingUpgrade(scope: Scope): string | undefined {
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined || !isWaitingForBackup(scope) || isKeysOnly(scope)) return undefined;
  const id = `${controlPlane.metadata.uid}/${controlPlane.metadata.generation}`;
  const isNew = upgradeEntry.read(scope.checkpoint) !== id;
  return isNew && selectUpgradeSchedule(scope, controlPlane) === scope.name ? id : undefined;
}

/** Returns the name suffix of the backup that is due, or undefined. `newest` belongs to the last created backup. */
function findDueBackup(scope: Scope, newest: string): string | undefined {
  if (scope.cr.spec.suspend) return undefined;
  const time = findWaitingUpgrade(scope) ? scope.now : latestScheduledTime(scope.cr.spec, scope.now);
  const isDue = time >= Date.parse(scope.cr.metadata.creationTimestamp ?? '') && suffixFor(time) > newest;
  return isDue ? suffixFor(time) : undefined;
}

/** The steps of a rotation change its Secret three times. After this delay, one backup usually covers all of them. */
const keyBackupDelayMs = 5 * 60_000;

/** Returns the name suffix of a backup of changed keys. The next backup of an external server is useless without them. */
function findDueKeyBackup(scope: Scope, kinds: DataKinds, newest: string): string | undefined {
  if (scope.cr.spec.suspend || !isKeysOnly(scope)) return undefined;
  const times = listServices(scope, kinds).flatMap(({ checkpoint }) => keyChangeEntry.read(checkpoint) ?? []);
  const isDue = times.some((time) => time + keyBackupDelayMs <= scope.now && suffixFor(time) >= newest);
  return isDue ? suffixFor(scope.now) : undefined;
}

export function defineBackupSchedule(kinds: DataKinds, { type }: KindDefinition): KindDefinition {
  /** Returns the backups of this schedule, newest first. */
  const listBackups = ({ lookup, cr }: Scope): StoredResource[] =>
    lookup
      .listLabeled(type)
      .filter((backup) => getControllerRef(backup)?.uid === cr.metadata.uid && !backup.metadata.deletionTimestamp)
      .toSorted((a, b) => suffixOf(b).localeCompare(suffixOf(a)));

  /** Returns the name suffix of the last backup that was created. */
  const getNewest = (scope: Scope, backups: readonly StoredResource[]): string =>
    [newestEntry.read(scope.checkpoint) ?? '', ...backups.map(suffixOf)].toSorted().at(-1) ?? '';

  /** Deletes an expired or failed OpenStackBackup, or creates the one that is due. */
  const next = (scope: Scope): TaskProgress => {
    const mariadb = requireSupportedMariaDB(scope);
    if (isWaiting(mariadb)) return mariadb;
    const backups = listBackups(scope);
    const newest = getNewest(scope, backups);
    const { schedule: _, timeZone: __, suspend: ___, ...backupSpec } = scope.cr.spec;
    const expired = backups.filter(isCompleted)[backupSpec.keep];
    if (expired !== undefined)
      return buildDeleteAction(type, expired, 'Background', 'deleting the resource of a backup beyond spec.keep');
    const due = findDueBackup(scope, newest) ?? findDueKeyBackup(scope, kinds, newest);
    if (due === undefined) return undefined;
    const unfinished = backups.find((backup) => !isCompleted(backup));
    if (unfinished === undefined) {
      const name = () => managedResourceName(scope, due);
      const object = buildManagedObject(scope, { id: 'backups', type, retain: false, name }, 'backups');
      return { verb: 'create', type, object: { ...object, spec: backupSpec } };
    }
    return hasFailed(unfinished)
      ? buildDeleteAction(type, unfinished, 'Background', 'replacing this failed backup with the next scheduled one')
      : undefined;
  };

  /** Counts the completed backups that `spec.keep` retains. They have no names, because each new one replaces another. */
  const countKeptBackups = (scope: Scope): Capability[] => {
    const count = Math.min(listBackups(scope).filter(isCompleted).length, scope.cr.spec.keep);
    return count === 0 ? [] : [buildCapability('Stored backups', 'Data', count)];
  };

  const reportMissedBackup = (scope: Scope): Report => {
    const backups = listBackups(scope);
    const newest = getNewest(scope, backups);
    const unfinished = backups.find((backup) => !isCompleted(backup));
    const isSkipping = unfinished !== undefined && findDueBackup(scope, newest) !== undefined;
    const missed =
      unfinished && (isSkipping || isFailing(unfinished)) ? suffixOf(unfinished) : missedEntry.read(scope.checkpoint);
    const isMissed =
      missed !== undefined && !backups.some((backup) => isCompleted(backup) && suffixOf(backup) >= missed);
    // The request is handled once a backup is running, so that a failed backup is not repeated in a loop.
    const upgrade = unfinished && !hasFailed(unfinished) ? findWaitingUpgrade(scope) : undefined;
    const entries = {
      ...newestEntry.write(newest),
      ...missedEntry.write(isMissed ? missed : undefined),
      // One edit can need a second backup, if the upgrade of a server outlasts the first one.
      ...((upgrade !== undefined || !isWaitingForBackup(scope)) && upgradeEntry.write(upgrade)),
    };
    const common = {
      impact: { completed: true, nonBlocking: !isMissed },
      requeueAt: Math.min(nextScheduledTime(scope.cr.spec, scope.now), scope.now + pollIntervalMs),
      checkpointPatch: { entries },
      involvedObject: { kind: scope.kind, name: scope.name },
    };
    if (!isMissed) {
      const message = 'The schedule has not missed a backup';
      return { ...common, health: 'ready', reason: 'Ready', message };
    }
    const failed = { ...common, health: 'failed', reason: 'BackupMissed' } as const;
    if (unfinished === undefined)
      return {
        ...failed,
        message: 'The last backup did not succeed. The schedule stays Degraded until the next one does',
      };
    const message = `A scheduled backup is missing, because ${describeObject(unfinished)} has not succeeded: ${unfinished.status?.waitingFor ?? 'It has not started'}`;
    const involvedObject = { kind: unfinished.kind, name: unfinished.metadata.name };
    return { ...failed, message, involvedObject, ...(isFailing(unfinished) && { reason: 'NotReady' }) };
  };

  const backups = withReport(
    task<Spec>({
      id: 'backups',
      type,
      name: (scope) => listBackups(scope)[0]?.metadata.name ?? '',
      done: 'No backup is due',
      next,
      ownsObjects: true,
    }),
    (scope, { health }) => (health === 'blocked' ? undefined : reportMissedBackup(scope)),
  );

  return defineKind(
    {
      operator: openStackOperator,
      kind: 'OpenStackBackupSchedule',
      plural: 'openstackbackupschedules',
      shortNames: ['osbackupschedule'],
      description:
        'OpenStackBackupSchedule creates an OpenStackBackup at each scheduled time, and limits the number of stored backups. Deleting the resource keeps the stored backups.',
      spec,
      minimalSpec: { ...minimalCommonSpec, schedule: '0 2 * * *', publicKeySecretName: 'backup-public-key' },
      status: z.object({
        nextBackupTime: optionalTextField(
          32,
          'Time of the next backup, in RFC 3339 format. Omitted while the schedule is suspended.',
        ),
        lastBackupID: optionalTextField(64, 'ID of the newest completed backup of this schedule.'),
      }),
      columns: [
        { name: 'Suspend', jsonPath: '.spec.suspend' },
        { name: 'Last-Backup', jsonPath: '.status.lastBackupID' },
        { name: 'Next', jsonPath: '.status.nextBackupTime' },
      ],
    },
    {
      version: 1,
      steps: {
        SecretsReady: {
          actor: 'createSecrets',
          description: 'The Secrets with the public key and the storage credentials exist.',
          completeWhen: 'Secrets exist',
          resources: [...backupKeys<Spec>(), ...s3Credentials<Spec>()],
        },
        Scheduled: {
          actor: 'scheduleBackups',
          description: 'The control plane exists, and the operator creates a backup at each scheduled time.',
          completeWhen: 'control plane exists',
          resources: [backups],
        },
      },
      capabilities: countKeptBackups,
      predictCapabilities: countKeptBackups,
      conditions: ({ cr }) => (cr.spec.suspend ? [suspendedCondition] : []),
      status: (scope) => {
        const lastBackupID = listBackups(scope).find(isCompleted)?.status?.['backupID'];
        const next = new Date(nextScheduledTime(scope.cr.spec, scope.now));
        return {
          ...(!scope.cr.spec.suspend && { nextBackupTime: next.toISOString().replace('.000', '') }),
          ...(lastBackupID !== undefined && { lastBackupID }),
        };
      },
    },
  );
}
