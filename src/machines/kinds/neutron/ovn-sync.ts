import { type ManagedResource, unneeded } from '../../engine/managed-resource.ts';
import { invalidateForNewData, type JobInputs, type CheckpointPatch } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import {
  checkpointPatchForAcceptedData,
  databaseJobMutex,
  verifyDatabaseDataID,
} from '../../openstack/database/database.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';

const syncJobId = 'ovn-sync';

/**
 * Returns the Job `-ovn-sync`, which repairs the OVN northbound database from Neutron's database. The Job runs when
 * either database is replaced. On the first deployment, the operator skips the Job and only records the identifiers of
 * both databases.
 */
export function ovnDatabaseSyncJob<Spec>(
  buildContainer: (scope: RenderContext<Spec>) => ContainerOptions,
): ManagedResource<Spec> {
  const syncJob = jobResource<Spec>({
    id: syncJobId,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      return typeof database === 'string' ? syncJobInputs(scope, database) : database;
    },
    container: buildContainer,
  });
  return {
    ...syncJob,
    observe: (scope) => {
      if (scope.checkpoint.jobs[syncJobId] !== undefined) return syncJob.observe(scope);
      const jobRef = { kind: syncJob.type.kind, name: syncJob.name(scope) };
      const database = verifyDatabaseDataID(scope);
      const inputs = typeof database === 'string' ? syncJobInputs(scope, database) : undefined;
      return {
        health: 'ready',
        completed: true,
        ...unneeded,
        message: 'The OVN northbound database does not need to be resynchronized',
        involvedObject: jobRef,
        ...(inputs?.['northbound'] === undefined ? {} : { checkpointPatch: { jobs: { [syncJobId]: inputs } } }),
      };
    },
  };
}

/**
 * Returns the inputs of the OVN sync Job: the identifiers of Neutron's database and the OVN northbound volume. If the
 * OVNNetwork reports no identifier, the previous one is reused to avoid a needless rerun.
 */
function syncJobInputs<Spec>(scope: RenderContext<Spec>, database: string): JobInputs {
  const { dataID } = scope.dependency('network').object?.status ?? {};
  const northbound = dataID ?? scope.checkpoint.jobs[syncJobId]?.['northbound'];
  return { database, ...(northbound === undefined ? {} : { northbound }) };
}

/**
 * Handles an administrator's acceptance of replaced MariaDB data. Returns an update to the checkpoint (the record of
 * completed Jobs). The update also reruns the OVN sync Job, because OVN still holds the previous database's networks.
 */
export function resyncOvnOnDataAccepted<Spec>(scope: RenderContext<Spec>): CheckpointPatch | undefined {
  const patch = checkpointPatchForAcceptedData(scope);
  if (patch?.jobs === undefined) return patch;
  const { dataID: database = '' } = scope.checkpoint;
  return {
    ...patch,
    jobs: { ...patch.jobs, [syncJobId]: patch.jobs[syncJobId] ?? invalidateForNewData({ database }) },
  };
}
