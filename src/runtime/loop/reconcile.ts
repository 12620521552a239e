import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { executeActions } from './act.ts';
import { updateStatus } from './conclude.ts';
import type { ReconcileContext } from './context.ts';
import { parseReconcileKey } from './keys.ts';
import { getTerminationState } from './live.ts';
import { evaluateResource } from './look.ts';
import { ReconcileState, type ReconcileResult } from './run.ts';
import { planActions } from './work.ts';

/** Enough for any plan to run through; what is left goes on in the next reconcile. */
const maxPasses = 16;

/**
 * Brings one resource as far as it goes now: observe, decide, act, and again until nothing is due; then the status, once.
 * Safe to repeat and to stop anywhere: all that matters is in the cluster.
 */
export async function reconcile(
  context: ReconcileContext,
  kind: KindDefinition,
  key: string,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const resource = context.caches.get(kind.type, parseReconcileKey(key));
  if (resource === undefined) {
    context.caches.removeWatches(key);
    return { result: 'settled' };
  }
  if (skipIfManagedByOtherOperator(context, resource)) return { result: 'settled' };
  const state = new ReconcileState(
    context,
    kind,
    key,
    { initialResource: resource, termination: await getTerminationState(context, kind, resource, signal) },
    signal,
  );
  for (let pass = 0; ; pass++) {
    const evaluation = await evaluateResource(state, pass);
    if ('result' in evaluation) return evaluation;
    const actions = planActions(context, kind, evaluation).filter(
      ({ dedupeKey }) => dedupeKey === undefined || !state.executedKeys.has(dedupeKey),
    );
    const hasPassesLeft = pass < maxPasses;
    // There is no durable record to put it on: the next look takes it for noted.
    if (evaluation.writeAhead.length > 0 && actions.length === 0 && hasPassesLeft) continue;
    const hasPendingWork = actions.length > 0 && state.lastError === undefined;
    if (hasPendingWork && hasPassesLeft) {
      const earlyResult = await executeActions(state, evaluation, actions);
      if (earlyResult !== undefined) return earlyResult;
      // Look once more even after a failure: the status tells what was reached.
      continue;
    }
    const result = await updateStatus(state, evaluation);
    return hasPendingWork && result.result === 'settled' ? { result: 'again' } : result;
  }
}

/** Two operators on one resource would undo each other's work without end: the one that came second keeps off, and says so. */
function skipIfManagedByOtherOperator(
  { operatorNamespace, recorder, onOwnershipConflict }: ReconcileContext,
  cr: KubeObject,
): boolean {
  const managerNamespace = cr.metadata.annotations?.[Annotation.operator];
  if (managerNamespace === undefined || managerNamespace === operatorNamespace) return false;
  // No namespace has a longer name: whoever wrote this may have written anything.
  const manager =
    managerNamespace.length <= 63
      ? `the operator in namespace ${managerNamespace}`
      : 'an unknown operator (the annotation is not a valid namespace name)';
  const message =
    `This custom resource is managed by ${manager}, so the operator in namespace ${operatorNamespace} ignores it. To transfer it, stop ` +
    `the other operator and annotate this custom resource with ${Annotation.operator}: ${operatorNamespace}`;
  recorder.record(cr, { type: 'Warning', reason: 'OtherOperator', message }, 'Observe');
  onOwnershipConflict(cr, message);
  return true;
}
