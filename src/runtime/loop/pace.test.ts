import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { isMessageOnlyChange, StatusRateLimiter } from './pace.ts';

describe('The pace of a status', () => {
  it('lets other words wait for two seconds after the last write, each resource by itself', async () => {
    const clock = new VirtualClock();
    const limiter = new StatusRateLimiter(clock);
    expect(limiter.waitMs('a')).toBe(0);
    limiter.recordWrite('a');
    expect([limiter.waitMs('a'), limiter.waitMs('b')]).toEqual([2000, 0]);
    await clock.advance(800);
    limiter.recordWrite('b');
    await clock.advance(1200);
    expect([limiter.waitMs('a'), limiter.waitMs('b')]).toEqual([0, 800]);
    limiter.recordWrite('a');
    expect([limiter.waitMs('a'), limiter.waitMs('b')]).toEqual([2000, 800]);
  });
});

describe('A status', () => {
  const status = (message: string, conditionStatus = 'False') => ({
    conditions: [{ type: 'Ready', status: conditionStatus, reason: message, message }],
    state: 'Deployed',
    waitingFor: message,
    services: [{ name: 'a', waitingFor: message }],
  });

  const withCompleted = (completedImages: object) => ({
    ...status('one'),
    machine: { state: 'Deployed', checkpoint: { completed: completedImages } },
  });

  it.each([
    ['other words', status('one'), status('two'), true],
    ['a sentence fewer', status('one'), { ...status('one'), waitingFor: undefined }, true],
    ['its fields in another order', status('one'), Object.fromEntries(Object.entries(status('two')).reverse()), true],
    [
      'a child complete for the first time',
      withCompleted({ api: 'a' }),
      withCompleted({ api: 'a', conductor: 'a' }),
      true,
    ],
    ['a child complete with another image', withCompleted({ api: 'a' }), withCompleted({ api: 'b' }), false],
    ['a child no longer known', withCompleted({ api: 'a' }), withCompleted({}), false],
    ['how another stands', status('one'), { ...status('one'), progress: '2/9' }, true],
    ['another field of its own', status('one'), { ...status('one'), dataID: 'x' }, false],
    ['another value of a condition', status('one'), status('one', 'True'), false],
    ['another state', status('one'), { ...status('one'), state: 'Ready' }, false],
    ['nothing before', undefined, status('one'), false],
  ])('with %s', (_, before, after, expected) => {
    expect(isMessageOnlyChange(before, after, ['progress'])).toBe(expected);
  });
});
