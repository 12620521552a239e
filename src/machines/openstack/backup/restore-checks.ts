/** The steps of a restore that leave the cloud unchanged: the checks, the confirmation and the undo backup (ADR 13). */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { formatBytes } from '../../../kube/quantity.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import { Label } from '../../engine/annotations.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject, getControllerRef } from '../../engine/ownership.ts';
import { managedResourceName } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { checkResult, listReleases } from '../../openstack/backup/archive.ts';
import { dbSyncJobId } from '../../openstack/database/db-sync.ts';
import { describeRestore, findRestoreOfData } from '../restore-state.ts';
import { Annotation } from '../../openstack/operator.ts';
import { specRelease } from '../../openstack/upgrade/releases.ts';
import { generatedSecret, secretDigest, userSecret } from '../../resources/data/secret.ts';
import { task, type TaskProgress } from '../../resources/operation.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { findPodFailure, hasPodFinished, isNodeUnreachable } from '../../resources/pods/pods.ts';
import {
  componentName,
  controlPlaneType,
  describeObject,
  getControlPlane,
  getStorage,
  isKeysOnly,
  isWaiting,
  listPodsOf,
  listSiblings,
  listServices,
  mariadbName,
  requireMariaDB,
  storageEntry,
  waitFor,
  type DataKinds,
} from './cloud.ts';
import { archiveContainer, jobWithTimeout, s3Credentials } from './containers.ts';
import { checkServicesCanStop, dataPhaseEntry, isLockedByOtherRestore } from './service-pause.ts';
import { getCheckedBackup, type RestoreScope as Scope, type RestoreSpec as Spec } from './restore-spec.ts';
import { confirmationReason, undoUnavailableReason, type CommonSpec } from '../../openstack/backup/spec.ts';
import { defineEntry, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import { checkServicesCanRestart, withRestartCheck } from './restart-check.ts';
import { checkKeySecrets } from './restore-keys.ts';
import { listDatabaseCapacities } from './storage-size.ts';
import { withReport } from '../../resources/refinement.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/** The UID of the matching control plane, and the IDs of the restored backup and of the two undo backups. */
export const RestoreEntry = {
  controlPlane: defineEntry('control-plane', 'resource', z.string()),
  source: defineEntry('source', 'resource', z.string()),
  undo: defineEntry('undo', 'resource', z.string()),
  finalUndo: defineEntry('final-undo', 'resource', z.string()),
};

type Backup = StoredResource<CommonSpec, { readonly backupID?: string }>;

const getBackup = (scope: Scope, name = ''): Backup | undefined => scope.getCustomResource('OpenStackBackup', name);

export function controlPlaneTask(id: string, done: string, next: (scope: Scope) => TaskProgress) {
  return task<Spec>({ id, type: controlPlaneType, name: (scope) => componentName(scope), done, next });
}

/** Saves checkpoint entries once the resource has completed. */
export function recordOnCompletion(resource: ManagedResource<Spec>, entries: (scope: Scope) => EntryUpdates) {
  return withReport(resource, (scope, { completed }) =>
    completed ? { checkpointPatch: { entries: entries(scope) } } : undefined,
  );
}

/** Copies the ID and the storage from `spec.backupRef`, because a schedule can delete that resource at any time. */
function resolveSource({ type }: KindDefinition): ManagedResource<Spec> {
  const isResolved = ({ cr, checkpoint }: Scope) =>
    !cr.spec.backupRef || RestoreEntry.source.read(checkpoint) !== undefined;
  const next = (scope: Scope): TaskProgress => {
    const { backupRef } = scope.cr.spec;
    const backup = getBackup(scope, backupRef);
    if (isResolved(scope) || backup?.status?.backupID !== undefined) return undefined;
    if (backup !== undefined && backup.status?.state !== 'Failed')
      return waitFor(scope, backup, `Waiting for ${describeObject(backup)} to be verified`, 'DependencyNotReady');
    const message = `OpenStackBackup/${backupRef} (spec.backupRef) ${backup ? 'has failed' : 'does not exist'}. Recreate ${describeObject(scope.cr)} with another backup`;
    return waitFor(scope, scope.cr, message, 'BackupNotFound');
  };
  const name = ({ cr }: Scope) => cr.spec.backupRef ?? '';
  return recordOnCompletion(task<Spec>({ id: 'source', type, name, done: 'The backup is selected', next }), (scope) => {
    const { spec, status } = getBackup(scope, name(scope)) ?? {};
    return isResolved(scope)
      ? {}
      : { ...RestoreEntry.source.write(status?.backupID), ...storageEntry.write(spec?.storage) };
  });
}

/** Retention is skipped during a restore, but a Pod that already exists could still delete the backup. */
function findPruningPod(scope: Scope) {
  const backups: readonly StoredResource<CommonSpec & { keep: number }>[] = listSiblings(scope, 'OpenStackBackup');
  return backups
    .flatMap(({ kind, metadata: { name }, spec }) => {
      // An upload deletes backups if the volume is full.
      const jobs = spec?.keep && spec.storage?.claimName ? ['prune', 'upload'] : ['prune'];
      return listPodsOf(scope, kind, name).filter(({ metadata }) =>
        jobs.includes(metadata.labels?.[Label.component] ?? ''),
      );
    })
    .find((pod) => !hasPodFinished(pod) && !isNodeUnreachable(pod) && findPodFailure([pod]) === undefined);
}

const checkJob = jobWithTimeout<Spec>({
  id: 'check',
  inputs: (scope) => {
    const mariadb = requireMariaDB(scope);
    if (isWaiting(mariadb)) return mariadb;
    const pruning = findPruningPod(scope);
    if (pruning !== undefined && scope.checkpoint.jobs['check'] === undefined)
      return waitFor(scope, pruning, `Waiting for ${describeObject(pruning)}, which can delete old backups`);
    const secret = scope.cr.spec.privateKeySecretName;
    return { privateKey: secretDigest(scope, { secret, key: 'private.pem', providedBy: 'user' }) ?? '' };
  },
  container: (scope) => {
    const id = scope.cr.spec.backupID ?? RestoreEntry.source.read(scope.checkpoint);
    const { allowUnauthenticated, privateKeySecretName } = scope.cr.spec;
    return archiveContainer(scope, 'check', { id, allowUnauthenticated }, privateKeySecretName);
  },
  result: { type: checkResult, missingMessage: 'it does not describe a backup' },
});

/**
 * Checks that the cloud runs every service in the backup, with the same OpenStack release. Returns undefined if it
 * does. Returns a blocked result if it does not, or if the database of a service does not exist yet.
 */
function checkCompatibility(scope: Scope, kinds: DataKinds): TaskProgress {
  const { id, releases } = getCheckedBackup(scope);
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) return requireMariaDB(scope) as BlockedResult;
  const incompatible = (problem: string): BlockedResult => {
    const { blocked } = waitFor(scope, controlPlane, `Backup ${id} ${problem}`, 'BackupIncompatible');
    return { blocked: { ...blocked, isFinal: true } };
  };
  // After a rollback, some databases keep the schema of the newer release.
  const releaseField = (name: string) => (listReleases(releases).length > 1 ? `spec.${name}.release` : 'spec.release');
  const services = listServices(scope, kinds);
  const results = Object.entries(releases).flatMap(([serviceID, release]) => {
    const [, name = '', standalone] = /^([a-z]*)(?:\.(.*))?/.exec(serviceID) ?? [];
    const kind = kinds.services.find(({ service }) => service.name === name);
    if (kind === undefined)
      return incompatible(`contains the unknown service ${name}. Upgrade the operator, and create a new restore`);
    const { live, checkpoint } = services.find((service) => service.id === serviceID) ?? {};
    if (standalone !== undefined && live === undefined)
      return incompatible(`contains ${kind.type.kind}/${standalone}. Create that resource, and then a new restore`);
    if (!standalone && !kind.service.controlPlane.isRequired && !(name in (controlPlane.spec ?? {})))
      return incompatible(
        `contains ${kind.type.kind}. Add spec.${name} to ${describeObject(controlPlane)}, and create a new restore`,
      );
    const actual = specRelease(live) ?? release;
    if (actual !== release && !isKeysOnly(scope))
      return incompatible(
        `contains ${kind.type.kind} ${release}, but ${describeObject(controlPlane)} is set to ${actual}. Restore the backup into a control plane with ${releaseField(name)} "${release}"`,
      );
    if (checkpoint?.jobs[dbSyncJobId] !== undefined) return [];
    const message = `Waiting for ${describeObject(controlPlane)} to create the database of ${kind.type.kind}`;
    return waitFor(scope, controlPlane, message, 'DependencyNotReady');
  });
  return results.find(({ blocked }) => blocked.isFinal) ?? results[0];
}

