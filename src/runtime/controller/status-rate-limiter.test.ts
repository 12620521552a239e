import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { isMessageOnlyChange, StatusRateLimiter } from './status-rate-limiter.ts';

describe('StatusRateLimiter', () => {
  it('delays message-only writes for two seconds after the last write, separately for each resource', async () => {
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

describe('isMessageOnlyChange', () => {
  const status = (message: string, conditionStatus = 'False') => ({
    conditions: [{ type: 'Ready', status: conditionStatus, reason: message, message }],
    state: 'Deployed',
    waitingFor: message,
    workflows: [{ name: 'a', message }],
  });

  const withCompleted = (completedImages: object) => ({
    ...status('one'),
    machine: { value: { Provisioning: 'Deployed' }, checkpoint: { completed: completedImages } },
  });

  it.each([
    ['a different message', status('one'), status('two'), true],
    ['a removed message', status('one'), { ...status('one'), waitingFor: undefined }, true],
    ['reordered fields', status('one'), Object.fromEntries(Object.entries(status('two')).reverse()), true],
    ['a newly completed resource', withCompleted({ api: 'a' }), withCompleted({ api: 'a', conductor: 'a' }), true],
    ['a resource completed with another image', withCompleted({ api: 'a' }), withCompleted({ api: 'b' }), false],
    ['a removed completion entry', withCompleted({ api: 'a' }), withCompleted({}), false],
    ['a changed aggregated field', status('one'), { ...status('one'), progress: '2/9' }, true],
    ['a changed kind-specific field', status('one'), { ...status('one'), dataID: 'x' }, false],
    ['a changed condition status', status('one'), status('one', 'True'), false],
    ['a changed state', status('one'), { ...status('one'), state: 'Ready' }, false],
    ['no previous status', undefined, status('one'), false],
  ])('classifies %s', (_, before, after, expected) => {
    expect(isMessageOnlyChange(before, after, ['progress'])).toBe(expected);
  });
});
