import type { EffectContext } from '../../effects/ports.ts';
import { classifyError, isApiError, isNamespaceTerminatingError, NameConflictError } from '../../kube/errors.ts';
import { runEffect } from '../../machines/engine/machine/run-effect.ts';
import type { ActionFailure } from '../../machines/engine/status/status.ts';
import { isCachedResourceCurrent, stillOwnsManagedResources } from './live.ts';
import type { ReconcileEvaluation } from './look.ts';
import type { ReconcileResult, ReconcileState } from './run.ts';
import type { PlannedAction } from './work.ts';

/** Does what is due, all at once, and notes on the run what came of it; an `Outcome` where that is the end of it. */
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
    if (!isUnchanged) return { result: 'again' };
    state.liveReadDone = true;
  }
  const results = await Promise.allSettled(
    actions.map(({ effect, execute }) =>
      runEffect(effect, (_, { signal: stop }) => execute({ ...effectContext, signal: stop }), signal),
    ),
  );
  signal.throwIfAborted();
  const isRejected = (index: number): boolean => results[index]?.status === 'rejected';
  state.hasTrustedCheckpoint ||= actions.some(({ effect }) => effect.verb === 'remember');
  // The finalizer is set by an answer of the server, which has just told what is asked of the resource.
  state.liveReadDone ||= actions.every(({ effect }, index) => effect.verb === 'hold' && !isRejected(index));
  if (actions.some(({ effect }, index) => effect.verb === 'remember' && isRejected(index)))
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
  // What has a name of ours is looked at from now on, so that the next look says so, and sees it go.
  for (const error of errors)
    if (error instanceof NameConflictError) context.caches.trackNameConflict(key, error.object);
  actions.forEach(({ event, dedupeKey }, index) => {
    if (dedupeKey !== undefined) state.executedKeys.add(dedupeKey);
    const result = results[index];
    const isDone = result?.status === 'fulfilled' && result.value !== 'skipped';
    if (event !== undefined && isDone) context.recorder.record(cr, event, 'Reconcile');
  });
  // It was let go, and is gone: no status follows that would tell.
  if (decision.effects.some((effect) => effect.verb === 'release') && state.lastError === undefined) {
    state.transitions.forEach((transition) => context.onTransition(kind, cr, transition));
    for (const event of state.events.values()) context.recorder.record(cr, event, 'Observe');
    return { result: 'settled' };
  }
  state.failure = state.lastError === undefined ? undefined : toFailure(state.lastError);
  return undefined;
}

/** Met for the first time in this reconcile. */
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