/** Without some patches, OpenStack can destroy an instance or a volume that has changed since the backup. */
function checkProtectionPatches(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  for (const { kind, live } of listServices(scope, kinds)) {
    const service: StoredResource<{ disabledPatches: readonly string[] }> = live;
    const disabled = kind.service.patches.filter(({ name }) => service.spec?.disabledPatches?.includes(name));
    const patch = disabled.find(({ protectsRestore }) => protectsRestore)?.name;
    if (patch === undefined) continue;
    const message = `${describeObject(service)} disables the patch ${patch}, which prevents data loss after a restore. Remove it from disabledPatches`;
    return { blocked: { ...waitFor(scope, service, message, 'RestoreUnsafe').blocked, stalled: true } };
  }
  return undefined;
}

/** The space for the data, and for the logs and temporary files of MariaDB, relative to the data. */
const volumeHeadroom = 1.2;

/**
 * An import that fills the volume would leave neither the old data nor the new. The volumes of the control plane that
 * wrote the backup have already held its data, and never shrink.
 */
function checkVolumeSize(scope: Scope): BlockedResult | undefined {
  const { id, writer, dataBytes } = getCheckedBackup(scope);
  const [required, capacity] = [dataBytes * volumeHeadroom, Math.min(...listDatabaseCapacities(scope))];
  if (required <= capacity || writer === getControlPlane(scope)?.metadata.uid) return undefined;
  const message = `Backup ${id} contains ${formatBytes(dataBytes)} of data, but a volume of MariaDB/${mariadbName(scope)} has only ${formatBytes(capacity)}. Set spec.mariadb.storage.size of OpenStackControlPlane/${componentName(scope)} to at least ${Math.ceil(required / 2 ** 30)}Gi`;
  return { blocked: { ...waitFor(scope, scope.cr, message, 'RestoreUnsafe').blocked, stalled: true } };
}

