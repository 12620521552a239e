import { toKubernetesTime } from '../../../kube/time.ts';
import { omitUndefined, type KubeObject } from '../../../kube/object.ts';
import { goalState, type KindDefinition, type ConditionInput } from '../kind.ts';
import { type Checkpoint } from '../checkpoint.ts';
import { evaluateGuard, type MachineDecision } from '../machine/next-state.ts';
import { findUnhealthyStep, isStepSettled, type MachineInput, type StepStatus } from '../machine/machine-input.ts';
import { findActivity, findLeadingWorkflow, type WorkflowActivity } from '../workflow.ts';
import { findAvailabilityTime } from './availability.ts';
import { getNeed } from './dependencies.ts';
import type { ObservedState } from '../observe.ts';
import { warning, compareProblems, isFault, isLoss, isSameSubject, maxProblems, type Problem } from './problem.ts';
import { addStartTimes, findAwaitedStep, listProblems, type ListedProblem } from './problem-list.ts';
import type { ObservedFinding } from './problem-sources.ts';
import { truncateMessage } from './truncate.ts';
import {
  type NotReadyCause,
  type ReconcileTrigger,
  type TransitionRecord,
  type CustomResourceStatus,
  readStoredStatus,
} from './stored-status.ts';
import {
  appendRootCause,
  describeOverdueWait,
  describeWorkflowWait,
  getProgressTime,
  getWaitDeadline,
  hasUnfinishedWork,
} from './wait-deadline.ts';

/** An error from an action, in the form in which the status reports it. */
export interface ActionFailure {
  readonly reason: string;
  readonly message: string;
  readonly terminal: boolean;
}

/**
 * Converts an action's error into the status of a failed provisioning step. The custom resource then counts as
 * unhealthy.
 */
export function failureToStepStatus({ reason, message, terminal }: ActionFailure): StepStatus {
  return { progress: 'failed', healthy: false, reason, message, severity: terminal ? 'Stalled' : 'Failing' };
}

/**
 * Builds the status, except for the history, from the observed state and the machine's decision. Timestamps of
 * unchanged values are copied from the stored status, so an unchanged cluster causes no status write.
 */
export function buildStatus(
  kind: KindDefinition,
  cr: KubeObject,
  observed: ObservedState,
  decision: MachineDecision,
  now: number,
  takenTransitions: readonly TransitionRecord[],
  sign?: (completed: Checkpoint['completed']) => string,
): CustomResourceStatus {
  const previous = readStoredStatus(cr);
  const generation = cr.metadata.generation ?? 0;
  const at = new Date(now).toISOString();
  const hasMoved =
    previous?.state !== decision.state || takenTransitions.some(({ workflow }) => workflow === undefined);
  const since = hasMoved ? at : (previous?.machine.since ?? at);
  const { activeWorkflows: workflows = [] } = observed.machineInput;
  const found = listProblems(cr, observed, now);
  const blocker = findBlocker(found, observed);
  const cause = blocker && buildCause(kind, blocker, observed);
  const waitingFor = blocker && truncateMessage(blocker.message);
  const { progressTime, overdue } = assessWait(kind, cr, observed, { cause, waitingFor }, now);
  const added = addStartTimes(cr, listStatusFindings(kind, observed, overdue, blocker), now, observed.isSuperseded);
  const problems = [...found, ...added].sort(compareProblems);
  const stored = problems
    .slice(0, maxProblems)
    .map(({ affectsReady: _, ...each }): Problem =>
      observed.isSuperseded && isFault(each) ? { ...each, ...warning } : each,
    );
  const stalled = stalledCondition(problems, observed, overdue);
  const activity = findActivity(kind.plan, decision.state, workflows);
  const shown = { activity, label: activity ?? decision.state.split('.')[0] ?? decision.state };
  const progress = describeProgress(kind, observed.machineInput, shown, blocker);
  const change = healthCondition(shown, progress, observed.machineInput, problems);
  const availabilityTime = findAvailabilityTime(cr, problems, observed.serving, now);
  const desiredConditions = buildConditions(kind, observed, problems, blocker, stalled, change);
  return {
    conditions: desiredConditions.map(({ requeueAt: _, problem: __, ...condition }) => {
      const old = previous?.conditions.find((candidate) => candidate.type === condition.type);
      const time = condition.type === 'Available' ? availabilityTime : toKubernetesTime(now);
      const lastTransitionTime = old?.status === condition.status ? old.lastTransitionTime : time;
      return {
        ...condition,
        message: truncateMessage(condition.message),
        observedGeneration: generation,
        lastTransitionTime,
      };
    }),
    observedGeneration: generation,
    state: shown.label === 'Ready' && blocker?.severity === 'Unknown' ? 'Unknown' : shown.label,
    ...omitUndefined({
      step: progress?.step,
      diagnosis: diagnose(kind, stored),
      problems: omitIfEmpty(stored),
      waitingFor,
      cause,
      workflows: omitIfEmpty(workflows),
      locks: omitIfEmpty(observed.locks ?? []),
    }),
    ...observed.kindStatus,
    machine: {
      stateVersion: kind.operator.stateVersion,
      version: kind.plan.version,
      value: decision.value,
      since,
      ...servingAndRetryFields(observed, problems),
      checkpoint: observed.checkpoint,
      ...signatureField(observed.checkpoint, sign),
      ...omitUndefined({ revision: observed.revision, progressTime, certificateExpiry: observed.certificateExpiry }),
    },
  };
}

