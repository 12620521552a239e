import { describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { findSurvivingMutants, generateHoldMutants } from './mutants.ts';
import { replayWorkflow } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

/** One kind for each function that defines a workflow with holds. */
const titles = ['Keystone Upgrade', 'Placement CredentialRotation', 'Keystone PasswordRotation'];
const subjects = registeredWorkflows.filter(({ title }) => titles.includes(title));

describe('removing a hold changes what the operator writes', () => {
  it.each(everyNthInNightly(3, subjects))('$title', async (subject) => {
    const mutants = generateHoldMutants(subject.workflow);
    expect(mutants).not.toEqual([]);
    expect(await findSurvivingMutants(subject, await replayWorkflow(subject, false), mutants)).toEqual([]);
  });
});