/** Waits for an upgrade of the broker or of OVN. A stuck upgrade does not delay the restore. */
function waitForServerUpgrades(scope: Scope): BlockedResult | undefined {
  const server = [
    scope.getCustomResource('RabbitMQ', componentName(scope, 'rabbitmq')),
    scope.getCustomResource('OVNNetwork', componentName(scope, 'ovn')),
  ].find((each) => each?.status?.state === 'Upgrading');
  return server && waitFor(scope, server, `Waiting for the upgrade of ${describeObject(server)} to finish`);
}

/** Returns true if the backup names another control plane as its writer. */
export function isFromOtherInstallation(scope: Scope): boolean {
  const own = RestoreEntry.controlPlane.read(scope.checkpoint);
  return own !== undefined && !['', own].includes(getCheckedBackup(scope).writer);
}

/** The confirmation is the UID of the restore. A manifest cannot contain it, so it is valid for one run only. */
function checkConfirmation(scope: Scope): TaskProgress {
  const { cr, namespace, name } = scope;
  if (cr.metadata.annotations?.[Annotation.confirmRestore] === cr.metadata.uid) return undefined;
  const { id, time, missingKeys } = getCheckedBackup(scope);
  const message = [
    `Backup ${id} will replace the ${isKeysOnly(scope) ? 'encryption keys' : 'data'} of OpenStackControlPlane/${componentName(scope)}`,
    ...(isFromOtherInstallation(scope) ? ['Another installation wrote this backup'] : []),
    ...(missingKeys.length > 0 ? [`Its keys ${missingKeys.join(' and ')} cannot decrypt all of their data`] : []),
    isKeysOnly(scope)
      ? 'Data in the external database that a later key has encrypted will be unreadable'
      : `All changes after ${Number.isNaN(time) ? 'the backup' : toKubernetesTime(time)} will be lost`,
    `To confirm, run: kubectl annotate -n ${namespace} --overwrite osrestore/${name} ${Annotation.confirmRestore}=${cr.metadata.uid}`,
  ].join('. ');
  return { blocked: { ...waitFor(scope, cr, message, confirmationReason).blocked, stalled: true } };
}

