import { kinds } from '../../../../src/machines/index.ts';
import { listWorkflows } from '../replay.ts';
import type { WorkflowScenario } from '../scenario.ts';
import { changeScenarios } from './change.ts';
import { haRolloutScenarios } from './ha-rollout.ts';
import { instanceRecoveryScenarios } from './instance-recovery.ts';
import { membershipScenarios } from './membership.ts';
import { rotationScenarios } from './rotation.ts';
import { tlsScenarios } from './tls.ts';
import { upgradeScenarios } from './upgrade.ts';
import { nodeMaintenanceScenarios } from './node-maintenance.ts';
import { rolloutScenarios } from './node-rollout.ts';

/** The scenarios of all workflows. Each workflow of each registered kind needs at least one. */
export const scenarios: readonly WorkflowScenario[] = [
  ...changeScenarios,
  ...haRolloutScenarios,
  ...rotationScenarios,
  ...tlsScenarios,
  ...upgradeScenarios,
  ...membershipScenarios,
  ...nodeMaintenanceScenarios,
  ...rolloutScenarios,
  ...instanceRecoveryScenarios,
];

export const registeredWorkflows = listWorkflows(kinds, scenarios);
