/** The progress and the outcome of a custom resource that runs once, such as a backup (ADR 58). */

import { toKubernetesTime, durationToSeconds } from '../../kube/time.ts';
import { containsPatch, type Checkpoint, type CheckpointPatch } from './checkpoint.ts';
import type { MachineInput } from './machine/machine-input.ts';
import type { ManagedResource, Observation } from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';
import { readStoredStatus } from './status/stored-status.ts';
import { truncateMessage } from './status/truncate.ts';

/** Makes a kind run once. Use `defineOperation` to declare it. */
export interface Operation<Spec> {
  /** The stage of each step. Stage 0 holds the checks. */
  readonly stageOf: Readonly<Record<string, number>>;
  /** The resources that record the operation. They are reconciled in every state. */
  readonly records: readonly ManagedResource<Spec>[];
  /** Returns the time after its creation within which the operation must start, as a duration such as `1h`. */
  readonly startDeadline: (spec: Spec) => string;
  /** If true, a custom resource fails if an earlier one with the same name has completed its first stage. */
  readonly refusesRepetition: boolean;
}

export type OperationOutcome =
  | { readonly state: 'Succeeded' }
  /** `step` is the step that failed. It defaults to the first step. */
  | { readonly state: 'Failed'; readonly reason: string; readonly message: string; readonly step?: string };

/** The entries of `checkpoint.jobOutputs` that record an operation. Only `isSpent` outlives its UID. */
const Key = {
  uid: 'operation/uid',
  stage: 'operation/stage',
  outcome: 'operation/outcome',
  startTime: 'operation/start-time',
  completionTime: 'operation/completion-time',
  isSpent: 'operation/spent',
} as const;

type Scope = RenderContext<unknown>;

/** The parts of a kind's definition that this module reads. */
interface OperationKind {
  readonly stepNames: readonly string[];
  readonly plan: {
    readonly operation?: Operation<unknown>;
    readonly steps: Readonly<Record<string, { readonly resources: readonly ManagedResource<unknown>[] }>>;
  };
}

const getStage = ({ checkpoint }: Scope): number => Number(checkpoint.jobOutputs[Key.stage] ?? 0);

/** Returns the recorded outcome, or undefined if the operation has not ended. */
export function getOutcome({ checkpoint }: Pick<Scope, 'checkpoint'>): OperationOutcome | undefined {
  const [state, step, reason = '', ...words] = checkpoint.jobOutputs[Key.outcome]?.split(' ') ?? [];
  if (state === undefined) return undefined;
  return state === 'Succeeded'
    ? { state }
    : { state: 'Failed', reason, message: words.join(' '), ...(step && { step }) };
}

function serializeOutcome(outcome: OperationOutcome): string {
  if (outcome.state === 'Succeeded') return outcome.state;
  return [outcome.state, outcome.step, outcome.reason, truncateMessage(outcome.message)].join(' ');
}

/** Returns `status.startTime` and `status.completionTime`. */
export function getOperationTimes({ checkpoint: { jobOutputs } }: Pick<Scope, 'checkpoint'>) {
  const [startTime, completionTime] = [jobOutputs[Key.startTime], jobOutputs[Key.completionTime]];
  return { ...(startTime && { startTime }), ...(completionTime && { completionTime }) };
}

/**
 * Returns the patch that makes the checkpoint describe this custom resource, or undefined if it already does. The
 * progress of a deleted custom resource with the same name is discarded.
 */
export function openRecord({ plan: { operation } }: OperationKind, scope: Scope): CheckpointPatch | undefined {
  if (operation === undefined) return undefined;
  const { cr, checkpoint } = scope;
  const recordedUid = checkpoint.jobOutputs[Key.uid];
  const stored = getOutcome(scope) === undefined || recordedUid !== cr.metadata.uid ? readFinalState(scope) : undefined;
  if (recordedUid === cr.metadata.uid) return stored && { jobOutputs: { [Key.outcome]: serializeOutcome(stored) } };
  const clear = (entries: object) =>
    recordedUid === undefined ? {} : Object.fromEntries(Object.keys(entries).map((key) => [key, undefined]));
  const { [Key.isSpent]: _, ...outputs } = checkpoint.jobOutputs;
  const outcome = stored ?? findRepetition(scope);
  return {
    jobs: clear(checkpoint.jobs),
    jobOutputs: {
      ...clear(outputs),
      [Key.uid]: cr.metadata.uid,
      [Key.outcome]: outcome && serializeOutcome(outcome),
      ...(outcome?.state === 'Succeeded' && markAsSpent(operation)),
    },
  };
}

function markAsSpent({ refusesRepetition }: Operation<unknown>): Record<string, string> {
  return refusesRepetition ? { [Key.isSpent]: 'true' } : {};
}

/** Returns the outcome that the status shows. The machine never leaves a final state, so the record must follow it. */
function readFinalState({ cr }: Scope): OperationOutcome | undefined {
  const { state, cause, waitingFor: message = 'The operation has failed' } = readStoredStatus(cr) ?? {};
  if (state === 'Succeeded') return { state };
  return state === 'Failed' ? { state, reason: cause?.reason ?? state, message } : undefined;
}

/** Returns a failure if the custom resource is an exported copy of another one, or repeats an earlier one. */
function findRepetition(scope: Scope): OperationOutcome | undefined {
  const { kind, name, cr, operator, checkpoint } = scope;
  const fail = (message: string) => ({ state: 'Failed', reason: 'Duplicate', message }) as const;
  if (checkpoint.jobOutputs[Key.isSpent] !== undefined)
    return fail(
      `An earlier ${kind}/${name} has already done its work, so this one changed nothing. To run it again, create it with another name`,
    );
  const { originalUID } = operator.annotations;
  if ((cr.metadata.annotations?.[originalUID] ?? cr.metadata.uid) === cr.metadata.uid) return undefined;
  return fail(
    `${kind}/${name} is a copy of another ${kind}, so it changed nothing. To run it, create it again without the annotation ${originalUID}`,
  );
}

