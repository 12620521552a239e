/** Counts the reconciles of all operators in this process. Unlike a duration, a count does not depend on the host. */
import { EnqueueFilter } from '../../src/runtime/queue/enqueue-filter.ts';

let total = 0;

// oxlint-disable-next-line typescript/unbound-method -- The replacement passes `this`.
const { runReconcile } = EnqueueFilter.prototype;
EnqueueFilter.prototype.runReconcile = function (this: EnqueueFilter, ...args: Parameters<typeof runReconcile>) {
  total++;
  return runReconcile.apply(this, args);
} as typeof runReconcile;

/** Returns the number of reconciles since the start of the process. */
export const countReconciles = (): number => total;

/**
 * Returns a function that runs `deploy` once, and then returns its result again. Each call counts the reconciles of the
 * deployment, so that the count of a test does not depend on the tests before it.
 */
export function shareDeployment<T>(deploy: () => Promise<T>): () => Promise<T> {
  let first: Promise<T> | undefined;
  let reconciles = 0;
  return async () => {
    if (first !== undefined) return first.finally(() => (total += reconciles));
    const before = total;
    first = deploy().finally(() => (reconciles = total - before));
    return first;
  };
}
