import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { ReconcileTrigger } from '../../machines/engine/status/stored-status.ts';
import { executeActions } from './execute.ts';
import { isRevisionUnsaved, saveRecoveredRevision, saveRevision, updateStatus } from './update-status.ts';
import type { ReconcileContext } from './context.ts';
import { findIncompatibleObject, reportIncompatibleState } from './incompatible-state.ts';
import { parseReconcileKey } from './keys.ts';
import { getTerminationState } from './live-reads.ts';
import { evaluateResource } from './evaluate.ts';
import { ReconcileState, type ReconcileResult } from './reconcile-state.ts';
import { planActions } from './actions.ts';

/**
 * The maximum number of passes per reconcile. Each pass evaluates the state machine and executes its actions. The limit
 * is enough for every kind, and any remaining work is requeued.
 */
const maxPasses = 16;

/**
 * Reconciles one custom resource.
 *
 * Each pass reads the cache, computes the machine's state and executes that state's pending actions. The status is
 * written once, after the last pass. The function is idempotent and can be interrupted at any point, because all
 * progress is stored in the cluster.
 */
export async function reconcile(
  context: ReconcileContext,
  kind: KindDefinition,
  key: string,
  trigger: ReconcileTrigger,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const resource = context.caches.get(kind.type, parseReconcileKey(key));
  if (resource === undefined) {
    context.caches.removeWatches(key);
    context.observationCaches.release(key);
    context.podDiagnoser.forget(key);
    context.transientErrorCounts.delete(key);
    return { result: 'done' };
  }
  if (skipIfManagedByOtherOperator(context, resource)) return { result: 'done' };
  const blocker = findIncompatibleObject(context, resource);
  if (blocker !== undefined) return await reportIncompatibleState(context, kind, resource, blocker, signal);
  const state = new ReconcileState(
    context,
    kind,
    key,
    { initialResource: resource, trigger, termination: await getTerminationState(context, kind, resource, signal) },
    signal,
  );
  return (await saveRecoveredRevision(state)) ? await runPasses(state) : { result: 'requeue' };
}

async function runPasses(state: ReconcileState): Promise<ReconcileResult> {
  const { context, kind } = state;
  for (let pass = 0; ; pass++) {
    const evaluation = await evaluateResource(state, pass);
    if ('result' in evaluation) return evaluation;
    const actions = planActions(context, kind, evaluation).filter(
      ({ dedupeKey }) => dedupeKey === undefined || !state.executedKeys.has(dedupeKey),
    );
    if (actions.length > 0 && isRevisionUnsaved(evaluation)) {
      if (await saveRevision(state, evaluation.cr, evaluation.observed.revision)) continue;
      return { result: 'requeue' };
    }
    // Some actions may run only after the operator has saved a value, such as the new size of a cluster. A resource
    // without a checkpoint Secret saves these values in its status, and runs the actions in the next reconcile.
    // A missing finalizer postpones all other actions, including the save to the Secret.
    const mustSaveInStatus =
      evaluation.writeAhead.length > 0 &&
      !actions.some(({ invocation: { verb } }) => verb === 'saveCheckpoint' || verb === 'addFinalizer');
    const hasPendingWork = actions.length > 0 && state.lastError === undefined;
    if (!mustSaveInStatus && pass < maxPasses) {
      if (hasPendingWork) {
        const earlyResult = await executeActions(state, evaluation, actions);
        if (earlyResult !== undefined) return earlyResult;
        // Evaluate again even after an error, so that the status reports partial progress.
        continue;
      }
      // A workflow can advance without an action. Its next state is evaluated in another pass.
      if (actions.length === 0 && evaluation.observed.hasWorkflowProgress === true) continue;
    }
    const result = await updateStatus(state, evaluation);
    return (mustSaveInStatus || hasPendingWork) && result.result === 'done' ? { result: 'requeue' } : result;
  }
}

/**
 * Returns true and emits a Warning if another operator manages the resource. Two operators would revert each other's
 * changes forever, so the second one backs off.
 */
function skipIfManagedByOtherOperator(
  { operatorNamespace, recorder, onOwnershipConflict, effectContext: { operator } }: ReconcileContext,
  cr: KubeObject,
): boolean {
  const managerNamespace = cr.metadata.annotations?.[operator.annotations.operator];
  if (managerNamespace === undefined || managerNamespace === operatorNamespace) return false;
  // The annotation is user input. Quote it only if it is short enough to be a namespace name.
  const manager =
    managerNamespace.length <= 63
      ? `the operator in namespace ${managerNamespace}`
      : `an unknown operator (the annotation ${operator.annotations.operator} is too long to be a namespace name)`;
  const message =
    `This custom resource is managed by ${manager}, so the operator in namespace ${operatorNamespace} ignores it. To transfer it, stop ` +
    `the other operator and set the annotation ${operator.annotations.operator}=${operatorNamespace} on this custom resource`;
  recorder.record(cr, { type: 'Warning', reason: 'OtherOperator', message }, 'Observe');
  onOwnershipConflict(cr, message);
  return true;
}
