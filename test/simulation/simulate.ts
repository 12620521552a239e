/**
 * A command-line tool for the simulation. It replays one run, or performs extra runs beyond those of the test tiers.
 * See docs/contributing/simulation.md.
 *
 * Usage: npx node test/simulation/simulate.ts MODE CAMPAIGN [--workload NAME] [--bug NAME] [OPTIONS]
 *
 * Modes:
 *   fault-free    Run each workload once without faults.
 *   random        Run random faults. Options: --seed N, --runs N.
 *   exhaustive    Run single faults. Options: --every N, --seed N, --pair, --fault NAME, --at 'request N'.
 */
import { exitWithHelp, parseScriptArgs } from '../support/script-args.ts';
import { simulationCampaigns, type CampaignName } from './campaigns.ts';
import { injectedBugsByCampaign } from './injected-bugs/search.ts';
import {
  listSingleFaults,
  runAndDescribeFailure,
  faultFreeTrial,
  randomTrials,
  sampleSingleFaults,
  singleFaultTrial,
  type SimulationTrial,
} from './trials.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: {
    workload: { type: 'string' },
    bug: { type: 'string' },
    seed: { type: 'string', default: '1' },
    runs: { type: 'string', default: '100' },
    every: { type: 'string', default: '1' },
    pair: { type: 'boolean', default: false },
    fault: { type: 'string' },
    at: { type: 'string' },
  },
});

function exitWithError(message: string): never {
  console.error(message);
  process.exit(2);
}

function findByName<T extends { readonly name: string }>(all: readonly T[], name: string): T {
  const names = all.map((item) => item.name).join('\n  ');
  return all.find((item) => item.name === name) ?? exitWithError(`Unknown name "${name}". Valid names:\n  ${names}`);
}

const [mode, name = ''] = positionals;
if (!Object.hasOwn(simulationCampaigns, name))
  exitWithHelp(`CAMPAIGN must be one of: ${Object.keys(simulationCampaigns).join(', ')}`);
const campaign = name as CampaignName;
const all = simulationCampaigns[campaign].workloads;
const workloads = values.workload === undefined ? all : [findByName(all, values.workload)];
const bug = values.bug === undefined ? undefined : findByName(injectedBugsByCampaign.get(campaign) ?? [], values.bug);
const seed = Number(values.seed);

async function selectTrials(): Promise<SimulationTrial[]> {
  if (mode === 'fault-free') return workloads.map((workload) => faultFreeTrial(campaign, workload));
  if (mode === 'random') return randomTrials(campaign, { seed, runs: Number(values.runs) }, workloads);
  if (mode !== 'exhaustive') exitWithHelp('MODE must be fault-free, random or exhaustive.');
  const trials: SimulationTrial[] = [];
  for (const workload of workloads) {
    const singleFaults = (await listSingleFaults(workload, values.pair))
      .filter(({ fault }) => values.fault === undefined || fault === values.fault)
      .filter(({ target, number }) => values.at === undefined || `${target} ${number}` === values.at);
    for (const singleFault of sampleSingleFaults(singleFaults, Number(values.every), seed))
      trials.push(singleFaultTrial(campaign, singleFault));
  }
  return trials;
}

const trials = await selectTrials();
if (trials.length === 0) exitWithError('No run matches these options.');
let failed = 0;
for (const trial of trials) {
  const failure = await runAndDescribeFailure(trial, bug);
  if (failure === undefined) continue;
  failed += 1;
  console.log(failure);
}
console.log(`${trials.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
