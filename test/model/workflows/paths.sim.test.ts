import { describe, expect, it } from 'vitest';
import { isGate, isOnDemand } from '../../support/tier.ts';
import { replayWorkflow, sampleByTier, shapeOf } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

/** These workflows take minutes. In the gate, other simulations cover them. */
const nightlyOnly = ['Neutron Upgrade', 'Nova Upgrade', 'OpenStackControlPlane Change'];
const workflows = sampleByTier(registeredWorkflows, shapeOf).filter(
  ({ title }) => !isGate || !nightlyOnly.includes(title),
);

describe('the operator takes every transition of a workflow, and resumes in every state', () => {
  it.each(workflows)('$title', async (workflow) => {
    expect((await replayWorkflow(workflow, isOnDemand)).problems).toEqual([]);
  });
});
