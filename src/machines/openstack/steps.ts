import type { ManagedResource } from '../engine/managed-resource.ts';
import type { ReconcileStep } from '../engine/kind.ts';
import { databaseCreateJob, databaseDropJob, type DatabaseSpec } from './database.ts';
import { dbContractJob, dbSyncJob, type SchemaMigrationOptions } from './db-sync.ts';
import { withMigrationBudget } from '../resources/migration-job.ts';
import type { ApiEndpointSpec } from './api.ts';
import { catalogRegistrationJob, catalogRemovalJob, type CatalogEntry } from './catalog.ts';

/** Reconcile steps that the OpenStack services share. */

/**
 * Returns the `DBCreated` step. Pass `databaseNames` if the service needs more than the one database that is named
 * after it.
 */
export function databaseCreationStep<Spec extends DatabaseSpec>(
  databaseNames?: readonly string[],
): ReconcileStep<Spec, 'database'> {
  return {
    description: `The ${databaseNames === undefined ? 'database and the database user' : 'databases and the database user'} exist in MariaDB, and the user's password matches the password in the Secret.`,
    dependsOn: ['database'],
    resources: [databaseCreateJob<Spec>(databaseNames === undefined ? {} : { baseNames: databaseNames })],
  };
}

/** Returns the `DBSynced` step, which migrates the database schema. */
export function schemaMigrationStep<Spec extends DatabaseSpec>(
  schema: SchemaMigrationOptions<Spec>,
): ReconcileStep<Spec, 'database'> {
  return {
    description: 'The database schema is migrated to the version that the image requires.',
    dependsOn: ['database'],
    resources: withMigrationBudget(dbSyncJob<Spec>(schema)),
  };
}

/**
 * Returns the workloads together with the contract migration Job and its PodDisruptionBudget. The Job removes obsolete
 * parts of the schema after all workloads run the new release.
 */
export function withContractMigration<Spec extends DatabaseSpec>(
  schema: SchemaMigrationOptions<Spec>,
  workloads: readonly ManagedResource<Spec>[],
): readonly ManagedResource<Spec>[] {
  return [...workloads, ...withMigrationBudget(dbContractJob(schema, workloads))];
}

/**
 * Returns the `Bootstrapped` step, which registers the service in Keystone. It depends only on Keystone, so it runs in
 * parallel with the other steps.
 */
export function catalogRegistrationStep<Spec extends ApiEndpointSpec>(
  entry: CatalogEntry<Spec>,
): ReconcileStep<Spec, 'identity'> {
  return {
    description: 'The user account and the catalog endpoints of this service exist in Keystone.',
    dependsOn: ['identity'],
    order: 'parallel',
    resources: [catalogRegistrationJob<Spec>(entry)],
  };
}

/** Returns the Jobs that remove a service's catalog entry and databases under `deletionPolicy: Delete`. */
export function serviceCleanUpJobs<Spec extends DatabaseSpec>(): readonly ManagedResource<Spec>[] {
  return [catalogRemovalJob<Spec>(), databaseDropJob<Spec>()];
}
