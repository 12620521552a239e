import { executeEffect } from '../../effects/act.ts';
import { addFinalizer, canSkipAddingFinalizer, removeFinalizer } from '../../effects/finalizer.ts';
import { writeCheckpointToSecret } from '../../effects/ledger.ts';
import type { EffectResult, EffectContext } from '../../effects/ports.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { FINALIZER } from '../../machines/engine/annotations.ts';
import type { Action, EventSpec } from '../../machines/engine/child.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { needsPersisting, serializeCheckpoint, type CheckpointPatch } from '../../machines/engine/ledger.ts';
import type { MachineEffect } from '../../machines/engine/machine/machine.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import type { ReconcileContext } from './context.ts';
import type { ReconcileEvaluation } from './look.ts';
import { readCheckpointSource } from './world.ts';

/** One thing that is to be done now. */
export interface PlannedAction {
  readonly effect: MachineEffect;
  readonly execute: (effectContext: EffectContext) => Promise<EffectResult | void>;
  readonly event?: EventSpec;
  /** Done for another spec than the present one it does harm: the resource is read once more before it. */
  readonly needsLiveRead: boolean;
  /** What is not to be asked for twice in one reconcile: a deletion that the cache does not show yet, a search. */
  readonly dedupeKey?: string;
}

/** The effects of the state that have something to do. The finalizer comes alone and first: nothing may be made before it. */
export function planActions(
  context: ReconcileContext,
  kind: KindDefinition,
  { cr, observed, decision, writeAhead }: ReconcileEvaluation,
): PlannedAction[] {
  const actions: PlannedAction[] = [];
  // What has to be on record before something is done is written in whatever state that is.
  const savesCheckpoint = decision.effects.some(({ verb }) => verb === 'remember');
  if (writeAhead.length > 0 && !savesCheckpoint)
    actions.push(...planCheckpointSave(context, kind, cr, observed, writeAhead));
  for (const effect of decision.effects) {
    switch (effect.verb) {
      case 'hold':
        if (canSkipAddingFinalizer(cr, context.operatorNamespace)) break;
        return [
          {
            effect,
            needsLiveRead: false,
            execute: (effectContext) => addFinalizer(kind.type, cr, context.operatorNamespace, effectContext),
          },
        ];
      case 'release':
        // If only other finalizers remain, the reconcile continues and updates the status.
        if (cr.metadata.finalizers?.includes(FINALIZER) !== true) break;
        actions.push({
          effect,
          needsLiveRead: false,
          execute: (effectContext) => removeFinalizer(kind.type, cr, effectContext),
        });
        break;
      case 'remember':
        actions.push(...planCheckpointSave(context, kind, cr, observed, writeAhead));
        break;
      case 'generate':
      case 'require':
      case 'apply':
      case 'run':
      case 'claim':
      case 'remove':
        for (const action of observed.actions.get(effect.child ?? '') ?? []) {
          if ('writeAhead' in action && writeAhead.includes(action.writeAhead)) continue;
          const event = eventFor(action);
          const dedupeKey = dedupeKeyFor(action);
          actions.push({
            effect,
            needsLiveRead: needsLiveRead(action) || addsControllerReference(context, action),
            execute: (effectContext) => executeEffect(action, effectContext),
            ...(event === undefined ? {} : { event }),
            ...(dedupeKey === undefined ? {} : { dedupeKey }),
          });
        }
        break;
    }
  }
  return actions;
}

/** Writes the record, where the durable one says less. */
function planCheckpointSave(
  context: ReconcileContext,
  kind: KindDefinition,
  cr: KubeObject,
  { checkpoint, actions }: ObservedState,
  writeAhead: readonly CheckpointPatch[],
): PlannedAction[] {
  const { secret: checkpointSecret, durable, needsSigning, sign } = readCheckpointSource(context, kind, cr);
  if (checkpointSecret === undefined || !(needsSigning || needsPersisting(checkpoint, durable))) return [];
  // Of two writes to one Secret at once one is a Conflict; the record has its turn in the next round.
  if (writeAhead.length === 0 && (actions.get(kind.plan.checkpointSecret ?? '') ?? []).length > 0) return [];
  const text = serializeCheckpoint(checkpoint, sign);
  return [
    {
      effect: { verb: 'remember' },
      needsLiveRead: false,
      execute: (effectContext) => writeCheckpointToSecret(checkpointSecret, text, effectContext),
    },
  ];
}

/** A new Job, a deletion, and every change of what is wanted. What is missing or was hurt is made as it was. */
function needsLiveRead(action: Action): boolean {
  if (action.verb === 'create') return action.type === Builtin.Job;
  if (action.verb === 'apply') return isUpdate(action);
  return action.verb !== 'generate' && action.verb !== 'reclaim';
}

/**
 * What has lost its owner may have been orphaned, by a deletion that is not seen yet: with its owner back, it would go
 * with that.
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

/** Not a repair: something else is wanted than before. */
function isUpdate({ cause }: Extract<Action, { verb: 'apply' }>): boolean {
  return cause === 'desiredState';
}

function dedupeKeyFor(action: Action): string | undefined {
  if (action.verb === 'delete') return action.uid;
  return action.verb === 'reclaim' ? `${action.type.kind}/${action.object.metadata.name}` : undefined;
}

function eventFor(action: Action): PlannedAction['event'] {
  if (action.verb === 'create' && action.isRecreation === true) {
    const message = `${action.type.kind}/${action.object.metadata.name} was deleted and has been recreated`;
    return { type: 'Normal', reason: 'Repaired', message };
  }
  if (action.verb === 'generate' && action.isRecreation) {
    const message = `Secret/${action.object.metadata.name} was deleted and has been regenerated with new values`;
    return { type: 'Warning', reason: 'SecretRegenerated', message };
  }
  if (action.verb === 'create' || action.verb === 'generate' || action.verb === 'reclaim') return undefined;
  const name = 'ref' in action ? action.ref.name : action.object.metadata.name;
  const reasons = { apply: 'Repaired', rotate: 'Rotated', delete: 'Removed', patch: 'Changed' } as const;
  const isRepair = action.verb === 'patch' && (action.revertsDrift === true || !('spec' in action.patch));
  const reason = action.verb === 'apply' && isUpdate(action) ? 'Updated' : isRepair ? 'Repaired' : reasons[action.verb];
  return { type: 'Normal', reason, message: `${action.type.kind}/${name}: ${action.why}` };
}
