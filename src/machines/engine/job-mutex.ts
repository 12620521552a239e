import type { ActionGate, ManagedResource, Wait } from './managed-resource.ts';

/**
 * Returns the gate that prevents Jobs with the same mutex from running concurrently. It serves one observation.
 *
 * A spec change can rerun one step's Job while a later step's Job still exists. A running Job always keeps the mutex. If
 * neither is running, the earlier Job in `resources` gets the mutex and the other Job is deleted.
 */
export function createMutexGate(resources: readonly ManagedResource<unknown>[]): ActionGate<unknown> {
  const acquired = new Map<string, ManagedResource<unknown>>();
  const until: ActionGate<unknown>['until'] = ({ scope, managed, action }) => {
    const { lock } = managed;
    if (lock === undefined || action.verb !== 'create') return undefined;
    const waitFor = (other: ManagedResource<unknown>): Wait => {
      const [waitingJob, otherJob] = [managed, other].map((job) => `${job.type.kind}/${job.name(scope)}`);
      const message = `${waitingJob} is waiting for ${otherJob} to finish, because only one Job at a time may modify the ${lock.name}`;
      return { reason: 'Waiting', message };
    };
    let isLater = false;
    for (const other of resources) {
      if (other.id === managed.id) isLater = true;
      else if (other.lock?.name === lock.name) {
        const holderState = other.lock.holderState(scope);
        if (holderState === 'running' || (holderState !== undefined && !isLater)) return waitFor(other);
        if (holderState !== undefined) return { ...waitFor(other), instead: holderState };
      }
    }
    const holder = acquired.getOrInsert(lock.name, managed);
    return holder === managed ? undefined : waitFor(holder);
  };
  return { name: 'job-mutex', until };
}
