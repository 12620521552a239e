import { seeded } from '../../src/sandbox/test-world.ts';
import { eventFaults, pauseFaults, requestFaultsFor } from './faults.ts';
import type { Defect } from './fleet.ts';
import type { Weather } from './network.ts';
import { simulate, type Report, type SimulationOptions } from './simulation.ts';
import type { Meddling, Workload } from './workload.ts';

/** What a seed stands for: a workload, one process or two, and how bad the weather is. */
export interface Schedule {
  readonly seed: number;
  readonly workload: Workload;
  readonly pair: boolean;
  readonly weather: Weather;
  /** What people do besides, and when, in milliseconds from the beginning of the story. */
  readonly meddling: readonly { readonly atMs: number; readonly what: Meddling }[];
}

/** The schedule of a seed; `among` narrows the workloads, and with it what a seed means. */
export function scheduleOf(seed: number, among: readonly Workload[]): Schedule {
  const random = seeded(seed);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random.fraction() * list.length)]!;
  const workload = pick(among);
  const pair = random.fraction() < 0.3;
  const share = pick([0.01, 0.03, 0.1, 0.25]);
  const latency = pick([1, 1, 20, 500]);
  const lag = pick([0, 5, 50, 2_000]);
  /** A storm passes: it all ends well only where it may end at all. */
  let left = pick([2, 5, 20, 60]);
  const strikes = (): boolean => left > 0 && random.fraction() < share && left-- > 0;
  const { meddling: repertoire = [] } = workload;
  const meddling = Array.from({ length: repertoire.length === 0 ? 0 : pick([0, 2, 4, 8]) }, () => ({
    atMs: Math.floor(random.fraction() * pick([50, 1_000, 80_000])),
    what: pick(repertoire),
  }));
  return {
    seed,
    workload,
    pair,
    meddling,
    weather: {
      request: (request) => {
        if (!strikes()) return undefined;
        return pick([...requestFaultsFor(request), ...(pair ? pauseFaults : [])]);
      },
      event: () => (strikes() ? pick(eventFaults) : undefined),
      latencyMs: () => 1 + Math.floor(random.fraction() * latency),
      lagMs: () => Math.floor(random.fraction() * lag),
    },
  };
}

/** Runs a schedule, optionally on an operator with an injected bug. */
export function runSchedule(
  { seed, workload, weather, pair, meddling }: Schedule,
  defect: Defect = {},
): Promise<Report> {
  const meddle: SimulationOptions['meddle'] = (stage, after) => {
    // What is not there at that moment cannot be harmed.
    for (const { atMs, what } of meddling) after(atMs, () => what(stage).catch(() => undefined));
  };
  return simulate(workload, { seed, weather, size: pair ? 2 : 1, defect, meddle });
}
