import { inspect } from 'node:util';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { isGate } from '../support/tier.ts';
import { simulationCampaigns, type CampaignName, type CampaignSampleSize } from './campaigns.ts';
import type { RequestFaultName, WatchEventFaultName } from '../../src/tools/sandbox/faults/connection-faults.ts';
import { processPauseFaults } from './faults.ts';
import { enumerateSingleFaults, singleFaultProfile, type SingleFault } from './single-faults.ts';
import type { BugInjection } from './operator-replicas.ts';
import type { InjectedBug } from './injected-bugs/bug.ts';
import { monitorDiffIds } from './may-differ.ts';
import { findRunDifferences } from './oracle.ts';
import { runFaultSchedule, generateFaultSchedule } from './random.ts';
import { runSimulation, type SimulationReport } from './simulation.ts';
import type { SimulationWorkload } from './workload.ts';

/** One reproducible run of the simulation. */
export interface SimulationTrial {
  readonly title: string;
  readonly workload: SimulationWorkload;
  /** The shell command that repeats this run. */
  readonly replay: string;
  /**
   * Runs the simulation. Resolves to the violated invariants and the unexpected differences from the fault-free run. An
   * empty list means that the run passed.
   */
  run(injection?: BugInjection): Promise<readonly string[]>;
}

/**
 * The seed for fault-free runs and single-fault runs. With the same seed, both runs are identical until the fault
 * occurs.
 */
const fixedSeed = 1;

export function faultFreeTrial(campaign: CampaignName, workload: SimulationWorkload): SimulationTrial {
  return {
    title: workload.name,
    workload,
    replay: commandLine('fault-free', campaign, '--workload', workload.name),
    run: async (injection) => {
      const report =
        injection === undefined
          ? baselineOf(workload)
          : runSimulation(workload, { seed: fixedSeed, faultProfile: undefined, injection });
      return (await report).violations;
    },
  };
}

/**
 * Returns one random simulation run for each of `runs` consecutive seeds. Each seed selects one of the scenarios in
 * `workloads`.
 */
export function randomTrials(
  campaign: CampaignName,
  { seed: firstSeed, runs }: { readonly seed: number; readonly runs: number },
  workloads: readonly SimulationWorkload[] = simulationCampaigns[campaign].workloads,
): SimulationTrial[] {
  return Array.from({ length: runs }, (_, index) => {
    const seed = firstSeed + index;
    const { workload } = generateFaultSchedule(seed, workloads);
    return {
      title: `seed ${seed}, ${workload.name}`,
      workload,
      // The replay command selects the scenario by name and reproduces the same run. Scenario selection always consumes
      // one random number, even from a list of one.
      replay: commandLine('random', campaign, '--workload', workload.name, '--seed', seed, '--runs', 1),
      run: async (injection) => {
        // Generates the fault schedule again for each run, because running a schedule advances its random number
        // generator.
        const report = await runFaultSchedule(generateFaultSchedule(seed, workloads), injection);
        return violationsOf(workload, report, workload.mayDiffer?.inRandomRuns);
      },
    };
  });
}

/**
 * Returns every single fault that a run of the scenario can inject. If `hasStandby` is true, returns every possible
 * pause of the leader instead.
 */
export async function listSingleFaults(workload: SimulationWorkload, hasStandby: boolean): Promise<SingleFault[]> {
  return enumerateSingleFaults(workload, await baselineOf(workload, hasStandby), hasStandby);
}

/**
 * Returns a sample of one in `stride` faults, with the sample size rounded up. The seed determines the offset of the
 * first one.
 */
export function sampleSingleFaults(singleFaults: readonly SingleFault[], stride: number, seed: number): SingleFault[] {
  const offset = Math.floor(seededRandom(seed + singleFaults.length).fraction() * singleFaults.length);
  return singleFaults.filter((_, index) => ((index + offset) % singleFaults.length) % stride === 0);
}

