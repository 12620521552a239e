import type { Hands } from '../../effects/ports.ts';
import { classify, isApiError, isNamespaceEnding, NameConflict } from '../../kube/errors.ts';
import { runEffect } from '../../machines/engine/machine/run-effect.ts';
import type { Failure } from '../../machines/engine/status/status.ts';
import { isCurrent, isStillOwner } from './live.ts';
import type { Look } from './look.ts';
import type { Outcome, Run } from './run.ts';
import type { Work } from './work.ts';

/** Does what is due, all at once, and notes on the run what came of it; an `Outcome` where that is the end of it. */
export async function actOn(
  run: Run,
  { cr, parsed, world, decision }: Look,
  work: readonly Work[],
): Promise<Outcome | undefined> {
  const { context, kind, key, signal } = run;
  const hands: Hands = { ...context.hands, signal, isCurrent: () => isCurrent(context, kind, cr, signal) };
  if (!run.isSure && work.some(({ isGrave }) => isGrave)) {
    const isAsSeen =
      (await isCurrent(context, kind, cr, signal)) && (await isStillOwner(context, kind, parsed, world, signal));
    if (!isAsSeen) return { result: 'again' };
    run.isSure = true;
  }
  const results = await Promise.allSettled(
    work.map(({ effect, begin }) =>
      runEffect(effect, (_, { signal: stop }) => begin({ ...hands, signal: stop }), signal),
    ),
  );
  signal.throwIfAborted();
  const isRefused = (index: number): boolean => results[index]?.status === 'rejected';
  run.hadRecord ||= work.some(({ effect }) => effect.verb === 'remember');
  // The finalizer is set by an answer of the server, which has just told what is asked of the resource.
  run.isSure ||= work.every(({ effect }, index) => effect.verb === 'hold' && !isRefused(index));
  if (work.some(({ effect }, index) => effect.verb === 'remember' && isRefused(index))) run.unwritten = run.known;
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (errors.some(isNamespaceEnding)) {
    context.endings.note(run.ref.namespace);
    run.ending = { ...run.ending, namespaceTerminating: true };
  }
  run.broken = errors.find(
    (error) => !isNamespaceEnding(error) && !(error instanceof NameConflict && isNews(run.acted, error)),
  );
  // What has a name of ours is looked at from now on, so that the next look says so, and sees it go.
  for (const error of errors) if (error instanceof NameConflict) context.caches.noteStranger(key, error.object);
  work.forEach(({ note, once }, index) => {
    if (once !== undefined) run.acted.add(once);
    const result = results[index];
    const isDone = result?.status === 'fulfilled' && result.value !== 'skipped';
    if (note !== undefined && isDone) context.recorder.record(cr, note, 'Reconcile');
  });
  // It was let go, and is gone: no status follows that would tell.
  if (decision.effects.some((effect) => effect.verb === 'release') && run.broken === undefined) {
    run.passed.forEach((passage) => context.onPassage(kind, cr, passage));
    for (const note of run.noted.values()) context.recorder.record(cr, note, 'Observe');
    return { result: 'settled' };
  }
  run.failure = run.broken === undefined ? undefined : failureFor(run.broken);
  return undefined;
}

/** Met for the first time in this reconcile. */
function isNews(acted: Set<string>, { object }: NameConflict): boolean {
  const what = `conflict with ${object.metadata.uid}`;
  return !acted.has(what) && acted.add(what).has(what);
}

function failureFor(error: unknown): Failure | undefined {
  const kindOf = classify(error);
  if (kindOf === 'conflict') return undefined;
  const message = error instanceof Error ? error.message : String(error);
  const reason = isApiError(error) ? error.reason : error instanceof NameConflict ? 'NameConflict' : 'Rejected';
  return { reason, message, terminal: kindOf === 'terminal' };
}
