import { isDeepStrictEqual } from 'node:util';
import { classify, isApiError } from '../../kube/errors.ts';
import type { Ledger } from '../../machines/engine/ledger.ts';
import { settledProof } from '../../machines/engine/settled.ts';
import { outageAt, statusFor } from '../../machines/engine/status/status.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import { isCurrent } from './live.ts';
import type { Look } from './look.ts';
import { newsIn } from './news.ts';
import { isOnlyWording } from './pace.ts';
import type { Outcome, Run } from './run.ts';

/** So many times in a row something is tried again without a word in the status: a fifth of a second of an old view, one lost answer. */
function untold(broken: unknown): number {
  if (classify(broken) === 'conflict') return 4;
  return isApiError(broken, 'Network') ? 1 : 0;
}

/**
 * Tells what was reached: the status, where it is another, then Events. Nothing is told of a hitch: what was well is not
 * called less for a moment.
 */
export async function conclude(run: Run, { cr, view: seen, decision }: Look): Promise<Outcome> {
  const { context, kind, key, signal, passed, failure, broken } = run;
  const { clock, recorder, hands, pace } = context;
  if (isHitch(run)) return { result: 'again' };
  const view = run.unwritten === undefined ? seen : { ...seen, ledger: run.unwritten };
  const prove = (settled: Ledger['completed']): string => settledProof(hands.digest, cr, settled);
  const status = statusFor(kind, cr, view, decision, clock.now(), passed, failure, prove);
  const isNews = !isDeepStrictEqual(status, cr['status']);
  const outageDue = outageAt(kind, cr, view, decision, status, clock.now(), failure);
  const isOnlyWords = isNews && isOnlyWording(cr['status'], status, kind.declaration.mirrors);
  // As an outage begins, each moment has other words: those are told that are true when it is noted.
  const laterMs = !isOnlyWords ? 0 : outageDue === undefined ? pace.waitMs(key) : Math.max(0, outageDue - clock.now());
  try {
    if (isNews && laterMs === 0) {
      const written = await hands.client.replace(kind.type, { ...cr, status }, { subresource: 'status', signal });
      hands.remember(kind.type, written);
      pace.wrote(key);
    }
  } catch (error) {
    if (isApiError(error, 'Conflict')) await isCurrent(context, kind, cr, signal);
    if (isApiError(error, 'Conflict', 'NotFound')) return { result: 'again' };
    return { result: 'failed', error, terminal: false };
  }
  // What is not written yet is told with the next look.
  if (laterMs === 0) {
    const news = newsIn(kind, storedStatus(cr), status, passed);
    news.passages.forEach((passage) => context.onPassage(kind, cr, passage));
    for (const note of news.notes) {
      recorder.record(cr, note, 'Transition');
      if (note.type === 'Warning') context.onWarning(cr, note);
    }
  }
  for (const note of run.noted.values()) recorder.record(cr, note, 'Observe');
  if (broken !== undefined) {
    const error = classify(broken);
    if (error === 'conflict') return { result: 'again' };
    if (failure !== undefined) recorder.record(cr, { type: 'Warning', ...failure }, 'Reconcile');
    return { result: 'failed', error: broken, terminal: error === 'terminal' };
  }
  const unexplainedMs = context.refusals.waitMs(key);
  const wakes = [
    ...(outageDue === undefined ? [] : [Math.max(0, outageDue - clock.now())]),
    ...(unexplainedMs === undefined ? [] : [unexplainedMs]),
    ...(laterMs === 0 ? [] : [laterMs]),
    ...(view.wakeAt === undefined ? [] : [Math.max(0, view.wakeAt - clock.now())]),
  ];
  return wakes.length === 0 ? { result: 'settled' } : { result: 'settled', againMs: Math.min(...wakes) };
}

function isHitch({ context: { hitches }, key, broken }: Run): boolean {
  const most = broken === undefined ? 0 : untold(broken);
  const count = most === 0 ? 0 : (hitches.get(key) ?? 0) + 1;
  if (count === 0) hitches.delete(key);
  else hitches.set(key, count);
  return count > 0 && count <= most;
}
