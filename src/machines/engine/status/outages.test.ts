import { describe, expect, it } from 'vitest';
import { notedAt, outagesAfter, type Moment, type Outage } from './outages.ts';

const start = Date.parse('2026-01-01T00:00:00Z');
const time = (seconds: number): string => new Date(start + seconds * 1000).toISOString().replace('.000Z', 'Z');
const by = { kind: 'Pod', name: 'p' };

/** A resource that has been Degraded for `down` seconds, `at` seconds after the start. */
function moment(at: number, down: number | undefined, more: Partial<Moment> = {}): Moment {
  const isDown = down !== undefined;
  return {
    isDegraded: isDown,
    wasReady: true,
    since: time(isDown ? at - down : 0),
    now: start + at * 1000,
    fact: isDown ? { reason: 'CrashLoopBackOff', message: 'Pod/p ends', by, troubled: true } : undefined,
    self: { kind: 'Keystone', name: 'k' },
    serving: { is: !isDown, reason: 'r', message: 'm' },
    servedSince: start,
    ...more,
  };
}

const noted: Outage = { startTime: time(100), ...by, reason: 'CrashLoopBackOff', message: 'Pod/p ends' };
const over: Outage = { ...noted, endTime: time(400) };

describe('an outage', () => {
  it('is noted after ten seconds, with when it began', () => {
    expect(outagesAfter([], moment(109, 9))).toEqual([]);
    expect(notedAt([], moment(109, 9))).toBe(start + 110_000);
    expect(outagesAfter([], moment(110, 10))).toEqual([noted]);
    expect(notedAt([noted], moment(111, 11))).toBeUndefined();
  });

  it('is noted at once where a Pod is lost', () => {
    const fact = { reason: 'Degraded', message: 'm', by, lost: true };
    expect(outagesAfter([], moment(100, 0, { fact }))).toHaveLength(1);
  });

  it('is none while a change that was asked for is rolled out and it serves', () => {
    const serving = { is: true, reason: 'Serving', message: 'm' };
    const fact = { reason: 'RollingOut', message: 'm', by, rolling: true };
    expect(outagesAfter([], moment(900, 800, { fact, serving }))).toEqual([]);
    expect(outagesAfter([], moment(900, 800, { fact }))).toHaveLength(1);
  });

  it('is over as it serves again, though the change that broke it off goes on', () => {
    const serving = { is: true, reason: 'Serving', message: 'm', since: start + 130_000 };
    const fact = { reason: 'RollingOut', message: 'm', by, rolling: true };
    expect(outagesAfter([noted], moment(300, 200, { fact, serving }))).toEqual([{ ...noted, endTime: time(130) }]);
  });

  it('began as it stopped to serve, however long a change had been on its way', () => {
    const serving = { is: false, reason: 'r', message: 'm', since: start + 800_000 };
    const found = outagesAfter([], moment(820, 700, { serving }));
    expect(found).toEqual([{ ...noted, startTime: time(800) }]);
  });

  it('tells that it went on serving, and no more once it did not', () => {
    const serving = { is: true, reason: 'Serving', message: 'm' };
    expect(outagesAfter([], moment(150, 50, { serving }))).toEqual([]);
    const known = outagesAfter([], moment(160, 60, { serving }));
    expect(known).toEqual([{ ...noted, remainedAvailable: true }]);
    expect(outagesAfter(known, moment(170, 70))).toEqual([noted]);
  });

  it('ends when the objects say so', () => {
    const serving = { is: true, reason: 'Serving', message: 'm', since: start + 400_000 };
    expect(outagesAfter([noted], moment(410, undefined, { serving }))).toEqual([over]);
    expect(outagesAfter([noted], moment(410, undefined))).toEqual([{ ...noted, endTime: time(410) }]);
  });

  it('keeps the cause that told most while the Pod comes up again', () => {
    const fact = { reason: 'Degraded', message: 'it starts', by };
    expect(outagesAfter([noted], moment(200, 100, { fact }))).toEqual([noted]);
  });

  it('that comes again within minutes is the same, and counted', () => {
    const again = outagesAfter([over], moment(510, 10));
    expect(again).toEqual([{ ...noted, count: 2 }]);
    expect(outagesAfter([over], moment(1510, 10))).toHaveLength(2);
  });

  it('that came and went while nobody looked is found by the times of the Pod', () => {
    const serving = { is: true, reason: 'Serving', message: 'm', by, since: start + 500_000 };
    const found = { endTime: time(500), ...by, reason: 'Unobserved' };
    expect(outagesAfter([], moment(900, undefined, { serving }))).toMatchObject([found]);
    const told = { ...serving, brokeOffAt: start + 300_000 };
    expect(outagesAfter([], moment(900, undefined, { serving: told }))).toMatchObject([
      { startTime: time(300), ...found },
    ]);
    const brief = { ...serving, brokeOffAt: start + 495_000 };
    expect(outagesAfter([], moment(900, undefined, { serving: brief }))).toEqual([]);
    // No start time is recorded; then the outage is already recorded.
    expect(outagesAfter([], moment(900, undefined, { serving, servedSince: undefined }))).toEqual([]);
    expect(outagesAfter([{ ...over, endTime: time(500) }], moment(900, undefined, { serving }))).toHaveLength(1);
  });

  it('pushes out the oldest of twenty', () => {
    const many = Array.from({ length: 20 }, (_, index) => ({ ...over, name: `p${index}` }));
    const next = outagesAfter(many, moment(5000, 10));
    expect([next.length, next[0]?.name, next.at(-1)?.name]).toEqual([20, 'p1', 'p']);
  });
});
