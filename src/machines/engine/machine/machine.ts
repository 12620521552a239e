import { assign, fromPromise, setup } from 'xstate';
import type { ManagedResource, EffectVerb } from '../child.ts';
import type { KindDefinition, ReconcileStep } from '../kind.ts';
import { deletionSteps, createStepStatus, type MachineInput } from './facts.ts';
import { formatGuardClause, evaluateGuardClause, type GuardClause } from './terms.ts';

/** What a state ensures as long as it is active: a verb on one child, or on the resource itself. */
export interface MachineEffect {
  readonly verb: EffectVerb;
  /** Absent for what concerns the resource itself. */
  readonly child?: string;
}

/** An arrow that was followed. */
export interface TakenTransition {
  readonly from: string;
  readonly to: string;
  readonly clauses: readonly GuardClause[];
}

const initialInput: MachineInput = {
  lifecycle: 'live',
  steps: {},
  deletion: {
    Unreferenced: createStepStatus('todo'),
    Stopped: createStepStatus('todo'),
    CleanedUp: createStepStatus('todo'),
    Removed: createStepStatus('todo'),
  },
};

/**
 * The XState machine of a kind. States are the steps, in order, between Pending and Ready, and beside them Paused and
 * Deleting with its own steps. Each live state has an arrow forward (the next step is done) and one back for every
 * step before it (that step is no longer done), so the facts alone say where it comes to rest.
 *
 *   Pending → SecretsReady → … → Ready ⇄ Degraded      Paused ⇄ Pending      any → Deleting.Requested → … → Deleting.Removed
 */
export function buildKindMachine(kind: KindDefinition) {
  const steps = kind.stepNames;
  const liveStates = ['Pending', ...steps];
  const states: Record<string, object> = {};
  liveStates.forEach((name, index) => {
    const next = steps[index];
    states[name] = {
      description: index === 0 ? 'Initial state. The first step is not complete yet.' : stepDescription(kind, name),
      tags: ['live'],
      invoke: toInvokeConfigs([{ verb: 'hold' }, ...effectsForSteps(kind, index + 1)]),
      always: [
        ...lifecycleTransitions(name),
        ...steps
          .slice(0, index)
          .map((step, stepIndex) =>
            guardedTransition(name, liveStates[stepIndex] ?? 'Pending', [{ name: 'lost', step }]),
          ),
        next === undefined
          ? guardedTransition(name, 'Ready', [])
          : guardedTransition(name, next, [{ name: 'done', step: next }]),
      ],
    };
  });
  const finalState = (name: string, to: string, clause: GuardClause, description: string): object => ({
    description,
    tags: ['live'],
    invoke: toInvokeConfigs([{ verb: 'hold' }, ...effectsForSteps(kind, steps.length)]),
    always: [
      ...lifecycleTransitions(name),
      ...steps.map((step, stepIndex) =>
        guardedTransition(name, liveStates[stepIndex] ?? 'Pending', [{ name: 'lost', step }]),
      ),
      guardedTransition(name, to, [clause]),
    ],
  });
  states['Ready'] = finalState('Ready', 'Degraded', { name: 'ill' }, 'All steps are complete and healthy.');
  states['Degraded'] = finalState(
    'Degraded',
    'Ready',
    { name: 'well' },
    'All steps are complete, but a component is unhealthy or is being updated.',
  );
  states['Paused'] = {
    description: 'Reconciliation is paused. The operator still reports status, but changes no objects.',
    always: [
      guardedTransition('Paused', 'Deleting', [{ name: 'lifecycle', is: 'deleting' }]),
      guardedTransition('Paused', 'Pending', [{ name: 'lifecycle', is: 'live' }]),
    ],
  };
  states['Deleting'] = deletingState();

  return setup({
    types: {
      context: {} as { facts: MachineInput },
      events: {} as { type: 'OBSERVED'; facts: MachineInput },
    },
    guards: {
      hold: ({ context }, params: { terms: readonly GuardClause[] }) =>
        params.terms.map((clause) => evaluateGuardClause(clause, context.facts)).every((result) => result.holds),
    },
    actions: {
      observe: assign(({ event }) => ({ facts: event.facts })),
      crossed: (_, _params: TakenTransition) => {},
    },
    actors: Object.fromEntries(
      ['generate', 'require', 'apply', 'run', 'claim', 'hold', 'remember', 'remove', 'release'].map((verb) => [
        verb,
        fromPromise<void, MachineEffect>(() => Promise.resolve()),
      ]),
    ),
  }).createMachine({
    id: kind.declaration.kind,
    version: String(kind.plan.version),
    context: { facts: initialInput },
    initial: 'Pending',
    on: { OBSERVED: { actions: 'observe' } },
    states,
    // No plan is long enough to need more steps; a loop is a mistake and must not hang the operator.
    options: { maxIterations: 100 },
  } as never);
}

