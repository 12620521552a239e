import { HttpProblemError } from '../api/problem.ts';
import type { Authorizer } from './access.ts';

/** The maximum number of concurrent requests per user. */
export const maxConcurrentPerUser = 2;
export const maxQueuedPerUser = 10;

/**
 * Limits concurrent requests per user, because web requests share the process with reconciliation. Excess requests are
 * queued, and rejected with 429 when the queue is full. Requests without a username are not limited.
 */
export class ConcurrencyLimiter {
  /** The running request count and the waiting requests of each active user. */
  readonly #queuesByUser = new Map<string, { running: number; readonly waiting: (() => void)[] }>();

  async run<T>({ name }: Authorizer, handler: () => T | Promise<T>): Promise<T> {
    if (name === undefined) return await handler();
    const queue = this.#queuesByUser.get(name) ?? { running: 0, waiting: [] };
    this.#queuesByUser.set(name, queue);
    if (queue.running < maxConcurrentPerUser) queue.running += 1;
    else if (queue.waiting.length < maxQueuedPerUser) await new Promise<void>((resolve) => queue.waiting.push(resolve));
    else
      throw new HttpProblemError(
        429,
        'Too many requests',
        `You already have ${maxConcurrentPerUser + maxQueuedPerUser} requests in progress. Retry after one of them completes.`,
      );
    try {
      return await handler();
    } finally {
      // This request has finished. Start the user's next queued request in its place, or lower the running count if
      // none is queued.
      const next = queue.waiting.shift();
      if (next !== undefined) next();
      else if (--queue.running === 0) this.#queuesByUser.delete(name);
    }
  }
}
