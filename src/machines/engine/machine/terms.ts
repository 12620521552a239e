import { illness, type DeletionStep, type Facts, type Lifecycle, type StepFact } from './facts.ts';

/** One named question about the facts. A guard is a list of them, all of which must hold. */
export type Term =
  | { readonly name: 'lifecycle'; readonly is: Lifecycle }
  | { readonly name: 'not'; readonly is: Lifecycle }
  | { readonly name: 'done'; readonly step: string }
  | { readonly name: 'lost'; readonly step: string }
  | { readonly name: 'well' }
  | { readonly name: 'ill' };

/** What a term read and whether it holds. The engine decides and explains by the same evaluation. */
export interface Answer {
  readonly term: string;
  readonly holds: boolean;
  readonly read: { readonly path: string; readonly value: string; readonly wanted: string; readonly object?: string };
  readonly because: string;
}

const lifecycleMessages: Readonly<Record<Lifecycle, string>> = {
  live: 'The resource is neither paused nor being deleted',
  paused: 'The resource is paused',
  deleting: 'The resource is being deleted',
};

export function evaluate(term: Term, facts: Facts): Answer {
  switch (term.name) {
    case 'lifecycle':
    case 'not': {
      const holds = (facts.lifecycle === term.is) === (term.name === 'lifecycle');
      return {
        term: describeTerm(term),
        holds,
        read: { path: 'lifecycle', value: facts.lifecycle, wanted: term.name === 'not' ? `not ${term.is}` : term.is },
        because: lifecycleMessages[facts.lifecycle],
      };
    }
    case 'well':
    case 'ill': {
      const [step, fact] = illness(facts) ?? ['steps'];
      return {
        term: describeTerm(term),
        holds: (fact === undefined) === (term.name === 'well'),
        read: {
          path: `${step}.healthy`,
          value: String(fact === undefined),
          wanted: String(term.name === 'well'),
          ...objectOf(fact),
        },
        because: fact?.message ?? 'All steps are complete and healthy',
      };
    }
    case 'done':
    case 'lost': {
      const fact = factOf(term.step, facts);
      return {
        term: describeTerm(term),
        holds: (fact.is === 'done') === (term.name === 'done'),
        read: {
          path: `${term.step}.is`,
          value: fact.is,
          wanted: term.name === 'done' ? 'done' : 'not done',
          ...objectOf(fact),
        },
        because: fact.message,
      };
    }
  }
}

function objectOf(fact: StepFact | undefined): { readonly object?: string } {
  return fact?.by === undefined ? {} : { object: `${fact.by.kind}/${fact.by.name}` };
}

/** `done(DBSynced)`: how a term is written on an arrow. */
export function describeTerm(term: Term): string {
  switch (term.name) {
    case 'lifecycle':
      return term.is === 'live' ? 'resumed' : term.is;
    case 'not':
      return `not ${term.is}`;
    case 'done':
      return `done(${term.step})`;
    case 'lost':
      return `stepIncomplete(${term.step})`;
    case 'well':
      return 'healthy';
    case 'ill':
      return 'unhealthy';
  }
}

function factOf(step: string, facts: Facts): StepFact {
  const found = facts.steps[step] ?? facts.deletion[step as DeletionStep];
  if (found === undefined) throw new Error(`Step '${step}' has no observed state`);
  return found;
}
