import type { ManagedResource, Observation } from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';

/**
 * Prevents Jobs that share a lock from running concurrently.
 *
 * A spec change can require an earlier Job to rerun while a later one is running. A running Job keeps the lock.
 * Otherwise the Job of the earlier step has priority, and a later Job that has not started is deleted.
 */
export class JobLocks {
  readonly #resources: readonly ManagedResource<unknown>[];
  readonly #scope: RenderContext<unknown>;
  readonly #acquired = new Map<string, ManagedResource<unknown>>();

  /** `resources` must be in step order. */
  constructor(resources: readonly ManagedResource<unknown>[], scope: RenderContext<unknown>) {
    this.#resources = resources;
    this.#scope = scope;
  }

  /** Returns the observation without its create action if another Job holds the lock. */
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
