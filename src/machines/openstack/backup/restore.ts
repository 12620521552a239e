/** The OpenStackRestore kind, which replaces the databases and encryption keys of a control plane (ADR 13). */

import * as z from 'zod';
import { toKubernetesTime } from '../../../kube/time.ts';
import { asset } from '../../engine/asset.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import {
  heldChangeReasons,
  isResourceNotReady,
  isServingWithHeldChange,
  isSettled,
} from '../../engine/status/dependencies.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { listReleases } from '../../openstack/backup/archive.ts';
import { useDatabaseLock } from '../../openstack/database/database-lock.ts';
import { Annotation, openStackOperator } from '../../openstack/operator.ts';
import { auditConditionType, auditPendingReason } from '../../openstack/service/audit.ts';
import { annotate, defineOperation, type TaskProgress } from '../../resources/operation.ts';
import { getOutcome } from '../../engine/operation.ts';
import {
  hasSuccessor,
  componentName,
  describeObject,
  getControlPlane,
  getMariaDB,
  isKeysOnly,
  isWaiting,
  listServices,
  mariadbName,
  requireAvailableMariaDB,
  requireMariaDB,
  waitFor,
  type DataKinds,
} from './cloud.ts';
import { archiveContainer, databaseContainer, jobWithTimeout } from './containers.ts';
import {
  controlPlaneTask,
  defineRestoreChecks,
  isFromOtherInstallation,
  RestoreEntry,
  recordFinalUndoBackup,
  recordOnCompletion,
  runFinalUndoBackup,
} from './restore-checks.ts';
import { planRestoreSpace } from './storage-size.ts';
import { replaceKeys } from './restore-keys.ts';
import {
  getCheckedBackup,
  restoreRules,
  restoreSpec,
  type RestoreScope as Scope,
  type RestoreSpec as Spec,
} from './restore-spec.ts';
import {
  dataPhaseEntry,
  restartComputes,
  resumeServices,
  stopServices,
  markDataAsIncomplete,
} from './service-pause.ts';
import { missingKeysStatusField, releaseStatusField } from '../../openstack/backup/spec.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { inheritOverrides } from '../config/cloud-overrides.ts';
import { getLiveJob } from '../../resources/jobs/live-job.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';
import { optionalTextField } from '../../resources/field-validation.ts';

const importScript = asset(import.meta.url, 'scripts/import.sh');

/** The creation time of the Job that imported the databases. */
const importTimeEntry = defineEntry('import-time', 'resource', z.string());

/** The clocks of the operator and of the Job controller may differ by this time without a Job being skipped wrongly. */
const clockSkewMs = 10_000;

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
    const { id, keys, dumpBytes } = getCheckedBackup(scope);
    const space = planRestoreSpace(scope, dumpBytes);
    const { allowUnauthenticated, privateKeySecretName } = scope.cr.spec;
    const download = archiveContainer(
      scope,
      'download',
      { id, keys, allowUnauthenticated },
      privateKeySecretName,
      space,
    );
    return { ...databaseContainer(scope, 'import', importScript, space), initContainers: [download] };
  },
  checkpointOnSuccess: (scope) => ({
    entries: importTimeEntry.write(getLiveJob(scope, 'import')?.metadata.creationTimestamp),
  }),
});

/** The user imports an external database before the restore, so all Pods up to this step can cache the previous data. */
const importStep = recordOnCompletion(
  optionalResource(importJob, (scope) => (isKeysOnly(scope) ? 'The backup contains only keys' : undefined)),
  (scope) => (isKeysOnly(scope) ? importTimeEntry.write(getImportTime(scope) || toKubernetesTime(scope.now)) : {}),
);

/**
 * Returns the part of the `acceptData` annotation that tells the services which Jobs to rerun (ADR 3). It is empty if
 * a service with another MariaDB uses a restored Keystone. Only a rerun of all Jobs makes that service register again.
 */
function describeBackupTime(scope: Scope, kinds: DataKinds): string[] {
  const restored = new Set(listServices(scope, kinds).map(({ live }) => live.metadata.name));
  const resources: readonly StoredResource<{ keystoneRef?: string; mariadbRef?: string }>[] =
    scope.lookup.namespaceResources();
  const hasOtherClient = resources.some(
    ({ spec }) =>
      restored.has(spec?.keystoneRef ?? '') && (spec?.mariadbRef ?? mariadbName(scope)) !== mariadbName(scope),
  );
  const { time, writer } = getCheckedBackup(scope);
  const isOwn = writer === getControlPlane(scope)?.metadata.uid;
  return hasOtherClient ? [] : [`t${isOwn ? Math.floor((time - clockSkewMs) / 1000) : 0}`];
}

