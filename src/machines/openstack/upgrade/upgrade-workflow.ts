/**
 * Builds the `Upgrade` workflow of a kind from a list of stages (ADR 11). The workflow's state decides which workloads
 * may receive a new image, and which Jobs may start.
 */

import { isSameImage } from '../../../kube/difference.ts';
import type { ReconcilePlan } from '../../engine/kind.ts';
import {
  expandInstances,
  type Wait,
  type ManagedResource,
  type ResourceObservation,
  type PendingAction,
  type ActionGate,
} from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { defineWorkflow, type Workflow, type WorkflowGuard, type WorkflowState } from '../../engine/workflow.ts';
import { workloadImage } from '../../resources/workloads/rollout.ts';
import { versionInImageTag } from './releases.ts';
import { getLiveWorkload, isRolledOut, runsNewerImage, runsOtherImage } from './workload-images.ts';
import { withRunOrder } from '../../engine/workflow-gates.ts';
import { observeResource } from '../../engine/gate.ts';
import { definitionError } from '../../engine/definition-error.ts';

type Predicate<Spec> = (scope: RenderContext<Spec>) => boolean;

/** The name of the upgrade workflow. It is the same for all custom resource kinds. */
export const upgradeWorkflowName = 'Upgrade';
/** The state of a control plane's `Change` workflow while an upgrade waits for a backup or an approval. */
export const waitingForBackupState = 'WaitingForBackup';

/** The state in which the operator refuses to deploy the requested release. */
export const releaseRejectedState = 'ReleaseRejected';

/** The name of every rollback state starts with this prefix. */
export const rollbackStatePrefix = 'RollingBack';

/** One state of the `Upgrade` workflow. Its workloads and its Job are not upgraded until this state is reached. */
export interface UpgradeStage<Spec> {
  readonly state: string;
  readonly description: string;
  /** The name of the guard that leads to the next stage. The last stage needs none. */
  readonly completeWhen?: string;
  /** The IDs of the workloads that receive their new image. The stage is complete when they have rolled out. */
  readonly workloads?: readonly string[];
  /** An additional condition for leaving the stage. Once it is true, it must stay true until the upgrade ends. */
  readonly isComplete?: Predicate<Spec>;
  /** The Job that runs in this stage. `isOutdated` returns true while the upgrade still needs the Job to run. */
  readonly job?: { readonly id: string; readonly isOutdated: Predicate<Spec> };
  /** Returns false if the upgrade ends before this stage. The progress count then omits the stage. */
  readonly isNeeded?: Predicate<Spec>;
}

/** Workloads that receive a new image at the same time. */
export interface WorkloadGroup {
  /** The suffix of the group's state names, such as `API` in `UpgradingAPI`. */
  readonly name: string;
  /** The group's name in descriptions and guard names, such as `API Pods`. */
  readonly label: string;
  readonly workloads: readonly string[];
}

/** Returns the stage that upgrades a group of workloads. */
export function upgradeStage({ name, label, workloads }: WorkloadGroup): UpgradeStage<unknown> {
  const description = `The operator upgrades the ${label}.`;
  return { state: `Upgrading${name}`, description, completeWhen: `${label} upgraded`, workloads };
}

/** Returns the stage that rolls back a group of workloads. */
export function rollbackStage({ name, label, workloads }: WorkloadGroup): UpgradeStage<unknown> {
  const description = `The operator rolls back the ${label}.`;
  return { state: rollbackStatePrefix + name, description, completeWhen: `${label} rolled back`, workloads };
}

interface UpgradeOptions<Spec> {
  readonly description: string;
  readonly stages: readonly UpgradeStage<Spec>[];
  /** The stages of a rollback to an older version. If the list is empty, a rollback goes through `stages`. */
  readonly rollbackStages: readonly UpgradeStage<Spec>[];
  /** Returns true during a rollback. Defaults to `isAnyWorkloadNewer`. */
  readonly isRollback?: (scope: RenderContext<Spec>, isAnyWorkloadNewer: boolean) => boolean;
  /** Returns a message if the requested release must not be deployed. */
  readonly findRejection?: (scope: RenderContext<Spec>) => string | undefined;
  /**
   * Returns true if a workload may receive its new image before the workflow reaches its stage. Use it for a broken
   * workload that an earlier stage depends on. Otherwise, that stage and the workload would wait for each other.
   */
  readonly skipsWait?: (id: string, observation: ResourceObservation) => boolean;
}

/**
 * An upgrade stage whose workload IDs are resolved to managed resources. `isDone` returns true if the stage no longer
 * has to wait for the given workload.
 */
interface ResolvedStage<Spec> extends UpgradeStage<Spec> {
  readonly resources: readonly ManagedResource<Spec>[];
  readonly isDone: (scope: RenderContext<Spec>, workload: ManagedResource<Spec>) => boolean;
}

