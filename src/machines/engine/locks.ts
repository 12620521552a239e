import type { ManagedResource, Observation } from './child.ts';
import type { RenderContext } from './scope.ts';

/**
 * Jobs that must not run beside each other: what is wanted may change, and make an earlier one due, while a later one is
 * at work. Who comes first in the order of the steps goes first; a later one that has not started gives way.
 */
export class JobLocks {
  readonly #resources: readonly ManagedResource<unknown>[];
  readonly #scope: RenderContext<unknown>;
  readonly #acquired = new Map<string, ManagedResource<unknown>>();

  /** `children` in the order of the steps. */
  constructor(resources: readonly ManagedResource<unknown>[], scope: RenderContext<unknown>) {
    this.#resources = resources;
    this.#scope = scope;
  }

  /** The finding, without beginning what would run beside another. */
  guard(managed: ManagedResource<unknown>, observation: Observation): Observation {
    const { action, ...rest } = observation;
    const { lock } = managed;
    if (lock === undefined || action?.verb !== 'create') return observation;
    const waitFor = (other: ManagedResource<unknown>): Observation => {
      const [name, holder] = [managed, other].map((job) => `${job.type.kind}/${job.name(this.#scope)}`);
      return {
        ...rest,
        reason: 'Waiting',
        message: `${name} is waiting for ${holder} to finish, because both Jobs modify the ${lock.name}`,
      };
    };
    let isLater = false;
    for (const other of this.#resources) {
      if (other.id === managed.id) isLater = true;
      else if (other.lock?.name === lock.name) {
        const holderState = other.lock.holderState(this.#scope);
        if (holderState === 'at work' || (holderState !== undefined && !isLater)) return waitFor(other);
        if (holderState !== undefined) return { ...waitFor(other), action: holderState };
      }
    }
    const currentHolder = this.#acquired.get(lock.name);
    if (currentHolder !== undefined) return waitFor(currentHolder);
    this.#acquired.set(lock.name, managed);
    return observation;
  }
}