/**
 * Sets the `acceptData` annotation on the MariaDB resource, which makes the services rerun the setup Jobs whose results
 * the backup lacks. The task is done when the MariaDB status reports the same value.
 */
function acceptData(scope: Scope, kinds: DataKinds): TaskProgress {
  const mariadb = requireMariaDB(scope);
  if (isWaiting(mariadb)) return mariadb;
  const releases = listReleases(getCheckedBackup(scope).releases);
  const id = scope.cr.metadata.uid?.slice(-8);
  const suffix = [...(releases.length === 1 ? releases : []), id, ...describeBackupTime(scope, kinds)].join(':');
  // The age and the release of the data in an external database are unknown.
  const value = `${mariadb.status?.dataID}=restored:${isKeysOnly(scope) ? id : suffix}`;
  if (mariadb.status?.['acceptedData'] === value) return undefined;
  return mariadb.metadata.annotations?.[Annotation.acceptData] === value
    ? waitFor(scope, mariadb, `Waiting for ${describeObject(mariadb)} to accept the restored data`)
    : annotate(kinds.mariadb.type, mariadb, { [Annotation.acceptData]: value }, 'confirming the restored data');
}

/** Fails the restore if its control plane was deleted. Nothing has checked that a new one matches the backup. */
function checkSameControlPlane(scope: Scope): BlockedResult | undefined {
  const uid = RestoreEntry.controlPlane.read(scope.checkpoint);
  if (uid === undefined || uid === getControlPlane(scope)?.metadata.uid) return undefined;
  const message = `OpenStackControlPlane/${componentName(scope)} was deleted during the restore, so its databases may be incomplete. Create a new restore`;
  return { blocked: { ...waitFor(scope, scope.cr, message, 'ControlPlaneDeleted').blocked, isFinal: true } };
}

/** Waits until each service has reported the result of its audit. A failed audit is a result too. */
function waitForAudits(scope: Scope, kinds: DataKinds): TaskProgress {
  const accepted = getMariaDB(scope)?.status?.['acceptedData'];
  const isPending = ({ status }: StoredResource) =>
    status?.conditions?.some(({ type, reason }) => type === auditConditionType && reason === auditPendingReason);
  const service = listServices(scope, kinds).find(
    (each) => each.checkpoint?.handledRequests['acceptedData'] !== accepted || isPending(each.live),
  );
  // The control plane reports the results of its services one reconcile later.
  const live = service?.live ?? [getControlPlane(scope)].find((each) => each && isPending(each));
  return (
    live &&
    waitFor(scope, live, `Waiting for ${describeObject(live)} to start and audit its data`, 'DependencyNotReady')
  );
}

function waitForControlPlane(scope: Scope): TaskProgress {
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) return requireMariaDB(scope) as BlockedResult;
  if (isSettled(controlPlane)) return undefined;
  const unready = scope.lookup
    .namespaceResources()
    .filter((each) => getControllerRef(each)?.uid === controlPlane.metadata.uid && isResourceNotReady(each));
  // A held change keeps the control plane from being Ready, but has no effect on the restored cloud.
  const isHeld = (object: StoredResource) =>
    object.status?.observedGeneration === object.metadata.generation &&
    isServingWithHeldChange({ kind: object.kind, name: object.metadata.name, object });
  const awaited = unready.find((object) => !isHeld(object) && !isSettled(object));
  const { cause, observedGeneration } = controlPlane.status ?? {};
  const isExplained =
    isHeld(controlPlane) ||
    [...heldChangeReasons, 'InvalidSpec'].includes(cause?.reason ?? '') ||
    unready.some(({ metadata }) => metadata.name === cause?.name);
  if (awaited === undefined && isExplained && observedGeneration === controlPlane.metadata.generation) return undefined;
  const object = awaited ?? controlPlane;
  return waitFor(scope, object, `Waiting for ${describeObject(object)} to become Ready`, 'DependencyNotReady');
}

const getImportTime = ({ checkpoint }: Scope): string => importTimeEntry.read(checkpoint) ?? '';

function buildStatus(scope: Scope) {
  const { id, releases, time, missingKeys } = getCheckedBackup(scope);
  const undoBackupID = RestoreEntry.finalUndo.read(scope.checkpoint) ?? RestoreEntry.undo.read(scope.checkpoint);
  return {
    ...(id && { backupID: id, release: listReleases(releases).join(', ') }),
    ...(!Number.isNaN(time) && { backupTime: toKubernetesTime(time) }),
    ...(isFromOtherInstallation(scope) && { isFromOtherInstallation: true }),
    ...(missingKeys.length > 0 && { missingKeys }),
    ...(undoBackupID && { undoBackupID }),
  };
}