/** The ordered stages of an upgrade and of a rollback. */
type Branches<Spec> = Readonly<Record<'upgrade' | 'rollback', readonly ResolvedStage<Spec>[]>>;

/**
 * Defines the `Upgrade` workflow. A workload or Job that a stage lists is not upgraded until the workflow reaches that
 * stage.
 *
 * @throws Error if a stage lists an ID that is not a workload of `steps`.
 */
export function defineUpgradeWorkflow<Spec, DependencyName extends string>(
  options: UpgradeOptions<Spec>,
  steps: ReconcilePlan<Spec, DependencyName>['steps'],
): Workflow<Spec> {
  const resources = Object.values(steps).flatMap((step) => step.resources);
  const findWorkload = (id: string): ManagedResource<Spec> => {
    const workload = resources.find((resource) => resource.id === id);
    if (workload !== undefined && (workload.desiredImage ?? workload.instances) !== undefined) return workload;
    throw definitionError(`an upgrade stage lists '${id}', which is not the ID of a workload`);
  };
  const resolve = (stages: readonly UpgradeStage<Spec>[], isDone: ResolvedStage<Spec>['isDone']) =>
    stages.map((stage) => ({ ...stage, isDone, resources: (stage.workloads ?? []).map(findWorkload) }));
  return buildWorkflow(options, {
    upgrade: resolve(options.stages, isRolledOut),
    rollback: resolve(options.rollbackStages, (scope, workload) => !runsNewerImage(scope, workload)),
  });
}

/** Expands `declared` into individual workloads. For example, a node agent expands to one DaemonSet per node group. */
function listWorkloads<Spec>(scope: RenderContext<Spec>, declared: readonly ManagedResource<Spec>[]) {
  return expandInstances(declared, scope).filter(({ desiredImage }) => desiredImage !== undefined);
}

function buildWorkflow<Spec>(options: UpgradeOptions<Spec>, branches: Branches<Spec>): Workflow<Spec> {
  const { upgrade, rollback } = branches;
  const { findRejection, isRollback = (_, isAnyWorkloadNewer) => isAnyWorkloadNewer } = options;
  const declared = upgrade.flatMap(({ resources }) => resources);
  const guards: Record<string, WorkflowGuard<Spec>> = {};
  const states: Record<string, WorkflowState<string, string, Spec>> = {};
  const entries: { guard: string; target: string }[] = [];

  const gate: ActionGate<Spec> = {
    name: 'upgrade-order',
    until: (pending) => {
      const state = pending.scope.workflowState(workflow);
      return holdNewImage(pending, state, branches, options) ?? holdJob(pending, state, upgrade);
    },
  };

  const addBranch = (guard: string, test: Predicate<Spec>, stages: readonly ResolvedStage<Spec>[]): void => {
    if (stages[0] === undefined) return;
    guards[guard] = test;
    entries.unshift({ guard, target: stages[0].state });
    stages.forEach((stage, index) => {
      const {
        state,
        description,
        completeWhen = '',
        workloads = [],
        job,
        resources,
        isDone,
        isComplete,
        isNeeded,
      } = stage;
      const next = stages[index + 1];
      if (next !== undefined)
        guards[completeWhen] = (scope) =>
          listWorkloads(scope, resources).every((workload) => isDone(scope, workload)) && isComplete?.(scope) !== false;
      states[state] = {
        description,
        runs: [...workloads, ...(job ? [job.id] : [])],
        ...(stages === rollback && { rollsBack: true, gates: [{ ...gate, delays: 'upgrades of workloads' }] }),
        isSkipped: (scope) => isNeeded?.(scope) === false,
        transitions: next === undefined ? [] : [{ guard: completeWhen, target: next.state }],
      };
    });
  };

  const isRollbackRequested = cachedPerContext((scope: RenderContext<Spec>) => {
    const isAnyWorkloadNewer = listWorkloads(scope, declared).some((workload) => runsNewerImage(scope, workload));
    return rollback.length > 0 && isRollback(scope, isAnyWorkloadNewer);
  });
  const hasOutdatedObjects = (scope: RenderContext<Spec>): boolean =>
    listWorkloads(scope, declared).some((workload) => runsOtherImage(scope, workload)) ||
    upgrade.some(({ job }) => job?.isOutdated(scope) === true);

  // Add the rollback after the upgrade, because `Idle` tests the guards in reverse order and a rollback has priority.
  addBranch('new image requested', (scope) => hasOutdatedObjects(scope) && !isRollbackRequested(scope), upgrade);
  addBranch('older release requested', isRollbackRequested, rollback);
  if (findRejection !== undefined) {
    guards['incompatible release requested'] = (scope) => {
      const message = findRejection(scope);
      return message !== undefined && { satisfied: true, message };
    };
    entries.unshift({ guard: 'incompatible release requested', target: releaseRejectedState });
    states[releaseRejectedState] = {
      description: 'The requested release cannot run on this database. The Pods keep their current release.',
      category: 'fault',
      waitsUntil: 'release corrected',
    };
  }
  const workflow = defineWorkflow<Spec, string, string>({
    name: upgradeWorkflowName,
    description: options.description,
    activity: 'Upgrading',
    guards,
    isRefused: (scope): boolean => scope.workflowState(workflow) === releaseRejectedState,
    targetVersion: (scope) => {
      const [image] = declared.flatMap(({ desiredImage }) => desiredImage?.(scope) ?? []);
      return image && versionInImageTag(image);
    },
    states: { Idle: { description: 'No upgrade or rollback is in progress.', transitions: entries }, ...states },
  });
  return withRunOrder(workflow, gate);
}

