/** The OpenStackRestore kind, which replaces the databases and encryption keys of a control plane (ADR 49). */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { asset } from '../../engine/asset.ts';
import { jobOutputPatterns } from '../../openstack/job-outputs.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { OperationProgress } from '../../engine/operation.ts';
import { isTrustedSecret } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { useDatabaseLock } from '../../openstack/database/database-lock.ts';
import { dbSyncJobId } from '../../openstack/database/db-sync.ts';
import { specRelease } from '../../openstack/upgrade/releases.ts';
import type { OpenStackServiceKind } from '../../openstack/service/service-descriptor.ts';
import { objectNameField } from '../../resources/field-validation.ts';
import { getLiveJob, type BlockedResult } from '../../resources/jobs/job.ts';
import { rotateAction, secretDigest, userSecret } from '../../resources/data/secret.ts';
import {
  componentName,
  controlPlaneType,
  describeObject,
  getControlPlane,
  getLegacyBackupID,
  getMariaDB,
  isWaiting,
  listKeySecrets,
  listServices,
  mariadbName,
  migrateOutcome,
  readLegacyStatus,
  requireAvailableMariaDB,
  requireMariaDB,
  restoreOf,
  waitFor,
  type DataKinds,
} from './cloud.ts';
import { archiveContainer, databaseContainer, jobWithTimeout, s3Credentials } from './containers.ts';
import { resumeServices, stopServices } from './service-pause.ts';
import { commonFields, minimalCommonSpec } from './spec.ts';
import { annotate, defineOperation, task, type TaskProgress } from '../../resources/operation.ts';
import { Annotation, openStackOperator } from '../../openstack/operator.ts';

const importScript = asset(import.meta.url, 'scripts/import.sh');

const spec = z.strictObject({
  ...commonFields,
  backupID: objectNameField('a backup')
    .optional()
    .describe(
      'ID of the backup to restore. Defaults to the newest verified backup of the control plane in the storage.',
    ),
  privateKeySecretName: objectNameField('a Secret').describe(
    'Name of a Secret whose key private.pem holds the RSA private key that decrypts the backup. Delete the Secret after the restore.',
  ),
});

type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

/** The key in `checkpoint.jobOutputs` that stores the creation time of the Job that imported the databases. */
const importTimeKey = 'import-time';

/** The key in `checkpoint.jobOutputs` that stores the UID of the control plane that matched the backup. */
const controlPlaneKey = 'control-plane';

/** The result of the `check` Job. */
interface CheckedBackup {
  readonly id: string;
  /** Maps each service in the backup to the OpenStack release of its schema, as in `{ nova: '2026.1' }`. */
  readonly releases: Readonly<Record<string, string>>;
  /** The contents of the services' key Secrets, such as Barbican's KEK, encrypted and then encoded in base64. */
  readonly keys: string;
}

/** Returns the result of the `check` Job. Its fields are empty until that Job has succeeded. */
function getCheckedBackup({ checkpoint }: Scope): CheckedBackup {
  const [, id = '', releases = '', keys = ''] = checkpoint.jobOutputs['check']?.split(' ') ?? [];
  return { id, keys, releases: Object.fromEntries(releases.split(',').map((entry) => entry.split('='))) };
}

const checkJob = jobWithTimeout<Spec>({
  id: 'check',
  inputs: (scope) => {
    const mariadb = requireMariaDB(scope);
    if (isWaiting(mariadb)) return mariadb;
    const secret = scope.cr.spec.privateKeySecretName;
    return { privateKey: secretDigest(scope, { secret, key: 'private.pem', providedBy: 'user' }) ?? '' };
  },
  container: (scope) =>
    archiveContainer(scope, 'check', { id: scope.cr.spec.backupID }, scope.cr.spec.privateKeySecretName),
  output: { pattern: jobOutputPatterns.backup, missingMessage: 'it does not describe a backup' },
});

/**
 * Checks that the control plane runs every service in the backup, with the same OpenStack release. Returns undefined if
 * it does. Returns a blocked result if it does not, or if the database of a service does not exist yet.
 */
