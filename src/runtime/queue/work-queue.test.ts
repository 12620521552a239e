import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { WorkQueue } from './work-queue.ts';

let clock: VirtualClock;
let queue: WorkQueue;

beforeEach(() => {
  clock = new VirtualClock();
  queue = new WorkQueue({ clock });
});

/** Dequeues all queued keys and marks each as done immediately. */
async function takeAll(): Promise<string[]> {
  const keys: string[] = [];
  while (queue.length > 0) {
    const key = (await queue.get())!;
    keys.push(key);
    queue.done(key);
  }
  return keys;
}

describe('WorkQueue', () => {
  it('dequeues each key once, in insertion order', async () => {
    for (const key of ['a', 'b', 'a', 'c', 'b']) queue.add(key);
    expect(queue.length).toBe(3);
    expect(await takeAll()).toEqual(['a', 'b', 'c']);
  });

  it('serves groups round-robin, regardless of their size', async () => {
    queue = new WorkQueue({ clock, groupOf: (key) => key.split('/')[0] ?? '' });
    for (const key of ['many/1', 'many/2', 'many/3', 'many/4', 'one/1', 'two/1', 'two/2']) queue.add(key);
    expect(await takeAll()).toEqual(['many/1', 'one/1', 'two/1', 'many/2', 'two/2', 'many/3', 'many/4']);
  });

  it('serves waiting callers in FIFO order', async () => {
    const first = queue.get();
    const second = queue.get();
    queue.add('a');
    queue.add('b');
    expect(await Promise.all([first, second])).toEqual(['a', 'b']);
  });

  it('requeues a key once after done if it was added during processing', async () => {
    queue.add('a');
    await queue.get();
    queue.add('a');
    queue.add('a');
    expect(queue.length).toBe(0);
    queue.done('a');
    expect(await takeAll()).toEqual(['a']);
  });

  it('reports the keys in progress and their start times', async () => {
    queue.add('a');
    await clock.advance(70);
    await queue.get();
    expect([...queue.processing]).toEqual([['a', 70]]);
    queue.done('a');
    expect(queue.processing.size).toBe(0);
  });

  it('calls its hooks for adds, starts, completions and retries', async () => {
    const hookCalls: string[] = [];
    queue = new WorkQueue({
      clock,
      hooks: {
        added: () => hookCalls.push('added'),
        started: (ms) => hookCalls.push(`waited ${ms}`),
        done: (ms) => hookCalls.push(`worked ${ms}`),
        retried: () => hookCalls.push('retried'),
      },
    });
    queue.add('a');
    queue.add('a');
    await clock.advance(30);
    await queue.get();
    await clock.advance(200);
    queue.addRateLimited('a');
    queue.done('a');
    expect(hookCalls).toEqual(['added', 'waited 30', 'retried', 'worked 200']);
  });
});

describe('WorkQueue, delays', () => {
  it('adds a key when its delay has passed and not before', async () => {
    queue.addAfter('a', 100);
    await clock.advance(99);
    expect(queue.length).toBe(0);
    await clock.advance(1);
    expect(await takeAll()).toEqual(['a']);
  });

  it.each([{ delays: [100, 50] }, { delays: [50, 100] }])('keeps the earliest of $delays', async ({ delays }) => {
    for (const ms of delays) queue.addAfter('a', ms);
    await clock.advance(50);
    expect(await takeAll()).toEqual(['a']);
    await clock.advance(1_000);
    expect(queue.length).toBe(0);
  });

  it('cancels a delayed add when the key is dequeued earlier', async () => {
    queue.addAfter('a', 100);
    queue.add('a');
    expect(await takeAll()).toEqual(['a']);
    await clock.advance(100);
    expect(queue.length).toBe(0);
  });

  it('keeps a delayed add of a key that is in progress', async () => {
    queue.add('a');
    await queue.get();
    queue.addAfter('a', 100);
    queue.done('a');
    await clock.advance(100);
    expect(await takeAll()).toEqual(['a']);
  });

  it('gives the delayed key the higher of its priorities', async () => {
    queue.addAfter('late', 10, 'normal');
    queue.addAfter('late', 5, 'low');
    queue.add('low', 'low');
    await clock.advance(5);
    expect(await takeAll()).toEqual(['late', 'low']);
  });

  it('doubles the back-off per key up to the cap, until the key is forgotten', () => {
    const small = new WorkQueue({ clock, baseBackOffMs: 5, maxBackOffMs: 60 });
    expect(Array.from({ length: 6 }, () => small.addRateLimited('a'))).toEqual([5, 10, 20, 40, 60, 60]);
    expect(small.addRateLimited('b')).toBe(5);
    expect(small.failures('a')).toBe(6);
    small.forget('a');
    expect(small.addRateLimited('a')).toBe(5);
  });

  it('does not increase the back-off for attempts made before it expired', async () => {
    const failOnce = async (): Promise<number> => {
      await queue.get();
      const ms = queue.addRateLimited('a');
      queue.done('a');
      return ms;
    };
    queue.add('a');
    expect(await failOnce()).toBe(5);
    for (let event = 0; event < 30; event++) {
      queue.add('a');
      expect(await failOnce()).toBe(5);
    }
    await clock.advance(5);
    expect(await failOnce()).toBe(10);
    await clock.advance(10);
    expect(await failOnce()).toBe(20);
  });

  it('caps the back-off at 300 s', () => {
    const backOffs = Array.from({ length: 2_000 }, () => queue.addRateLimited('a'));
    expect(backOffs.at(-1)).toBe(300_000);
  });
});