/** Holds the public key for the undo backup, so that the restore's private key also opens that backup. */
const publicKeySecret = generatedSecret<Spec>({
  id: 'public-key',
  retain: false,
  isUnused: ({ backupCurrentState }) => !backupCurrentState,
  keys: ({ privateKeySecretName: name }, { lookup, namespace }) => {
    const { resourceVersion = '' } = lookup.get(Builtin.Secret, { namespace, name })?.metadata ?? {};
    const privateKey = { namespace, name, resourceVersion };
    return {
      'public.pem': { generate: 'publicKey', privateKey },
      authenticationKey: { generate: 'authenticationKey', privateKey },
    };
  },
});

/** Returns why the undo backup makes no progress. It reports a stall if waiting may not help. */
function describeUndoBackup(scope: Scope, backup: Backup): BlockedResult {
  const { state, cause, waitingFor = 'It has not started' } = backup.status ?? {};
  const earlier = findRestoreOfData(scope, mariadbName(scope));
  const isIncomplete = earlier !== undefined && describeRestore(scope, earlier).stalled === true;
  // The backup would succeed after the other restore, and this one would then replace the repaired data again.
  if (earlier !== undefined && !isIncomplete) {
    const message = `OpenStackRestore/${earlier} started to replace the data before it was backed up, so this restore changed nothing`;
    return { blocked: { ...waitFor(scope, backup, message, undoUnavailableReason).blocked, isFinal: true } };
  }
  if (!isIncomplete && (cause === undefined || cause.needs === 'Wait'))
    return waitFor(scope, backup, `Waiting for ${describeObject(backup)}, which backs up the current data`);
  const problem = isIncomplete ? `OpenStackRestore/${earlier} was interrupted` : waitingFor;
  const isFinal = isIncomplete || state === 'Failed';
  const effect = isFinal ? 'nothing was restored' : 'the restore starts only when that backup succeeds';
  const message = `The current data cannot be backed up, so ${effect}. To continue without a way to undo the restore, recreate it with spec.backupCurrentState set to false. Cause: ${problem}`;
  const { blocked } = waitFor(scope, backup, message, undoUnavailableReason);
  return { blocked: { ...blocked, stalled: true, ...(isFinal && { isFinal }) } };
}

/** Creates the backup `<restore>-<suffix>`, and waits until it has succeeded. */
function runBackup(
  scope: Scope,
  { type }: KindDefinition,
  suffix: string,
  describeWait: (scope: Scope, backup: Backup) => BlockedResult,
): TaskProgress {
  const name = () => managedResourceName(scope, suffix);
  const backup = getBackup(scope, name());
  if (backup === undefined) {
    const { controlPlaneRef, startDeadline, timeout, resources } = scope.cr.spec;
    const [storage, publicKeySecretName] = [getStorage(scope), publicKeySecret.name(scope)];
    const spec = { controlPlaneRef, storage, publicKeySecretName, startDeadline, timeout, resources };
    const object = buildManagedObject(scope, { id: 'undo', type, retain: false, name }, 'undo');
    return { verb: 'create', type, object: { ...object, spec } };
  }
  if (getControllerRef(backup)?.uid !== scope.cr.metadata.uid) {
    const message = `${describeObject(backup)} already exists. Delete it, or recreate the restore with another name`;
    return waitFor(scope, backup, message, 'NameConflict');
  }
  return backup.status?.state === 'Succeeded' ? undefined : describeWait(scope, backup);
}

const finalUndoSuffix = 'undo-final';

/**
 * Repeats the undo backup after the services have stopped, so that it contains their last writes. The first backup has
 * shown that this is possible. A backup would be worthless after this or another restore may have started to import.
 */
