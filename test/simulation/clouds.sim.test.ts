import { it } from 'vitest';
import { cloudWorkloads } from './control-plane-workloads.ts';
import { assertTrialsPass, describeCampaign } from './suite.ts';
import { listSingleFaults, singleFaultTrial } from './trials.ts';

describeCampaign('clouds');

it('brings up a control plane when the operator crashes in the middle', async () => {
  const workload = cloudWorkloads.find(({ name }) => name === 'control plane bring-up')!;
  const crashes = (await listSingleFaults(workload, false)).filter(({ fault }) => fault === 'operator-crash-after');
  await assertTrialsPass([singleFaultTrial('clouds', crashes[Math.floor(crashes.length / 2)]!)]);
});
