/** Lets a Job that uses the database, but is not part of the deployment, give way to the migrations. */

import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../database/database.ts';
import { withGates } from '../../engine/gate.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { JobOptions } from '../../resources/jobs/job-options.ts';

/**
 * Declares a background Job that is postponed while the schema is changing, and canceled if it has not started. A running
 * Job is canceled only if the MariaDB data was replaced. A schema migration waits for it, because they share a mutex.
 *
 * @param schemaJobs The Jobs that create and migrate the database.
 * @param precondition Completes the sentence "The Job is postponed until …". Undefined if the Job needs nothing else.
 */
export function backgroundDatabaseJob<Spec>(
  options: JobOptions<Spec>,
  schemaJobs: readonly ManagedResource<Spec>[],
  precondition: (scope: RenderContext<Spec>) => string | undefined,
): ManagedResource<Spec> {
  const findAwaited = (scope: RenderContext<Spec>) =>
    isDataReplaced(scope)
      ? 'the data in MariaDB is confirmed'
      : (precondition(scope) ?? describeSchemaChange(scope, schemaJobs));
  const job = jobResource<Spec>({
    ...options,
    role: 'background',
    mutex: databaseJobMutex,
    cancel: (scope, { hasStarted }) => {
      const awaited = hasStarted && !isDataReplaced(scope) ? undefined : findAwaited(scope);
      return awaited && `postponing the Job until ${awaited}`;
    },
  });
  return withGates(job, {
    name: 'stable-database',
    until: ({ scope, observation: { completed, failures } }) => {
      const awaited = completed || job.lock?.holderState(scope) !== undefined ? undefined : findAwaited(scope);
      if (awaited === undefined) return undefined;
      const message = `Job/${job.name(scope)} is postponed until ${awaited}`;
      // The status keeps the cause of a failed Job.
      return failures === undefined ? { reason: 'Waiting', message } : {};
    },
  });
}

const isDataReplaced = <Spec>(scope: RenderContext<Spec>): boolean => typeof verifyDatabaseDataID(scope) !== 'string';

function describeSchemaChange<Spec>(scope: RenderContext<Spec>, schemaJobs: readonly ManagedResource<Spec>[]) {
  const unsettled = findUnsettled(scope, schemaJobs);
  return unsettled && `${unsettled.kind}/${unsettled.name} has succeeded`;
}