export function singleFaultTrial(campaign: CampaignName, singleFault: SingleFault): SimulationTrial {
  const { workload, hasStandby, target, number, fault } = singleFault;
  const selection = ['--workload', workload.name, '--fault', fault, '--at', `${target} ${number}`];
  return {
    title: `${workload.name}, ${fault} at ${target} ${number}`,
    workload,
    replay: commandLine('exhaustive', campaign, ...selection, ...(hasStandby ? ['--pair'] : [])),
    run: async (injection = {}) => {
      const options = {
        seed: fixedSeed,
        faultProfile: singleFaultProfile(singleFault),
        size: hasStandby ? 2 : 1,
        injection,
      };
      return violationsOf(workload, await runSimulation(workload, options));
    },
  };
}

/** Returns a sample of simulation runs for a scenario. Each run injects one fault or pauses the leader once. */
export async function sampledFaultTrials(
  campaign: CampaignName,
  workload: SimulationWorkload,
  { faultStride, pauseStride }: CampaignSampleSize,
  seed: number,
): Promise<SimulationTrial[]> {
  const sample = async (stride: number | undefined, hasStandby: boolean): Promise<SingleFault[]> =>
    stride === undefined ? [] : sampleSingleFaults(await listSingleFaults(workload, hasStandby), stride, seed);
  const singleFaults = [...(await sample(faultStride, false)), ...(await sample(pauseStride, true))];
  return singleFaults.map((singleFault) => singleFaultTrial(campaign, singleFault));
}

/**
 * Runs a trial. If it fails, resolves to a text with the violations and the replay command. If it passes, resolves to
 * undefined.
 */
export async function runAndDescribeFailure(trial: SimulationTrial, bug?: InjectedBug): Promise<string | undefined> {
  const violations = await trial.run(bug?.injection).catch((error: unknown) => [inspect(error)]);
  if (violations.length === 0) return undefined;
  const replay = bug === undefined ? trial.replay : `${trial.replay} --bug ${quote(bug.name)}`;
  return [`${trial.title}:`, ...violations, `Replay: ${replay}`].join('\n  ');
}

/**
 * The faults that can delay a write. The API server may execute the write after the operator has stopped waiting for
 * it.
 */
const lateWriteFaults = new Set<RequestFaultName | WatchEventFaultName>([
  'api-reset-late',
  'api-timeout-late',
  ...processPauseFaults,
]);

const baselines = {
  single: new Map<SimulationWorkload, Promise<SimulationReport>>(),
  withStandby: new Map<SimulationWorkload, Promise<SimulationReport>>(),
};

/**
 * Returns the cached fault-free run of a test scenario. The run uses two operator processes if `hasStandby` is true,
 * and one by default.
 */
function baselineOf(workload: SimulationWorkload, hasStandby = false): Promise<SimulationReport> {
  const cache = hasStandby ? baselines.withStandby : baselines.single;
  const report =
    cache.get(workload) ??
    runSimulation(workload, { seed: fixedSeed, faultProfile: undefined, size: hasStandby ? 2 : 1 });
  cache.set(workload, report);
  return report;
}

async function violationsOf(
  workload: SimulationWorkload,
  report: SimulationReport,
  extra: readonly string[] = [],
): Promise<string[]> {
  const { always = [], afterLateWrite = [] } = workload.mayDiffer ?? {};
  const hasLateWrite = report.faults.some(({ fault }) => lateWriteFaults.has(fault));
  const allowed = [...always, ...extra, ...(isGate ? [] : monitorDiffIds), ...(hasLateWrite ? afterLateWrite : [])];
  const isAllowed = (id: string): boolean => allowed.some((entry) => id === entry || id.startsWith(`${entry}.`));
  const unexpected = findRunDifferences(await baselineOf(workload), report).filter(({ id }) => !isAllowed(id));
  return [
    ...report.violations,
    ...unexpected.map(
      ({ id, expected, actual }) => `${id}: ${formatValue(actual)}, but ${formatValue(expected)} without faults`,
    ),
  ];
}

function formatValue(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, maxStringLength: 2000 });
}

function commandLine(...args: readonly (string | number)[]): string {
  // The tier determines whether the monitor runs.
  return `${isGate ? '' : 'TEST_TIER=nightly '}npx node test/simulation/simulate.ts ${args.map(String).map(quote).join(' ')}`;
}

function quote(arg: string): string {
  return /^[\w-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`;
}
