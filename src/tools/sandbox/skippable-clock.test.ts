import { expect, it } from 'vitest';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { SkippableClock } from './skippable-clock.ts';

const hourMs = 3_600_000;

async function skip(base: VirtualClock, clock: SkippableClock, ms: number): Promise<void> {
  let isDone = false;
  void clock.skip(ms).then(() => (isDone = true));
  await base.advanceUntil(() => isDone);
}

it('fires the skipped timers once and in order, and shortens the later ones', async () => {
  const base = new VirtualClock();
  const clock = new SkippableClock(base);
  const fired: number[] = [];
  const [, cancel] = [3, 2, 1, 25].map((hours) => clock.after(hours * hourMs, () => fired.push(hours)));
  await skip(base, clock, 60_000);
  cancel?.();
  await skip(base, clock, 24 * hourMs - 60_000);
  expect([fired, clock.now() - base.now()]).toEqual([[1, 3], 24 * hourMs]);
  await base.advance(hourMs);
  expect(fired).toEqual([1, 3, 25]);
  await base.advance(48 * hourMs);
  expect(fired).toEqual([1, 3, 25]);
});

it('runs a sequence of timers during a short skip', async () => {
  const base = new VirtualClock();
  const clock = new SkippableClock(base);
  let restarts = 0;
  const backOff = (): unknown => clock.after(10_000 * 2 ** restarts, () => (restarts++, backOff()));
  backOff();
  await skip(base, clock, 180_000);
  expect(restarts).toBe(4);
});
