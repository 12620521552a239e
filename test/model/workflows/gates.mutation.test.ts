import { describe, expect, it } from 'vitest';
import { rollbackStatePrefix } from '../../../src/machines/openstack/upgrade/upgrade-workflow.ts';
import { everyNthInNightly } from '../../support/tier.ts';
import { findSurvivingMutants, generateGateMutants } from './mutants.ts';
import { replayWorkflow } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

/** One kind for each function that defines a workflow with gates. */
const titles = ['Keystone Upgrade', 'Placement CredentialRotation', 'Keystone PasswordRotation'];
const subjects = registeredWorkflows.filter(({ title }) => titles.includes(title));

describe('removing a gate changes what the operator writes', () => {
  it.each(everyNthInNightly(3, subjects))('$title', async (subject) => {
    // The gate of a rollback state needs two workloads with different releases. `upgrade-workflow.test.ts` tests it.
    const mutants = generateGateMutants(subject.workflow).filter(({ from }) => !from.startsWith(rollbackStatePrefix));
    expect(mutants).not.toEqual([]);
    expect(await findSurvivingMutants(subject, await replayWorkflow(subject, false), mutants)).toEqual([]);
  });
});
