import { describe, expect, it } from 'vitest';
import { isNightly } from '../../support/tier.ts';
import { replayWorkflow, sampleByTier, shapeOf } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

describe('the operator takes every transition of a workflow, and resumes in every state', () => {
  it.each(sampleByTier(registeredWorkflows, shapeOf))('$title', async (workflow) => {
    expect((await replayWorkflow(workflow, isNightly)).problems).toEqual([]);
  });
});
