import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import {
  describeIncompatibleState,
  hasIncompatibleState,
  incompatibleStateReason as reason,
  readStateVersion,
} from '../../machines/engine/state-version.ts';
import type { ReconcileContext } from './context.ts';
import { reportRefusal } from './refusal.ts';
import type { ReconcileResult } from './reconcile-state.ts';

/** The removal of an unrelated object triggers no reconcile, so a blocked resource checks again at this interval. */
const pollIntervalMs = 15_000;

/**
 * Returns the object of an incompatible operator version that prevents the reconcile of `cr`, if there is one. Custom
 * resources refer only to objects in their namespace, so this covers parents, children, dependencies and operations.
 * Retained data blocks only a resource without stored state. An edited annotation thus cannot stop a running resource.
 * An operation is always new, so only its own record blocks it. A stray Secret would otherwise stop all backups.
 */
export function findIncompatibleObject(
  { caches, kinds, effectContext: { operator } }: ReconcileContext,
  cr: KubeObject,
): KubeObject | undefined {
  if (hasIncompatibleState(operator, cr)) return cr;
  const dataTypes = readStateVersion(operator, cr) === undefined ? [Builtin.Secret, Builtin.PersistentVolumeClaim] : [];
  const list = (type: ResourceType) => caches.listIncompatible(type, cr.metadata.namespace ?? '');
  const isOperation = kinds.some(({ type, plan }) => type.kind === cr.kind && plan.operation !== undefined);
  const isBlocking = ({ metadata }: KubeObject) =>
    !isOperation || metadata.annotations?.[operator.annotations.owner] === `${cr.kind}/${cr.metadata.name}`;
  return kinds.flatMap(({ type }) => list(type))[0] ?? dataTypes.flatMap(list).find(isBlocking);
}

/**
 * Reports that `blocker` prevents the reconcile of `cr`. A resource that may belong to another version gets no status,
 * because any write would permanently drop the fields that the installed CRD lacks. An operation keeps its result.
 */
export async function reportIncompatibleState(
  context: ReconcileContext,
  kind: KindDefinition,
  cr: KubeObject,
  blocker: KubeObject,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { operator } = kind;
  const message = describeIncompatibleState(operator, blocker);
  context.recorder.record(cr, { type: 'Warning', reason, message }, 'Observe');
  if (blocker === cr) {
    context.onOwnershipConflict(cr, message);
    return { result: 'done' };
  }
  const getsStatus =
    readStateVersion(operator, cr) === undefined
      ? !cr.metadata.finalizers?.includes(operator.finalizer)
      : kind.plan.operation === undefined;
  if (getsStatus) {
    const result = await reportRefusal(context, kind, cr, { reason, message }, signal);
    if (result.result !== 'done') return result;
  }
  return { result: 'done', requeueAfterMs: pollIntervalMs };
}
