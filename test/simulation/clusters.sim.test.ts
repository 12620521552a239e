// @module-tag data-safety
import { it } from 'vitest';
import { simulationCampaigns } from './campaigns.ts';
import { assertTrialsPass, describeCampaign } from './suite.ts';
import { randomTrials } from './trials.ts';

describeCampaign('clusters');

// With this seed, the operator observes a broker that has started but is not ready yet.
it('removes the list of unconfirmed PVCs from the checkpoint after all members are ready', () => {
  const workloads = simulationCampaigns.clusters.workloads.filter(({ name }) => name === 'rabbitmq volume lost');
  return assertTrialsPass(randomTrials('clusters', { seed: 29120024, runs: 1 }, workloads));
});
