import { describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { checkSurvivors, findSurvivingMutants, generateWorkflowMutants } from './mutants.ts';
import { replayWorkflow } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

describe('removing a transition or its guard changes what the operator writes', () => {
  it.each(everyNthInNightly(10, registeredWorkflows))('$title', async (subject) => {
    const report = await replayWorkflow(subject, false);
    const survivors = await findSurvivingMutants(subject, report, generateWorkflowMutants(subject.workflow));
    expect(checkSurvivors(subject, survivors)).toEqual([]);
  });
});
