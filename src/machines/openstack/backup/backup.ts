/** The OpenStackBackup kind, which creates one encrypted backup (ADR 13). */

import * as z from 'zod';
import { asset } from '../../engine/asset.ts';
import { isJobRunInvalidated } from '../../engine/checkpoint.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import { type ManagedResource, unneeded, type ActionGate } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { isReadingBackup, listReleases, verificationResult } from '../../openstack/backup/archive.ts';
import { qualifiedDatabaseName } from '../../openstack/database/database.ts';
import { dbSyncJobId } from '../../openstack/database/db-sync.ts';
import { schemaRelease, targetReleaseEntry } from '../../openstack/upgrade/releases.ts';
import { upgradeWorkflowName } from '../../openstack/upgrade/upgrade-workflow.ts';
import { backupJob, useDatabaseLock } from '../../openstack/database/database-lock.ts';
import { optionalResource, type DisabledReason } from '../../resources/optional-resource.ts';
import {
  hasSuccessor,
  componentName,
  describeObject,
  getControlPlane,
  checkTestRestore,
  isKeysOnly,
  isWaiting,
  keyEntryName,
  listKeySecretIds,
  listKeySecrets,
  listServices,
  listSiblings,
  type CloudService,
  mariadbName,
  requireAvailableMariaDB,
  requireMariaDB,
  waitFor,
  type DataKinds,
} from './cloud.ts';
import { archiveContainer, databaseContainer, backupKeys, jobWithTimeout, s3Credentials } from './containers.ts';
import {
  backupFields,
  keepField,
  minimalCommonSpec,
  missingKeysStatusField,
  releaseStatusField,
} from '../../openstack/backup/spec.ts';
import { planBackupSpace } from './storage-size.ts';
import { defineOperation } from '../../resources/operation.ts';
import { openStackOperator } from '../../openstack/operator.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { findRestoreOfData } from '../restore-state.ts';
import { Builtin } from '../../../kube/object.ts';
import { inheritOverrides } from '../config/cloud-overrides.ts';
import { withGates } from '../../engine/gate.ts';
import { lockGate } from '../../engine/lock.ts';
import { getLiveJob } from '../../resources/jobs/live-job.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';
import { optionalTextField } from '../../resources/field-validation.ts';

const dumpScript = asset(import.meta.url, 'scripts/dump.sh');

const spec = z.strictObject({
  ...backupFields,
  keep: keepField
    .optional()
    .describe(
      'Number of backups to keep, including this one. After this backup is verified, the operator deletes older backups that this control plane wrote with the same schedule, or with the same name if there is no schedule. It keeps the newest backup of each public key. If a volume is full, it deletes them before the upload, except for the newest one. If omitted, no verified backup is deleted.',
    ),
});

type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

const keysDirectory = '/etc/keys';
/** The creation time of the Job that dumped the databases. */
const startTimeEntry = defineEntry('start-time', 'resource', z.string());
/** The IDs of the services whose dump may have a partly migrated schema. */
const partlyMigratedEntry = defineEntry('partly-migrated', 'resource', z.array(z.string()));
const keysOnlyEntry = defineEntry('keys-only', 'resource', z.boolean());

function backupID(scope: Scope): string {
  return `${scope.name}-${scope.cr.metadata.uid?.slice(-8)}`;
}

/** Returns the services whose database schema has been created, each with the OpenStack release of its schema. */
function listMigratedServices(scope: Scope, kinds: DataKinds) {
  return listServices(scope, kinds).flatMap(({ checkpoint, ...service }) =>
    checkpoint?.jobs[dbSyncJobId] === undefined ? [] : [{ ...service, checkpoint, release: schemaRelease(checkpoint) }],
  );
}

/** Returns true if the service was rolled back after a failed migration. Its schema stays as it is until an upgrade. */
function isPartlyMigrated({ metadata, status }: StoredResource): boolean {
  const condition = status?.conditions?.find(({ type }) => type === 'SchemaConsistent');
  return condition?.status === 'False' && condition.observedGeneration === metadata.generation;
}

/**
 * Returns the reason why the databases cannot be dumped, or undefined if they can. A dump could be empty or
 * inconsistent during a migration, an upgrade or the first deployment.
 */
