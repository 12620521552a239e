import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { transition } from 'xstate';
import type { Kind } from '../../src/machines/engine/kind.ts';
import { compiled, decide } from '../../src/machines/engine/machine/decide.ts';
import {
  deletionSteps,
  fact,
  lifecycles,
  progresses,
  type Facts,
  type Progress,
} from '../../src/machines/engine/machine/facts.ts';
import { describeTerm, evaluate, type Term } from '../../src/machines/engine/machine/terms.ts';
import { machines, namesOf } from '../support/machines.ts';

/** Every combination of `values` over `names`. */
function* combinations<V>(names: readonly string[], values: readonly V[]): Generator<Record<string, V>> {
  const [first, ...rest] = names;
  if (first === undefined) {
    yield {};
    return;
  }
  for (const tail of combinations(rest, values)) for (const value of values) yield { [first]: value, ...tail };
}

/** Guards distinguish only done from not done, so `todo` represents every other value. A test below verifies this. */
const representatives = ['todo', 'done'] as const;

function* everyFacts(kind: Kind): Generator<Facts> {
  const none = Object.fromEntries(deletionSteps.map((step) => [step, fact('todo')])) as Facts['deletion'];
  for (const steps of combinations(kind.stepNames, representatives)) {
    const folded = Object.fromEntries(Object.entries(steps).map(([name, is]) => [name, fact(is)]));
    for (const lifecycle of lifecycles) {
      if (lifecycle !== 'deleting') {
        yield { lifecycle, steps: folded, deletion: none };
        // What a step that has been done does now is asked only where all have been.
        for (const name of kind.stepNames) {
          const ill = { ...fact('done'), healthy: false };
          if (Object.values(steps).every((is) => is === 'done'))
            yield { lifecycle, steps: { ...folded, [name]: ill }, deletion: none };
        }
        continue;
      }
      // While deleting only the deletion facts are read: each of them with the steps all todo or all done.
      if (!Object.values(steps).every((is) => is === 'todo') && !Object.values(steps).every((is) => is === 'done'))
        continue;
      for (const deletion of combinations(deletionSteps, representatives)) {
        const ends = Object.fromEntries(Object.entries(deletion).map(([name, is]) => [name, fact(is)]));
        yield { lifecycle, steps: folded, deletion: ends as Facts['deletion'] };
      }
    }
  }
}

/** Returns the facts with every step that is not done, including the deletion steps, set to `progress`. */
function withUnfinishedAs(facts: Facts, progress: Progress): Facts {
  const replace = (steps: Facts['steps']) =>
    Object.fromEntries(Object.entries(steps).map(([name, step]) => [name, step.is === 'done' ? step : fact(progress)]));
  return { ...facts, steps: replace(facts.steps), deletion: replace(facts.deletion) as Facts['deletion'] };
}

/** Returns the distinct guard terms of all transitions of the machine. */
function guardTermsOf(kind: Kind): Term[] {
  const machine = compiled(kind);
  const terms = statesOf(kind)
    .concat('Deleting')
    .flatMap((state) => machine.getStateNodeById(`${machine.id}.${state}`).always ?? [])
    .flatMap(({ guard }) => {
      if (guard === undefined) return [];
      // Any other guard could read the facts without going through a term.
      expect(guard).toMatchObject({ type: 'hold' });
      return (guard as unknown as { params: { terms: Term[] } }).params.terms;
    });
  return [...new Map(terms.map((term) => [describeTerm(term), term])).values()];
}

const statesOf = (kind: Kind): string[] => [
  'Pending',
  ...kind.stepNames,
  'Ready',
  'Degraded',
  'Paused',
  ...['Requested', ...deletionSteps].map((step) => `Deleting.${step}`),
];

/** What XState's own pure function makes of it. */
function byXState(kind: Kind, state: string, facts: Facts): { state: string; crossed: unknown[] } {
  const machine = compiled(kind);
  const [outer = '', inner] = state.split('.');
  const value = inner === undefined ? outer : { [outer]: inner };
  const start = machine.resolveState({ value, context: { facts } });
  const [next, actions] = transition(machine, start, { type: 'OBSERVED', facts });
  const rest = Object.entries(next.value).map((path) => path.join('.'))[0];
  return {
    state: typeof next.value === 'string' ? next.value : (rest ?? ''),
    crossed: actions.filter(({ type }) => type === 'crossed').map(({ params }) => params),
  };
}

/** The exceptions to confluence: stored states from which the same facts lead elsewhere. There are none. */
const exceptions: readonly string[] = [];

describe.each(machines.map((same) => ({ name: namesOf(same), kind: same[0] })))('$name', ({ kind }) => {
  const states = statesOf(kind);
  const { version } = kind.plan;

  it('comes to the same rest from every stored state (confluence), and deciding again moves nothing (idempotence)', () => {
    let decisions = 0;
    const wrong: string[] = [];
    for (const facts of everyFacts(kind)) {
      const scratch = decide(kind, undefined, facts);
      for (const state of states) {
        const once = decide(kind, { version, state }, facts);
        decisions += 1;
        if (decisions % 7 === 0) {
          const { state: rest, crossed } = byXState(kind, state, facts);
          if (rest !== once.state || !isDeepStrictEqual(crossed, once.crossed))
            wrong.push(`${state}: ${once.state}, but XState itself says ${rest}`);
        }
        if (once.state !== scratch.state && !exceptions.includes(state))
          wrong.push(`${state}: ${once.state} ≠ ${scratch.state}`);
      }
      const twice = decide(kind, { version, state: scratch.state }, facts);
      if (twice.state !== scratch.state || twice.crossed.length > 0)
        wrong.push(`again: ${scratch.state} → ${twice.state}`);
      if (JSON.stringify(twice.effects) !== JSON.stringify(scratch.effects))
        wrong.push(`effects differ in ${scratch.state}`);
    }
    expect(wrong.slice(0, 10)).toEqual([]);
  });

  it('has no guard that distinguishes between the values of a step that is not done', () => {
    const terms = guardTermsOf(kind);
    expect(terms.length).toBeGreaterThan(kind.stepNames.length);
    const results = (facts: Facts) => terms.filter((term) => evaluate(term, facts).holds).map(describeTerm);
    for (const facts of everyFacts(kind))
      for (const progress of progresses.filter((value) => value !== 'done'))
        expect(results(withUnfinishedAs(facts, progress)), progress).toEqual(results(facts));
  });

  it('begins at Pending where the stored state is unknown, or of a version that nothing translates', () => {
    const [facts] = everyFacts(kind);
    if (facts === undefined) throw new Error('no facts');
    const scratch = decide(kind, undefined, facts).state;
    for (const state of ['Nonsense', 'constructor', '__proto__', '', 'Deleting.Nonsense', 'Ready.Requested']) {
      expect(decide(kind, { version, state }, facts).state).toBe(scratch);
    }
    expect(decide(kind, { version: version + 1, state: 'Ready' }, facts).state).toBe(scratch);
  });
});
