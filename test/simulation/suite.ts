import { describe, it } from 'vitest';
import { byTier, firstSeed } from '../support/tier.ts';
import { campaigns, type CampaignName, type SampleSize } from './campaigns.ts';
import { failureOf, faultFreeTrial, randomTrials, sampledFaultTrials, type Trial } from './trials.ts';

/** Runs all trials. Throws an error that lists the failed ones with their replay commands. */
export async function assertTrialsPass(trials: readonly Trial[]): Promise<void> {
  if (trials.length === 0) throw new Error('the sample is empty');
  const failures: string[] = [];
  for (const trial of trials) {
    const failure = await failureOf(trial);
    if (failure !== undefined) failures.push(failure);
  }
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

/** Declares the tests of a campaign, at the size of the current tier. */
export function describeCampaign(name: CampaignName): void {
  const { workloads } = campaigns[name];
  const size = byTier<SampleSize>(campaigns[name]);

  describe(`${name} › passes without faults`, () => {
    for (const workload of workloads) it(workload.name, () => assertTrialsPass([faultFreeTrial(name, workload)]));
  });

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