/** Returns the problem that the `Ready` condition reports. During a pause, the condition also names the pause. */
function findBlocker(problems: readonly ListedProblem[], observed: ObservedState): Problem | undefined {
  const first = problems.find(({ affectsReady }) => affectsReady);
  const { machineInput, pauseCause } = observed;
  if (first === undefined || machineInput.lifecycle !== 'paused' || (pauseCause ?? machineInput.failure)) return first;
  const { subject, cause: _, ...problem } = first;
  const message = `Reconciliation is paused; ${first.message}`;
  return { ...problem, subject, reason: 'Paused', message, severity: 'Planned' };
}

/** Returns the findings that follow from the status itself. */
function listStatusFindings(
  { operator }: KindDefinition,
  { machineInput, pauseCause, toleratedImageMessage, awaited = [] }: ObservedState,
  overdue: Text | undefined,
  blocker: Problem | undefined,
): ObservedFinding[] {
  const warn = (reason: string, message: string) => ({ id: reason, reason, message, severity: 'Warning' }) as const;
  const isExplained = overdue?.reason !== 'WaitCycle' && (awaited.length > 0 || (blocker && isFault(blocker)));
  const cause = isExplained === true ? (blocker?.cause ?? blocker?.subject) : undefined;
  return [
    ...(overdue ? [{ id: 'deadline', ...overdue, severity: 'Stalled' as const, ...(cause && { cause }) }] : []),
    ...(machineInput.lifecycle === 'paused' && !pauseCause ? [warn('Paused', describePause(operator))] : []),
    ...(toleratedImageMessage === undefined ? [] : [warn('ImageNotAllowed', toleratedImageMessage)]),
  ].map((finding) => ({ ...finding, affectsReady: false }));
}

const describePause = ({ annotations }: KindDefinition['operator']): string =>
  `Reconciliation is paused. To resume it, remove the annotation ${annotations.paused}`;

/** Builds `status.diagnosis` for tools that read only one object, such as the health check of Argo CD. */
function diagnose({ operator }: KindDefinition, problems: readonly Problem[]): string | undefined {
  const fault = problems.find((problem) => isFault(problem) && problem.cause === undefined);
  if (fault === undefined) return undefined;
  const { resource, reason, message } = fault;
  const text = resource === undefined ? message : `${resource.kind}/${resource.name}: ${message}`;
  const action = operator.runbook[reason]?.description;
  return action === undefined ? text : `${text.replace(/\.$/, '')}. Suggested action: ${action}`;
}

