import { type ManagedResource, unneeded } from '../../engine/managed-resource.ts';
import { invalidateForNewData, type JobInputs, type CheckpointPatch } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { checkpointPatchForAcceptedData, databaseJobMutex, verifyDatabaseDataID } from '../../openstack/database.ts';
import { jobResource } from '../../resources/job.ts';
import type { ContainerOptions } from '../../resources/pod-spec.ts';

const syncJobId = 'ovn-sync';

/**
 * Returns the Job `-ovn-sync`, which repairs the OVN northbound database from Neutron's database after either of them
 * was replaced. If the checkpoint has no earlier run, the current databases are recorded without running the Job,
 * because a new cloud has nothing to restore.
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
 * Returns the Job inputs. While the OVNNetwork reports no data ID, the recorded ID is used, so that a missing value
 * does not count as a change.
 */
function syncJobInputs<Spec>(scope: RenderContext<Spec>, database: string): JobInputs {
  const { dataID } = scope.dependency('network').object?.status ?? {};
  const northbound = dataID ?? scope.checkpoint.jobs[syncJobId]?.['northbound'];
  return { database, ...(northbound === undefined ? {} : { northbound }) };
}

/**
 * Extends `checkpointPatchForAcceptedData` so that the OVN sync Job also runs again. After MariaDB's data is replaced,
 * OVN still holds the networks of the previous database.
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
