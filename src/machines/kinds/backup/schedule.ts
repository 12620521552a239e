/** The OpenStackBackupSchedule kind, which creates an OpenStackBackup at each scheduled time. */

import * as z from 'zod';
import { defineKind, type KindDefinition } from '../../engine/kind.ts';
import type { ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { buildManagedObject, getControllerRef } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { buildDeleteAction } from '../../resources/delete-action.ts';
import { cronScheduleField, latestScheduledTime, nextScheduledTime } from '../../resources/jobs/schedule.ts';
import { describeObject, isWaiting, requireMariaDB } from './cloud.ts';
import { publicKeySecret, s3Credentials } from './containers.ts';
import { backupFields, keepField, minimalCommonSpec } from './spec.ts';
import { openStackOperator } from '../../openstack/operator.ts';

const spec = z.strictObject({
  schedule: cronScheduleField.describe('Times of the backups, as a cron expression in UTC, such as 0 2 * * *.'),
  keep: keepField
    .default(7)
    .describe(
      'Number of verified backups to keep. The operator deletes an older backup only after it has verified a new one. Defaults to 7.',
    ),
  ...backupFields,
});

type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

/**
 * The key in `checkpoint.jobOutputs` that stores the name suffix of the newest OpenStackBackup. Without it, the
 * schedule would create that backup again if a user deleted it.
 */
const newestKey = 'newest-backup';
const dayMs = 24 * 3_600_000;

/** Returns the name suffix for a scheduled time, such as `202601020300`. */
const suffixFor = (time: number): string => new Date(time).toISOString().replaceAll(/\D/g, '').slice(0, 12);
const suffixOf = ({ metadata }: StoredResource): string => metadata.name.slice(-12);
const isCompleted = ({ status }: StoredResource): boolean =>
  status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
const hasFailed = ({ status }: StoredResource): boolean => ['Retry', 'UserAction'].includes(status?.cause?.needs ?? '');
/** Returns true if the backup has failed, or if the operator is retrying one of its Jobs. */
const isFailing = (backup: StoredResource): boolean =>
  hasFailed(backup) || Object.keys(backup.status?.machine?.attempts ?? {}).length > 0;

export function defineBackupSchedule({ type }: KindDefinition): KindDefinition {
  /** Returns the backups of this schedule, newest first. */
  const listBackups = ({ lookup, cr }: Scope): StoredResource[] =>
    lookup
      .listLabeled(type)
      .filter((backup) => getControllerRef(backup)?.uid === cr.metadata.uid && !backup.metadata.deletionTimestamp)
      .toSorted((a, b) => suffixOf(b).localeCompare(suffixOf(a)));

  /**
   * Returns the action that deletes an expired or failed OpenStackBackup, or creates the one that is due. Returns
   * undefined if there is nothing to do. `newest` is the name suffix of the last backup that was created.
   */
  const planAction = (scope: Scope, backups: readonly StoredResource[], newest: string): Observation['action'] => {
    const { schedule, ...backupSpec } = scope.cr.spec;
    const expired = backups.filter(isCompleted)[backupSpec.keep];
    if (expired !== undefined)
      return buildDeleteAction(type, expired, 'Background', 'deleting the resource of a backup beyond spec.keep');
    const time = latestScheduledTime(schedule, scope.now);
    if (time < Date.parse(scope.cr.metadata.creationTimestamp ?? '') || suffixFor(time) <= newest) return undefined;
    const unfinished = backups.find((backup) => !isCompleted(backup));
    if (unfinished === undefined) {
      const name = () => managedResourceName(scope, suffixFor(time));
      const object = buildManagedObject(scope, { id: 'backups', type, retain: false, name }, 'backups');
      return { verb: 'create', type, object: { ...object, spec: backupSpec } };
    }
    return hasFailed(unfinished)
      ? buildDeleteAction(type, unfinished, 'Background', 'replacing this failed backup with the next scheduled one')
      : undefined;
  };

  const observe = (scope: Scope): Observation => {
    const mariadb = requireMariaDB(scope);
    if (isWaiting(mariadb)) return { ...mariadb.blocked, health: 'blocked', completed: false };
    const backups = listBackups(scope);
    const [latest] = backups;
    const newest = [scope.checkpoint.jobOutputs[newestKey] ?? '', ...backups.map(suffixOf)].toSorted().at(-1) ?? '';
    const action = planAction(scope, backups, newest);
    const common = {
      completed: true,
      requeueAt: Math.min(nextScheduledTime(scope.cr.spec.schedule, scope.now), scope.now + dayMs),
      checkpointPatch: { jobOutputs: { [newestKey]: newest } },
      ...(action && { action }),
    };
    if (latest !== undefined && !isCompleted(latest) && isFailing(latest)) {
      const message = `${describeObject(latest)} has not succeeded: ${latest.status?.waitingFor}`;
      const involvedObject = { kind: latest.kind, name: latest.metadata.name };
      return { ...common, health: 'failed', reason: 'NotReady', message, involvedObject };
    }
    const involvedObject = { kind: scope.kind, name: scope.name };
    const message = 'The schedule is active, and its latest backup has not failed';
    return { ...common, health: 'ready', reason: 'Ready', message, involvedObject, nonBlocking: true };
  };

  const backups: ManagedResource<Spec> = {
    id: 'backups',
    type,
    verb: 'apply',
    retain: false,
    name: (scope) => listBackups(scope)[0]?.metadata.name ?? '',
    observe,
  };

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
        nextBackupTime: z.string().max(32).optional().describe('Time of the next backup, in RFC 3339 format.'),
        lastBackupID: z.string().max(64).optional().describe('ID of the newest completed backup of this schedule.'),
      }),
      columns: [
        { name: 'Last-Backup', jsonPath: '.status.lastBackupID' },
        { name: 'Next', jsonPath: '.status.nextBackupTime' },
      ],
    },
    {
      version: 1,
      steps: {
        SecretsReady: {
          description: 'The Secrets with the public key and the storage credentials exist.',
          completeWhen: 'Secrets exist',
          resources: [publicKeySecret<Spec>(), ...s3Credentials<Spec>()],
        },
        Scheduled: {
          description: 'The control plane exists, and the operator creates a backup at each scheduled time.',
          completeWhen: 'control plane exists',
          resources: [backups],
        },
      },
      status: (scope) => {
        const lastBackupID = listBackups(scope).find(isCompleted)?.status?.['backupID'];
        const next = new Date(nextScheduledTime(scope.cr.spec.schedule, scope.now));
        return {
          nextBackupTime: next.toISOString().replace('.000', ''),
          ...(lastBackupID !== undefined && { lastBackupID }),
        };
      },
    },
  );
}
