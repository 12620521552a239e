/** The fields of a service that a Job writes into its database. */

import type { ProtectedField } from '../../engine/protected-field.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import type { DataGuard } from '../../resources/data/data-guard.ts';
import { readFirstStart } from '../../resources/data/first-start.ts';
import { externalServerOf } from '../clients/external-server.ts';

/** Returns true if a MariaDB is external, or is not known to have begun without data. */
export function isExistingDatabase(mariadb: StoredResource | undefined): boolean {
  if (mariadb === undefined) return false;
  const isUnknown = mariadb.status?.machine !== undefined && readFirstStart(mariadb, 'server') === undefined;
  return isUnknown || externalServerOf(mariadb) !== undefined;
}

/** Protects a field once the Job `jobId` exists, or if the database may have the data of an earlier service. */
export function databaseGuard(jobId: string, field: ProtectedField): DataGuard<unknown> {
  return {
    writers: [jobId],
    fields: [field],
    usesExistingStore: (scope) => isExistingDatabase(scope.dependency('database').object),
  };
}
