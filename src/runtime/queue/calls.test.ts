import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { Calls } from './calls.ts';
import { WorkQueue } from './queue.ts';

const secret = (resourceVersion: string, uid = 'a'): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'password', uid, resourceVersion },
});

type Work = (tell: (about: KubeObject | undefined, key?: string) => void, answer: (object: KubeObject) => void) => void;

/** How many keys wait when that work on the key `own` has ended. */
async function waitingAfter(work: Work): Promise<number> {
  const queue = new WorkQueue({ clock: new VirtualClock() });
  const calls = new Calls(queue);
  const tell = (about: KubeObject | undefined, key = 'own') =>
    calls.add(key, about, { priority: 'normal', afterMs: 0 });
  await calls.during('own', async (answer) => work(tell, answer)).catch(() => {});
  return queue.length;
}

describe('What is told while a resource is worked on', () => {
  it.each<[string, Work]>([
    ['the watch is before the answer', (tell, answer) => (tell(secret('2')), answer(secret('2')))],
    ['the answer is before the watch', (tell, answer) => (answer(secret('2')), tell(secret('2')))],
  ])('is an echo: %s', async (_, work) => {
    expect(await waitingAfter(work)).toBe(0);
  });

  it.each<[string, Work]>([
    ['somebody wrote before', (tell, answer) => (tell(secret('1')), tell(secret('2')), answer(secret('2')))],
    ['somebody wrote afterwards', (tell, answer) => (answer(secret('2')), tell(secret('3')))],
    ['another object has that version', (tell, answer) => (answer(secret('2')), tell(secret('2', 'b')))],
    [
      'more than is held',
      (tell, answer) => (answer(secret('2')), Array.from({ length: 201 }, () => tell(secret('2')))),
    ],
    ['it is gone', (tell, answer) => (answer(secret('2')), tell(undefined))],
    ['to another resource', (tell, answer) => (answer(secret('2')), tell(secret('2'), 'other'))],
    [
      'the answer got lost',
      (tell) => {
        tell(secret('2'));
        throw new Error('no answer in time');
      },
    ],
  ])('is news: %s', async (_, work) => {
    expect(await waitingAfter(work)).toBe(1);
  });
});
