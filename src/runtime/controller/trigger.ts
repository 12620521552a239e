import type { ReconcileTrigger } from '../../machines/engine/status/stored-status.ts';
import type { StoreChange } from '../cache/store.ts';

/**
 * Converts a cache change to a trigger: the cause of a reconcile, as the transition history shows it. An object's first
 * read counts as a resync. `change` may be undefined in that case.
 */
export function triggerFor(change: StoreChange | undefined): ReconcileTrigger {
  const changed = change?.new ?? change?.old;
  if (change === undefined || changed === undefined || (change.origin === 'list' && change.old === undefined))
    return { type: 'Resync' };
  return {
    type: 'Watch',
    object: `${changed.kind}/${changed.metadata.name}`,
    change: change.old === undefined ? 'Added' : change.new === undefined ? 'Deleted' : 'Modified',
  };
}
