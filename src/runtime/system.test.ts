import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { systemClock, systemRandom } from './system.ts';

describe('the system clock', () => {
  beforeEach(() => vi.useFakeTimers());
  afterEach(() => vi.useRealTimers());

  const DAY_MS = 86_400_000;

  it.each([{ ms: 0 }, { ms: 5_000 }, { ms: 40 * DAY_MS }])('fires a timer of $ms ms once and not early', ({ ms }) => {
    const run = vi.fn();
    systemClock.after(ms, run);

    if (ms > 0) {
      vi.advanceTimersByTime(ms - 1);
      expect(run).not.toHaveBeenCalled();
    }
    vi.advanceTimersByTime(100 * DAY_MS);
    expect(run).toHaveBeenCalledOnce();
  });

  it.each([{ elapsed: 0 }, { elapsed: 30 * DAY_MS }])('cancels a timer after $elapsed ms', ({ elapsed }) => {
    const run = vi.fn();
    const cancel = systemClock.after(40 * DAY_MS, run);
    vi.advanceTimersByTime(elapsed);
    cancel();
    vi.advanceTimersByTime(100 * DAY_MS);
    expect(run).not.toHaveBeenCalled();
  });
});

it('fires a timer with a negative delay immediately, without a Node.js warning', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning');
  await new Promise<void>((resolve) => void systemClock.after(-5, resolve));
  expect(emitWarning).not.toHaveBeenCalled();
  emitWarning.mockRestore();
});

describe('the system random source', () => {
  it('returns the requested number of bytes, with different values each time', () => {
    expect(systemRandom.bytes(32)).toHaveLength(32);
    expect(Buffer.from(systemRandom.bytes(32)).equals(Buffer.from(systemRandom.bytes(32)))).toBe(false);
  });

  it('returns fractions in the range [0, 1)', () => {
    const samples = Array.from({ length: 1_000 }, () => systemRandom.fraction());
    expect(samples.every((fraction) => fraction >= 0 && fraction < 1)).toBe(true);
    expect(new Set(samples).size).toBeGreaterThan(900);
  });
});
