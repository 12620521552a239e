import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../pods/service-container.ts';
import type { ServiceDatabase } from './database.ts';
import { pythonProgram } from '../../engine/asset.ts';

const dbSyncScript = pythonProgram(import.meta.url, 'scripts/db_sync.py');

/**
 * Wraps a db-sync container so that an interrupted initial migration can be retried. If `statusCommand` is not empty,
 * its `upgrade check` must pass before the migration starts.
 */
export function withInitialSyncRecovery(
  database: ServiceDatabase,
  { command, mounts, ...rest }: ContainerOptions,
  statusCommand: readonly string[],
): ContainerOptions {
  const { secret, key } = database.password('url');
  const { host, port, user, names } = database;
  return {
    ...rest,
    command: [
      kollaVenvBinary('python3'),
      dbSyncScript,
      `${host}:${port}`,
      user,
      names.join(','),
      JSON.stringify(statusCommand),
      ...withRelaxedPythonGc(command),
    ],
    mounts: [...mounts, { path: '/etc/database/password', secret, file: key }],
  };
}