function findDumpBlocker(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  const mariadb = isKeysOnly(scope) ? requireMariaDB(scope) : requireAvailableMariaDB(scope);
  if (isWaiting(mariadb)) return mariadb;
  const withoutStatus = listServices(scope, kinds).find(({ checkpoint }) => checkpoint === undefined);
  if (withoutStatus !== undefined)
    return waitFor(scope, withoutStatus.live, `Waiting for the status of ${describeObject(withoutStatus.live)}`);
  const services = listMigratedServices(scope, kinds);
  const unsettled = services.find(
    ({ live, checkpoint }) =>
      checkpoint.dataID !== mariadb.status?.dataID ||
      ((isJobRunInvalidated(checkpoint.jobs[dbSyncJobId] ?? {}) || targetReleaseEntry.read(checkpoint) !== undefined) &&
        !isPartlyMigrated(live)),
  );
  if (unsettled !== undefined) {
    const message = `Waiting for ${describeObject(unsettled.live)}, whose database was replaced or is not completely migrated`;
    return waitFor(scope, unsettled.live, message, 'DependencyNotReady');
  }
  // A Pod that cannot mount a Secret would hold the database lock until its timeout.
  for (const service of services)
    for (const { name } of listKeySecrets(service)) {
      if (scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) !== undefined) continue;
      const message = `Waiting for Secret/${name}, because the data of ${describeObject(service.live)} is unreadable without it`;
      return waitFor(scope, service.live, message, 'DependencyNotReady');
    }
  const controlPlane = getControlPlane(scope) ?? mariadb;
  const isUpgrading =
    controlPlane.status?.workflows?.some(({ name }) => name === upgradeWorkflowName) === true &&
    new Set(services.map(({ release }) => release)).size > 1;
  if (!isUpgrading && services.some(({ kind }) => kind.type.kind === 'Keystone')) return undefined;
  const change = isUpgrading ? 'upgrade' : 'first deployment';
  return waitFor(scope, controlPlane, `Waiting for the ${change} of ${describeObject(controlPlane)} to finish`);
}

function listPartlyMigrated(scope: Scope, kinds: DataKinds): string[] {
  return listServices(scope, kinds).flatMap(({ id, live }) => (isPartlyMigrated(live) ? id : []));
}

function mainDatabaseName({ kind: { service }, live: { metadata } }: CloudService): string {
  return metadata.name === service.name ? service.name : qualifiedDatabaseName(metadata.name, service.name);
}

/** Returns a service's lines of `$ENCRYPTED_VALUES`, which `dump.sh` describes. */
function listEncryptedValueQueries(service: CloudService): string[] {
  return Object.entries(service.kind.service.encryptedValues ?? {}).map(
    ([secretId, query]) => `${keyEntryName(service, secretId)} ${mainDatabaseName(service)} ${query}`,
  );
}

const inputs = (scope: Scope) => ({ backup: backupID(scope) });

/** Returns the restore whose undo backup this is. */
function getOwningRestore(scope: Scope): StoredResource | undefined {
  const owner = getControllerRef(scope.cr);
  return owner?.kind === 'OpenStackRestore' ? scope.getCustomResource(owner.kind, owner.name) : undefined;
}

/** Returns true for the undo backup of a restore that has locked the databases, but has not started to replace them. */
function sharesLockOfRestore(scope: Scope): boolean {
  const restore = getOwningRestore(scope);
  const isHeld = restore?.status?.locks?.some(({ mode, phase }) => mode === 'restore' && phase === 'Held') === true;
  return isHeld && findRestoreOfData(scope, mariadbName(scope)) === undefined;
}

