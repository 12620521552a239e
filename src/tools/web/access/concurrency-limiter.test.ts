import { describe, expect, it } from 'vitest';
import { allowAllAuthorizer, type Authorizer } from './access.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';

const user = (name: string): Authorizer => ({ ...allowAllAuthorizer, name });

/** Returns helpers to submit requests and finish them manually. `started` lists the requests that have started. */
function createLimiterFixture() {
  const limiter = new ConcurrencyLimiter();
  const started: string[] = [];
  const resolvers = new Map<string, () => void>();
  const submit = (authorizer: Authorizer, id: string): Promise<string> =>
    limiter.run(authorizer, async () => {
      started.push(id);
      await new Promise<void>((resolve) => resolvers.set(id, resolve));
      return id;
    });
  return { submit, started, finish: (id: string) => resolvers.get(id)?.() };
}

describe('requests of one user', () => {
  it('run two at a time in order and do not delay other users', async () => {
    const { submit, started, finish } = createLimiterFixture();
    const [first] = ['a1', 'a2', 'a3', 'a4'].map((id) => submit(user('a'), id));
    void submit(user('b'), 'b1');
    expect(started).toEqual(['a1', 'a2', 'b1']);
    finish('a1');
    expect(await first).toBe('a1');
    expect(started).toEqual(['a1', 'a2', 'b1', 'a3']);
  });

  it('are rejected when ten are queued, and accepted again after the queue drains with failures', async () => {
    const limiter = new ConcurrencyLimiter();
    const { promise, reject } = Promise.withResolvers<void>();
    const all = Array.from({ length: 12 }, () => limiter.run(user('a'), () => promise));
    await expect(limiter.run(user('a'), () => 'more')).rejects.toMatchObject({ status: 429 });
    reject(new Error('it failed'));
    expect(new Set((await Promise.allSettled(all)).map(({ status }) => status))).toEqual(new Set(['rejected']));
    expect(await limiter.run(user('a'), () => 'more')).toBe('more');
  });
});
