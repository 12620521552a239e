import type { KubeObject } from '../../../kube/object.ts';
import type { OperatorDefinition } from '../operator-definition.ts';
import type { ResourceObservation } from '../managed-resource.ts';
import { isFault } from '../status/faults.ts';
import type { WorkflowStatus } from '../status/workflow-status.ts';
import type { Runbook } from '../status/runbook-entry.ts';
import { isPauseRequest } from '../annotations.ts';

export const stepProgressValues = ['todo', 'working', 'done', 'failed', 'lost', 'blocked'] as const;
/** The progress of a step. Guards use this value to decide whether the step is complete. */
export type StepProgress = (typeof stepProgressValues)[number];

/** The combined status of a step's Kubernetes objects. It also names the object that determines the status. */
export interface StepStatus {
  readonly progress: StepProgress;
  /** False if the step is not done, or if it is done but one of its resources is currently unhealthy. */
  readonly healthy: boolean;
  readonly reason: string;
  readonly message: string;
  readonly involvedObject?: { readonly kind: string; readonly name: string };
  readonly stalled?: boolean;
  /**
   * True if the problem should be reported as a warning. It is copied from the observed object that determines the
   * step's status.
   */
  readonly warning?: boolean;
  readonly since?: number;
  /**
   * True if the step is unhealthy only because of an intended change, such as a rollout. An unhealthy step without this
   * flag counts as a fault.
   */
  readonly isPlanned?: boolean;
  /** True if the step is done, and unhealthy only because of tolerated faults. See `ResourceObservation.isTolerated`. */
  readonly isTolerated?: boolean;
  readonly podsLost?: boolean;
  readonly isBeingAdded?: boolean;
  /**
   * True if the step is incomplete, but `reason` and `message` describe a different problem: the fault of an object
   * that had already completed.
   */
  readonly reportsCompletedObject?: boolean;
  /** True if the step is blocked because its namespace is being deleted. */
  readonly namespaceTerminating?: boolean;
}

export const lifecyclePhases = ['live', 'paused', 'deleting'] as const;
/** Whether a custom resource is being reconciled, is paused or is being deleted. */
export type LifecyclePhase = (typeof lifecyclePhases)[number];

/** Returns the lifecycle phase of a custom resource. */
export function lifecycleOf({ annotations }: OperatorDefinition, { metadata }: KubeObject): LifecyclePhase {
  if (metadata.deletionTimestamp !== undefined) return 'deleting';
  return isPauseRequest(metadata.annotations?.[annotations.paused]) ? 'paused' : 'live';
}

/** The steps of a deletion, in order. Each name describes what is true when the step is done. */
export const deletionSteps = ['Unreferenced', 'Stopped', 'CleanedUp', 'Removed'] as const;
export type DeletionStep = (typeof deletionSteps)[number];

/**
 * The observed cluster state that drives a state machine's transitions. It is computed once per evaluation of the
 * machine.
 */
export interface MachineInput {
  readonly lifecycle: LifecyclePhase;
  readonly steps: Readonly<Record<string, StepStatus>>;
  readonly deletion: Readonly<Record<DeletionStep, StepStatus>>;
  /**
   * True if the first deployment has finished. If a step must then run again, the machine enters Progressing or
   * Degraded instead of returning to that step's state.
   */
  readonly isProvisioned?: boolean;
  /** True if a run-once operation has failed permanently. */
  readonly hasFailed?: boolean;
  /** The workflows that are not idle, in declaration order. */
  readonly activeWorkflows?: readonly WorkflowStatus[];
  /** The error from an action of the current reconcile, if one failed. */
  readonly failure?: StepStatus | undefined;
  /**
   * The guard results of each workflow (such as an upgrade), by workflow name. A guard without a result counts as not
   * satisfied.
   */
  readonly workflows?: Readonly<Record<string, WorkflowGuardResults>> | undefined;
}

export type WorkflowGuardResults = Readonly<Record<string, { readonly satisfied: boolean; readonly message?: string }>>;

/** The status of the deletion steps for a custom resource that is not being deleted. Every step is `todo`. */
export const deletionNotStarted: MachineInput['deletion'] = {
  Unreferenced: createStepStatus('todo'),
  Stopped: createStepStatus('todo'),
  CleanedUp: createStepStatus('todo'),
  Removed: createStepStatus('todo'),
};

