import type { KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../annotations.ts';
import type { KindDefinition, ConditionInput } from '../kind.ts';
import { type Checkpoint } from '../checkpoint.ts';
import { evaluateGuard, type MachineDecision } from '../machine/next-state.ts';
import { toStoredValue } from '../machine/state-value.ts';
import type { StepStatus } from '../machine/machine-input.ts';
import type { ObservedState } from '../observe.ts';
import { outageRecordingTime, updateOutages, type OutageInput } from './outages.ts';
import { classifyBlocker } from './blocker-category.ts';
import { truncateMessage } from './truncate.ts';
import {
  type NotReadyCause,
  type ReconcileTrigger,
  type TransitionRecord,
  type CustomResourceStatus,
  readStoredStatus,
} from './stored-status.ts';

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
  return { progress: 'failed', healthy: false, reason, message, warning: true, ...(terminal ? { stalled: true } : {}) };
}

const maxHistoryLength = 20;

/**
 * Builds the complete status from the observed state and the machine's decision. Timestamps of unchanged values are
 * copied from the stored status, so an unchanged cluster causes no status write.
 */
export function buildStatus(
  kind: KindDefinition,
  cr: KubeObject,
  observed: ObservedState,
  decision: MachineDecision,
  now: number,
  takenTransitions: readonly TransitionRecord[],
  failure?: ActionFailure,
  sign?: (completed: Checkpoint['completed']) => string,
): CustomResourceStatus {
  const previous = readStoredStatus(cr);
  const generation = cr.metadata.generation ?? 0;
  const at = new Date(now).toISOString();
  const blocker = findReadinessBlocker(kind, observed, failure);
  const desiredConditions = buildConditions(kind, observed, blocker, failure);
  const hasMoved =
    previous?.state !== decision.state || takenTransitions.some(({ workflow }) => workflow === undefined);
  const since = hasMoved ? at : (previous?.machine.since ?? at);
  const cause = blocker === undefined ? undefined : buildCause(cr, blocker, previous?.cause, now);
  const outageInput = buildOutageInput(cr, observed, decision, now, since, blocker);
  const { activeWorkflows: workflows = [] } = observed;
  const outages = updateOutages(previous?.outages ?? [], outageInput);
  return {
    conditions: desiredConditions.map(({ requeueAt: _, ...condition }) => {
      const old = previous?.conditions.find((candidate) => candidate.type === condition.type);
      const lastTransitionTime = old?.status === condition.status ? old.lastTransitionTime : toKubernetesTime(now);
      return {
        ...condition,
        message: truncateMessage(condition.message),
        observedGeneration: generation,
        lastTransitionTime,
      };
    }),
    observedGeneration: generation,
    state: decision.state.split('.')[0] ?? decision.state,
    ...(blocker === undefined ? {} : { waitingFor: truncateMessage(blocker.message) }),
    ...(cause === undefined ? {} : { cause }),
    ...(outages.length === 0 ? {} : { outages }),
    ...(workflows.length === 0 ? {} : { workflows }),
    ...observed.kindStatus,
    machine: {
      version: kind.plan.version,
      value: toStoredValue(decision.state, decision.value),
      since,
      ...servingAndRetryFields(observed),
      checkpoint: observed.checkpoint,
      ...(sign === undefined || Object.keys(observed.checkpoint.completed).length === 0
        ? {}
        : { signature: sign(observed.checkpoint.completed) }),
      history: [
        ...(previous?.machine.history ?? []),
        ...takenTransitions.filter((transition) => !isOutageTransition(transition)),
      ].slice(-maxHistoryLength),
    },
  };
}

/**
 * Returns the temporary fields of `status.machine`. `servingSince` exists while the resource serves requests.
 * `attempts` and `retryAt` exist while a Job is being retried.
 */