/** Returns the stages from the first one through `state`, or an empty array if `state` is not one of `stages`. */
function stagesThrough<Stage extends { readonly state: string }>(stages: readonly Stage[], state: string): Stage[] {
  return stages.slice(0, stages.findIndex((stage) => stage.state === state) + 1);
}

/** If the image of a workload is about to change, postpones the whole update until the workflow reaches its stage. */
function holdNewImage<Spec>(
  { scope, declarationId, managed: workload, observation, action }: PendingAction<Spec>,
  state: string,
  { upgrade, rollback }: Branches<Spec>,
  { skipsWait }: UpgradeOptions<Spec>,
): Wait | undefined {
  const isListed = ({ workloads }: UpgradeStage<Spec>): boolean => workloads?.includes(declarationId) === true;
  if (action.verb !== 'apply' || action.cause !== 'desiredState' || !upgrade.some(isListed)) return undefined;
  const liveImage = workloadImage(getLiveWorkload(scope, workload) ?? action.object);
  if (isSameImage(workloadImage(action.object) ?? '', liveImage) || skipsWait?.(declarationId, observation) === true)
    return undefined;
  // Apply the image at once if no upgrade is in progress or needed, as during the initial deployment.
  if (state === 'Idle' && !runsOtherImage(scope, workload)) return undefined;
  // An interrupted upgrade can leave both older and newer workloads. A rollback changes only the newer ones.
  const reached = [
    ...stagesThrough(upgrade, state),
    ...(runsNewerImage(scope, workload) ? stagesThrough(rollback, state) : []),
  ];
  if (reached.some(isListed)) return undefined;

  const message = describeWait(scope, workload, state);
  const waiting = { health: 'progressing', impact: { completed: false } } as const;
  const current = [...upgrade, ...rollback].find((stage) => stage.state === state);
  const blocker = current && findBlocker(scope, current);
  if (blocker === undefined) return { ...waiting, reason: 'Waiting', message };
  const { reason, involvedObject, stalled = false, severity } = blocker;
  const impact = { ...waiting.impact, ...(severity === 'Failing' && { severity }) };
  return { ...waiting, reason, message: `${message}: ${blocker.message}`, involvedObject, stalled, impact };
}

/** Returns the state of the first workload that the stage is still waiting for, or undefined if there is none. */
function findBlocker<Spec>(
  scope: RenderContext<Spec>,
  { resources, isDone }: ResolvedStage<Spec>,
): ResourceObservation | undefined {
  const blocker = listWorkloads(scope, resources).find((workload) => !isDone(scope, workload));
  return blocker && observeResource(scope, blocker);
}

/**
 * Postpones the creation of a Job until the workflow reaches its stage. A rerun that is not part of an upgrade starts
 * as usual.
 */
function holdJob<Spec>(
  { scope, declarationId, managed, action }: PendingAction<Spec>,
  state: string,
  stages: readonly UpgradeStage<Spec>[],
): Wait | undefined {
  const stage = stages.find(({ job }) => job?.id === declarationId);
  if (stage === undefined || action.verb !== 'create') return undefined;
  const isIdleOrPast = state === 'Idle' || stagesThrough(stages, state).includes(stage);
  if (isIdleOrPast && stage.job?.isOutdated(scope) === false) return undefined;
  // Report the postponed Job as `absent`. Other problems rank higher in the status, so it shows the object that delays
  // the upgrade instead of this Job.
  return { health: 'absent', reason: 'Waiting', message: describeWait(scope, managed, state) };
}

function describeWait<Spec>(scope: RenderContext<Spec>, resource: ManagedResource<Spec>, state: string): string {
  return `${resource.type.kind}/${resource.name(scope)} is waiting for the upgrade to leave the state ${state}`;
}