/** Returns the time of the last progress of a waiting resource, and the cause of its stall after the deadline. */
function assessWait(
  kind: KindDefinition,
  cr: KubeObject,
  { machineInput, awaited = [] }: ObservedState,
  { cause, waitingFor }: { cause: NotReadyCause | undefined; waitingFor: string | undefined },
  now: number,
): { progressTime?: string; overdue?: Text } {
  const message = waitingFor ?? describeWorkflowWait(kind, machineInput.activeWorkflows ?? []);
  if (message === undefined || !hasUnfinishedWork(machineInput)) return {};
  const observedGeneration = cr.metadata.generation ?? 0;
  const current = { observedGeneration, cause, waitingFor, workflows: machineInput.activeWorkflows };
  const progressTime = getProgressTime(readStoredStatus(cr), current, now);
  if (now < (getWaitDeadline({ cause, progressTime, awaited }) ?? Infinity)) return { progressTime };
  return { progressTime, overdue: describeOverdueWait(cr, message, awaited) };
}

function signatureField({ completed }: Checkpoint, sign: ((images: Checkpoint['completed']) => string) | undefined) {
  return sign === undefined || Object.keys(completed).length === 0 ? {} : { signature: sign(completed) };
}

function omitIfEmpty<T>(items: readonly T[]): readonly T[] | undefined {
  return items.length === 0 ? undefined : items;
}

/** `label` is the value of `status.state`, such as `Ready` or `Upgrading`. */
interface ShownState {
  readonly label: string;
  readonly activity: WorkflowActivity | undefined;
}

/** The progress of a planned change. `step` is the value of `status.step`, such as `2/5 Migrating`. */
interface ChangeProgress {
  readonly step: string;
  readonly message: string;
}

/**
 * Returns the progress of the current change, or undefined if there is none. If a workflow (such as an upgrade) is
 * running, returns its progress, even while the resource is Degraded. Otherwise returns the position of the unhealthy
 * reconcile step among all steps of the kind.
 */
function describeProgress(
  kind: KindDefinition,
  { activeWorkflows, steps }: MachineInput,
  { activity, label }: ShownState,
  blocker: Problem | undefined,
): ChangeProgress | undefined {
  if (activity === undefined && label !== 'Degraded') return undefined;
  const workflow = findLeadingWorkflow(kind.plan, activeWorkflows);
  if (workflow !== undefined) {
    const { name, state, step, total, message } = workflow;
    return { step: `${step}/${total} ${state}`, message: `${name}, step ${step} of ${total}: ${message}` };
  }
  if (activity === undefined || blocker === undefined) return undefined;
  const [step, total] = [kind.stepNames.indexOf(findUnhealthyStep(steps)?.[0] ?? '') + 1, kind.stepNames.length];
  return { step: `${step}/${total}`, message: `Step ${step} of ${total}: ${blocker.message}` };
}

/** Returns the Progressing or the Degraded condition. Each is present only while it is true. */
function healthCondition(
  { activity, label }: ShownState,
  progress: ChangeProgress | undefined,
  { isProvisioned }: MachineInput,
  problems: readonly ListedProblem[],
): ConditionInput | undefined {
  if (activity !== undefined && progress !== undefined)
    return { type: 'Progressing', status: 'True', reason: activity, message: progress.message };
  const fault = problems.find((problem) => problem.affectsReady && isFault(problem));
  const isDegraded = label === 'Degraded' || (label === 'Paused' && isProvisioned === true);
  return isDegraded && fault !== undefined ? toCondition('Degraded', true, fault) : undefined;
}

/**
 * Returns the temporary fields of `status.machine`. `servingSince` exists while the resource serves requests.
 * `attempts` and `retryAt` exist while a Job is being retried.
 */
