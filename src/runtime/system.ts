import { randomBytes } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import type { Clock, Random } from '../kube/clock.ts';

/** The real clock of the host. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after,
};

/** The real random source of the host. Only `bytes` is cryptographically secure. */
export const systemRandom: Random = {
  bytes: (count) => randomBytes(count),
  fraction: () => Math.random(),
};

/**
 * The longest delay that `setTimeout` supports. Node.js fires a timer with a longer delay immediately, so longer waits
 * are split into several timers.
 */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

function after(ms: number, run: () => void): () => void {
  let timer = startTimer(ms);
  return () => clearTimeout(timer);

  function startTimer(remainingMs: number): NodeJS.Timeout {
    // Clamp the delay to 0. It is negative if the deadline has just passed, and Node.js prints a warning for a negative
    // delay.
    if (remainingMs <= LONGEST_TIMER_MS) return setTimeout(run, Math.max(0, remainingMs));
    return setTimeout(() => {
      timer = startTimer(remainingMs - LONGEST_TIMER_MS);
    }, LONGEST_TIMER_MS);
  }
}

/**
 * Makes V8 optimize only the most frequently called functions. In a process that is busy for a few seconds, optimizing
 * the others costs more CPU time than it saves.
 */
export function tuneForShortRun(): void {
  setFlagsFromString('--invocation-count-for-maglev=5000 --invocation-count-for-turbofan=100000');
}

/** Turns off both optimizing compilers, for a command that runs most of its code only a few times. */
export function disableOptimizers(): void {
  setFlagsFromString('--no-maglev --no-turbofan');
}

/** Turns off the highest tier of V8's compilers, which costs a tenth of the CPU time of a command such as `status`. */
export function disableTurbofan(): void {
  setFlagsFromString('--no-turbofan');
}
