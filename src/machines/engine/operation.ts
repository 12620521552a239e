/** The progress and the outcome of a custom resource that runs once, such as a backup (ADR 2). */

import * as z from 'zod';
import { toKubernetesTime, durationToSeconds } from '../../kube/time.ts';
import { mergeCheckpointPatches, containsPatch, type Checkpoint, type CheckpointPatch } from './checkpoint.ts';
import type { MachineInput } from './machine/machine-input.ts';
import { completedAs, type ManagedResource, type ResourceObservation } from './managed-resource.ts';
import type { RenderContext } from './render-context.ts';
import { isFault, readProblems } from './status/problem.ts';
import { readStoredStatus } from './status/stored-status.ts';
import { truncateMessage } from './status/truncate.ts';
import { clearResourceEntries, defineEntry, type EntryUpdates } from './checkpoint-entry.ts';

/** Makes a kind run once. Use `defineOperation` to declare it. */
export interface Operation<Spec> {
  /** The stage of each step. Stage 0 holds the checks. */
  readonly stageOf: Readonly<Record<string, number>>;
  /** The resources that record the operation. They are reconciled in every state. */
  readonly records: readonly ManagedResource<Spec>[];
  /** Returns the time after its creation within which the operation must start, as a duration such as `1h`. */
  readonly startDeadline: (spec: Spec) => string;
  /** Returns true if a later operation has done the same work. The faults of this one are then only warnings. */
  readonly isSuperseded?: (scope: RenderContext<Spec>) => boolean;
  /** If true, a custom resource fails if an earlier one with the same name has completed its first stage. */
  readonly refusesRepetition: boolean;
}

const OperationOutcome = z.union([
  z.object({ state: z.literal('Succeeded') }),
  // `step` is the step that failed. It defaults to the first step.
  z.object({ state: z.literal('Failed'), reason: z.string(), message: z.string(), step: z.string().optional() }),
]);
export type OperationOutcome = z.output<typeof OperationOutcome>;

/** The checkpoint entries that record an operation. */
const Entry = {
  uid: defineEntry('operation-uid', 'resource', z.string()),
  stage: defineEntry('operation-stage', 'resource', z.number()),
  outcome: defineEntry('operation-outcome', 'resource', OperationOutcome),
  startTime: defineEntry('operation-start-time', 'resource', z.string()),
  completionTime: defineEntry('operation-completion-time', 'resource', z.string()),
  isSpent: defineEntry('operation-spent', 'data', z.literal(true)),
};

type Scope = RenderContext<unknown>;

/** The parts of a kind's definition that this module reads. */
interface OperationKind {
  readonly stepNames: readonly string[];
  readonly plan: {
    readonly operation?: Operation<unknown>;
    readonly steps: Readonly<Record<string, { readonly resources: readonly ManagedResource<unknown>[] }>>;
  };
}

const getStage = ({ checkpoint }: Scope): number => Entry.stage.read(checkpoint) ?? 0;

/** Returns the recorded outcome, or undefined if the operation has not ended. */
export function getOutcome({ checkpoint }: Pick<Scope, 'checkpoint'>): OperationOutcome | undefined {
  return Entry.outcome.read(checkpoint);
}

function writeOutcome(outcome: OperationOutcome | undefined): EntryUpdates {
  return Entry.outcome.write(
    outcome?.state === 'Failed' ? { ...outcome, message: truncateMessage(outcome.message) } : outcome,
  );
}

/** Returns `status.startTime` and `status.completionTime`. */
export function getOperationTimes({ checkpoint }: Pick<Scope, 'checkpoint'>) {
  const [startTime, completionTime] = [Entry.startTime.read(checkpoint), Entry.completionTime.read(checkpoint)];
  return { ...(startTime && { startTime }), ...(completionTime && { completionTime }) };
}

/**
 * Returns the patch that makes the checkpoint describe this custom resource, or undefined if it already does. The
 * progress of a deleted custom resource with the same name is discarded.
 */