/** A status that keeps a resource from being Ready, with the name of the step or workflow that reports it. */
export type NamedStatus = readonly [name: string, status: StepStatus];

/**
 * Returns the fault to report, or undefined if there is none. The order of priority is:
 *
 * 1. A failed action of the current reconcile, under the name `failure`.
 * 2. A step with a fault. Tolerated faults, and then faults of objects that are still being added, come last.
 * 3. A workflow in a state with the category `fault`.
 */
export function findFault({ steps, failure, activeWorkflows = [] }: MachineInput): NamedStatus | undefined {
  if (failure !== undefined) return ['failure', failure];
  const step =
    findUnhealthyStep(
      steps,
      ({ isPlanned, isBeingAdded, isTolerated }) => !(isPlanned || isBeingAdded || isTolerated),
    ) ??
    findUnhealthyStep(steps, ({ isPlanned, isBeingAdded }) => isPlanned !== true && isBeingAdded !== true) ??
    findUnhealthyStep(steps, ({ isPlanned }) => isPlanned !== true);
  const workflow = activeWorkflows.find(({ category }) => category === 'fault');
  if (step !== undefined || workflow === undefined) return step;
  const message = `The ${workflow.name} workflow is in the state ${workflow.state}: ${workflow.message}`;
  return [workflow.name, { progress: 'failed', healthy: false, reason: 'WorkflowFault', message, warning: true }];
}

/**
 * Returns the intended change to report, or undefined if there is none. That is a step that is unhealthy only because
 * of a change, or else the first workflow in a state with the category `planned`.
 */
export function findPlannedChange({ steps, activeWorkflows = [] }: MachineInput): NamedStatus | undefined {
  const step = findUnhealthyStep(steps, ({ isPlanned }) => isPlanned === true);
  const workflow = activeWorkflows.find(({ category }) => category === 'planned');
  if (step !== undefined || workflow === undefined) return step;
  return [workflow.name, { progress: 'working', healthy: false, reason: workflow.state, message: workflow.message }];
}

/**
 * Returns the first unhealthy step for which `matches` is true. Incomplete steps have priority over completed ones. A
 * step with `reportsCompletedObject` gets no such priority, because an earlier step may have caused its fault.
 */
export function findUnhealthyStep(
  steps: MachineInput['steps'],
  matches: (step: StepStatus) => boolean = () => true,
): NamedStatus | undefined {
  const unhealthy = Object.entries(steps).filter(([, step]) => !step.healthy && matches(step));
  return unhealthy.find(([, step]) => step.progress !== 'done' && step.reportsCompletedObject !== true) ?? unhealthy[0];
}

const severityOrder = ['failed', 'lost', 'blocked', 'progressing', 'absent', 'ready'] as const;

/**
 * Combines the observed states of a reconcile step's objects into one step status.
 *
 * The step is done when all required objects are complete. The object in the worst state provides the reason and
 * message. `dependencyStatus` describes the first unready dependency. That dependency blocks an incomplete step, and
 * makes a completed step unhealthy. If one object is being updated and another has a fault, the fault is reported.
 * A reason for which `runbook` requires user action always counts as a fault.
 */
export function aggregateStep(
  observations: readonly ResourceObservation[],
  dependencyStatus: StepStatus | undefined,
  runbook: Runbook,
): StepStatus {
  const blocking = observations
    .filter((observation) => observation.nonBlocking !== true)
    .map((each) => (runbook[each.reason]?.requiresUserAction === true ? { ...each, isFault: true } : each));
  const status = combineObservations(blocking, dependencyStatus);
  if (status === undefined) {
    const messages = observations.filter(({ isUnneeded }) => isUnneeded !== true).map(({ message }) => message);
    const message = messages.join('; ') || 'This step has nothing to create for the current spec';
    return { progress: 'done', healthy: true, reason: 'Done', message };
  }
  const awaited = blocking.filter((each) => each.isTolerated !== true || !each.completed || each.action !== undefined);
  if (awaited.length < blocking.length && combineObservations(awaited, dependencyStatus) === undefined)
    return { ...status, isTolerated: true };
  if (status.isPlanned !== true && status.isBeingAdded !== true) return status;
  const faults = blocking.filter(isFault);
  const fault = mostSevere(faults.filter(({ isBeingAdded }) => isBeingAdded !== true)) ?? mostSevere(faults);
  if (fault !== undefined) {
    const source = fault.completed && status.progress !== 'done' ? { reportsCompletedObject: true } : {};
    return { ...statusDetails(fault), ...source, progress: status.progress, healthy: false };
  }
  const hasDependencyFault = dependencyStatus !== undefined && dependencyStatus.isPlanned !== true;
  return hasDependencyFault ? { ...dependencyStatus, progress: status.progress } : status;
}

