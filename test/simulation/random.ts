import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { watchEventFaults, processPauseFaults, requestFaultsFor } from './faults.ts';
import type { BugInjection } from './operator-replicas.ts';
import type { FaultProfile } from './network.ts';
import { runSimulation, type SimulationReport, type SimulationOptions } from './simulation.ts';
import type { UserAction, SimulationWorkload } from './workload.ts';

/**
 * The parameters of a random run, all derived from one seed: the test scenario, the number of operator processes, the
 * faults and the user actions.
 */
export interface RandomFaultSchedule {
  readonly seed: number;
  readonly workload: SimulationWorkload;
  readonly hasStandby: boolean;
  readonly faultProfile: FaultProfile;
  /**
   * The user actions that run concurrently with the test scenario. `atMs` is relative to the start of the scenario's
   * `run` function.
   */
  readonly userActions: readonly { readonly atMs: number; readonly action: UserAction }[];
}

/**
 * Derives the parameters of a random run from a seed. The seed also selects one of `workloads`, so editing that list
 * can change the selected scenario.
 */
export function generateFaultSchedule(seed: number, workloads: readonly SimulationWorkload[]): RandomFaultSchedule {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random.fraction() * list.length)]!;
  const workload = pick(workloads);
  const hasStandby = random.fraction() < 0.3;
  const faultProbability = pick([0.01, 0.03, 0.1, 0.25]);
  const maxLatencyMs = pick([1, 1, 20, 500]);
  const maxLagMs = pick([0, 5, 50, 2_000]);
  /** The number of faults is limited, because the operator can converge only after the faults stop. */
  let remainingFaults = pick([2, 5, 20, 60]);
  const shouldInjectFault = (): boolean =>
    remainingFaults > 0 && random.fraction() < faultProbability && remainingFaults-- > 0;
  const { userActions: availableActions = [] } = workload;
  const userActions = Array.from({ length: availableActions.length === 0 ? 0 : pick([0, 2, 4, 8]) }, () => ({
    atMs: Math.floor(random.fraction() * pick([50, 1_000, 80_000])),
    action: pick(availableActions),
  }));
  return {
    seed,
    workload,
    hasStandby,
    userActions,
    faultProfile: {
      request: (request) => {
        if (!shouldInjectFault()) return undefined;
        return pick([...requestFaultsFor(request), ...(hasStandby ? processPauseFaults : [])]);
      },
      event: () => (shouldInjectFault() ? pick(watchEventFaults) : undefined),
      latencyMs: () => 1 + Math.floor(random.fraction() * maxLatencyMs),
      lagMs: () => Math.floor(random.fraction() * maxLagMs),
    },
  };
}

/**
 * Runs the simulation with the scenario, faults and user actions of a schedule. `injection` optionally adds a
 * deliberate bug to the operator.
 */
export function runFaultSchedule(
  { seed, workload, faultProfile, hasStandby, userActions }: RandomFaultSchedule,
  injection: BugInjection = {},
  onWrite?: SimulationOptions['onWrite'],
): Promise<SimulationReport> {
  const scheduleUserActions: SimulationOptions['scheduleUserActions'] = (ctx, after) => {
    // Schedules the user actions. Their errors are ignored, because the target object may not exist at the scheduled
    // time.
    for (const { atMs, action } of userActions) after(atMs, () => action(ctx).catch(() => undefined));
  };
  return runSimulation(workload, {
    seed,
    faultProfile,
    size: hasStandby ? 2 : 1,
    injection,
    scheduleUserActions,
    onWrite,
  });
}
