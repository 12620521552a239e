/** Lets a Job that uses the database, but is not part of the deployment, give way to the migrations. */

import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import { buildManagedObject, isOwned } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { deleteJobForRerun } from '../../resources/jobs/job-failure.ts';
import { getLiveJob, isJobFinished } from '../../resources/jobs/job.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { verifyDatabaseDataID } from '../database/database.ts';
import { withoutAction } from '../../engine/gate.ts';

/**
 * Postpones the run while the schema is changing, and cancels a Job that has not started. A running Job is canceled only
 * if the MariaDB data was replaced. A schema migration waits for a running Job, because both use `databaseJobMutex`.
 *
 * @param precondition Completes the sentence "The Job is postponed until …". Undefined if the Job needs nothing else.
 */
export function holdUntilSafe<Spec>(
  scope: RenderContext<Spec>,
  job: ManagedResource<Spec>,
  schemaJobs: readonly ManagedResource<Spec>[],
  observation: ResourceObservation,
  precondition: string | undefined,
): ResourceObservation {
  const isDataReplaced = typeof verifyDatabaseDataID(scope) !== 'string';
  const awaited = isDataReplaced
    ? 'the data in MariaDB is confirmed'
    : (precondition ?? describeSchemaChange(scope, schemaJobs));
  if (awaited === undefined) return observation;
  const live = getLiveJob(scope, job.id);
  const holder = job.lock?.holderState(scope);
  const { requeueAt: _, ...rest } = withoutAction(observation);
  const message = `Job/${job.name(scope)} is postponed until ${awaited}`;
  const postponed = { ...rest, reason: 'Waiting', message };
  if (holder === undefined) return observation.health === 'failed' ? rest : postponed;
  const isCancelable =
    live !== undefined &&
    live.metadata.deletionTimestamp === undefined &&
    !isJobFinished(live) &&
    isOwned(scope.operator, live, buildManagedObject(scope, job, job.id));
  if (!isCancelable || (holder === 'running' && !isDataReplaced)) return observation;
  return { ...postponed, ...deleteJobForRerun(live, `postponing the Job until ${awaited}`) };
}

function describeSchemaChange<Spec>(scope: RenderContext<Spec>, schemaJobs: readonly ManagedResource<Spec>[]) {
  const unsettled = findUnsettled(scope, schemaJobs);
  return unsettled && `${unsettled.kind}/${unsettled.name} has succeeded`;
}
