import { HttpProblemError } from '../api/problem.ts';
import type { Authorizer } from './access.ts';

/** Of one reader: questions that are answered at a time, and those that may wait for them. */
const maxConcurrentPerUser = 2;
const maxQueuedPerUser = 10;

/**
 * Answers to people take time from the cloud: who asks a hundred things at once has them answered two by two, and what is
 * too much refused. Readers without a name are not told apart, and have no bound.
 */
export class ConcurrencyLimiter {
  /** For each reader who is being answered, who waits for that to end. */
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
      // Whoever is next takes this place, or nobody.
      const next = queue.waiting.shift();
      if (next !== undefined) next();
      else if (--queue.running === 0) this.#queuesByUser.delete(name);
    }
  }
}
