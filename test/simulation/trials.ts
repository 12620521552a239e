import { inspect } from 'node:util';
import { seeded } from '../../src/sandbox/test-world.ts';
import { campaigns, type CampaignName, type SampleSize } from './campaigns.ts';
import { strikesOn, weatherOf, type Strike } from './exhaustive.ts';
import type { Defect } from './fleet.ts';
import type { Bug } from './injected-bugs/bug.ts';
import { differences } from './oracle.ts';
import { runSchedule, scheduleOf } from './random.ts';
import { simulate, type Report } from './simulation.ts';
import type { Workload } from './workload.ts';

/** One reproducible run of the simulation. */
export interface Trial {
  readonly title: string;
  readonly workload: Workload;
  /** The shell command that repeats this run. */
  readonly replay: string;
  /** Resolves to the violated invariants and the unexpected differences from the fault-free run. Empty means passed. */
  run(defect?: Defect): Promise<readonly string[]>;
}

/** Runs with at most one fault share a seed, so that they are identical up to the fault. */
const fixedSeed = 1;

export function faultFreeTrial(campaign: CampaignName, workload: Workload): Trial {
  return {
    title: workload.name,
    workload,
    replay: commandLine('fault-free', campaign, '--workload', workload.name),
    run: async (defect) => {
      const report =
        defect === undefined
          ? baselineOf(workload)
          : simulate(workload, { seed: fixedSeed, weather: undefined, defect });
      return (await report).breaches;
    },
  };
}

/** Returns one trial for each of `runs` consecutive seeds. Each seed selects one of `workloads`. */
export function randomTrials(
  campaign: CampaignName,
  { seed: firstSeed, runs }: { readonly seed: number; readonly runs: number },
  workloads: readonly Workload[] = campaigns[campaign].workloads,
): Trial[] {
  return Array.from({ length: runs }, (_, index) => {
    const seed = firstSeed + index;
    const { workload } = scheduleOf(seed, workloads);
    return {
      title: `seed ${seed}, ${workload.name}`,
      workload,
      // The selection consumes one random number for any list, so naming the workload does not change the run.
      replay: commandLine('random', campaign, '--workload', workload.name, '--seed', seed, '--runs', 1),
      run: async (defect) => {
        // A schedule holds the state of its random source, so every run needs a new one.
        const report = await runSchedule(scheduleOf(seed, workloads), defect);
        return violationsOf(workload, report, workload.mayDiffer?.inRandomRuns);
      },
    };
  });
}

/** Returns every single fault of a workload. With `pair`, returns every pause of the leader instead. */
export async function allStrikes(workload: Workload, pair: boolean): Promise<Strike[]> {
  return strikesOn(workload, await baselineOf(workload, pair), pair);
}

/** Returns one in `stride` of the strikes, rounded up. The seed determines the offset. */
export function sampleStrikes(strikes: readonly Strike[], stride: number, seed: number): Strike[] {
  const offset = Math.floor(seeded(seed + strikes.length).fraction() * strikes.length);
  return strikes.filter((_, index) => ((index + offset) % strikes.length) % stride === 0);
}

export function singleFaultTrial(campaign: CampaignName, strike: Strike): Trial {
  const { workload, pair, place, number, fault } = strike;
  const selection = ['--workload', workload.name, '--fault', fault, '--at', `${place} ${number}`];
  return {
    title: `${workload.name}, ${fault} at ${place} ${number}`,
    workload,
    replay: commandLine('exhaustive', campaign, ...selection, ...(pair ? ['--pair'] : [])),
    run: async (defect = {}) => {
      const options = { seed: fixedSeed, weather: weatherOf(strike), size: pair ? 2 : 1, defect };
      return violationsOf(workload, await simulate(workload, options));
    },
  };
}

/** Returns the single faults and leader pauses of a workload that a tier runs. */
export async function sampledFaultTrials(
  campaign: CampaignName,
  workload: Workload,
  { faultStride, pauseStride }: SampleSize,
  seed: number,
): Promise<Trial[]> {
  const sample = async (stride: number | undefined, pair: boolean): Promise<Strike[]> =>
    stride === undefined ? [] : sampleStrikes(await allStrikes(workload, pair), stride, seed);
  const strikes = [...(await sample(faultStride, false)), ...(await sample(pauseStride, true))];
  return strikes.map((strike) => singleFaultTrial(campaign, strike));
}

/** Runs a trial. Resolves to its violations and its replay command as text, or to undefined if it passes. */
export async function failureOf(trial: Trial, bug?: Bug): Promise<string | undefined> {
  const violations = await trial.run(bug?.defect).catch((error: unknown) => [inspect(error)]);
  if (violations.length === 0) return undefined;
  const replay = bug === undefined ? trial.replay : `${trial.replay} --bug ${quote(bug.name)}`;
  return [`${trial.title}:`, ...violations, `Replay: ${replay}`].join('\n  ');
}

const baselines = { single: new Map<Workload, Promise<Report>>(), pair: new Map<Workload, Promise<Report>>() };

/** Returns the cached fault-free run of a workload, with one process or with two. */
function baselineOf(workload: Workload, pair = false): Promise<Report> {
  const cache = pair ? baselines.pair : baselines.single;
  const report = cache.get(workload) ?? simulate(workload, { seed: fixedSeed, weather: undefined, size: pair ? 2 : 1 });
  cache.set(workload, report);
  return report;
}

async function violationsOf(workload: Workload, report: Report, extra: readonly string[] = []): Promise<string[]> {
  const { always = [], afterLateWrite = [] } = workload.mayDiffer ?? {};
  const hasLateWrite = report.faults.some((fault) => /^(late|very late|pause)/.test(fault));
  const allowed = [...always, ...extra, ...(hasLateWrite ? afterLateWrite : [])];
  const isAllowed = (id: string): boolean =>
    allowed.some((entry) => id === entry || id.startsWith(`${entry}.`)) ||
    // A late create can arrive after the deletion has finished, when the name of the db-drop Job is free again. The
    // garbage collector deletes that Job, and dropping a database twice is harmless.
    (hasLateWrite && /^(created|deleted) .*-db-drop$/.test(id));
  const unexpected = differences(await baselineOf(workload), report).filter(({ id }) => !isAllowed(id));
  return [
    ...report.breaches,
    ...unexpected.map(({ id, expected, actual }) => `${id}: ${show(actual)}, but ${show(expected)} without faults`),
  ];
}

function show(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, maxStringLength: 2000 });
}

function commandLine(...args: readonly (string | number)[]): string {
  return `npx node test/simulation/simulate.ts ${args.map(String).map(quote).join(' ')}`;
}

function quote(arg: string): string {
  return /^[\w-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`;
}
