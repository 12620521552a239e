import { Problem } from '../api/problem.ts';
import type { Reader } from './access.ts';

/** Of one reader: questions that are answered at a time, and those that may wait for them. */
const atOnce = 2;
const mostWaiting = 10;

/**
 * Answers to people take time from the cloud: who asks a hundred things at once has them answered two by two, and what is
 * too much refused. Readers without a name are not told apart, and have no bound.
 */
export class Turns {
  /** For each reader who is being answered, who waits for that to end. */
  readonly #asking = new Map<string, { running: number; readonly waiting: (() => void)[] }>();

  async take<T>({ name }: Reader, answer: () => T | Promise<T>): Promise<T> {
    if (name === undefined) return await answer();
    const own = this.#asking.get(name) ?? { running: 0, waiting: [] };
    this.#asking.set(name, own);
    if (own.running < atOnce) own.running += 1;
    else if (own.waiting.length < mostWaiting) await new Promise<void>((resolve) => own.waiting.push(resolve));
    else
      throw new Problem(
        429,
        'Too many requests',
        `You already have ${atOnce + mostWaiting} requests in progress. Retry after one of them completes.`,
      );
    try {
      return await answer();
    } finally {
      // Whoever is next takes this place, or nobody.
      const next = own.waiting.shift();
      if (next !== undefined) next();
      else if (--own.running === 0) this.#asking.delete(name);
    }
  }
}
