import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { EnqueueFilter } from './calls.ts';
import { WorkQueue } from './queue.ts';

const secret = (resourceVersion: string, uid = 'a'): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'password', uid, resourceVersion },
});

type Reconcile = (
  emitEvent: (changed: KubeObject | undefined, key?: string) => void,
  recordWrite: (object: KubeObject) => void,
) => void;

/** How many keys wait when that work on the key `own` has ended. */
async function queueLengthAfter(reconcile: Reconcile): Promise<number> {
  const queue = new WorkQueue({ clock: new VirtualClock() });
  const filter = new EnqueueFilter(queue);
  const emitEvent = (changed: KubeObject | undefined, key = 'own') =>
    filter.add(key, changed, { priority: 'normal', afterMs: 0 });
  await filter.runReconcile('own', async (recordWrite) => reconcile(emitEvent, recordWrite)).catch(() => {});
  return queue.length;
}

describe('What is told while a resource is worked on', () => {
  it.each<[string, Reconcile]>([
    ['the watch is before the answer', (emitEvent, recordWrite) => (emitEvent(secret('2')), recordWrite(secret('2')))],
    ['the answer is before the watch', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2')))],
  ])('is an echo: %s', async (_, reconcile) => {
    expect(await queueLengthAfter(reconcile)).toBe(0);
  });

  it.each<[string, Reconcile]>([
    [
      'somebody wrote before',
      (emitEvent, recordWrite) => (emitEvent(secret('1')), emitEvent(secret('2')), recordWrite(secret('2'))),
    ],
    ['somebody wrote afterwards', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('3')))],
    [
      'another object has that version',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2', 'b'))),
    ],
    [
      'more than is held',
      (emitEvent, recordWrite) => (recordWrite(secret('2')), Array.from({ length: 201 }, () => emitEvent(secret('2')))),
    ],
    ['it is gone', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(undefined))],
    ['to another resource', (emitEvent, recordWrite) => (recordWrite(secret('2')), emitEvent(secret('2'), 'other'))],
    [
      'the answer got lost',
      (emitEvent) => {
        emitEvent(secret('2'));
        throw new Error('no answer in time');
      },
    ],
  ])('is news: %s', async (_, reconcile) => {
    expect(await queueLengthAfter(reconcile)).toBe(1);
  });
});
