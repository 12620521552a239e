import { describe, expect, it } from 'vitest';
import { ApiError } from '../../kube/errors.ts';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { memcached } from '../../machines/openstack/kinds/memcached.ts';
import type { ReconcileContext } from './context.ts';
import { PodDiagnoser } from './pod-diagnoser.ts';
import { reconcile } from './reconcile.ts';

const pending = [{ uid: 'u1', namespace: 'ns' }];
const { signal } = new AbortController();

/** Creates a diagnoser whose client returns these Events, oldest first, and records each list request. */
function setUpDiagnoser(...events: readonly object[]) {
  const clock = new VirtualClock();
  const items = events.map((event, index) => ({ eventTime: new Date(index * 1000).toISOString(), ...event }));
  const requests: string[] = [];
  const list = (_: unknown, { fieldSelector = '' }: { fieldSelector?: string } = {}) => {
    requests.push(fieldSelector);
    return Promise.resolve({ items: items as unknown as KubeObject[], metadata: {} });
  };
  const diagnoser = new PodDiagnoser({ list } as unknown as ConstructorParameters<typeof PodDiagnoser>[0], clock);
  return { clock, requests, diagnoser };
}

describe('PodDiagnoser', () => {
  it('lists Events after the grace period and then every 30 seconds', async () => {
    const { clock, requests, diagnoser } = setUpDiagnoser({ reason: 'FailedCreate', note: 'exceeded quota' });
    expect(await diagnoser.refresh('k', pending, signal)).toBe(false);
    expect([requests, diagnoser.waitMs('k')]).toEqual([[], 5_000]);
    await clock.advance(5_000);
    expect(await diagnoser.refresh('k', pending, signal)).toBe(true);
    expect(diagnoser.messageFor('u1')).toBe('exceeded quota');
    expect(await diagnoser.refresh('k', pending, signal)).toBe(false);
    expect(requests).toEqual(['regarding.uid=u1']);
    expect(diagnoser.waitMs('k')).toBe(30_000);
  });

  it('drops the diagnosis when the Pods exist', async () => {
    const { clock, diagnoser } = setUpDiagnoser({ reason: 'FailedCreate', note: 'exceeded quota' });
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    await diagnoser.refresh('k', pending, signal);
    await diagnoser.refresh('k', [], signal);
    expect([diagnoser.messageFor('u1'), diagnoser.waitMs('k')]).toEqual([undefined, undefined]);
  });

  it.each([
    {
      description: 'the most recently observed rejection, even if it repeats an older Event',
      events: [
        { reason: 'FailedCreate', note: 'a', series: { lastObservedTime: '2030-01-01T00:00:00Z' } },
        { reason: 'FailedCreate', note: 'b' },
      ],
      expected: 'a',
    },
    {
      description: 'nothing after a Pod was created',
      events: [
        { reason: 'FailedCreate', note: 'a' },
        { reason: 'SuccessfulCreate', note: 'made' },
      ],
      expected: undefined,
    },
    { description: 'nothing for unrelated Events', events: [{ reason: 'Scheduled', note: 'a' }], expected: undefined },
  ])('reports $description', async ({ events, expected }) => {
    const { clock, diagnoser } = setUpDiagnoser(...events);
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    await diagnoser.refresh('k', pending, signal);
    expect(diagnoser.messageFor('u1')).toBe(expected);
  });

  it('reports nothing if it lacks permission to list Events', async () => {
    const clock = new VirtualClock();
    const list = () => Promise.reject(new ApiError('Forbidden', 'no'));
    const diagnoser = new PodDiagnoser({ list, get: list, create: list }, clock);
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    expect(await diagnoser.refresh('k', pending, signal)).toBe(false);
  });
});

it('a deleted custom resource leaves no diagnosis, observation or error count in memory', async () => {
  const key = 'Memcached/ns/deleted';
  const { diagnoser } = setUpDiagnoser();
  await diagnoser.refresh(key, pending, signal);
  const transientErrorCounts = new Map([[key, 1]]);
  const caches = { get: () => undefined, removeWatches: () => {} };
  const released: string[] = [];
  const observationCaches = { release: (each: string) => released.push(each) };
  const context = {
    caches,
    observationCaches,
    podDiagnoser: diagnoser,
    transientErrorCounts,
  } as unknown as ReconcileContext;
  await reconcile(context, memcached, key, { type: 'Resync' }, signal);
  expect([diagnoser.waitMs(key), transientErrorCounts.size, released]).toEqual([undefined, 0, [key]]);
});
