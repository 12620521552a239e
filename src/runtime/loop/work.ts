import { act } from '../../effects/act.ts';
import { hold, isHeld, release } from '../../effects/finalizer.ts';
import { keepLedger } from '../../effects/ledger.ts';
import type { EffectResult, Hands } from '../../effects/ports.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { FINALIZER } from '../../machines/engine/annotations.ts';
import type { Due, Note } from '../../machines/engine/child.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { isWorthKeeping, ledgerText, type Lesson } from '../../machines/engine/ledger.ts';
import type { Effect } from '../../machines/engine/machine/machine.ts';
import type { View } from '../../machines/engine/observe.ts';
import { controllerOf } from '../../machines/engine/ownership.ts';
import type { ReconcileContext } from './context.ts';
import type { Look } from './look.ts';
import { recordOf } from './world.ts';

/** One thing that is to be done now. */
export interface Work {
  readonly effect: Effect;
  readonly begin: (hands: Hands) => Promise<EffectResult | void>;
  readonly note?: Note;
  /** Done for another spec than the present one it does harm: the resource is read once more before it. */
  readonly isGrave: boolean;
  /** What is not to be asked for twice in one reconcile: a deletion that the cache does not show yet, a search. */
  readonly once?: string;
}

/** The effects of the state that have something to do. The finalizer comes alone and first: nothing may be made before it. */
export function workFor(context: ReconcileContext, kind: Kind, { cr, view, decision, ahead }: Look): Work[] {
  const work: Work[] = [];
  // What has to be on record before something is done is written in whatever state that is.
  const writes = decision.effects.some(({ verb }) => verb === 'remember');
  if (ahead.length > 0 && !writes) work.push(...recordWork(context, kind, cr, view, ahead));
  for (const effect of decision.effects) {
    switch (effect.verb) {
      case 'hold':
        if (isHeld(cr, context.operator)) break;
        return [{ effect, isGrave: false, begin: (hands) => hold(kind.type, cr, context.operator, hands) }];
      case 'release':
        // If only other finalizers remain, the reconcile continues and updates the status.
        if (cr.metadata.finalizers?.includes(FINALIZER) !== true) break;
        work.push({ effect, isGrave: false, begin: (hands) => release(kind.type, cr, hands) });
        break;
      case 'remember':
        work.push(...recordWork(context, kind, cr, view, ahead));
        break;
      case 'generate':
      case 'require':
      case 'apply':
      case 'run':
      case 'claim':
      case 'remove':
        for (const due of view.dues.get(effect.child ?? '') ?? []) {
          if ('noted' in due && ahead.includes(due.noted)) continue;
          const note = noteFor(due);
          const once = onceFor(due);
          work.push({
            effect,
            isGrave: isGrave(due) || givesAnOwner(context, due),
            begin: (hands) => act(due, hands),
            ...(note === undefined ? {} : { note }),
            ...(once === undefined ? {} : { once }),
          });
        }
        break;
    }
  }
  return work;
}

/** Writes the record, where the durable one says less. */
function recordWork(
  context: ReconcileContext,
  kind: Kind,
  cr: KubeObject,
  { ledger, dues }: View,
  ahead: readonly Lesson[],
): Work[] {
  const { secret: keeper, durable, lacksProof, prove } = recordOf(context, kind, cr);
  if (keeper === undefined || !(lacksProof || isWorthKeeping(ledger, durable))) return [];
  // Of two writes to one Secret at once one is a Conflict; the record has its turn in the next round.
  if (ahead.length === 0 && (dues.get(kind.plan.recordOn ?? '') ?? []).length > 0) return [];
  const text = ledgerText(ledger, prove);
  return [{ effect: { verb: 'remember' }, isGrave: false, begin: (hands) => keepLedger(keeper, text, hands) }];
}

/** A new Job, a deletion, and every change of what is wanted. What is missing or was hurt is made as it was. */
function isGrave(due: Due): boolean {
  if (due.verb === 'create') return due.type === Builtin.Job;
  if (due.verb === 'apply') return isUpdate(due);
  return due.verb !== 'generate' && due.verb !== 'reclaim';
}

/**
 * What has lost its owner may have been orphaned, by a deletion that is not seen yet: with its owner back, it would go
 * with that.
 */
function givesAnOwner({ caches }: ReconcileContext, due: Due): boolean {
  if (due.verb !== 'apply' && due.verb !== 'patch') return false;
  const ref = due.verb === 'apply' ? refOf(due.object) : due.ref;
  const live = caches.get(due.type, ref);
  const owners = (due.verb === 'apply' ? due.object : (due.patch as Partial<KubeObject>)).metadata?.ownerReferences;
  const isGiven = owners?.some(({ controller }) => controller === true) === true;
  return isGiven && live !== undefined && controllerOf(live) === undefined;
}

/** Not a repair: something else is wanted than before. */
function isUpdate({ cause }: Extract<Due, { verb: 'apply' }>): boolean {
  return cause === 'desiredState';
}

function onceFor(due: Due): string | undefined {
  if (due.verb === 'delete') return due.uid;
  return due.verb === 'reclaim' ? `${due.type.kind}/${due.object.metadata.name}` : undefined;
}

function noteFor(due: Due): Work['note'] {
  if (due.verb === 'create' && due.again === true) {
    const message = `${due.type.kind}/${due.object.metadata.name} was deleted and has been recreated`;
    return { type: 'Normal', reason: 'Repaired', message };
  }
  if (due.verb === 'generate' && due.again) {
    const message = `Secret/${due.object.metadata.name} was deleted and has been regenerated with new values`;
    return { type: 'Warning', reason: 'SecretRegenerated', message };
  }
  if (due.verb === 'create' || due.verb === 'generate' || due.verb === 'reclaim') return undefined;
  const name = 'ref' in due ? due.ref.name : due.object.metadata.name;
  const reasons = { apply: 'Repaired', rotate: 'Rotated', delete: 'Removed', patch: 'Changed' } as const;
  const isRepair = due.verb === 'patch' && (due.repairs === true || !('spec' in due.patch));
  const reason = due.verb === 'apply' && isUpdate(due) ? 'Updated' : isRepair ? 'Repaired' : reasons[due.verb];
  return { type: 'Normal', reason, message: `${due.type.kind}/${name}: ${due.why}` };
}
