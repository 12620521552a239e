import { invokeActor } from '../../effects/actors.ts';
import type { EffectContext } from '../../effects/context.ts';
import { classifyError, isApiError, isNamespaceTerminatingError, NameConflictError } from '../../kube/errors.ts';
import type { ActionFailure } from '../../machines/engine/status/status.ts';
import { isCachedResourceCurrent, stillOwnsManagedResources } from './live-reads.ts';
import type { ReconcileEvaluation } from './evaluate.ts';
import type { ReconcileResult, ReconcileState } from './reconcile-state.ts';
import type { PlannedAction } from './actions.ts';

/** All requests share one connection pool. A Lease renewal must not wait behind thousands of writes. */
const maxConcurrentActions = 24;
/** The most Normal Events for the actions of one pass. A change can update an object for each of a thousand nodes. */
const maxNormalEvents = 50;

/**
 * Runs the actors concurrently and records their results and errors on `state`. Returns a result only if the
 * reconcile must stop here.
 */
export async function executeActions(
  state: ReconcileState,
  { cr, parsed, snapshot, decision }: ReconcileEvaluation,
  actions: readonly PlannedAction[],
): Promise<ReconcileResult | undefined> {
  const { context, kind, key, signal } = state;
  const effectContext: EffectContext = {
    ...context.effectContext,
    signal,
    isOwnerUpToDate: () => isCachedResourceCurrent(context, kind, cr, signal),
  };
  if (!state.liveReadDone && actions.some(({ needsLiveRead }) => needsLiveRead)) {
    const isUnchanged =
      (await isCachedResourceCurrent(context, kind, cr, signal)) &&
      (await stillOwnsManagedResources(context, kind, parsed, snapshot, signal));
    if (!isUnchanged) return { result: 'requeue' };
    state.liveReadDone = true;
  }
  const results: PromiseSettledResult<unknown>[] = [];
  while (results.length < actions.length) {
    const batch = actions.slice(results.length, results.length + maxConcurrentActions);
    const running = batch.map(({ invocation }) => invokeActor(context.machineFor(kind), invocation, effectContext));
    results.push(...(await Promise.allSettled(running)));
    signal.throwIfAborted();
  }
  const isRejected = (index: number): boolean => results[index]?.status === 'rejected';
  state.hasTrustedCheckpoint ||= actions.some(({ invocation }) => invocation.verb === 'saveCheckpoint');
  // Skip the later re-read of the custom resource if adding the finalizer succeeded. That write already returned the
  // current object.
  state.liveReadDone ||= actions.every(
    ({ invocation }, index) => invocation.verb === 'addFinalizer' && !isRejected(index),
  );
  if (actions.some(({ invocation }, index) => invocation.verb === 'saveCheckpoint' && isRejected(index)))
    state.fallbackCheckpoint = state.initialCheckpoint;
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (errors.some(isNamespaceTerminatingError)) {
    context.terminatingNamespaces.add(state.ref.namespace);
    state.termination = { ...state.termination, namespaceTerminating: true };
  }
  state.lastError = errors.find(
    (error) =>
      !isNamespaceTerminatingError(error) &&
      !(error instanceof NameConflictError && markConflictIfNew(state.executedKeys, error)),
  );
  // Watch each object that caused a name conflict. The next pass can then report the conflict, and deleting the object
  // triggers a reconcile.
  for (const error of errors)
    if (error instanceof NameConflictError) context.caches.trackNameConflict(key, error.object);
  let normalEvents = 0;
  actions.forEach(({ event, dedupeKey }, index) => {
    if (dedupeKey !== undefined) state.executedKeys.add(dedupeKey);
    const result = results[index];
    const isDone = result?.status === 'fulfilled' && result.value !== 'skipped';
    if (event === undefined || !isDone) return;
    if (isRecreation(actions[index]?.invocation.work)) state.repair ??= event;
    if (event.type === 'Warning' || ++normalEvents <= maxNormalEvents) context.recorder.record(cr, event, 'Reconcile');
  });
  // The finalizer was removed, so no status update follows. Report transitions and Events now.
  if (decision.effects.some((effect) => effect.verb === 'removeFinalizer') && state.lastError === undefined) {
    context.onTransitions(kind, cr, state.transitions);
    for (const event of state.events.values()) context.recorder.record(cr, event, 'Observe');
    return { result: 'done' };
  }
  state.failure = state.lastError === undefined ? undefined : toFailure(state.lastError);
  return undefined;
}

const isRecreation = (work: object = {}): boolean => 'isRecreation' in work && work.isRecreation === true;

/** Records a name conflict. Returns true if this is its first occurrence in the current reconcile. */
function markConflictIfNew(executedKeys: Set<string>, { object }: NameConflictError): boolean {
  const conflictKey = `conflict with ${object.metadata.uid}`;
  return !executedKeys.has(conflictKey) && executedKeys.add(conflictKey).has(conflictKey);
}

function toFailure(error: unknown): ActionFailure | undefined {
  const errorClass = classifyError(error);
  if (errorClass === 'conflict') return undefined;
  const message = error instanceof Error ? error.message : String(error);
  const reason = isApiError(error) ? error.reason : error instanceof NameConflictError ? 'NameConflict' : 'Rejected';
  return { reason, message, terminal: errorClass === 'terminal' };
}