export function openRecord({ plan: { operation } }: OperationKind, scope: Scope): CheckpointPatch | undefined {
  if (operation === undefined) return undefined;
  const { cr, checkpoint } = scope;
  const recordedUid = Entry.uid.read(checkpoint);
  const stored = getOutcome(scope) === undefined || recordedUid !== cr.metadata.uid ? readFinalState(scope) : undefined;
  if (recordedUid === cr.metadata.uid) return stored && { entries: writeOutcome(stored) };
  const clear = (entries: object) =>
    recordedUid === undefined ? {} : Object.fromEntries(Object.keys(entries).map((key) => [key, undefined]));
  const outcome = stored ?? findRepetition(scope);
  return {
    jobs: clear(checkpoint.jobs),
    jobOutputs: clear(checkpoint.jobOutputs),
    entries: {
      ...clearResourceEntries(checkpoint),
      ...Entry.uid.write(cr.metadata.uid),
      ...writeOutcome(outcome),
      ...(outcome?.state === 'Succeeded' && markAsSpent(operation)),
    },
  };
}

function markAsSpent({ refusesRepetition }: Operation<unknown>): EntryUpdates {
  return refusesRepetition ? Entry.isSpent.write(true) : {};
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
  if (Entry.isSpent.read(checkpoint))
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
  const replaceWith = (result: Omit<ResourceObservation, 'involvedObject'>): ManagedResource<unknown>[] => {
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
    // The fault started with the first failed attempt.
    const since = Date.parse(readProblems(scope.cr).find(isFault)?.since ?? '') || undefined;
    return replaceWith({ health: 'failed', completed: false, stalled: true, reason, message, since });
  }
  if (outcome !== undefined || stage < getStage(scope))
    return replaceWith({ ...completedAs('Succeeded', 'This step has completed') });
  if (stage === 0) return resources;
  // The first action of a stage can undo the result of an earlier stage, so the stage is saved before the action runs.
  const patch = enterStage(operation, scope, stage);
  return resources.map((resource) =>
    mapObservation(resource, ({ action, ...observation }) => {
      if (action === undefined) return observation;
      return {
        ...observation,
        action: { ...action, writeAhead: mergeCheckpointPatches(action.writeAhead ?? {}, patch) },
      };
    }),
  );
}

function mapObservation(
  resource: ManagedResource<unknown>,
  map: (observation: ResourceObservation) => ResourceObservation,
) {
  return { ...resource, observe: (scope: Scope) => map(resource.observe(scope)) };
}

function enterStage(operation: Operation<unknown>, scope: Scope, stage: number) {
  const startTime = Entry.startTime.read(scope.checkpoint) ?? toKubernetesTime(scope.now);
  const entries = { ...Entry.stage.write(stage), ...Entry.startTime.write(startTime) };
  return { entries: { ...entries, ...(stage > 1 && markAsSpent(operation)) } };
}

/** Returns the time at which the operation fails, in milliseconds since the epoch, or undefined if it has started. */
export function getStartDeadline({ plan: { operation } }: OperationKind, scope: Scope): number | undefined {
  if (operation === undefined || getStage(scope) > 0 || getOutcome(scope) !== undefined) return undefined;
  const createdAt = Date.parse(scope.cr.metadata.creationTimestamp ?? '');
  return createdAt + durationToSeconds(operation.startDeadline(scope.cr.spec)) * 1000;
}

/** The success of another operation triggers no reconcile, so a failed one polls. */
const supersededPollMs = 60_000;

/** Returns whether a later operation has replaced this one, and when to check again. */
export function checkSuperseded({ plan: { operation } }: OperationKind, scope: Scope) {
  const state = getOutcome(scope)?.state;
  if (operation?.isSuperseded === undefined || state === 'Succeeded') return { isSuperseded: false };
  const isSuperseded = operation.isSuperseded(scope);
  return { isSuperseded, ...(!isSuperseded && state === 'Failed' && { requeueAt: scope.now + supersededPollMs }) };
}

/**
 * Returns a patch if the operation must be observed again with `next` and that patch. This is the case if a Job has
 * just succeeded, because later steps read its output, and if the operation has reached a new stage or its outcome.
 */
export function advanceOperation(
  kind: OperationKind,
  scope: Scope,
  { lifecycle, steps }: Pick<MachineInput, 'lifecycle' | 'steps'>,
  observations: readonly ResourceObservation[],
  next: Checkpoint,
): CheckpointPatch | undefined {
  const { operation } = kind.plan;
  if (operation === undefined || getOutcome(scope) !== undefined) return undefined;
  if (!containsPatch(scope.checkpoint, { jobs: next.jobs, jobOutputs: next.jobOutputs, entries: next.entries }))
    return {};
  if (lifecycle !== 'live') return undefined;
  const end = (outcome: OperationOutcome, entries = {}): CheckpointPatch => ({
    entries: { ...writeOutcome(outcome), ...Entry.completionTime.write(toKubernetesTime(scope.now)), ...entries },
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
