import { assign, fromPromise, setup } from 'xstate';
import type { Child, Verb } from '../child.ts';
import type { Kind, Step } from '../kind.ts';
import { deletionSteps, fact, type Facts } from './facts.ts';
import { describeTerm, evaluate, type Term } from './terms.ts';

/** What a state ensures as long as it is active: a verb on one child, or on the resource itself. */
export interface Effect {
  readonly verb: Verb;
  /** Absent for what concerns the resource itself. */
  readonly child?: string;
}

/** An arrow that was followed. */
export interface Crossed {
  readonly from: string;
  readonly to: string;
  readonly terms: readonly Term[];
}

const nothingKnown: Facts = {
  lifecycle: 'live',
  steps: {},
  deletion: { Unreferenced: fact('todo'), Stopped: fact('todo'), CleanedUp: fact('todo'), Removed: fact('todo') },
};

/**
 * The XState machine of a kind. States are the steps, in order, between Pending and Ready, and beside them Paused and
 * Deleting with its own steps. Each live state has an arrow forward (the next step is done) and one back for every
 * step before it (that step is no longer done), so the facts alone say where it comes to rest.
 *
 *   Pending → SecretsReady → … → Ready ⇄ Degraded      Paused ⇄ Pending      any → Deleting.Requested → … → Deleting.Removed
 */
export function machineFor(kind: Kind) {
  const steps = kind.stepNames;
  const live = ['Pending', ...steps];
  const states: Record<string, object> = {};
  live.forEach((name, index) => {
    const next = steps[index];
    states[name] = {
      description: index === 0 ? 'Initial state. The first step is not complete yet.' : aboutStep(kind, name),
      tags: ['live'],
      invoke: invokes([{ verb: 'hold' }, ...effectsOf(kind, index + 1)]),
      always: [
        ...leaving(name),
        ...steps.slice(0, index).map((lost, at) => arrow(name, live[at] ?? 'Pending', [{ name: 'lost', step: lost }])),
        next === undefined ? arrow(name, 'Ready', []) : arrow(name, next, [{ name: 'done', step: next }]),
      ],
    };
  });
  const done = (name: string, to: string, term: Term, description: string): object => ({
    description,
    tags: ['live'],
    invoke: invokes([{ verb: 'hold' }, ...effectsOf(kind, steps.length)]),
    always: [
      ...leaving(name),
      ...steps.map((lost, at) => arrow(name, live[at] ?? 'Pending', [{ name: 'lost', step: lost }])),
      arrow(name, to, [term]),
    ],
  });
  states['Ready'] = done('Ready', 'Degraded', { name: 'ill' }, 'All steps are complete and healthy.');
  states['Degraded'] = done(
    'Degraded',
    'Ready',
    { name: 'well' },
    'All steps are complete, but a component is unhealthy or is being updated.',
  );
  states['Paused'] = {
    description: 'Reconciliation is paused. The operator still reports status, but changes no objects.',
    always: [
      arrow('Paused', 'Deleting', [{ name: 'lifecycle', is: 'deleting' }]),
      arrow('Paused', 'Pending', [{ name: 'lifecycle', is: 'live' }]),
    ],
  };
  states['Deleting'] = deleting();

  return setup({
    types: {
      context: {} as { facts: Facts },
      events: {} as { type: 'OBSERVED'; facts: Facts },
    },
    guards: {
      hold: ({ context }, params: { terms: readonly Term[] }) =>
        params.terms.map((term) => evaluate(term, context.facts)).every((answer) => answer.holds),
    },
    actions: {
      observe: assign(({ event }) => ({ facts: event.facts })),
      crossed: (_, _params: Crossed) => {},
    },
    actors: Object.fromEntries(
      ['generate', 'require', 'apply', 'run', 'claim', 'hold', 'remember', 'remove', 'release'].map((verb) => [
        verb,
        fromPromise<void, Effect>(() => Promise.resolve()),
      ]),
    ),
  }).createMachine({
    id: kind.declaration.kind,
    version: String(kind.plan.version),
    context: { facts: nothingKnown },
    initial: 'Pending',
    on: { OBSERVED: { actions: 'observe' } },
    states,
    // No plan is long enough to need more steps; a loop is a mistake and must not hang the operator.
    options: { maxIterations: 100 },
  } as never);
}

