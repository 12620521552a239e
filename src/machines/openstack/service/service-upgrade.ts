/**
 * The `Upgrade` workflow of an OpenStack service. It migrates the database schema, replaces the Pods, and then runs any
 * migrations that require the new Pods.
 */

import type { ReconcilePlan } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import type { DatabaseSpec } from '../database/database.ts';
import {
  contractJobId,
  dbSyncJobId,
  isContractMigrationPending,
  isLaterMigrationActive,
  isSchemaKept,
  isSchemaMigrated,
  isSchemaOutdated,
  type SchemaMigrationOptions,
} from '../database/db-sync.ts';
import { checkReleaseCompatibility } from '../upgrade/release-check.ts';
import { desiredRelease, hasContractMigration, type ImageSpec } from '../upgrade/releases.ts';
import {
  releaseRejectedState,
  rollbackStage,
  rollbackStatePrefix,
  upgradeStage,
  upgradeWorkflowName,
  defineUpgradeWorkflow,
  type UpgradeStage,
  type WorkloadGroup,
} from '../upgrade/upgrade-workflow.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/** The first state of a service's upgrade. No Pod of the service has changed yet. */
export const migratingSchemaState = 'MigratingSchema';

/** Describes what follows the schema migration in the upgrade of a service. */
export interface ServiceUpgradeOptions<Spec> {
  /** The service's workloads, in the order of both an upgrade and a rollback. */
  readonly groups: readonly WorkloadGroup[];
  /** The stages after all workloads are upgraded. */
  readonly finalStages?: readonly UpgradeStage<Spec>[];
}

/** Defines the `Upgrade` workflow of a service, in which the workloads and Jobs of `steps` wait for their stage. */
export function defineServiceUpgrade<Spec extends ImageSpec & DatabaseSpec>(
  migration: SchemaMigrationOptions<Spec>,
  { groups, finalStages = [] }: ServiceUpgradeOptions<Spec>,
  steps: ReconcilePlan<Spec>['steps'],
) {
  const schemaStage: UpgradeStage<Spec> = {
    state: migratingSchemaState,
    description:
      'The db-sync Job runs the upgrade check, and then migrates the schema while the old Pods keep serving.',
    completeWhen: 'upgrade check and db-sync passed',
    isComplete: (scope) => isSchemaMigrated(scope, migration),
    job: { id: dbSyncJobId, isOutdated: (scope) => isSchemaOutdated(scope, migration) },
  };
  const cancelStage = {
    state: rollbackStatePrefix,
    description: 'The operator cancels the db-sync Job, or waits for it if it has started. No Pod has changed.',
  };
  // A service that sets `rollbackGuardImages`, such as Nova, cannot roll back once one of those Deployments has the new
  // image. Its rollback therefore has no Pods to revert, and only cancels the db-sync Job.
  const rollbackStages = migration.rollbackGuardImages === undefined ? groups.map(rollbackStage) : [cancelStage];
  return defineUpgradeWorkflow<Spec, string>(
    {
      description: 'Migrates the database schema, and then replaces the Pods. A rollback keeps the newer schema.',
      stages: [schemaStage, ...groups.map(upgradeStage), ...finalStages],
      rollbackStages: migration.rollback === 'unsupported' ? [] : rollbackStages,
      isRollback: (scope, isAnyWorkloadNewer) =>
        (isAnyWorkloadNewer || isLaterMigrationActive(scope)) && isSchemaKept(scope, migration),
      findRejection: (scope) => findRejection(scope, migration)?.blocked.message,
    },
    steps,
  );
}

function findRejection<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  migration: SchemaMigrationOptions<Spec>,
): BlockedResult | undefined {
  if (isSchemaKept(scope, migration)) return undefined;
  return checkReleaseCompatibility(scope, migration.image(scope)) ?? migration.upgradeBlocker?.(scope);
}

/**
 * Blocks the db-sync Job while the `Upgrade` workflow is in the `ReleaseRejected` state. Returns the reason for the
 * rejection, or undefined in any other state.
 */
export function blockIfRejected<Spec extends ImageSpec & DatabaseSpec>(
  scope: RenderContext<Spec>,
  migration: SchemaMigrationOptions<Spec>,
): BlockedResult | undefined {
  const state = scope.workflowState<string>({ name: upgradeWorkflowName, states: {} });
  return state === releaseRejectedState ? findRejection(scope, migration) : undefined;
}

/** Returns the stages that run the `-db-contract` Job after the last old Pod of `workloads` has terminated. */
export function contractStages<Spec extends ImageSpec>(workloads: readonly string[]): UpgradeStage<Spec>[] {
  const isNeeded = (scope: RenderContext<Spec>): boolean => hasContractMigration(scope.kind, desiredRelease(scope));
  return [
    {
      state: 'DrainingOldPods',
      description: 'The release drops tables or columns, so the operator waits until the old Pods have terminated.',
      completeWhen: 'old Pods terminated',
      // Check the Pods, because a Deployment reports a complete rollout while old Pods are still finishing requests.
      isComplete: (scope) =>
        isNeeded(scope) && workloads.flatMap((id) => listComponentPods(scope, id)).find(isPodTerminating) === undefined,
      isNeeded,
    },
    {
      state: 'ContractingSchema',
      description: 'The db-contract Job drops the obsolete tables and columns. A rollback is no longer possible.',
      job: { id: contractJobId, isOutdated: isContractMigrationPending },
      isNeeded,
    },
  ];
}
