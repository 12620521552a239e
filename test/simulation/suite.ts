import { describe, it } from 'vitest';
import { byTier, everyNthInGate, firstSeed } from '../support/tier.ts';
import {
  simulationCampaigns,
  type CampaignName,
  type CampaignSampleSize,
  type SimulationCampaign,
} from './campaigns.ts';
import {
  runAndDescribeFailure,
  faultFreeTrial,
  randomTrials,
  sampledFaultTrials,
  type SimulationTrial,
} from './trials.ts';

/** Runs all trials. Throws an error that lists the failed ones with their replay commands. */
export async function assertTrialsPass(trials: readonly SimulationTrial[]): Promise<void> {
  if (trials.length === 0) throw new Error('the sample is empty');
  const failures: string[] = [];
  for (const trial of trials) {
    const failure = await runAndDescribeFailure(trial);
    if (failure !== undefined) failures.push(failure);
  }
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

/**
 * Declares the Vitest tests for a campaign (a group of simulation scenarios). The test tier determines the
 * number of runs.
 */
export function describeCampaign(name: CampaignName): void {
  const { workloads, faultFreeGateStride = 1 }: SimulationCampaign = simulationCampaigns[name];
  const size = byTier<CampaignSampleSize>(simulationCampaigns[name]);

  describe(`${name} › passes without faults`, () => {
    for (const workload of everyNthInGate(faultFreeGateStride, workloads))
      it(workload.name, () => assertTrialsPass([faultFreeTrial(name, workload)]));
  });

  if (size.randomRuns > 0)
    describe(`${name} › recovers from random faults`, () => {
      for (const trial of randomTrials(name, { seed: firstSeed, runs: size.randomRuns }))
        it(trial.title, () => assertTrialsPass([trial]));
    });

  if (size.faultStride === undefined && size.pauseStride === undefined) return;
  describe(`${name} › recovers from single faults`, () => {
    for (const workload of workloads)
      it(workload.name, async () => assertTrialsPass(await sampledFaultTrials(name, workload, size, firstSeed)));
  });
}