function servingAndRetryFields({ availability: { available, since }, attempts, requeueAt }: ObservedState) {
  const isRetrying = Object.keys(attempts).length > 0;
  return {
    ...(available && since !== undefined ? { servingSince: new Date(since).toISOString() } : {}),
    ...(isRetrying ? { attempts } : {}),
    ...(isRetrying && requeueAt !== undefined ? { retryAt: new Date(requeueAt).toISOString() } : {}),
  };
}

/**
 * Returns true for a transition between Ready and Degraded. These are recorded as outages instead of in the history.
 */
export function isOutageTransition({ from, to }: Pick<TransitionRecord, 'from' | 'to'>): boolean {
  return (from === 'Ready' && to === 'Degraded') || (from === 'Degraded' && to === 'Ready');
}

/**
 * Returns the time at which a resource's Degraded state starts to count as an outage, in milliseconds since the epoch.
 * Returns undefined if the state is intentional or an outage is already open.
 */
export function nextOutageCheckTime(
  kind: KindDefinition,
  cr: KubeObject,
  observed: ObservedState,
  decision: MachineDecision,
  status: CustomResourceStatus,
  now: number,
  failure?: ActionFailure,
): number | undefined {
  const outageInput = buildOutageInput(
    cr,
    observed,
    decision,
    now,
    status.machine.since,
    findReadinessBlocker(kind, observed, failure),
  );
  return outageRecordingTime(status.outages ?? [], outageInput);
}

function buildOutageInput(
  cr: KubeObject,
  observed: ObservedState,
  decision: MachineDecision,
  now: number,
  since: string,
  blocker: Blocker | undefined,
): OutageInput {
  const previous = readStoredStatus(cr);
  const previousAvailableSince = Date.parse(previous?.machine.servingSince ?? '');
  return {
    isDegraded: decision.state === 'Degraded',
    wasReady: previous?.state === 'Ready',
    since,
    now,
    blocker,
    self: { kind: cr.kind, name: cr.metadata.name },
    availability: observed.availability,
    previousAvailableSince: Number.isNaN(previousAvailableSince) ? undefined : previousAvailableSince,
  };
}

/** Builds `status.cause`. It keeps the previous `since` while the object and the reason are unchanged. */
function buildCause(cr: KubeObject, blocker: Blocker, previous: NotReadyCause | undefined, now: number): NotReadyCause {
  const { kind, name } = blocker.involvedObject ?? { kind: cr.kind, name: cr.metadata.name };
  const { reason } = blocker;
  const isSame = previous?.kind === kind && previous.name === name && previous.reason === reason;
  const since = isSame ? previous.since : toKubernetesTime(blocker.since ?? now);
  return { kind, name, reason, since, needs: classifyBlocker(blocker) };
}

/** The step status or action failure that prevents a resource from being Ready. */
type Blocker = Pick<StepStatus, 'reason' | 'message'> & Partial<StepStatus>;

/** Returns the first problem that prevents the resource from being Ready, or from being deleted. */
export function findReadinessBlocker(
  kind: KindDefinition,
  observed: ObservedState,
  failure?: ActionFailure,
): Blocker | undefined {
  if (observed.machineInput.lifecycle === 'deleting') {
    const incomplete = Object.values(observed.machineInput.deletion).find((step) => step.progress !== 'done');
    return failure === undefined ? incomplete : failureToStepStatus(failure);
  }
  const steps = kind.stepNames.map((name) => observed.machineInput.steps[name]);
  const incomplete =
    steps.find((step) => step !== undefined && step.progress !== 'done') ??
    steps.find((step) => step?.healthy === false);
  if (observed.machineInput.lifecycle === 'paused' && incomplete !== undefined) {
    return { reason: 'Paused', message: `Reconciliation is paused; ${incomplete.message}` };
  }
  return failure === undefined ? incomplete : failureToStepStatus(failure);
}