/**
 * Returns the resources to observe for a step. A step of an operation is not observed before the earlier steps are
 * done, after a later stage has started, or after the operation has ended. A fixed result then replaces its resources.
 */
export function selectStepResources(
  { plan: { operation, steps }, stepNames }: OperationKind,
  scope: Scope,
  step: string,
  isReached: boolean,
): readonly ManagedResource<unknown>[] {
  const resources = steps[step]?.resources ?? [];
  if (operation === undefined) return resources;
  const [outcome, stage] = [getOutcome(scope), operation.stageOf[step] ?? 0];
  const replaceWith = (result: Omit<Observation, 'involvedObject'>): ManagedResource<unknown>[] => {
    const observe = () => ({ ...result, involvedObject: { kind: scope.kind, name: scope.name } });
    const records = resources
      .filter((resource) => operation.records.includes(resource))
      .map((record) => mapObservation(record, (each) => ({ ...each, nonBlocking: true, isUnneeded: true })));
    const type = { group: '', version: '', kind: scope.kind, plural: '', namespaced: true };
    // A stage that cannot be saved is entered again in each reconcile. Restarting its watches would cause a loop.
    const watches = () => (outcome ? [] : resources.flatMap((resource) => resource.watches?.(scope) ?? []));
    return [...records, { id: step, type, verb: 'apply', retain: false, name: () => scope.name, observe, watches }];
  };
  if (!isReached)
    return replaceWith({ health: 'absent', completed: false, reason: 'Waiting', message: 'This step has not started' });
  if (outcome?.state === 'Failed' && step === (outcome.step ?? stepNames[0])) {
    const { reason, message } = outcome;
    return replaceWith({ health: 'failed', completed: false, stalled: true, reason, message });
  }
  if (outcome !== undefined || stage < getStage(scope))
    return replaceWith({ health: 'ready', completed: true, reason: 'Succeeded', message: 'This step has completed' });
  if (stage === 0) return resources;
  // The first action of a stage can undo the result of an earlier stage, so the stage is saved before the action runs.
  const { jobOutputs } = enterStage(operation, scope, stage);
  return resources.map((resource) =>
    mapObservation(resource, ({ action, ...observation }) => {
      if (action === undefined) return observation;
      const writeAhead = { ...action.writeAhead, jobOutputs: { ...action.writeAhead?.jobOutputs, ...jobOutputs } };
      return { ...observation, action: { ...action, writeAhead } };
    }),
  );
}

function mapObservation(resource: ManagedResource<unknown>, map: (observation: Observation) => Observation) {
  return { ...resource, observe: (scope: Scope) => map(resource.observe(scope)) };
}

function enterStage(operation: Operation<unknown>, scope: Scope, stage: number) {
  const startTime = scope.checkpoint.jobOutputs[Key.startTime] ?? toKubernetesTime(scope.now);
  const entries = { [Key.stage]: String(stage), [Key.startTime]: startTime };
  return { jobOutputs: { ...entries, ...(stage > 1 && markAsSpent(operation)) } };
}

/** Returns the time at which the operation fails, in milliseconds since the epoch, or undefined if it has started. */
export function getStartDeadline({ plan: { operation } }: OperationKind, scope: Scope): number | undefined {
  if (operation === undefined || getStage(scope) > 0 || getOutcome(scope) !== undefined) return undefined;
  const createdAt = Date.parse(scope.cr.metadata.creationTimestamp ?? '');
  return createdAt + durationToSeconds(operation.startDeadline(scope.cr.spec)) * 1000;
}

/**
 * Returns a patch if the operation must be observed again with `next` and that patch. This is the case if a Job has
 * just succeeded, because later steps read its output, and if the operation has reached a new stage or its outcome.
 */
export function advanceOperation(
  kind: OperationKind,
  scope: Scope,
  { lifecycle, steps }: Pick<MachineInput, 'lifecycle' | 'steps'>,
  observations: readonly Observation[],
  next: Checkpoint,
): CheckpointPatch | undefined {
  const { operation } = kind.plan;
  if (operation === undefined || getOutcome(scope) !== undefined) return undefined;
  if (!containsPatch(scope.checkpoint, { jobs: next.jobs, jobOutputs: next.jobOutputs })) return {};
  if (lifecycle !== 'live') return undefined;
  const end = (outcome: OperationOutcome, entries = {}): CheckpointPatch => ({
    jobOutputs: {
      [Key.outcome]: serializeOutcome(outcome),
      [Key.completionTime]: toKubernetesTime(scope.now),
      ...entries,
    },
  });
  const index = kind.stepNames.findIndex((name) => steps[name]?.progress !== 'done');
  const step = kind.stepNames[index];
  if (step === undefined) return end({ state: 'Succeeded' }, markAsSpent(operation));
  const reachedStage = operation.stageOf[kind.stepNames[index - 1] ?? ''] ?? 0;
  if (reachedStage > getStage(scope)) return enterStage(operation, scope, reachedStage);
  const final = observations.find(({ isFinal }) => isFinal === true);
  if (final !== undefined) return end({ state: 'Failed', step, reason: final.reason, message: final.message });
  if (scope.now < (getStartDeadline(kind, scope) ?? Infinity)) return undefined;
  const deadline = operation.startDeadline(scope.cr.spec);
  const message = `${scope.kind}/${scope.name} did not start within its deadline of ${deadline}, and changed nothing. Its last status was: ${steps[step]?.message}`;
  return end({ state: 'Failed', step, reason: 'StartDeadlineExceeded', message });
}
