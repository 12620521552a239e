import type { PauseCause, PauseContext } from '../../engine/operator-definition.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';

const kind = 'OpenStackRestore';

/**
 * Explains why a service is stopped while a `restore` annotation has the value `name`. The result has a time to check
 * again, because a change of the restore triggers no reconcile of the service.
 */
export function describeRestore({ getCustomResource, now }: PauseContext, name: string): PauseCause {
  const restore: StoredResource | undefined = getCustomResource(kind, name);
  const involvedObject = { kind, name };
  // A new restore with the name of an interrupted one has not claimed the database lock yet.
  if (restore !== undefined && (restore.status === undefined || restore.status.locks !== undefined)) {
    const message = `${kind}/${name} has stopped the service to restore its database`;
    return { reason: 'RestoreInProgress', message, involvedObject, requeueAt: now + 5000 };
  }
  const message = `${kind}/${name} was interrupted, so the databases may be incomplete. The services stay stopped until another ${kind} succeeds. Create one with spec.backupCurrentState set to false`;
  return { reason: 'RestoreIncomplete', message, involvedObject, stalled: true, requeueAt: now + 30_000 };
}
