import { type ManagedResource, unneeded } from '../../engine/managed-resource.ts';
import { invalidateForNewData, type JobInputs, type CheckpointPatch } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { checkpointPatchForAcceptedData, databaseJobMutex, verifyDatabaseDataID } from '../../openstack/database.ts';
import { jobResource } from '../../resources/job.ts';
import type { ContainerOptions } from '../../resources/pod-spec.ts';

const syncJobId = 'ovn-sync';

/**
 * Returns the Job `-ovn-sync`, which repairs the OVN northbound database from Neutron's database after either of them
 * was replaced. On the first deployment there is nothing to repair. The operator then only records the identifiers of
 * both databases, without running the Job.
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
 * Returns the inputs of the OVN sync Job: the identifiers of Neutron's database and of the OVN northbound volume. If
 * the OVNNetwork reports no identifier, the one from the previous run is reused, so that the Job does not run again
 * needlessly.
 */
function syncJobInputs<Spec>(scope: RenderContext<Spec>, database: string): JobInputs {
  const { dataID } = scope.dependency('network').object?.status ?? {};
  const northbound = dataID ?? scope.checkpoint.jobs[syncJobId]?.['northbound'];
  return { database, ...(northbound === undefined ? {} : { northbound }) };
}

/**
 * Returns the update to the checkpoint (the record of completed Jobs) for when an administrator accepts replaced
 * MariaDB data. The update also reruns the OVN sync Job, because OVN still holds the networks of the previous database.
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
