import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { actOn } from './act.ts';
import { conclude } from './conclude.ts';
import type { ReconcileContext } from './context.ts';
import { refOfKey } from './keys.ts';
import { endingOf } from './live.ts';
import { look } from './look.ts';
import { Run, type Outcome } from './run.ts';
import { workFor } from './work.ts';

/** Enough for any plan to run through; what is left goes on in the next reconcile. */
const mostRounds = 16;

/**
 * Brings one resource as far as it goes now: observe, decide, act, and again until nothing is due; then the status, once.
 * Safe to repeat and to stop anywhere: all that matters is in the cluster.
 */
export async function reconcile(
  context: ReconcileContext,
  kind: Kind,
  key: string,
  signal: AbortSignal,
): Promise<Outcome> {
  const first = context.caches.get(kind.type, refOfKey(key));
  if (first === undefined) {
    context.caches.forget(key);
    return { result: 'settled' };
  }
  if (isOfAnother(context, first)) return { result: 'settled' };
  const run = new Run(context, kind, key, { first, ending: await endingOf(context, kind, first, signal) }, signal);
  for (let round = 0; ; round++) {
    const seen = await look(run, round);
    if ('result' in seen) return seen;
    const work = workFor(context, kind, seen).filter(({ once }) => once === undefined || !run.acted.has(once));
    const mayGoOn = round < mostRounds;
    // There is no durable record to put it on: the next look takes it for noted.
    if (seen.ahead.length > 0 && work.length === 0 && mayGoOn) continue;
    const isUnfinished = work.length > 0 && run.broken === undefined;
    if (isUnfinished && mayGoOn) {
      const end = await actOn(run, seen, work);
      if (end !== undefined) return end;
      // Look once more even after a failure: the status tells what was reached.
      continue;
    }
    const told = await conclude(run, seen);
    return isUnfinished && told.result === 'settled' ? { result: 'again' } : told;
  }
}

/** Two operators on one resource would undo each other's work without end: the one that came second keeps off, and says so. */
function isOfAnother({ operator, recorder, onKeptOff }: ReconcileContext, cr: KubeObject): boolean {
  const other = cr.metadata.annotations?.[Annotation.operator];
  if (other === undefined || other === operator) return false;
  // No namespace has a longer name: whoever wrote this may have written anything.
  const manager =
    other.length <= 63
      ? `the operator in namespace ${other}`
      : 'an unknown operator (the annotation is not a valid namespace name)';
  const message =
    `This custom resource is managed by ${manager}, so the operator in namespace ${operator} ignores it. To transfer it, stop ` +
    `the other operator and annotate this custom resource with ${Annotation.operator}: ${operator}`;
  recorder.record(cr, { type: 'Warning', reason: 'OtherOperator', message }, 'Observe');
  onKeptOff(cr, message);
  return true;
}