function servingAndRetryFields({ serving, attempts, requeueAt }: ObservedState, problems: readonly Problem[]) {
  const since = problems.some((problem) => isLoss(problem)) ? undefined : serving?.since;
  const isRetrying = Object.keys(attempts).length > 0;
  return {
    ...(since === undefined ? {} : { servingSince: new Date(since).toISOString() }),
    ...(isRetrying ? { attempts } : {}),
    ...(isRetrying && requeueAt !== undefined ? { retryAt: new Date(requeueAt).toISOString() } : {}),
  };
}

/**
 * Returns true for a transition between Ready and Degraded. Events and logs report these only for a lasting outage.
 */
export function isOutageTransition({ from, to }: Pick<TransitionRecord, 'from' | 'to'>): boolean {
  return (from === 'Ready' && to === 'Degraded') || (from === 'Degraded' && to === 'Ready');
}

function buildCause({ plan }: KindDefinition, blocker: Problem, observed: ObservedState): NotReadyCause {
  const { subject, reason, since } = blocker;
  const { machineInput: input, delays = [] } = observed;
  const isTolerated =
    input.lifecycle === 'live' &&
    (findAwaitedStep(input)?.isTolerated ?? blocker.severity === 'Unknown') &&
    Object.values(input.steps).every(isStepSettled) &&
    (input.activeWorkflows ?? []).every(
      (active) =>
        active.category !== 'fault' ||
        plan.workflows?.find((each) => each.name === active.name)?.states[active.state]?.isTolerated,
    );
  const gate = delays.find((delay) => delay.reason === reason && isSameSubject(delay.involvedObject, subject))?.gate;
  const needs = getNeed(blocker);
  return { ...subject, reason, since, needs, ...omitUndefined({ gate }), ...(isTolerated && { isTolerated }) };
}

type Text = Pick<Problem, 'reason' | 'message'>;

function stalledCondition(
  problems: readonly ListedProblem[],
  { awaited = [] }: ObservedState,
  overdue: Text | undefined,
): ConditionInput {
  const stalled = problems.find(({ severity, affectsReady }) => severity === 'Stalled' && affectsReady);
  const stalledBy = stalled ?? overdue;
  if (stalledBy === undefined)
    return { type: 'Stalled', status: 'False', reason: 'NotStalled', message: 'No user action is required' };
  // A step that inherits the stall of another resource may name only that resource.
  const message = stalled && overdue ? appendRootCause(stalledBy.message, awaited) : stalledBy.message;
  return { type: 'Stalled', status: 'True', reason: stalledBy.reason, message };
}

function availableCondition(problems: readonly Problem[]): ConditionInput {
  const type = 'Available';
  const missing = problems.find((each) => isLoss(each)) ?? problems.find(({ capability }) => capability !== undefined);
  if (missing) return { ...toCondition(type, false, missing), status: isLoss(missing) ? 'False' : 'Unknown' };
  const message = 'The service that this custom resource deploys is available';
  return { type, status: 'True', reason: 'Serving', message };
}

const goalMessages = { Ready: 'All components are up to date and healthy', Succeeded: 'The operation has succeeded' };