function checkCompatibility(scope: Scope, kinds: DataKinds): TaskProgress {
  const { id, releases } = getCheckedBackup(scope);
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) return requireMariaDB(scope) as BlockedResult;
  const incompatible = (problem: string): BlockedResult => {
    const { blocked } = waitFor(scope, controlPlane, `Backup ${id} ${problem}`, 'BackupIncompatible');
    return { blocked: { ...blocked, isFinal: true } };
  };
  const services = listServices(scope, kinds);
  const results = Object.entries(releases).flatMap(([name, release]) => {
    const kind = kinds.services.find(({ service }) => service.name === name);
    if (kind === undefined)
      return incompatible(`contains the unknown service ${name}. Upgrade the operator, and create a new restore`);
    if (!kind.service.controlPlane.isRequired && !(name in (controlPlane.spec ?? {})))
      return incompatible(
        `contains ${kind.type.kind}. Add spec.${name} to ${describeObject(controlPlane)}, and create a new restore`,
      );
    const { live, checkpoint } = services.find((service) => service.kind === kind) ?? {};
    const actual = specRelease(live) ?? release;
    if (actual !== release)
      return incompatible(
        `contains ${kind.type.kind} ${release}, but ${describeObject(controlPlane)} is set to ${actual}. Restore the backup into a control plane with spec.release "${release}"`,
      );
    if (checkpoint?.jobs[dbSyncJobId] !== undefined) return [];
    const message = `Waiting for ${describeObject(controlPlane)} to create the database of ${kind.type.kind}`;
    return waitFor(scope, controlPlane, message, 'DependencyNotReady');
  });
  return results.find(({ blocked }) => blocked.isFinal) ?? results[0];
}

const importJob = jobWithTimeout<Spec>({
  id: 'import',
  inputs: (scope) => {
    const mariadb = requireMariaDB(scope);
    if (isWaiting(mariadb)) return mariadb;
    const database = mariadb.status?.dataID;
    return database !== undefined
      ? { backup: getCheckedBackup(scope).id, database }
      : waitFor(scope, mariadb, `Waiting for the status of ${describeObject(mariadb)}`);
  },
  container: (scope) => {
    const backup = { id: getCheckedBackup(scope).id };
    const download = archiveContainer(scope, 'download', backup, scope.cr.spec.privateKeySecretName);
    return { ...databaseContainer(scope, 'import', importScript), initContainers: [download] };
  },
  checkpointOnSuccess: (scope) => ({
    jobOutputs: { [importTimeKey]: getLiveJob(scope, 'import')?.metadata.creationTimestamp },
  }),
});

/** Declares the task that replaces the contents of one Secret with the keys in the backup. */
function restoreKeys({ type: owner, service }: OpenStackServiceKind, suffix: string): ManagedResource<Spec> {
  const next = (scope: Scope): TaskProgress => {
    const { id, releases, keys } = getCheckedBackup(scope);
    if (!(service.name in releases)) return undefined;
    const { namespace, lookup, cr } = scope;
    const name = componentName(scope, suffix);
    const live = lookup.get(Builtin.Secret, { namespace, name });
    if (live === undefined || !isTrustedSecret(scope, live, `${owner.kind}/${componentName(scope, service.name)}`)) {
      const message = `Secret/${name} is missing or does not belong to the control plane. Recreate or adopt it`;
      return waitFor(scope, cr, message, 'SecretLost');
    }
    const nonce = `restore=${cr.metadata.uid}/${id}`;
    if (live.metadata.annotations?.[Annotation.rotatedFor] === nonce) return undefined;
    const keySecret = { namespace, name: cr.spec.privateKeySecretName };
    const { resourceVersion } = lookup.get(Builtin.Secret, keySecret)?.metadata ?? {};
    if (resourceVersion === undefined) {
      const message = `Secret/${keySecret.name} (spec.privateKeySecretName) does not exist. The services stay stopped until you recreate it`;
      const involvedObject = { kind: 'Secret', name: keySecret.name };
      return { blocked: { reason: 'SecretNotFound', message, involvedObject, stalled: true } };
    }
    const generator = { generate: 'backup', encrypted: keys, privateKey: { ...keySecret, resourceVersion } } as const;
    return { ...rotateAction(scope, live, { [suffix]: generator }, `restoring the keys of backup ${id}`), nonce };
  };
  return task<Spec>({
    id: suffix,
    type: Builtin.Secret,
    name: (scope) => componentName(scope, suffix),
    done: `The keys of ${owner.kind} match its database`,
    next,
  });
}

