import type { EffectInvocation } from '../../effects/actors.ts';
import { canSkipAddingFinalizer } from '../../effects/finalizer.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { effectKey, type MachineEffect } from '../../machines/engine/machine/machine.ts';
import type { Action, EffectVerb, EventSpec } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { needsPersisting, serializeCheckpoint, type CheckpointPatch } from '../../machines/engine/checkpoint.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { withChangeID } from '../history/origins.ts';
import type { ReconcileContext } from './context.ts';
import type { ReconcileEvaluation } from './evaluate.ts';
import { readCheckpointSource } from './snapshot.ts';

/** An action to execute in the current reconcile pass. It is one invocation of an XState actor. */
export interface PlannedAction {
  readonly invocation: EffectInvocation;
  readonly event?: EventSpec | undefined;
  /**
   * True if the custom resource must be re-read from the API server before the action runs, because the action is
   * unsafe with a stale spec.
   */
  readonly needsLiveRead?: boolean;
  /**
   * If set, an action with this key runs at most once per reconcile. Deletions have a key, because the cache may not
   * show them yet. So do lookups of objects that may have lost their labels.
   */
  readonly dedupeKey?: string | undefined;
}

/**
 * Returns the actions for the current machine state, based on the actors that it invokes. If the finalizer is missing,
 * the only action adds it. Nothing may be created until the finalizer is set.
 */
export function planActions(
  context: ReconcileContext,
  kind: KindDefinition,
  { cr, observed, decision, writeAhead }: ReconcileEvaluation,
): PlannedAction[] {
  const { operatorNamespace } = context;
  const invokes = (verb: EffectVerb): boolean => decision.effects.some((effect) => effect.verb === verb);
  if (invokes('addFinalizer') && !canSkipAddingFinalizer(kind.operator, cr, operatorNamespace))
    return [{ invocation: { verb: 'addFinalizer', work: { type: kind.type, cr, operatorNamespace } } }];
  const ordered = decision.effects.flatMap((effect) =>
    effect.resource === undefined
      ? []
      : (observed.actions.get(effectKey(effect)) ?? []).map((work) => ({ verb: effect.verb, work })),
  );
  const unordered = (observed.unorderedActions ?? [])
    .filter((action) => !ordered.some(({ work }) => describeTarget(work) === describeTarget(action)))
    .map((work) => ({ verb: work.type === Builtin.Job ? 'run' : 'apply', work }) as const);
  const actions = [...ordered, ...unordered]
    .filter(({ work }) => work.writeAhead === undefined || !writeAhead.includes(work.writeAhead))
    .map(({ verb, work }): PlannedAction => ({
      invocation: { verb, work: withChangeID(kind.operator, cr, work) },
      needsLiveRead: needsLiveRead(work) || addsControllerReference(context, work),
      event: eventFor(work),
      dedupeKey: dedupeKeyFor(work),
    }));
  // Save the checkpoint (the operator's persisted record of progress) if the current state invokes `saveCheckpoint`.
  // Write-ahead entries force a save in any state, because they must be stored before their actions run.
  if (invokes('saveCheckpoint') || writeAhead.length > 0)
    actions.push(...planCheckpointSave(context, kind, cr, observed, decision.effects, writeAhead));
  // Remove the operator's finalizer only if it is present. If it is already gone, no action is planned and the
  // reconcile goes on to update the status.
  if (invokes('removeFinalizer') && cr.metadata.finalizers?.includes(kind.operator.finalizer) === true)
    actions.push({ invocation: { verb: 'removeFinalizer', work: { type: kind.type, cr } } });
  return actions;
}

/**
 * Returns an action that writes the checkpoint (the operator's persisted record of progress) to its Secret, if the
 * stored copy is outdated or unsigned.
 */
function planCheckpointSave(
  context: ReconcileContext,
  kind: KindDefinition,
  cr: KubeObject,
  { checkpoint, actions }: ObservedState,
  effects: readonly MachineEffect[],
  writeAhead: readonly CheckpointPatch[],
): PlannedAction[] {
  const { secret: checkpointSecret, durable, needsSigning, sign } = readCheckpointSource(context, kind, cr);
  if (checkpointSecret === undefined || !(needsSigning || needsPersisting(checkpoint, durable))) return [];
  // Postpone the save to the next pass if another action writes to the checkpoint's Secret in this pass. The two writes
  // would conflict.
  const writesSecret = (effect: MachineEffect): boolean =>
    effect.resource === kind.plan.checkpointSecret && actions.has(effectKey(effect));
  if (writeAhead.length === 0 && effects.some(writesSecret)) return [];
  const text = serializeCheckpoint(checkpoint, sign);
  return [{ invocation: { verb: 'saveCheckpoint', work: { secret: checkpointSecret, text } } }];
}

/**
 * Returns true if `action` is unsafe with a stale spec, so the custom resource must be re-read first. Unsafe actions
 * are Job creation, deletions, patches, rotations and changes of the desired state. Recreating a missing object or
 * reverting drift is safe.
 */
function needsLiveRead(action: Action): boolean {
  if (action.verb === 'create') return action.type === Builtin.Job;
  if (action.verb === 'apply') return isUpdate(action);
  return action.verb !== 'generate' && action.verb !== 'relabel';
}

/**
 * Returns true if the action gives an existing object its first controller reference. That is unsafe with a stale
 * cache, because the owner may already be deleted with the orphan policy. The garbage collector would then delete the
 * object.
 */
function addsControllerReference({ caches }: ReconcileContext, action: Action): boolean {
  if (action.verb !== 'apply' && action.verb !== 'patch') return false;
  const ref = action.verb === 'apply' ? refOf(action.object) : action.ref;
  const live = caches.get(action.type, ref);
  const owners = (action.verb === 'apply' ? action.object : (action.patch as Partial<KubeObject>)).metadata
    ?.ownerReferences;
  const setsController = owners?.some(({ controller }) => controller === true) === true;
  return setsController && live !== undefined && getControllerRef(live) === undefined;
}

/** Returns true if the apply changes the desired state rather than repairing drift. */
function isUpdate({ cause }: Extract<Action, { verb: 'apply' }>): boolean {
  return cause === 'desiredState';
}

function describeTarget(action: Action): string {
  return `${action.type.kind}/${'ref' in action ? action.ref.name : action.object.metadata.name}`;
}

function dedupeKeyFor(action: Action): string | undefined {
  if (action.verb === 'delete') return action.uid;
  return action.verb === 'relabel' ? describeTarget(action) : undefined;
}

function eventFor(action: Action): PlannedAction['event'] {
  if (action.verb === 'create' && action.isRecreation === true) {
    const message = `${action.type.kind}/${action.object.metadata.name} was deleted, so the operator recreated it`;
    return { type: 'Normal', reason: 'Repaired', message };
  }
  if (action.verb === 'generate' && action.isRecreation) {
    const message = `Secret/${action.object.metadata.name} was deleted, so the operator recreated it with newly generated values`;
    return { type: 'Warning', reason: 'SecretRegenerated', message };
  }
  if (action.verb === 'create' || action.verb === 'generate' || action.verb === 'relabel') return undefined;
  const reasons = { apply: 'Repaired', rotate: 'Rotated', delete: 'Removed', patch: 'Changed' } as const;
  const isRepair = action.verb === 'patch' && (action.revertsDrift === true || !('spec' in action.patch));
  const reason = action.verb === 'apply' && isUpdate(action) ? 'Updated' : isRepair ? 'Repaired' : reasons[action.verb];
  return { type: 'Normal', reason, message: `${describeTarget(action)}: ${action.why}` };
}
