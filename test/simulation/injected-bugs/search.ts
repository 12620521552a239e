import { campaigns, type CampaignName } from '../campaigns.ts';
import { faultFreeTrial, randomTrials, sampledFaultTrials, type Trial } from '../trials.ts';
import type { Workload } from '../workload.ts';
import type { Bug } from './bug.ts';
import { cloudBugs } from './clouds.ts';
import { clusterBugs } from './clusters.ts';
import { dataBugs } from './data.ts';
import { etcdRestoreBugs } from './etcd-restore.ts';
import { serviceBugs } from './services.ts';

/** The injected bugs, by the campaign that must detect them. */
export const injectedBugs: ReadonlyMap<CampaignName, readonly Bug[]> = new Map([
  ['services', serviceBugs],
  ['data', dataBugs],
  ['etcd-restore', etcdRestoreBugs],
  ['clusters', clusterBugs],
  ['clouds', cloudBugs],
] as const);

/** Returns the trials of the gate's sample whose workloads are relevant to the bug. */
export async function gateTrials(campaign: CampaignName, bug: Bug): Promise<Trial[]> {
  const { gate } = campaigns[campaign];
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

/** Returns random trials with fixed seeds, on only the workloads that are relevant to the bug. */
export function targetedTrials(campaign: CampaignName, bug: Bug): Trial[] {
  return randomTrials(campaign, { seed: 1, runs: 300 }, workloadsFor(campaign, bug));
}

/** Returns the first trial that fails with the bug injected, or undefined if all of them pass. */
export async function firstDetection(trials: readonly Trial[], { defect }: Bug): Promise<Trial | undefined> {
  for (const trial of trials) if ((await trial.run(defect)).length > 0) return trial;
  return undefined;
}

function workloadsFor(campaign: CampaignName, bug: Bug): Workload[] {
  return campaigns[campaign].workloads.filter(({ name }) => bug.in?.test(name) ?? true);
}
