import { it } from 'vitest';
import { clouds } from './clouds.ts';
import { assertTrialsPass, describeCampaign } from './suite.ts';
import { allStrikes, singleFaultTrial } from './trials.ts';

describeCampaign('clouds');

it('brings up a control plane when the operator crashes in the middle', async () => {
  const workload = clouds.find(({ name }) => name === 'control plane bring-up')!;
  const crashes = (await allStrikes(workload, false)).filter(({ fault }) => fault === 'crash after');
  await assertTrialsPass([singleFaultTrial('clouds', crashes[Math.floor(crashes.length / 2)]!)]);
});