describe('WorkQueue, priorities', () => {
  it('dequeues normal-priority keys first', async () => {
    queue.add('listed', 'low');
    queue.add('changed');
    expect(await takeAll()).toEqual(['changed', 'listed']);
  });

  it('raises the priority of a queued key, but never lowers it', async () => {
    queue.add('x', 'low');
    queue.add('a', 'low');
    queue.add('b');
    queue.add('a');
    queue.add('b', 'low');
    expect(await takeAll()).toEqual(['b', 'a', 'x']);
  });

  it('keeps the higher priority of adds during processing', async () => {
    queue.add('a', 'low');
    await queue.get();
    queue.add('a', 'low');
    queue.add('a', 'normal');
    queue.add('listed', 'low');
    queue.done('a');
    expect(await takeAll()).toEqual(['a', 'listed']);
  });

  it('dequeues a low-priority key after every fourth normal one', async () => {
    for (let i = 0; i < 12; i++) queue.add(`n${i}`);
    queue.add('low1', 'low');
    queue.add('low2', 'low');
    const keys = await takeAll();
    expect([keys.indexOf('low1'), keys.indexOf('low2')]).toEqual([4, 9]);
  });
});

describe('WorkQueue, per-group limits', () => {
  const groupOf = (key: string): string => key.slice(0, 1);

  it('limits a group to half of the workers, and starts its next key when one finishes', async () => {
    queue = new WorkQueue({ clock, groupOf, workers: 8 });
    for (let i = 0; i < 9; i++) queue.add(`a${i}`);
    const taken: (string | undefined)[] = [];
    for (let i = 0; i < 8; i++) void queue.get().then((key) => taken.push(key));
    await clock.advance(0);
    expect(taken).toEqual(['a0', 'a1', 'a2', 'a3']);
    queue.done('a2');
    queue.add('b0');
    await clock.advance(0);
    expect(taken.slice(4)).toEqual(['a4', 'b0']);
  });

  it.each([
    { description: 'an occasionally active group', hasNeighbor: true, busy: 1 },
    { description: 'no other group', hasNeighbor: false, busy: 8 },
  ])('gives a constantly busy group $busy of 16 workers alongside $description', async ({ hasNeighbor, busy }) => {
    queue = new WorkQueue({ clock, groupOf, workers: 16 });
    const work = async (): Promise<void> => {
      for (let key = await queue.get(); key !== undefined; key = await queue.get()) {
        await new Promise<void>((resolve) => clock.after(500, resolve));
        queue.done(key);
      }
    };
    for (let i = 0; i < 16; i++) void work();
    for (let i = 0; i < 1_000; i++) queue.add(`a${i}`);
    const workersOfGroupA = (): number => [...queue.processing.keys()].filter((key) => groupOf(key) === 'a').length;
    await clock.advance(1);
    expect(workersOfGroupA()).toBe(8);
    for (let times = 0; times < 4; times++) {
      if (hasNeighbor) queue.add('b');
      await clock.advance(5_000);
    }
    expect(workersOfGroupA()).toBe(busy);
  });

  it('starts a key of an idle group immediately, even if the keys of other groups hang', async () => {
    const workers = 8;
    const add = fc.record({ group: fc.constantFrom(...'abcdef'), count: fc.integer({ min: 1, max: 20 }) });
    await fc.assert(
      fc.property(
        fc.array(add, { maxLength: 20 }),
        fc.iterator(fc.nat(), { minLength: Infinity }),
        async (adds, chosen) => {
          clock = new VirtualClock();
          queue = new WorkQueue({ clock, groupOf, workers });
          const busy = (): string[] => [...queue.processing.keys()];
          const groups = (): Set<string> => new Set(busy().map(groupOf));
          for (let i = 0; i < workers; i++) void queue.get();
          for (const [index, { group, count }] of adds.entries()) {
            const before = groups();
            for (let i = 0; i < count; i++) queue.add(`${group}${index}-${i}`);
            // The new group must get a worker if at most three groups were busy. Three groups take at most 4 + 2 + 1 of
            // the 8 workers, so one worker is idle.
            if (before.size < 4) expect(groups()).toContain(group);
            for (const one of groups())
              expect(busy().filter((key) => groupOf(key) === one).length).toBeLessThanOrEqual(workers / 2);
            const keys = busy();
            const [finishedKey] = [keys[(chosen.next().value ?? 0) % keys.length]!];
            if (index % 3 === 0) {
              queue.done(finishedKey);
              void queue.get();
            }
          }
        },
      ),
    );
  });
});