/** Declares the Job that dumps the databases in an init container, and then encrypts and uploads them. */
function uploadJob(kinds: DataKinds): ManagedResource<Spec> {
  const job = jobWithTimeout<Spec>({
    id: backupJob.id,
    inputs,
    container: (scope) => {
      const { cr } = scope;
      const services = listMigratedServices(scope, kinds);
      const releases = Object.fromEntries(services.map(({ id, release }) => [id, release]));
      // A restored copy of the cloud has the same name and the same data, but its control plane has another UID.
      const writer = getControlPlane(scope)?.metadata.uid;
      const { kind, name } = getControllerRef(cr) ?? { kind: cr.kind, name: scope.name };
      const createdAt = new Date(scope.now).toISOString();
      const partlyMigrated = listPartlyMigrated(scope, kinds);
      const backup = { id: backupID(scope), writer, series: `${kind}/${name}`, releases, createdAt, partlyMigrated };
      const keep = findReasonNotToPrune(scope, kinds) === undefined ? cr.spec.keep : undefined;
      const secrets = services.flatMap(listKeySecrets);
      const space = planBackupSpace(scope);
      const upload = archiveContainer(scope, 'upload', { ...backup, keep }, cr.spec.publicKeySecretName, space);
      const mounts = secrets.map(({ entry, name: secret }) => ({ path: `${keysDirectory}/${entry}`, secret }));
      if (isKeysOnly(scope))
        return { ...upload, env: { ...upload.env, KEYS: keysDirectory }, mounts: [...upload.mounts, ...mounts] };
      const encrypting = kinds.services.filter((each) => listKeySecretIds(each).length > 0);
      const dump = databaseContainer(scope, 'dump', dumpScript, space, {
        env: {
          KEYS: keysDirectory,
          KEYSTONE_DATABASE: qualifiedDatabaseName(componentName(scope, 'keystone'), 'keystone'),
          ENCRYPTED_DATABASES: `(^|__)(${encrypting.map(({ service }) => service.name).join('|')})$`,
          DATABASES_WITH_KEYS: services.map(mainDatabaseName).join(),
          ENCRYPTED_VALUES: services.flatMap(listEncryptedValueQueries).join('\n'),
          ...(cr.spec.testRestore && { TEST_RESTORE: 'true' }),
        },
        mounts,
      });
      return { ...upload, initContainers: [dump] };
    },
    checkpointOnSuccess: (scope) => ({
      entries: {
        ...startTimeEntry.write(getLiveJob(scope, backupJob.id)?.metadata.creationTimestamp),
        ...keysOnlyEntry.write(isKeysOnly(scope)),
        ...partlyMigratedEntry.write(listPartlyMigrated(scope, kinds)),
      },
    }),
  });
  const lock = useDatabaseLock<Spec>(
    'dump',
    mariadbName,
    ({ scope, action }) => action.verb === 'create' && !sharesLockOfRestore(scope),
  );
  const until: ActionGate<Spec>['until'] = ({ scope, action }) => {
    const blocker = action.verb === 'create' ? (checkTestRestore(scope) ?? findDumpBlocker(scope, kinds)) : undefined;
    return blocker && { ...blocker.blocked, health: 'blocked' };
  };
  return withGates(job, lockGate(lock), { name: 'consistent-dump', until });
}

function archiveJob(id: 'verify' | 'prune'): ManagedResource<Spec> {
  return jobWithTimeout<Spec>({
    id,
    inputs,
    container: (scope) =>
      archiveContainer(scope, id, {
        id: backupID(scope),
        keep: scope.cr.spec.keep,
        restoredID: getOwningRestore(scope)?.status?.['backupID'],
      }),
    ...(id === 'verify' && {
      result: { type: verificationResult, missingMessage: 'it does not describe the backup' },
    }),
  });
}

/**
 * Skips retention while a restore has not read its backup, or while only the old backups have the right key. The next
 * backup catches up.
 */
function findReasonNotToPrune(scope: Scope, kinds: DataKinds): DisabledReason | undefined {
  const { metadata, status } = getOwningRestore(scope) ?? {};
  // The first undo backup deletes expired undo backups. The second one would prolong the downtime.
  const isFirstUndo = scope.name === `${metadata?.name}-undo` && status?.['backupID'] !== undefined;
  if (scope.cr.spec.keep === undefined && !isFirstUndo) return { ...unneeded, message: 'spec.keep is not set' };
  const restore = listSiblings(scope, 'OpenStackRestore').find(
    (each) => each.metadata.uid !== metadata?.uid && isReadingBackup(each),
  );
  const user =
    restore ?? listServices(scope, kinds).find(({ live }) => live.status?.cause?.reason === 'KeyReplaced')?.live;
  return user && { ...unneeded, message: `Old backups are kept, because ${describeObject(user)} may need one` };
}