export function runFinalUndoBackup(scope: Scope, kind: KindDefinition): TaskProgress {
  const hasStarted = dataPhaseEntry.read(scope.checkpoint) !== undefined;
  if (!scope.cr.spec.backupCurrentState || hasStarted || isLockedByOtherRestore(scope)) return undefined;
  return runBackup(scope, kind, finalUndoSuffix, (_, backup) => {
    const { cause, waitingFor } = backup.status ?? {};
    if (cause?.needs !== 'UserAction')
      return waitFor(scope, backup, `Waiting for ${describeObject(backup)}, which backs up the last changes`);
    const message = `The services are stopped, but their last changes cannot be backed up. No data was replaced. To retry, delete ${describeObject(backup)}. To cancel, delete the restore and resume the services. Cause: ${waitingFor}`;
    return { blocked: { ...waitFor(scope, backup, message, 'FinalUndoBackupFailed').blocked, stalled: true } };
  });
}

/** Makes a resource record the ID of the final undo backup when it completes. */
export function recordFinalUndoBackup(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return recordOnCompletion(resource, (scope) => {
    const backup = getBackup(scope, managedResourceName(scope, finalUndoSuffix));
    const id = backup && getControllerRef(backup)?.uid === scope.cr.metadata.uid ? backup.status?.backupID : undefined;
    return id === undefined ? {} : RestoreEntry.finalUndo.write(id);
  });
}

function undoBackup(kind: KindDefinition): ManagedResource<Spec> {
  const { type } = kind;
  const name = (scope: Scope) => managedResourceName(scope, 'undo');
  const next = (scope: Scope) => runBackup(scope, kind, 'undo', describeUndoBackup);
  const { isForeign: _, ...resource } = task<Spec>({
    id: 'undo',
    type,
    name,
    done: 'The current data is backed up',
    next,
  });
  return optionalResource(
    recordOnCompletion(resource, (scope) => RestoreEntry.undo.write(getBackup(scope, name(scope))?.status?.backupID)),
    ({ cr }) => (cr.spec.backupCurrentState ? undefined : 'spec.backupCurrentState is false'),
  );
}

export function defineRestoreChecks(kinds: DataKinds, backup: KindDefinition) {
  const compatibility = controlPlaneTask('compatibility', 'The control plane matches the backup', (scope) =>
    checkCompatibility(scope, kinds),
  );
  const preconditions = controlPlaneTask(
    'preconditions',
    'The services can be stopped and restored safely',
    (scope) =>
      checkProtectionPatches(scope, kinds) ??
      checkVolumeSize(scope) ??
      checkKeySecrets(scope, kinds) ??
      checkServicesCanStop(scope, kinds) ??
      checkServicesCanRestart(scope, kinds) ??
      waitForServerUpgrades(scope),
  );
  return {
    SecretsReady: {
      actor: 'createSecrets',
      description: 'The backup is selected, and the Secrets with the private key and the storage credentials exist.',
      completeWhen: 'Secrets exist',
      resources: [
        resolveSource(backup),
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
      actor: 'checkBackup',
      description: 'The backup is complete and authentic, and the private key decrypts it. Nothing has been changed.',
      completeWhen: 'check Job succeeded',
      resources: [checkJob],
    },
    Compatible: {
      actor: 'checkCompatibility',
      description:
        'The control plane has the services and releases of the backup, and its Pods can be stopped. Nothing has been changed.',
      completeWhen: 'services and releases match',
      resources: [
        recordOnCompletion(compatibility, (scope) =>
          RestoreEntry.controlPlane.write(getControlPlane(scope)?.metadata.uid),
        ),
        withRestartCheck(preconditions, kinds),
      ],
    },
    Confirmed: {
      actor: 'awaitConfirmation',
      description: 'A user has confirmed this run with the confirm-restore annotation. Nothing has been changed.',
      completeWhen: 'user confirmed',
      resources: [controlPlaneTask('confirmation', 'The restore is confirmed', checkConfirmation)],
    },
    UndoPrepared: {
      actor: 'backUpCurrentData',
      description: 'The current data is backed up, unless spec.backupCurrentState is false.',
      completeWhen: 'current data backed up',
      resources: [publicKeySecret, undoBackup(backup)],
    },
  };
}
