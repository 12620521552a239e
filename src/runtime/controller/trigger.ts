import type { ReconcileTrigger } from '../../machines/engine/status/stored-status.ts';
import type { StoreChange } from '../cache/store.ts';

/** Describes a cache change for the transition history. Without a change, the trigger is the first read of an object. */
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