/** Returns the status of a step, or undefined if the step is done and healthy. */
function combineObservations(
  blocking: readonly ResourceObservation[],
  dependencyStatus: StepStatus | undefined,
): StepStatus | undefined {
  const incomplete = mostSevere(blocking.filter((observation) => !observation.completed));
  if (incomplete === undefined) {
    const pending = blocking.filter(({ health, action }) => health !== 'ready' || action !== undefined);
    const unhealthy = mostSevere(pending);
    if (unhealthy !== undefined && unhealthy.health !== 'ready')
      return { ...statusDetails(unhealthy), progress: 'done', healthy: false };
    if (dependencyStatus !== undefined) return { ...dependencyStatus, progress: 'done', healthy: false };
    if (unhealthy === undefined) return undefined;
    const why = unhealthy.action !== undefined && 'why' in unhealthy.action ? `; ${unhealthy.action.why}` : '';
    const message = `${unhealthy.message}${why}`;
    return { ...statusDetails(unhealthy), progress: 'done', healthy: false, reason: 'Drifted', message };
  }
  if (incomplete.health === 'failed' || incomplete.health === 'lost')
    return { ...statusDetails(incomplete), progress: incomplete.health, healthy: false };
  // Report the unready dependency, unless the step's own object is stalled. A stalled object takes priority because it
  // needs manual intervention, whereas a dependency may recover by itself.
  if (dependencyStatus !== undefined && incomplete.stalled !== true) return dependencyStatus;
  if (incomplete.health === 'blocked') return { ...statusDetails(incomplete), progress: 'blocked', healthy: false };
  // If a terminating PVC blocks the rollout, report the PVC as the cause. The user must know about it, because deleting
  // the Pod would delete the data.
  const cause = blocking.find(({ dataRisk }) => dataRisk === 'terminatingVolume') ?? incomplete;
  return { ...statusDetails(cause), progress: incomplete.health === 'absent' ? 'todo' : 'working', healthy: false };
}

/**
 * Returns the observation with the worst health. Ties go to a stalled observation, then to one with a warning, then to
 * the first.
 */
function mostSevere(observations: readonly ResourceObservation[]): ResourceObservation | undefined {
  for (const health of severityOrder) {
    const matching = observations.filter((observation) => observation.health === health);
    if (matching.length > 0)
      return matching.find((each) => each.stalled) ?? matching.find((each) => each.warning) ?? matching[0];
  }
  return undefined;
}

function statusDetails(observation: ResourceObservation): Omit<StepStatus, 'progress' | 'healthy'> {
  const { reason, message, involvedObject, since } = observation;
  return {
    reason,
    message,
    involvedObject,
    // Omit `since` for an available resource. In that case, `since` marks the start of availability, not the start of a
    // problem.
    ...(since === undefined || observation.available === true ? {} : { since }),
    ...(observation.stalled === true ? { stalled: true } : {}),
    ...(observation.warning === true || observation.health === 'failed' ? { warning: true } : {}),
    ...(isFault(observation) ? {} : { isPlanned: true }),
    ...(observation.isBeingAdded === true ? { isBeingAdded: true } : {}),
    ...(observation.podsLost === true ? { podsLost: true } : {}),
  };
}

/** Returns true if a step has no work left, and no fault that other work must wait for. */
export function isStepSettled({ progress, healthy, isTolerated }: StepStatus): boolean {
  return progress === 'done' && (healthy || isTolerated === true);
}

/** Creates a minimal step status, for tests and for steps that need no work. */
export function createStepStatus(progress: StepProgress, message = progress as string): StepStatus {
  return { progress, healthy: progress === 'done', reason: progress === 'done' ? 'Done' : 'Waiting', message };
}