describe('WorkQueue, shutdown', () => {
  it('releases waiting callers and dequeues nothing more', async () => {
    const waiting = queue.get();
    const drained = queue.shutdown();
    queue.add('a');
    queue.addAfter('b', 1);
    await clock.advance(10);
    expect([await waiting, await queue.get(), await drained]).toEqual([undefined, undefined, undefined]);
    expect(queue.length).toBe(0);
  });

  it('is drained when the last key in progress is done', async () => {
    queue.add('a');
    queue.add('b');
    await queue.get();
    queue.add('a');
    let isDrained = false;
    void queue.shutdown().then(() => (isDrained = true));
    await clock.advance(1_000);
    expect(isDrained).toBe(false);
    queue.done('a');
    await clock.advance(0);
    expect(isDrained).toBe(true);
    expect(await queue.get()).toBeUndefined();
  });
});

describe('WorkQueue, model-based', () => {
  const key = fc.constantFrom('a', 'b', 'c', 'd');
  const priority = fc.constantFrom('normal' as const, 'low' as const);
  const step = fc.oneof(
    fc.record({ do: fc.constant('add' as const), key, priority }),
    fc.record({ do: fc.constant('addAfter' as const), key, priority, ms: fc.nat(50) }),
    fc.record({ do: fc.constant('fail' as const), key }),
    fc.record({ do: fc.constant('work' as const), ms: fc.nat(40) }),
    fc.record({ do: fc.constant('wait' as const), ms: fc.nat(60) }),
  );

  it('never processes a key concurrently, loses an add, or delays a key beyond its earliest time', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 1, max: 3 }), async (steps, workers) => {
        clock = new VirtualClock();
        queue = new WorkQueue({ clock });
        /** Maps each key that awaits processing to the time when it was added. */
        const pending = new Map<string, number>();
        const delayed = new Map<string, number>();
        const working = new Set<string>();
        let workMs = 0;
        const run = async (): Promise<void> => {
          for (let next = await queue.get(); next !== undefined; next = await queue.get()) {
            expect(working.has(next)).toBe(false);
            working.add(next);
            pending.delete(next);
            delayed.delete(next);
            await new Promise<void>((resolve) => clock.after(workMs, resolve));
            working.delete(next);
            queue.done(next);
          }
        };
        const running = Array.from({ length: workers }, run);
        const delay = (name: string, ms: number) => {
          const due = clock.monotonic() + ms;
          delayed.set(name, Math.min(due, delayed.get(name) ?? due));
        };
        for (const operation of steps) {
          if (operation.do === 'add') {
            pending.set(operation.key, clock.monotonic());
            queue.add(operation.key, operation.priority);
          } else if (operation.do === 'addAfter') {
            delay(operation.key, operation.ms);
            queue.addAfter(operation.key, operation.ms, operation.priority);
          } else if (operation.do === 'fail') {
            delay(operation.key, queue.addRateLimited(operation.key));
            queue.forget(operation.key);
          } else if (operation.do === 'work') {
            workMs = operation.ms;
          } else {
            await clock.advance(operation.ms);
          }
          // An idle queue starts a delayed key as soon as it is due. An overdue key therefore implies that a worker is
          // busy.
          if (workers > 2 && operation.do === 'wait') {
            for (const due of delayed.values()) expect(due > clock.monotonic() || working.size > 0).toBe(true);
          }
        }
        await clock.advance(1_000);
        expect([...pending.keys()]).toEqual([]);
        expect([...delayed.keys()]).toEqual([]);
        expect(queue.length).toBe(0);
        await Promise.all([queue.shutdown(), ...running]);
      }),
      { numRuns: 200 },
    );
  });
});