/**
 * Sets the `acceptData` annotation on the MariaDB resource, which makes the services rerun their setup Jobs against the
 * restored data. The task is done when the MariaDB status reports the same value.
 */
function acceptData(scope: Scope, kinds: DataKinds): TaskProgress {
  const mariadb = requireMariaDB(scope);
  if (isWaiting(mariadb)) return mariadb;
  const releases = [...new Set(Object.values(getCheckedBackup(scope).releases))];
  const suffix = [...(releases.length === 1 ? releases : []), scope.cr.metadata.uid?.slice(-8)].join(':');
  const value = `${mariadb.status?.dataID}=restored:${suffix}`;
  if (mariadb.status?.['acceptedData'] === value) return undefined;
  return mariadb.metadata.annotations?.[Annotation.acceptData] === value
    ? waitFor(scope, mariadb, `Waiting for ${describeObject(mariadb)} to accept the restored data`)
    : annotate(kinds.mariadb.type, mariadb, { [Annotation.acceptData]: value }, 'confirming the restored data');
}

/** Fails the restore if its control plane was deleted. Nothing has checked that a new one matches the backup. */
function checkSameControlPlane(scope: Scope): BlockedResult | undefined {
  const uid = scope.checkpoint.jobOutputs[controlPlaneKey];
  if (uid === undefined || uid === getControlPlane(scope)?.metadata.uid) return undefined;
  const message = `OpenStackControlPlane/${componentName(scope)} was deleted during the restore, so its databases may be incomplete. Create a new restore`;
  return { blocked: { ...waitFor(scope, scope.cr, message, 'ControlPlaneDeleted').blocked, isFinal: true } };
}

function waitForControlPlane(scope: Scope): TaskProgress {
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) return requireMariaDB(scope) as BlockedResult;
  const message = `Waiting for ${describeObject(controlPlane)} to become Ready`;
  return isResourceNotReady(controlPlane) ? waitFor(scope, controlPlane, message, 'DependencyNotReady') : undefined;
}

/** Returns the progress of an unfinished restore that the operator version 0.1.0 started. */
function migrateProgress(scope: Scope): OperationProgress | undefined {
  const legacy = readLegacyStatus(scope);
  if (Annotation.importedAt in (scope.cr.metadata.annotations ?? {})) return { stage: 2 };
  if (legacy === undefined) return undefined;
  const hasLock = restoreOf(getMariaDB(scope)) === scope.name && getCheckedBackup(scope).id !== '';
  if (hasLock) return { stage: 1 };
  if (scope.checkpoint.jobs['import'] !== undefined) return { stage: 2 };
  const { reason } = legacy.cause ?? {};
  const failure = { state: 'Failed', step: 'Compatible', message: legacy.waitingFor ?? '' } as const;
  return reason === 'BackupIncompatible' ? { outcome: { ...failure, reason } } : undefined;
}

const getImportTime = ({ checkpoint, cr }: Scope): string =>
  checkpoint.jobOutputs[importTimeKey] ?? cr.metadata.annotations?.[Annotation.importedAt] ?? '';

