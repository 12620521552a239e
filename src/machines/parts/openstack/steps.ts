import type { Child } from '../../engine/child.ts';
import type { Step } from '../../engine/kind.ts';
import { databaseJob, dropJob, type DatabaseSpec } from '../data/database.ts';
import { contractJob, schemaJob, type Schema } from '../data/schema.ts';
import { withMigrationBudget } from '../pods/migration.ts';
import type { PublicSpec } from './api.ts';
import { catalogJob, catalogRemovalJob, type CatalogEntry } from './catalog.ts';

/** Steps that the services have in common. */

/** DBCreated. `plain`: the databases of a service that has more than the one called like it. */
export function databaseStep<Spec extends DatabaseSpec>(plain?: readonly string[]): Step<Spec, 'database'> {
  return {
    about: `The ${plain === undefined ? 'database and the database user' : 'databases and the database user'} exist in MariaDB, and the user's password matches the password in the Secret.`,
    needs: ['database'],
    apply: [databaseJob<Spec>(plain === undefined ? {} : { plain })],
  };
}

/** DBSynced. `plain`: as for `databaseStep`. */
export function schemaStep<Spec extends DatabaseSpec>(part: Schema<Spec>): Step<Spec, 'database'> {
  return {
    about: 'The database schema is migrated to the version that the image requires.',
    needs: ['database'],
    apply: withMigrationBudget(schemaJob<Spec>(part)),
  };
}

/** What runs on a schema, of which something may have to go once all of it is of a new release. */
export function onSchema<Spec extends DatabaseSpec>(
  schema: Schema<Spec>,
  running: readonly Child<Spec>[],
): readonly Child<Spec>[] {
  return [...running, ...withMigrationBudget(contractJob(schema, running))];
}

/** Bootstrapped: it builds on nothing but Keystone. */
export function catalogStep<Spec extends PublicSpec>(entry: CatalogEntry<Spec>): Step<Spec, 'identity'> {
  return {
    about: 'The user account and the catalog endpoints of this service exist in Keystone.',
    needs: ['identity'],
    when: 'at once',
    apply: [catalogJob<Spec>(entry)],
  };
}

/** What `deletionPolicy: Delete` takes away outside of Kubernetes. */
export function cleanUpFor<Spec extends DatabaseSpec>(): readonly Child<Spec>[] {
  return [catalogRemovalJob<Spec>(), dropJob<Spec>()];
}