export type KindMachine = ReturnType<typeof buildKindMachine>;

function lifecycleTransitions(from: string): object[] {
  return [
    guardedTransition(from, 'Deleting', [{ name: 'lifecycle', is: 'deleting' }]),
    guardedTransition(from, 'Paused', [{ name: 'lifecycle', is: 'paused' }]),
  ];
}

function deletingState(): object {
  const names = ['Requested', ...deletionSteps];
  const descriptions: Record<string, string> = {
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
    always: [guardedTransition('Deleting', 'Pending', [{ name: 'not', is: 'deleting' }])],
    states: Object.fromEntries(
      names.map((name, index) => {
        const next = deletionSteps[index];
        return [
          name,
          {
            description: descriptions[name],
            invoke: toInvokeConfigs([
              ...(next === 'Stopped' ? [{ verb: 'remember' } as const] : []),
              next === undefined ? { verb: 'release' } : { verb: 'remove', child: next },
            ]),
            always: [
              ...deletionSteps
                .slice(0, index)
                .map((step, stepIndex) =>
                  guardedTransition(`Deleting.${name}`, `Deleting.${names[stepIndex]}`, [{ name: 'lost', step }]),
                ),
              ...(next === undefined
                ? []
                : [guardedTransition(`Deleting.${name}`, `Deleting.${next}`, [{ name: 'done', step: next }])]),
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
function effectsForSteps(kind: KindDefinition, count: number): MachineEffect[] {
  const completedSteps = kind.stepNames.slice(0, Math.max(0, count - 1));
  const canStartEarly = (order: ReconcileStep<unknown>['order'] = 'in turn'): boolean =>
    typeof order === 'object' ? completedSteps.includes(order.after) : order !== 'in turn';
  const steps = Object.values(kind.plan.steps).filter(({ order }, index) => index < count || canStartEarly(order));
  return [
    ...steps.flatMap((step) =>
      step.resources.map((child: ManagedResource<unknown>) => ({ verb: child.verb, child: child.id })),
    ),
    { verb: 'remember' },
  ];
}

function toInvokeConfigs(effects: readonly MachineEffect[]): object[] {
  return effects.map((effect) => ({
    id: effect.child === undefined ? effect.verb : `${effect.verb}:${effect.child}`,
    src: effect.verb,
    input: effect,
  }));
}

function guardedTransition(from: string, to: string, clauses: readonly GuardClause[]): object {
  const inDeleting = from.startsWith('Deleting.');
  return {
    target: inDeleting ? to.replace('Deleting.', '') : to,
    ...(clauses.length === 0 ? {} : { guard: { type: 'hold', params: { terms: clauses } } }),
    actions: { type: 'crossed', params: { from, to, clauses } satisfies TakenTransition },
    description: clauses.map(formatGuardClause).join(' and '),
  };
}

function stepDescription(kind: KindDefinition, name: string): string {
  return kind.plan.steps[name]?.description ?? '';
}
