import { kinds } from '../../../../src/machines/index.ts';
import { listWorkflows } from '../replay.ts';
import type { WorkflowScenario } from '../scenario.ts';
import { haRolloutScenarios } from './ha-rollout.ts';
import { rotationScenarios } from './rotation.ts';
import { tlsScenarios } from './tls.ts';
import { upgradeScenarios } from './upgrade.ts';
import { membershipScenarios } from './membership.ts';

/** The scenarios of all workflows. Each workflow of each registered kind needs at least one. */
export const scenarios: readonly WorkflowScenario[] = [
  // Keep one entry on each line.
  ...haRolloutScenarios,
  ...rotationScenarios,
  ...tlsScenarios,
  ...upgradeScenarios,
  ...membershipScenarios,
];

export const registeredWorkflows = listWorkflows(kinds, scenarios).filter((each) => each.scenarios.length > 0);
