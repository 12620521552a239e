import { isDeepStrictEqual } from 'node:util';
import { release } from '../../effects/finalizer.ts';
import type { KubeObject } from '../../kube/object.ts';
import { hasLearned, learn, type Lesson } from '../../machines/engine/ledger.ts';
import { decide, type Decision } from '../../machines/engine/machine/decide.ts';
import { observe, type View } from '../../machines/engine/observe.ts';
import type { Resource } from '../../machines/engine/resource.ts';
import { failureFact, passages } from '../../machines/engine/status/status.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import type { World } from '../../machines/engine/world.ts';
import { refuse } from './invalid-spec.ts';
import type { Outcome, Run } from './run.ts';
import { parse, worldFor } from './world.ts';

/** The resource and all around it at one instant, and where that puts it. */
export interface Look {
  readonly cr: KubeObject;
  readonly parsed: Resource<unknown>;
  readonly world: World;
  readonly view: View;
  readonly decision: Decision;
  /** What has to be on record before it is done is put there in this round, and done in the next. */
  readonly ahead: readonly Lesson[];
}

/** Observes and decides; an `Outcome` where there is nothing to be looked at, or another look has to begin. */
export async function look(run: Run, round: number): Promise<Look | Outcome> {
  const { context, kind, key, signal } = run;
  const cr = context.caches.get(kind.type, run.ref);
  if (cr === undefined || cr.metadata.uid !== run.first.metadata.uid) return { result: 'again' };
  // `run.ending` was read before the deletion, so it lacks what decides whether data is kept.
  if (cr.metadata.deletionTimestamp !== run.first.metadata.deletionTimestamp) return { result: 'again' };
  // A status that is not written here came meanwhile: of another process, or of a write whose answer got lost.
  if (cr !== run.first && !isDeepStrictEqual(storedStatus(cr)?.machine, run.origin)) return { result: 'again' };
  const parsed = parse(kind, cr);
  if (typeof parsed === 'string') {
    // Nothing can be said of its data, so it stays; but a resource nobody can read must not be stuck for ever.
    if (cr.metadata.deletionTimestamp === undefined) return await refuse(context, kind, cr, parsed, signal);
    await release(kind.type, cr, { ...context.hands, signal });
    return { result: 'settled' };
  }
  const world = await worldFor(context, kind, parsed, run.memory, run.ending, signal);
  run.known ??= world.ledger;
  // What was put back, or handed over, since this began may know more than all that was learned without it.
  if (round === 0) run.hadRecord = world.durable !== undefined;
  else if (!run.hadRecord && world.durable !== undefined) return { result: 'again' };
  let view = observe(kind, parsed, world);
  const hasBegun = await context.caches.watchFor(key, view.foreign, context.enqueue, signal);
  const isExplained = await context.refusals.look(key, view.unexplained, signal);
  if (hasBegun || isExplained) view = observe(kind, parsed, world);
  for (const note of view.notes) run.noted.set(note.message, note);
  if (run.failure !== undefined) view = { ...view, facts: { ...view.facts, failure: failureFact(run.failure) } };
  const decision = decide(kind, run.position, view.facts);
  run.follow(passages(decision, view, context.clock.now()));
  run.position = { version: kind.plan.version, state: decision.state };
  const ahead = notedAhead(view, decision);
  view = { ...view, ledger: learn(view.ledger, ...ahead) };
  run.memory = { ledger: view.ledger, attempts: view.attempts };
  return { cr, parsed, world, view, decision, ahead };
}

/** What has to be on record before something that is due in this state is done, and is not. */
function notedAhead({ dues, ledger }: View, decision: Decision): readonly Lesson[] {
  return decision.effects
    .flatMap(({ child = '' }) => dues.get(child) ?? [])
    .flatMap((due) => ('noted' in due ? [due.noted] : []))
    .filter((lesson) => !hasLearned(ledger, lesson));
}
