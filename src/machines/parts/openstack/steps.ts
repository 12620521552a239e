import type { ManagedResource } from '../../engine/child.ts';
import type { ReconcileStep } from '../../engine/kind.ts';
import { databaseCreateJob, databaseDropJob, type DatabaseSpec } from '../data/database.ts';
import { dbContractJob, dbSyncJob, type SchemaMigrationOptions } from '../data/schema.ts';
import { withMigrationBudget } from '../pods/migration.ts';
import type { ApiEndpointSpec } from './api.ts';
import { catalogRegistrationJob, catalogRemovalJob, type CatalogEntry } from './catalog.ts';

/** Steps that the services have in common. */

/** DBCreated. `plain`: the databases of a service that has more than the one called like it. */
export function databaseCreationStep<Spec extends DatabaseSpec>(
  databaseNames?: readonly string[],
): ReconcileStep<Spec, 'database'> {
  return {
    description: `The ${databaseNames === undefined ? 'database and the database user' : 'databases and the database user'} exist in MariaDB, and the user's password matches the password in the Secret.`,
    dependsOn: ['database'],
    resources: [databaseCreateJob<Spec>(databaseNames === undefined ? {} : { baseNames: databaseNames })],
  };
}

/** DBSynced. `plain`: as for `databaseStep`. */
export function schemaMigrationStep<Spec extends DatabaseSpec>(
  schema: SchemaMigrationOptions<Spec>,
): ReconcileStep<Spec, 'database'> {
  return {
    description: 'The database schema is migrated to the version that the image requires.',
    dependsOn: ['database'],
    resources: withMigrationBudget(dbSyncJob<Spec>(schema)),
  };
}

/** What runs on a schema, of which something may have to go once all of it is of a new release. */
export function withContractMigration<Spec extends DatabaseSpec>(
  schema: SchemaMigrationOptions<Spec>,
  workloads: readonly ManagedResource<Spec>[],
): readonly ManagedResource<Spec>[] {
  return [...workloads, ...withMigrationBudget(dbContractJob(schema, workloads))];
}

/** Bootstrapped: it builds on nothing but Keystone. */
export function catalogRegistrationStep<Spec extends ApiEndpointSpec>(
  entry: CatalogEntry<Spec>,
): ReconcileStep<Spec, 'identity'> {
  return {
    description: 'The user account and the catalog endpoints of this service exist in Keystone.',
    dependsOn: ['identity'],
    order: 'at once',
    resources: [catalogRegistrationJob<Spec>(entry)],
  };
}

/** What `deletionPolicy: Delete` takes away outside of Kubernetes. */
export function serviceCleanUpJobs<Spec extends DatabaseSpec>(): readonly ManagedResource<Spec>[] {
  return [catalogRemovalJob<Spec>(), databaseDropJob<Spec>()];
}
