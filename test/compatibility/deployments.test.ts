/** Deploys the samples of version 0.3.0 on the simulated cluster. */
import { it, onTestFinished } from 'vitest';
import { ScenarioContext } from '../scenarios/harness.ts';
import { expectProductionSampleToDeploy } from '../scenarios/production-sample.ts';
import { expectSamplesToDeploy, listSampleGroups } from '../scenarios/samples.ts';
import { createSandboxHarness } from '../scenarios/sandbox-harness.ts';
import { useBaselineTree } from './baseline.ts';

const tree = useBaselineTree();

it.each(listSampleGroups(tree))('brings $name to Ready', async ({ files }) => {
  const harness = await createSandboxHarness();
  onTestFinished(() => harness.end());
  await expectSamplesToDeploy(new ScenarioContext(harness, await harness.createNamespace()), files);
});

it('brings the production sample to Ready', () => expectProductionSampleToDeploy(tree));
