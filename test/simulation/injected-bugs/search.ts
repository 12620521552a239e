import { simulationCampaigns, type CampaignName } from '../campaigns.ts';
import { faultFreeTrial, randomTrials, sampledFaultTrials, type SimulationTrial } from '../trials.ts';
import type { SimulationWorkload } from '../workload.ts';
import type { InjectedBug } from './bug.ts';
import { injectedCloudBugs } from './clouds.ts';
import { injectedClusterBugs } from './clusters.ts';
import { injectedDataSafetyBugs } from './data.ts';
import { injectedEtcdRestoreBugs } from './etcd-restore.ts';
import { injectedServiceBugs } from './services.ts';

/**
 * The deliberate operator bugs, keyed by campaign (a group of simulation scenarios). Each campaign must detect its
 * bugs.
 */
export const injectedBugsByCampaign: ReadonlyMap<CampaignName, readonly InjectedBug[]> = new Map([
  ['services', injectedServiceBugs],
  ['data', injectedDataSafetyBugs],
  ['etcd-restore', injectedEtcdRestoreBugs],
  ['clusters', injectedClusterBugs],
  ['clouds', injectedCloudBugs],
] as const);

/** Returns the simulation runs of the default (`gate`) test tier, limited to the scenarios that can expose the bug. */
export async function gateTrialsForBug(campaign: CampaignName, bug: InjectedBug): Promise<SimulationTrial[]> {
  const { gate } = simulationCampaigns[campaign];
  const workloads = workloadsFor(campaign, bug);
  const trials = [
    ...randomTrials(campaign, { seed: 1, runs: gate.randomRuns }).filter(({ workload }) =>
      workloads.includes(workload),
    ),
    ...workloads.map((workload) => faultFreeTrial(campaign, workload)),
  ];
  for (const workload of workloads) trials.push(...(await sampledFaultTrials(campaign, workload, gate, 1)));
  return trials;
}

/** Returns 300 random simulation runs with fixed seeds, limited to the scenarios that can expose the bug. */
export function targetedTrialsForBug(campaign: CampaignName, bug: InjectedBug): SimulationTrial[] {
  return randomTrials(campaign, { seed: 1, runs: 300 }, workloadsFor(campaign, bug));
}

/** Returns the first trial that fails with the bug injected, or undefined if all of them pass. */
export async function findDetectingTrial(
  trials: readonly SimulationTrial[],
  { injection }: InjectedBug,
): Promise<SimulationTrial | undefined> {
  for (const trial of trials) if ((await trial.run(injection)).length > 0) return trial;
  return undefined;
}

function workloadsFor(campaign: CampaignName, bug: InjectedBug): SimulationWorkload[] {
  return simulationCampaigns[campaign].workloads.filter(({ name }) => bug.workloadPattern?.test(name) ?? true);
}