function buildStatus(scope: Scope) {
  if (scope.checkpoint.jobs['verify'] === undefined) return {};
  const { sizeBytes, releases = {}, missingKeys = [] } = verificationResult.read(scope, 'verify') ?? {};
  const partlyMigrated = partlyMigratedEntry.read(scope.checkpoint) ?? [];
  const backupTime = startTimeEntry.read(scope.checkpoint);
  return {
    backupID: backupID(scope),
    ...(backupTime && { backupTime }),
    ...(keysOnlyEntry.read(scope.checkpoint) && { keysOnly: true }),
    ...(sizeBytes !== undefined && { release: listReleases(releases).join(', '), sizeBytes }),
    ...(partlyMigrated.length > 0 && { partlyMigrated }),
    ...(missingKeys.length > 0 && { missingKeys }),
  };
}

export function defineBackup(kinds: DataKinds): KindDefinition {
  return defineOperation(
    {
      operator: openStackOperator,
      kind: backupJob.kind,
      plural: 'openstackbackups',
      shortNames: ['osbackup'],
      description:
        'OpenStackBackup creates one encrypted backup of the databases and encryption keys of a control plane. It reaches the state Succeeded when the stored backup is verified. Deleting the resource keeps the stored backup.',
      spec,
      minimalSpec: { ...minimalCommonSpec, publicKeySecretName: 'backup-public-key' },
      maxNameLength: 45,
      status: z.object({
        backupID: optionalTextField(
          64,
          'ID of the backup, for spec.backupID of an OpenStackRestore. Set when the backup is verified.',
        ),
        backupTime: optionalTextField(
          32,
          'Time at which the dump started, in RFC 3339 format. Set when the backup is verified.',
        ),
        release: releaseStatusField,
        keysOnly: z
          .boolean()
          .optional()
          .describe(
            'Set if the backup contains only the encryption keys, because the database is external. The BackedUp condition also needs a recorded backup of that database.',
          ),
        partlyMigrated: z
          .array(z.string().max(64))
          .max(64)
          .optional()
          .describe(
            'Services whose schema may be partly migrated in this backup, because a failed upgrade was rolled back.',
          ),
        missingKeys: missingKeysStatusField,
        sizeBytes: z.int().optional().describe('Size of the stored files, in bytes. Set when the backup is verified.'),
      }),
      columns: [
        { name: 'Backup-ID', jsonPath: '.status.backupID' },
        { name: 'Release', jsonPath: '.status.release' },
      ],
    },
    {
      version: 2,
      podDefaults: inheritOverrides('backup'),
      startDeadline: ({ startDeadline }) => startDeadline,
      isSuperseded: hasSuccessor,
      notifies: ({ controlPlaneRef }) => ({ kind: 'MariaDB', name: `${controlPlaneRef}-mariadb` }),
      checks: {
        SecretsReady: {
          actor: 'createSecrets',
          description: 'The Secrets with the public key and the storage credentials exist.',
          completeWhen: 'Secrets exist',
          resources: [...backupKeys<Spec>(), ...s3Credentials<Spec>()],
        },
      },
      stages: [
        {
          Uploaded: {
            actor: 'uploadBackup',
            description: 'The databases and the encryption keys are dumped, encrypted and uploaded.',
            completeWhen: 'upload Job succeeded',
            resources: [uploadJob(kinds)],
          },
          Verified: {
            actor: 'verifyBackup',
            description: 'The stored files match their checksums, and the backup can be restored.',
            completeWhen: 'verify Job succeeded',
            resources: [archiveJob('verify')],
          },
          Pruned: {
            actor: 'pruneBackups',
            description: 'The backups beyond spec.keep and the expired undo backups are deleted from the storage.',
            completeWhen: 'old backups deleted',
            resources: [optionalResource(archiveJob('prune'), (scope) => findReasonNotToPrune(scope, kinds))],
          },
        },
      ],
      status: buildStatus,
    },
  );
}
