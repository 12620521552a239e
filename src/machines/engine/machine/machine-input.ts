import type { KubeObject } from '../../../kube/object.ts';
import type { OperatorDefinition } from '../operator-definition.ts';
import type { ResourceObservation } from '../managed-resource.ts';
import { severities, type Severity } from '../status/problem.ts';
import { severityOf } from '../status/severity.ts';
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
  /** The severity of an unhealthy step. The default is `Disrupted`. */
  readonly severity?: Severity;
  readonly since?: number | undefined;
  /** True if the step is done, and unhealthy only because of tolerated faults. See `ResourceObservation.isTolerated`. */
  readonly isTolerated?: boolean;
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
  /** The most urgent fault that no step waits for, such as the loss of the last compute node. */
  readonly finding?: StepStatus | undefined;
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
 * 2. A step with a fault. Tolerated faults come last.
 * 3. A workflow in a state with the category `fault`.
 * 4. A fault that no step waits for, under the name `finding`.
 */
export function findFault({ steps, failure, finding, activeWorkflows = [] }: MachineInput): NamedStatus | undefined {
  if (failure !== undefined) return ['failure', failure];
  const step =
    findUnhealthyStep(steps, (each) => !isPlanned(each) && each.isTolerated !== true) ??
    findUnhealthyStep(steps, (each) => !isPlanned(each));
  const workflow = activeWorkflows.find(({ category }) => category === 'fault');
  if (step !== undefined || workflow === undefined) return step ?? (finding && ['finding', finding]);
  const message = `The ${workflow.name} workflow is in the state ${workflow.state}: ${workflow.message}`;
  return [workflow.name, { progress: 'failed', healthy: false, reason: 'WorkflowFault', message, severity: 'Failing' }];
}

const isPlanned = ({ severity }: StepStatus): boolean => severity === 'Planned';

/**
 * Returns the intended change to report, or undefined if there is none. That is a step that is unhealthy only because
 * of a change, or else the first workflow in a state with the category `planned`.
 */
export function findPlannedChange({ steps, activeWorkflows = [] }: MachineInput): NamedStatus | undefined {
  const step = findUnhealthyStep(steps, isPlanned);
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

type Rated = Omit<ResourceObservation, 'severity'> & { readonly severity: Severity };

const healthOrder = ['failed', 'lost', 'blocked', 'progressing', 'absent', 'ready'] as const;

/**
 * Combines the observed states of a reconcile step's objects into one step status.
 *
 * The step is done when all required objects are complete. The object in the worst state provides the reason and
 * message. `dependencyStatus` describes the first unready dependency. That dependency blocks an incomplete step, and
 * makes a completed step unhealthy. If one object is being updated and another has a fault, the fault is reported.
 */
export function aggregateStep(
  observations: readonly ResourceObservation[],
  dependencyStatus: StepStatus | undefined,
  runbook: Runbook,
): StepStatus {
  const blocking = observations
    .filter((observation) => observation.nonBlocking !== true)
    .map((each): Rated => ({ ...each, severity: severityOf(each, runbook) }));
  const status = combineObservations(blocking, dependencyStatus);
  if (status === undefined) {
    const messages = observations.filter(({ isUnneeded }) => isUnneeded !== true).map(({ message }) => message);
    const message = messages.join('; ') || 'This step has nothing to create for the current spec';
    return { progress: 'done', healthy: true, reason: 'Done', message };
  }
  const awaited = blocking.filter((each) => each.isTolerated !== true || !each.completed || each.action !== undefined);
  if (awaited.length < blocking.length && combineObservations(awaited, dependencyStatus) === undefined)
    return { ...status, isTolerated: true };
  if (!isPlanned(status)) return status;
  const fault = mostSevere(blocking.filter(({ severity }) => severity !== 'Planned'));
  if (fault !== undefined) {
    const source = fault.completed && status.progress !== 'done' ? { reportsCompletedObject: true } : {};
    return { ...statusDetails(fault), ...source, progress: status.progress, healthy: false };
  }
  const hasDependencyFault = dependencyStatus !== undefined && !isPlanned(dependencyStatus);
  return hasDependencyFault ? { ...dependencyStatus, progress: status.progress } : status;
}

/** Returns the status of a step, or undefined if the step is done and healthy. */
function combineObservations(
  blocking: readonly Rated[],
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

/** Returns the observation with the worst health. Ties go to the higher severity, and then to the first. */
function mostSevere(observations: readonly Rated[]): Rated | undefined {
  const rank = ({ health, severity }: Rated): number =>
    healthOrder.indexOf(health) * severities.length + severities.indexOf(severity);
  return observations.toSorted((a, b) => rank(a) - rank(b))[0];
}

function statusDetails(observation: Rated): Omit<StepStatus, 'progress' | 'healthy'> {
  const { reason, message, involvedObject, severity, since, available } = observation;
  // The time of an available workload is the start of its availability.
  return { reason, message, involvedObject, severity, ...(since !== undefined && available !== true && { since }) };
}

/** Returns true if a step has no work left, and no fault that other work must wait for. */
export function isStepSettled({ progress, healthy, isTolerated }: StepStatus): boolean {
  return progress === 'done' && (healthy || isTolerated === true);
}

/** Creates a minimal step status, for tests and for steps that need no work. */
export function createStepStatus(progress: StepProgress, message = progress as string): StepStatus {
  return { progress, healthy: progress === 'done', reason: progress === 'done' ? 'Done' : 'Waiting', message };
}
