import { describe, expect, it } from 'vitest';
import type { Outage } from './stored-status.ts';
import { outageRecordingTime, updateOutages, type OutageInput } from './outages.ts';

const start = Date.parse('2026-01-01T00:00:00Z');
const time = (seconds: number): string => new Date(start + seconds * 1000).toISOString().replace('.000Z', 'Z');
const involvedObject = { kind: 'Pod', name: 'p' };

/**
 * Builds the `OutageInput` for one reconcile. `at` is the elapsed test time, and `down` is how long the resource has
 * been Degraded, both in seconds. `down` is undefined if the resource is not Degraded.
 */
function outageInput(at: number, down: number | undefined, overrides: Partial<OutageInput> = {}): OutageInput {
  const isDown = down !== undefined;
  return {
    isDegraded: isDown,
    readySince: time(0),
    since: time(isDown ? at - down : 0),
    now: start + at * 1000,
    blocker: isDown
      ? { reason: 'CrashLoopBackOff', message: 'Pod/p is crashing', involvedObject, warning: true }
      : undefined,
    self: { kind: 'Keystone', name: 'k' },
    availability: { available: !isDown, reason: 'r', message: 'm' },
    previousAvailableSince: start,
    ...overrides,
  };
}

const ongoing: Outage = {
  startTime: time(100),
  ...involvedObject,
  reason: 'CrashLoopBackOff',
  message: 'Pod/p is crashing',
};
const finished: Outage = { ...ongoing, endTime: time(400) };

describe('an outage', () => {
  it('is recorded with its start time after ten seconds', () => {
    expect(updateOutages([], outageInput(109, 9))).toEqual([]);
    expect(outageRecordingTime([], outageInput(109, 9))).toBe(start + 110_000);
    expect(updateOutages([], outageInput(110, 10))).toEqual([ongoing]);
    expect(outageRecordingTime([ongoing], outageInput(111, 11))).toBeUndefined();
  });

  it('is recorded immediately if a Pod is lost', () => {
    const blocker = { reason: 'Degraded', message: 'm', involvedObject, podsLost: true };
    expect(updateOutages([], outageInput(100, 0, { blocker }))).toHaveLength(1);
  });

  const rollout = { isDegraded: false, isProgressing: true, readySince: undefined };

  it('is not recorded during a planned change', () => {
    expect(updateOutages([], outageInput(900, 800, rollout))).toEqual([]);
    expect(outageRecordingTime([], outageInput(900, 800, rollout))).toBeUndefined();
  });

  it('lasts during a rollout that repairs the fault, until the service is available again', () => {
    expect(updateOutages([ongoing], outageInput(300, 200, rollout))).toEqual([ongoing]);
    const availability = { available: true, reason: 'Serving', message: 'm', since: start + 130_000 };
    expect(updateOutages([ongoing], outageInput(300, 200, { ...rollout, availability }))).toEqual([
      { ...ongoing, endTime: time(130) },
    ]);
  });

  it('starts when the service became unavailable, not when the rollout started', () => {
    const availability = { available: false, reason: 'r', message: 'm', since: start + 800_000 };
    const found = updateOutages([], outageInput(820, 700, { availability }));
    expect(found).toEqual([{ ...ongoing, startTime: time(800) }]);
  });

  it('has remainedAvailable only until the service becomes unavailable', () => {
    const availability = { available: true, reason: 'Serving', message: 'm' };
    expect(updateOutages([], outageInput(150, 50, { availability }))).toEqual([]);
    const recorded = updateOutages([], outageInput(160, 60, { availability }));
    expect(recorded).toEqual([{ ...ongoing, remainedAvailable: true }]);
    expect(updateOutages(recorded, outageInput(170, 70))).toEqual([ongoing]);
  });

  it("takes its end time from the objects' timestamps", () => {
    const availability = { available: true, reason: 'Serving', message: 'm', since: start + 400_000 };
    expect(updateOutages([ongoing], outageInput(410, undefined, { availability }))).toEqual([finished]);
    expect(updateOutages([ongoing], outageInput(410, undefined))).toEqual([{ ...ongoing, endTime: time(410) }]);
  });

  it('keeps the original error as its cause while the Pod restarts', () => {
    const blocker = { reason: 'Degraded', message: 'it starts', involvedObject };
    expect(updateOutages([ongoing], outageInput(200, 100, { blocker }))).toEqual([ongoing]);
  });

  it('is merged and counted if it recurs within minutes', () => {
    const merged = updateOutages([finished], outageInput(510, 10));
    expect(merged).toEqual([{ ...ongoing, count: 2 }]);
    expect(updateOutages([finished], outageInput(1510, 10))).toHaveLength(2);
  });

  it('is detected from Pod timestamps if it occurred between two reconciles', () => {
    const availability = { available: true, reason: 'Serving', message: 'm', involvedObject, since: start + 500_000 };
    const found = { endTime: time(500), ...involvedObject, reason: 'Unobserved' };
    expect(updateOutages([], outageInput(900, undefined, { availability }))).toMatchObject([found]);
    const withInterruption = { ...availability, interruptedAt: start + 300_000 };
    expect(updateOutages([], outageInput(900, undefined, { availability: withInterruption }))).toMatchObject([
      { startTime: time(300), ...found },
    ]);
    const brief = { ...availability, interruptedAt: start + 495_000 };
    expect(updateOutages([], outageInput(900, undefined, { availability: brief }))).toEqual([]);
    // No outage is added if `previousAvailableSince` is missing, or if the list already contains the outage.
    expect(updateOutages([], outageInput(900, undefined, { availability, previousAvailableSince: undefined }))).toEqual(
      [],
    );
    expect(
      updateOutages([{ ...finished, endTime: time(500) }], outageInput(900, undefined, { availability })),
    ).toHaveLength(1);
  });

  it('is not reported for a Pod whose first readiness the operator observes late', () => {
    const availability = { available: true, reason: 'Serving', message: 'm', involvedObject, since: start + 5000 };
    expect(updateOutages([], outageInput(10, undefined, { availability, readySince: time(7) }))).toEqual([]);
  });

  it('replaces the oldest entry when twenty are recorded', () => {
    const many = Array.from({ length: 20 }, (_, index) => ({ ...finished, name: `p${index}` }));
    const next = updateOutages(many, outageInput(5000, 10));
    expect([next.length, next[0]?.name, next.at(-1)?.name]).toEqual([20, 'p1', 'p']);
  });
});