export function defineRestore(kinds: DataKinds): KindDefinition {
  const controlPlaneTask = (id: string, done: string, next: (scope: Scope) => TaskProgress) =>
    task<Spec>({ id, type: controlPlaneType, name: (scope) => componentName(scope), done, next });
  const startedTask = (id: string, done: string, next: (scope: Scope) => TaskProgress) =>
    controlPlaneTask(id, done, (scope) => checkSameControlPlane(scope) ?? next(scope));
  const compatibility = controlPlaneTask('compatibility', 'The control plane matches the backup', (scope) =>
    checkCompatibility(scope, kinds),
  );
  const recordControlPlane = (scope: Scope) => ({
    ...compatibility.observe(scope),
    checkpointPatch: { jobOutputs: { [controlPlaneKey]: getControlPlane(scope)?.metadata.uid } },
  });

  const lock = useDatabaseLock<Spec>('restore', mariadbName);
  const checks = {
    SecretsReady: {
      description: 'The Secrets with the private key and the storage credentials exist.',
      completeWhen: 'Secrets exist',
      resources: [
        userSecret<Spec>({
          id: 'private-key',
          name: (cr) => cr.privateKeySecretName,
          key: 'private.pem',
          field: 'privateKeySecretName',
        }),
        ...s3Credentials<Spec>(),
      ],
    },
    Checked: {
      description: 'The backup is complete, and the private key decrypts it. Nothing has been changed.',
      completeWhen: 'check Job succeeded',
      resources: [checkJob],
    },
    Compatible: {
      description: 'The control plane has the services and releases of the backup. Nothing has been changed.',
      completeWhen: 'services and releases match',
      resources: [{ ...compatibility, observe: recordControlPlane }],
    },
  };
  const replacement = {
    ServicesStopped: {
      description: 'The services that use the databases are paused and have no running Pods.',
      completeWhen: 'Pods terminated',
      lock,
      resources: [
        startedTask('stop', 'The services are stopped', (scope) => {
          const mariadb = requireAvailableMariaDB(scope);
          return isWaiting(mariadb) ? mariadb : stopServices(scope, kinds, mariadb);
        }),
      ],
    },
    Imported: {
      description: 'The databases contain the data of the backup.',
      completeWhen: 'import Job succeeded',
      lock,
      resources: [importJob],
    },
    KeysRestored: {
      description: 'The Secrets contain the encryption keys of the backup, and the MariaDB has accepted the data.',
      completeWhen: 'keys written',
      lock,
      resources: [
        ...kinds.services.flatMap((kind) => listKeySecrets(kind).map((suffix) => restoreKeys(kind, suffix))),
        controlPlaneTask('accept', 'The MariaDB has accepted the data', (scope) => acceptData(scope, kinds)),
      ],
    },
  };
  const resumption = {
    ServicesResumed: {
      description: 'The services are resumed. They rerun their setup Jobs and start their Pods.',
      completeWhen: 'pause removed',
      lock,
      resources: [
        startedTask('resume', 'The services are resumed', (scope) =>
          resumeServices(scope, kinds, getImportTime(scope)),
        ),
      ],
    },
    Completed: {
      description: 'The control plane has become Ready with the restored data.',
      completeWhen: 'control plane Ready',
      resources: [startedTask('ready', 'The control plane is Ready', waitForControlPlane)],
    },
  };

  return defineOperation(
    {
      operator: openStackOperator,
      kind: 'OpenStackRestore',
      plural: 'openstackrestores',
      shortNames: ['osrestore'],
      description:
        'OpenStackRestore replaces the databases and encryption keys of a control plane with a backup. It runs once, and stops the OpenStack APIs while it imports the data.',
      spec,
      minimalSpec: { ...minimalCommonSpec, privateKeySecretName: 'backup-private-key' },
      maxNameLength: 30,
      status: z.object({
        backupID: z.string().max(64).optional().describe('ID of the selected backup. Set when the backup is checked.'),
      }),
      columns: [{ name: 'Backup-ID', jsonPath: '.status.backupID' }],
    },
    {
      version: 2,
      startDeadlineMinutes: ({ startDeadlineMinutes }) => startDeadlineMinutes,
      refusesRepetition: true,
      migrate: (scope) => migrateOutcome(scope) ?? migrateProgress(scope),
      checks,
      stages: [replacement, resumption],
      status: (scope) => {
        const backupID = getLegacyBackupID(scope) ?? getCheckedBackup(scope).id;
        return backupID === '' ? {} : { backupID };
      },
    },
  );
}