export function defineRestore(kinds: DataKinds, backup: KindDefinition): KindDefinition {
  const startedTask = (id: string, done: string, next: (scope: Scope) => TaskProgress) =>
    controlPlaneTask(id, done, (scope) => checkSameControlPlane(scope) ?? next(scope));
  const lock = useDatabaseLock<Spec>('restore', mariadbName);
  const replacement = {
    ServicesStopped: {
      actor: 'stopServices',
      description:
        'The services that use the databases are paused and have no running Pods. The undo backup contains their last changes.',
      completeWhen: 'Pods terminated',
      lock,
      resources: [
        recordFinalUndoBackup(
          startedTask('stop', 'The services are stopped', (scope) => {
            // A cluster with outdated data becomes available only after the mark, when no service can use that data.
            const isReplaced = getMariaDB(scope)?.status?.cause?.reason === 'DataReplaced';
            const available = requireAvailableMariaDB(scope);
            const mariadb = isReplaced ? requireMariaDB(scope) : available;
            if (isWaiting(mariadb)) return mariadb;
            return (
              stopServices(scope, kinds) ??
              runFinalUndoBackup(scope, backup) ??
              markDataAsIncomplete(scope, kinds, mariadb) ??
              (isWaiting(available) ? available : undefined)
            );
          }),
        ),
      ],
    },
    Imported: {
      actor: 'importDatabases',
      description:
        'The databases contain the data of the backup. Each instance and volume is locked until it is found to match its record.',
      completeWhen: 'import Job succeeded',
      lock,
      resources: [importStep],
    },
    KeysRestored: {
      actor: 'restoreKeys',
      description:
        'The Secrets contain the encryption keys of the backup, all tokens are invalid, and the MariaDB has accepted the data.',
      completeWhen: 'keys written',
      lock,
      resources: [
        replaceKeys(kinds),
        controlPlaneTask('accept', 'The MariaDB has accepted the data', (scope) => acceptData(scope, kinds)),
      ],
    },
  };
  const resumption = {
    ServicesResumed: {
      actor: 'resumeServices',
      description: 'The services are resumed. They rerun outdated setup Jobs, rebuild OVN and start their Pods.',
      completeWhen: 'pause removed',
      lock,
      resources: [
        recordOnCompletion(
          startedTask('resume', 'The services are resumed', (scope) =>
            resumeServices(scope, kinds, getImportTime(scope)),
          ),
          () => dataPhaseEntry.write('Released'),
        ),
      ],
    },
    Audited: {
      actor: 'auditServices',
      description:
        'nova-compute is restarted, and the services have compared their databases with the real instances, volumes and images.',
      completeWhen: 'audit Jobs finished',
      resources: [
        startedTask(
          'audit',
          'The audit has finished',
          (scope) => restartComputes(scope, kinds, getImportTime(scope)) ?? waitForAudits(scope, kinds),
        ),
      ],
    },
    Completed: {
      actor: 'completeRestore',
      description:
        'The control plane has become Ready with the restored data, except for held changes and single broken node agents.',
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
        'OpenStackRestore replaces the databases and encryption keys of a control plane with a backup. It runs once, after a user has confirmed it. It stops the OpenStack APIs, and briefly interrupts the traffic of instances.',
      spec: restoreSpec,
      rules: restoreRules,
      minimalSpec: { controlPlaneRef: 'cloud', backupRef: 'backup', privateKeySecretName: 'backup-private-key' },
      maxNameLength: 30,
      status: z.object({
        backupID: optionalTextField(64, 'ID of the selected backup. Set when the backup is checked.'),
        backupTime: optionalTextField(32, 'Time of the backup, in RFC 3339 format. Later changes are lost.'),
        release: releaseStatusField,
        missingKeys: missingKeysStatusField,
        isFromOtherInstallation: z
          .boolean()
          .optional()
          .describe(
            'Set if a control plane with another UID wrote the backup, such as the original of a recovered cloud.',
          ),
        undoBackupID: optionalTextField(
          64,
          'ID of the backup of the replaced data. To undo the restore, restore that backup.',
        ),
      }),
      columns: [{ name: 'Backup-ID', jsonPath: '.status.backupID' }],
    },
    {
      version: 2,
      podDefaults: inheritOverrides('backup'),
      startDeadline: ({ startDeadline }) => startDeadline,
      isSuperseded: (scope) => getOutcome(scope) !== undefined && hasSuccessor(scope),
      refusesRepetition: true,
      checks: defineRestoreChecks(kinds, backup),
      stages: [replacement, resumption],
      status: buildStatus,
    },
  );
}