export type Machine = ReturnType<typeof machineFor>;

function leaving(from: string): object[] {
  return [
    arrow(from, 'Deleting', [{ name: 'lifecycle', is: 'deleting' }]),
    arrow(from, 'Paused', [{ name: 'lifecycle', is: 'paused' }]),
  ];
}

function deleting(): object {
  const names = ['Requested', ...deletionSteps];
  const about: Record<string, string> = {
    Requested:
      'Deletion was requested. The operator waits until no other custom resource refers to the one being deleted.',
    Unreferenced: 'No other custom resource refers to the one being deleted. The operator is stopping its workloads.',
    Stopped: 'The workloads have stopped. The operator is running the cleanup Jobs, if there are any.',
    CleanedUp: 'Cleanup is complete. The operator is deleting or retaining the data according to the deletion policy.',
    Removed: 'All deletion steps are complete. The operator is removing the finalizer.',
  };
  return {
    description: 'The custom resource is being deleted. Each nested state is one step of the deletion.',
    initial: 'Requested',
    always: [arrow('Deleting', 'Pending', [{ name: 'not', is: 'deleting' }])],
    states: Object.fromEntries(
      names.map((name, index) => {
        const next = deletionSteps[index];
        return [
          name,
          {
            description: about[name],
            invoke: invokes([
              ...(next === 'Stopped' ? [{ verb: 'remember' } as const] : []),
              next === undefined ? { verb: 'release' } : { verb: 'remove', child: next },
            ]),
            always: [
              ...deletionSteps
                .slice(0, index)
                .map((lost, at) => arrow(`Deleting.${name}`, `Deleting.${names[at]}`, [{ name: 'lost', step: lost }])),
              ...(next === undefined
                ? []
                : [arrow(`Deleting.${name}`, `Deleting.${next}`, [{ name: 'done', step: next }])]),
            ],
          },
        ];
      }),
    ),
  };
}

/**
 * The effects where the first `count` steps but the last of them are done: of those, as whatever a state reached stays
 * ensured in every later one; and of those that wait for no turn, or not for all that are before them.
 */
function effectsOf(kind: Kind, count: number): Effect[] {
  const done = kind.stepNames.slice(0, Math.max(0, count - 1));
  const isBegun = (when: Step<unknown>['when'] = 'in turn'): boolean =>
    typeof when === 'object' ? done.includes(when.after) : when !== 'in turn';
  const steps = Object.values(kind.plan.steps).filter(({ when }, index) => index < count || isBegun(when));
  return [
    ...steps.flatMap((step) => step.apply.map((child: Child<unknown>) => ({ verb: child.verb, child: child.id }))),
    { verb: 'remember' },
  ];
}

function invokes(effects: readonly Effect[]): object[] {
  return effects.map((effect) => ({
    id: effect.child === undefined ? effect.verb : `${effect.verb}:${effect.child}`,
    src: effect.verb,
    input: effect,
  }));
}

function arrow(from: string, to: string, terms: readonly Term[]): object {
  const inDeleting = from.startsWith('Deleting.');
  return {
    target: inDeleting ? to.replace('Deleting.', '') : to,
    ...(terms.length === 0 ? {} : { guard: { type: 'hold', params: { terms } } }),
    actions: { type: 'crossed', params: { from, to, terms } satisfies Crossed },
    description: terms.map(describeTerm).join(' and '),
  };
}

function aboutStep(kind: Kind, name: string): string {
  return kind.plan.steps[name]?.about ?? '';
}
