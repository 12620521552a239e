import type { ManagedResource, Observation } from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';

/**
 * Prevents Jobs that share a lock from running concurrently.
 *
 * Jobs compete for a lock when a spec change reruns the Job of one reconcile step while the Job of a subsequent step
 * exists. A running Job always keeps the lock. If neither is running, the Job of the earlier step gets the lock and the
 * other Job is deleted.
 */
export class JobLocks {
  readonly #resources: readonly ManagedResource<unknown>[];
  readonly #scope: RenderContext<unknown>;
  readonly #acquired = new Map<string, ManagedResource<unknown>>();

  /**
   * `resources` must be in the order of the kind's reconcile steps, because that order decides which Job gets a lock
   * first.
   */
  constructor(resources: readonly ManagedResource<unknown>[], scope: RenderContext<unknown>) {
    this.#resources = resources;
    this.#scope = scope;
  }

  /**
   * Applies the lock to a Job that is about to be created. If another Job holds the lock, the returned observation
   * reports that the Job is waiting and has no create action.
   */
  guard(managed: ManagedResource<unknown>, observation: Observation): Observation {
    const { action, ...rest } = observation;
    const { lock } = managed;
    if (lock === undefined || action?.verb !== 'create') return observation;
    const waitFor = (other: ManagedResource<unknown>): Observation => {
      const [waitingJob, otherJob] = [managed, other].map((job) => `${job.type.kind}/${job.name(this.#scope)}`);
      const sharedTarget = lock.name;
      return {
        ...rest,
        reason: 'Waiting',
        message: `${waitingJob} is waiting for ${otherJob} to finish, because only one Job at a time may modify the ${sharedTarget}`,
      };
    };
    let isLater = false;
    for (const other of this.#resources) {
      if (other.id === managed.id) isLater = true;
      else if (other.lock?.name === lock.name) {
        const holderState = other.lock.holderState(this.#scope);
        if (holderState === 'running' || (holderState !== undefined && !isLater)) return waitFor(other);
        if (holderState !== undefined) return { ...waitFor(other), action: holderState };
      }
    }
    const currentHolder = this.#acquired.get(lock.name);
    if (currentHolder !== undefined) return waitFor(currentHolder);
    this.#acquired.set(lock.name, managed);
    return observation;
  }
}
