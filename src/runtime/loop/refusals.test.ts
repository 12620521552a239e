import { describe, expect, it } from 'vitest';
import { ApiError } from '../../kube/errors.ts';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { PodEventDiagnoser } from './refusals.ts';

const pending = [{ uid: 'u1', namespace: 'ns' }];
const { signal } = new AbortController();

/** Events that were last seen in this order, and a count of how often they were asked for. */
function setUpDiagnoser(...events: readonly object[]) {
  const clock = new VirtualClock();
  const items = events.map((event, index) => ({ eventTime: new Date(index * 1000).toISOString(), ...event }));
  const requests: string[] = [];
  const list = (_: unknown, { fieldSelector = '' }: { fieldSelector?: string } = {}) => {
    requests.push(fieldSelector);
    return Promise.resolve({ items: items as unknown as KubeObject[], metadata: {} });
  };
  const diagnoser = new PodEventDiagnoser(
    { list } as unknown as ConstructorParameters<typeof PodEventDiagnoser>[0],
    clock,
  );
  return { clock, requests, diagnoser };
}

describe('why the cluster lets no Pod in', () => {
  it('is asked when a Pod is late, not while it may still come, and then every half minute', async () => {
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

  it('is forgotten when the Pods are there', async () => {
    const { clock, diagnoser } = setUpDiagnoser({ reason: 'FailedCreate', note: 'exceeded quota' });
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    await diagnoser.refresh('k', pending, signal);
    await diagnoser.refresh('k', [], signal);
    expect([diagnoser.messageFor('u1'), diagnoser.waitMs('k')]).toEqual([undefined, undefined]);
  });

  it.each([
    {
      what: 'the newest refusal, also where it is an old one that came again',
      events: [
        { reason: 'FailedCreate', note: 'a', series: { lastObservedTime: '2030-01-01T00:00:00Z' } },
        { reason: 'FailedCreate', note: 'b' },
      ],
      expected: 'a',
    },
    {
      what: 'nothing once a Pod was let in',
      events: [
        { reason: 'FailedCreate', note: 'a' },
        { reason: 'SuccessfulCreate', note: 'made' },
      ],
      expected: undefined,
    },
    { what: 'nothing of other Events', events: [{ reason: 'Scheduled', note: 'a' }], expected: undefined },
  ])('is $what', async ({ events, expected }) => {
    const { clock, diagnoser } = setUpDiagnoser(...events);
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    await diagnoser.refresh('k', pending, signal);
    expect(diagnoser.messageFor('u1')).toBe(expected);
  });

  it('is left open where Events may not be read', async () => {
    const clock = new VirtualClock();
    const list = () => Promise.reject(new ApiError('Forbidden', 'no'));
    const diagnoser = new PodEventDiagnoser({ list }, clock);
    await diagnoser.refresh('k', pending, signal);
    await clock.advance(5_000);
    expect(await diagnoser.refresh('k', pending, signal)).toBe(false);
  });
});