function buildConditions(
  kind: KindDefinition,
  observed: ObservedState,
  blocker: Blocker | undefined,
  failure: ActionFailure | undefined,
): ConditionInput[] {
  const { lifecycle, steps } = observed.machineInput;
  const stalledBy = Object.values(lifecycle === 'deleting' ? observed.machineInput.deletion : steps).find(
    (step) => step.stalled === true,
  );
  const ready: ConditionInput =
    lifecycle === 'deleting'
      ? {
          type: 'Ready',
          status: 'False',
          reason: blocker?.reason ?? 'Deleting',
          message: blocker?.message ?? 'This custom resource is being deleted',
        }
      : blocker === undefined
        ? { type: 'Ready', status: 'True', reason: 'Ready', message: 'All components are up to date and healthy' }
        : { type: 'Ready', status: 'False', reason: blocker.reason, message: blocker.message };
  const stalled: ConditionInput =
    stalledBy !== undefined
      ? { type: 'Stalled', status: 'True', reason: stalledBy.reason, message: stalledBy.message }
      : failure?.terminal === true
        ? { type: 'Stalled', status: 'True', reason: failure.reason, message: failure.message }
        : { type: 'Stalled', status: 'False', reason: 'NotStalled', message: 'No user action is required' };
  // Following the kstatus convention, the Reconciling condition is present only while it is true.
  const isReconciling = blocker !== undefined && lifecycle === 'live' && stalled.status === 'False';
  const reconciling: ConditionInput[] = isReconciling
    ? [{ type: 'Reconciling', status: 'True', reason: blocker.reason, message: blocker.message }]
    : [];
  const paused: ConditionInput[] =
    lifecycle === 'paused'
      ? [
          {
            type: 'Paused',
            status: 'True',
            reason: 'PauseRequested',
            message: `Reconciliation is paused. To resume it, remove the annotation ${Annotation.paused}`,
          },
        ]
      : [];
  const imagesAllowed: ConditionInput[] =
    observed.toleratedImageMessage === undefined
      ? []
      : [
          {
            type: 'ImagesAllowed',
            status: 'False',
            reason: 'ImageNotAllowed',
            message: observed.toleratedImageMessage,
          },
        ];
  const { available: isAvailable, reason, message } = observed.availability;
  const available: ConditionInput = { type: 'Available', status: isAvailable ? 'True' : 'False', reason, message };
  return [
    ready,
    available,
    ...reconciling,
    stalled,
    ...paused,
    ...imagesAllowed,
    ...(observed.conditions ?? []),
    ...kind.stepNames.map((name) => stepCondition(kind, name, observed)),
  ];
}

/**
 * Builds the status condition of one provisioning step. The first incomplete step reports why it is incomplete. Later
 * steps that have not started name the step that blocks them.
 */
function stepCondition(kind: KindDefinition, name: string, observed: ObservedState): ConditionInput {
  const step = observed.machineInput.steps[name];
  if (step === undefined)
    return {
      type: name,
      status: 'Unknown',
      reason: 'Unknown',
      message: 'The operator has not evaluated this condition yet',
    };
  if (step.progress === 'done' && step.healthy)
    return { type: name, status: 'True', reason: 'Done', message: step.message };
  const incomplete = kind.stepNames.find((other) => observed.machineInput.steps[other]?.progress !== 'done');
  if (step.progress === 'todo' && incomplete !== undefined && incomplete !== name) {
    return {
      type: name,
      status: 'False',
      reason: 'Waiting',
      message: `Waiting for the ${incomplete} condition to become True`,
    };
  }
  return { type: name, status: 'False', reason: step.reason, message: step.message };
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
  return transitions.map(({ guard, ...states }) => {
    const reason = guard === undefined ? 'All steps are complete' : evaluateGuard(kind, guard, machineInput).message;
    return { at: new Date(now).toISOString(), ...states, reason: truncateMessage(reason, 200), trigger };
  });
}

/** Formats a time like `metav1.Time`, with a precision of one second. */
function toKubernetesTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