function buildConditions(
  kind: KindDefinition,
  observed: ObservedState,
  problems: readonly Problem[],
  blocker: Problem | undefined,
  stalled: ConditionInput,
  health: ConditionInput | undefined,
): ConditionInput[] {
  const { lifecycle } = observed.machineInput;
  const { toleratedImageMessage } = observed;
  const available = availableCondition(problems);
  const isUnknown = blocker?.severity === 'Unknown';
  const deleting = { reason: 'Deleting', message: 'This custom resource is being deleted' };
  const unready = blocker ?? (lifecycle === 'deleting' ? deleting : undefined);
  const goal = {
    reason: goalState(kind),
    message: available.reason === 'Stopped' ? available.message : goalMessages[goalState(kind)],
  };
  // Following the kstatus convention, the Reconciling condition is present only while it is true. It is also true while
  // a workflow runs on a Ready resource, so that GitOps tools wait for the workflow.
  const work =
    lifecycle === 'live' && stalled.status === 'False' ? ((isUnknown ? undefined : blocker) ?? health) : undefined;
  return [
    {
      ...toCondition('Ready', unready === undefined, unready ?? goal),
      ...(isUnknown && { status: 'Unknown' as const }),
    },
    // An operation serves no requests.
    kind.plan.operation ? undefined : available,
    health,
    work && toCondition('Reconciling', true, work),
    stalled,
    lifecycle === 'paused'
      ? toCondition('Paused', true, { reason: 'PauseRequested', message: describePause(kind.operator) })
      : undefined,
    toleratedImageMessage === undefined
      ? undefined
      : toCondition('ImagesAllowed', false, { reason: 'ImageNotAllowed', message: toleratedImageMessage }),
    ...(observed.conditions ?? []),
    ...kind.stepNames.map((name) => stepCondition(kind, name, observed)),
  ].filter((condition) => condition !== undefined);
}

function toCondition(type: string, isTrue: boolean, { reason, message }: Text): ConditionInput {
  return { type, status: isTrue ? 'True' : 'False', reason, message };
}

/**
 * Builds the status condition of one provisioning step. The first incomplete step reports why it is incomplete. Later
 * steps that have not started name the step that blocks them.
 */
function stepCondition(kind: KindDefinition, name: string, observed: ObservedState): ConditionInput {
  const step = observed.machineInput.steps[name];
  const notEvaluated = 'The operator has not evaluated this condition yet';
  if (step === undefined) return { type: name, status: 'Unknown', reason: 'Unknown', message: notEvaluated };
  if (step.progress === 'done' && step.healthy) return toCondition(name, true, { ...step, reason: 'Done' });
  const incomplete = kind.stepNames.find((other) => observed.machineInput.steps[other]?.progress !== 'done');
  const isWaiting = step.progress === 'todo' && incomplete !== undefined && incomplete !== name;
  const waiting = { reason: 'Waiting', message: `Waiting for the ${incomplete} condition to become True` };
  return toCondition(name, false, isWaiting ? waiting : step);
}

/**
 * Builds a status history entry for each state transition. The entry's cause comes from the input of the transition's
 * guard.
 */
export function buildTransitionRecords(
  kind: KindDefinition,
  { transitions }: Pick<MachineDecision, 'transitions'>,
  { machineInput }: Pick<ObservedState, 'machineInput'>,
  trigger: ReconcileTrigger,
  now: number,
): TransitionRecord[] {
  return transitions.map(({ guard, ...states }, index) => {
    const reason = guard === undefined ? 'All steps are complete' : evaluateGuard(kind, guard, machineInput).message;
    const { workflow } = states;
    const isPassed = workflow !== undefined && transitions.slice(index + 1).some((next) => next.workflow === workflow);
    return {
      at: new Date(now).toISOString(),
      ...states,
      reason: truncateMessage(reason, 200),
      trigger,
      ...(isPassed && { isPassed }),
    };
  });
}

/**
 * Joins the transitions around each workflow state that the machine only passed. Such a state had no work, so the guard
 * that leaves it would claim something that did not happen, such as the upgrade of a service that is not installed.
 */
export function omitPassedStates(transitions: readonly TransitionRecord[]): TransitionRecord[] {
  const starts = new Map<string | undefined, TransitionRecord>();
  return transitions.flatMap(({ isPassed, ...transition }) => {
    const { workflow, to } = transition;
    const start = starts.get(workflow) ?? transition;
    if (isPassed === true) starts.set(workflow, start);
    else starts.delete(workflow);
    return isPassed === true || start.from === to ? [] : { ...start, to };
  });
}
