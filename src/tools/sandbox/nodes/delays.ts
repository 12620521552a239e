import type { Random } from '../../../kube/clock.ts';

/** The minimum and maximum duration of each simulated operation, in milliseconds. */
export type SimulationDelays = Readonly<Record<DelayName, readonly [number, number]>>;

type DelayName =
  /** The time until a controller reacts to an event. */
  | 'controller'
  /** The time until a new Pod is scheduled (`schedule`) or a new PVC is bound (`bind`). */
  | 'schedule'
  | 'bind'
  /** The time until the kubelet reacts to an event. */
  | 'kubelet'
  | 'pull'
  /** The time from ErrImagePull to ImagePullBackOff. */
  | 'pullRetry'
  | 'init'
  /** The time until a started container with a probe becomes ready. */
  | 'ready'
  /** The run time of a Job's container. */
  | 'run'
  /** `crash` is the run time of a crashing container. `backOff` is the base delay between restarts. */
  | 'crash'
  | 'backOff'
  /** The time from SIGTERM until the container exits. */
  | 'stop'
  /** The simulated length of one second in `tolerationSeconds`, in milliseconds. */
  | 'tolerationSecond';

/** Returns a random duration in milliseconds for the named operation. */
export type DelaySampler = (name: DelayName) => number;

/** Delays of a few milliseconds, which keep tests fast but still vary the order of events. */
export const INSTANT_DELAYS: SimulationDelays = {
  controller: [0, 2],
  schedule: [0, 1],
  bind: [0, 2],
  kubelet: [0, 1],
  pull: [0, 1],
  pullRetry: [5, 10],
  init: [0, 1],
  ready: [0, 2],
  run: [0, 3],
  crash: [1, 2],
  backOff: [10_000, 10_000],
  stop: [0, 2],
  tolerationSecond: [1000, 1000],
};

/** Delays of a few seconds, which keep each intermediate state observable in tests. */
export const REALISTIC_DELAYS: SimulationDelays = {
  controller: [5, 20],
  schedule: [10, 50],
  bind: [100, 400],
  kubelet: [20, 60],
  pull: [250, 350],
  pullRetry: [4_000, 6_000],
  init: [200, 400],
  ready: [1_000, 3_000],
  run: [2_000, 4_000],
  crash: [500, 1_500],
  backOff: [10_000, 10_000],
  stop: [200, 800],
  // One second of `tolerationSeconds` lasts 100 ms. Pods are therefore evicted from a lost node after 30 seconds
  // instead of five minutes.
  tolerationSecond: [100, 100],
};

/**
 * The simulated delays that `npm start` uses. They are short enough for the sample control plane to become Ready within
 * 15 seconds, and long enough for a user to see each step.
 */
export const DEMO_DELAYS: SimulationDelays = {
  ...REALISTIC_DELAYS,
  bind: [50, 150],
  kubelet: [10, 30],
  pull: [40, 80],
  init: [40, 80],
  ready: [300, 600],
  run: [300, 600],
  stop: [100, 300],
};

export function createDelaySampler(
  delays: SimulationDelays,
  random: Random,
  speed: () => number = () => 1,
): DelaySampler {
  return (name) => {
    const [min, max] = delays[name];
    const baseMs = min === max ? min : Math.round(min + random.fraction() * (max - min));
    return baseMs / speed();
  };
}
