import { withoutAction } from './holds.ts';
import type { ManagedResource, Observation } from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';

/**
 * Prevents Jobs that share a lock from running concurrently.
 *
 * A spec change can rerun one step's Job while a later step's Job still exists. The two Jobs then compete for the lock.
 * A running Job always keeps the lock. If neither is running, the earlier step's Job gets the lock and the other Job is
 * deleted.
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
   * Checks the lock before a Job is created. If another Job holds the lock, returns a waiting observation without the
   * create action.
   */
  guard(managed: ManagedResource<unknown>, observation: Observation): Observation {
    const { lock } = managed;
    if (lock === undefined || observation.action?.verb !== 'create') return observation;
    const waitFor = (other: ManagedResource<unknown>): Observation => {
      const [waitingJob, otherJob] = [managed, other].map((job) => `${job.type.kind}/${job.name(this.#scope)}`);
      const sharedTarget = lock.name;
      return withoutAction(observation, {
        reason: 'Waiting',
        message: `${waitingJob} is waiting for ${otherJob} to finish, because only one Job at a time may modify the ${sharedTarget}`,
      });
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
