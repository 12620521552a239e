// @module-tag gate
// @module-tag data-safety
import { it } from 'vitest';
import { simulationCampaigns } from './campaigns.ts';
import { assertTrialsPass, describeCampaign } from './suite.ts';
import { randomTrials } from './trials.ts';

describeCampaign('clusters');

it.each([
  // The operator observes a broker that has started but is not ready yet.
  { workload: 'rabbitmq volume lost', seed: 29120024 },
  // The last event of OVN is that a member becomes ready.
  { workload: 'control plane HA from the start', seed: 210155 },
])('removes the list of unconfirmed PVCs after all members are ready: $workload', ({ workload, seed }) => {
  const workloads = simulationCampaigns.clusters.workloads.filter(({ name }) => name === workload);
  return assertTrialsPass(randomTrials('clusters', { seed, runs: 1 }, workloads));
});
