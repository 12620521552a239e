import * as z from 'zod';
import type { KubeObject } from '../../../../kube/object.ts';
import { parseDataAcceptance } from '../../../engine/annotations.ts';
import { unkeyedHash } from '../../../engine/digest.ts';
import { readStatusCheckpoint } from '../../../engine/status/stored-status.ts';
import { asset } from '../../../engine/asset.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import {
  invalidateForNewData,
  isJobRunInvalidated,
  type JobInputs,
  type CheckpointPatch,
} from '../../../engine/checkpoint.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { checkpointPatchForAcceptedData, databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import { withRelaxedPythonGc } from '../../pods/service-container.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import type { ConditionInput } from '../../../engine/kind.ts';
import { warning } from '../../../engine/status/problem.ts';
import { Annotation } from '../../operator.ts';
import { auditConditionType } from '../../service/audit.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { skipWhile } from '../../../resources/refinement.ts';
import { defineResult, reportResultScript } from '../../../resources/pods/result.ts';
import { getLiveJob } from '../../../resources/jobs/live-job.ts';
import { patches } from './patches.ts';

export const ovnSyncJobId = 'ovn-sync';
/** The result of a sync that could not create every object. A complete sync reports nothing. */
export const ovnSyncResult = defineResult({ isIncomplete: z.literal(true) });
/** Exists from a restore until the northbound database has been rebuilt. */
const rebuildEntry = defineEntry('ovn-rebuild', 'data', z.literal(true));

const repeatScript = reportResultScript + asset(import.meta.url, 'scripts/repeat_ovn_sync.sh');
const skippedMessage = 'No resynchronization of the OVN northbound database is pending';

/**
 * Returns the Job `-ovn-sync`, which repairs the OVN northbound database from Neutron's database. The Job runs when
 * either database is replaced. On the first deployment, the operator skips the Job and only records the identifiers of
 * both databases.
 */
export function ovnDatabaseSyncJob<Spec>(
  buildContainer: (scope: RenderContext<Spec>) => ContainerOptions,
): ManagedResource<Spec> {
  const syncJob = jobResource<Spec>({
    id: ovnSyncJobId,
    skippedMessage,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      return typeof database === 'string' ? syncJobInputs(scope, database) : database;
    },
    container: (scope) => {
      const base = buildContainer(scope);
      const command = withRelaxedPythonGc(base.command, [patches['neutron-ovn-sync']]);
      return {
        ...base,
        command: ['bash', '-ec', repeatScript, 'bash', ...command],
        env: {
          ...base.env,
          ...(rebuildEntry.read(scope.checkpoint) && { REBUILD: 'true' }),
        },
      };
    },
    result: { type: ovnSyncResult },
    checkpointOnSuccess: () => ({ entries: rebuildEntry.write(undefined) }),
  });
  return skipWhile(syncJob, (scope) => {
    if (scope.checkpoint.jobs[ovnSyncJobId] !== undefined) return undefined;
    const database = verifyDatabaseDataID(scope);
    const inputs = typeof database === 'string' ? syncJobInputs(scope, database) : undefined;
    return {
      message: skippedMessage,
      ...(inputs?.['northbound'] === undefined ? {} : { checkpointPatch: { jobs: { [ovnSyncJobId]: inputs } } }),
    };
  });
}

/**
 * Returns the inputs of the OVN sync Job: the identifiers of Neutron's database and the OVN northbound volume. If the
 * OVNNetwork reports no identifier, the previous one is reused to avoid a needless rerun. A retry request repeats
 * an incomplete run.
 */
function syncJobInputs<Spec>(scope: RenderContext<Spec>, database: string): JobInputs {
  const { dataID } = scope.dependency('network').object?.status ?? {};
  const northbound = dataID ?? scope.checkpoint.jobs[ovnSyncJobId]?.['northbound'];
  const retry = isIncomplete(scope)
    ? scope.cr.metadata.annotations?.[Annotation.retry]
    : scope.checkpoint.jobs[ovnSyncJobId]?.['retry'];
  return { database, ...(northbound === undefined ? {} : { northbound }), ...(retry === undefined ? {} : { retry }) };
}

/**
 * Returns an identifier of the last sync of a Neutron resource, which changes with every restore and northbound volume.
 * Returns undefined while the sync with the volume `northbound` is due or running.
 */
export function getCompletedOvnSync(
  neutron: KubeObject | undefined,
  northbound: string | undefined,
): string | undefined {
  const checkpoint = neutron && readStatusCheckpoint(neutron);
  const run = checkpoint?.jobs[ovnSyncJobId];
  if (checkpoint === undefined || run === undefined || isJobRunInvalidated(run)) return undefined;
  if (northbound !== undefined && run['northbound'] !== northbound) return undefined;
  return unkeyedHash(JSON.stringify([run['northbound'], run['retry'], checkpoint.handledRequests['acceptedData']]));
}

const isIncomplete = <Spec>(scope: RenderContext<Spec>) => ovnSyncResult.read(scope, ovnSyncJobId) !== undefined;

/** Returns `DataConsistent=False` if the last sync could not create every object, and otherwise no condition. */
export function ovnSyncConditions<Spec>(scope: RenderContext<Spec>): ConditionInput[] {
  const message = `Some ${scope.kind} objects are missing from OVN. The log of Job/${scope.name}-${ovnSyncJobId} names them`;
  return isIncomplete(scope)
    ? [{ type: auditConditionType, status: 'False', reason: 'OVNIncomplete', message, problem: warning }]
    : [];
}

/**
 * Handles an administrator's acceptance of replaced MariaDB data. Returns an update to the checkpoint. The update also
 * rebuilds the northbound database, which still holds the previous networks. Data that has only moved needs no rebuild,
 * which would interrupt the traffic of instances.
 */
export function resyncOvnOnDataAccepted<Spec>(scope: RenderContext<Spec>): CheckpointPatch | undefined {
  const patch = checkpointPatchForAcceptedData(scope);
  if (patch?.jobs === undefined) return patch;
  const { dataID: database = '', jobs } = scope.checkpoint;
  const lastRun = invalidateForNewData(
    { ...jobs[ovnSyncJobId], database },
    getLiveJob(scope, ovnSyncJobId)?.metadata.uid,
  );
  const isMoved = parseDataAcceptance(patch.handledRequests?.['acceptedData']).mode === 'moved';
  return {
    ...patch,
    jobs: { ...patch.jobs, [ovnSyncJobId]: patch.jobs[ovnSyncJobId] ?? lastRun },
    entries: { ...patch.entries, ...(!isMoved && rebuildEntry.write(true)) },
  };
}
