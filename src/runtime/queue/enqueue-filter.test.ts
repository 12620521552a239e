import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { EnqueueFilter } from './enqueue-filter.ts';
import { WorkQueue } from './work-queue.ts';

const secret = (resourceVersion: string, uid = 'a'): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'password', uid, resourceVersion },
});

type Reconcile = (
  emitEvent: (changed: KubeObject | undefined, key?: string) => void,
  recordWrite: (object: KubeObject) => void,
) => void;

/** Runs `reconcile` for the test's queue key, `own`, and returns the number of queued keys afterwards. */
async function queueLengthAfter(reconcile: Reconcile): Promise<number> {
  const queue = new WorkQueue({ clock: new VirtualClock() });
  const filter = new EnqueueFilter(queue);
  const emitEvent = (changed: KubeObject | undefined, key = 'own') =>
    filter.add(key, changed, { priority: 'normal', afterMs: 0, trigger: { type: 'Resync' } });
  await filter.runReconcile('own', async (recordWrite) => reconcile(emitEvent, recordWrite)).catch(() => {});
  return queue.length;
}

describe('a watch event during a reconcile', () => {
  it.each<[string, Reconcile]>([
    [
      'the event arrives before the response',
      (emitEvent, recordWrite) => (emitEvent(secret('2')), recordWrite(secret('2'))),
    ],
    [
      'the response arrives before the event',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2'))),
    ],
  ])('is dropped as an own write if %s', async (_, reconcile) => {
    expect(await queueLengthAfter(reconcile)).toBe(0);
  });

  it.each<[string, Reconcile]>([
    [
      'another client wrote first',
      (emitEvent, recordWrite) => (emitEvent(secret('1')), emitEvent(secret('2')), recordWrite(secret('2'))),
    ],
    ['another client wrote afterwards', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('3')))],
    [
      'another object has that version',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2', 'b'))),
    ],
    [
      'the buffer is full',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), Array.from({ length: 201 }, () => emitEvent(secret('2')))),
    ],
    ['the object was deleted', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(undefined))],
    [
      'it is for another resource',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2'), 'other')),
    ],
    [
      'the response was lost',
      (emitEvent) => {
        emitEvent(secret('2'));
        throw new Error('the request timed out');
      },
    ],
  ])('is enqueued if %s', async (_, reconcile) => {
    expect(await queueLengthAfter(reconcile)).toBe(1);
  });
});

describe('the trigger of a reconcile', () => {
  const watch = (object: string) => ({ type: 'Watch', object, change: 'Modified' }) as const;
  const createFilter = () => new EnqueueFilter(new WorkQueue({ clock: new VirtualClock() }));

  it('is the latest immediate watch event, and a timer if no event arrived since the last reconcile', () => {
    const filter = createFilter();
    for (const [trigger, afterMs] of [
      [watch('Pod/first'), 0],
      [watch('Pod/latest'), 0],
      [watch('Pod/delayed'), 1000],
      [{ type: 'Resync' }, 0],
    ] as const)
      filter.add('own', undefined, { priority: 'normal', afterMs, trigger });
    expect(filter.takeTrigger('own')).toEqual(watch('Pod/latest'));
    expect(filter.takeTrigger('own')).toEqual({ type: 'Timer' });
  });

  it('is never an own write', async () => {
    const filter = createFilter();
    await filter.runReconcile('own', async (recordWrite) => {
      filter.add('own', secret('2'), { priority: 'normal', afterMs: 0, trigger: watch('Secret/password') });
      recordWrite(secret('2'));
    });
    expect(filter.takeTrigger('own')).toEqual({ type: 'Timer' });
  });
});
