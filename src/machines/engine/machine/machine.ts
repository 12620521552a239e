import { assign, fromPromise, setup } from 'xstate';
import type { ManagedResource, EffectVerb } from '../managed-resource.ts';
import type { KindDefinition, ReconcileStep } from '../kind.ts';
import { deletionSteps, createStepStatus, type MachineInput } from './machine-input.ts';
import { formatGuardClause, evaluateGuardClause, type GuardClause } from './guards.ts';

/**
 * An operation that a state keeps invoking while it is active. It targets one managed resource or the custom resource
 * itself.
 */
export interface MachineEffect {
  readonly verb: EffectVerb;
  /** The ID of the managed resource or deletion step. Omitted if the effect targets the custom resource itself. */
  readonly child?: string;
}

/** A transition that the machine took, with the clauses of its guard. */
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
 * Builds the XState machine of a kind.
 *
 * The steps become a chain of states between Pending and Ready. Paused and Deleting are separate states, and Deleting
 * has its own steps. Each live state has a forward transition for when the next step is done, and a backward transition
 * for each earlier step that is no longer done. The input alone therefore determines the final state.
 *
 * - Pending → SecretsReady → … → Ready ⇄ Degraded
 * - Paused ⇄ Pending
 * - any state → Deleting.Requested → … → Deleting.Removed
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
    // No plan needs this many transitions. The limit stops an accidental loop from hanging the operator.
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
 * Returns the effects of the state that works on step number `count`, counted from 1. They cover that step, all earlier
 * steps, and any later step whose `order` allows it to start early.
 */
function effectsForSteps(kind: KindDefinition, count: number): MachineEffect[] {
  const completedSteps = kind.stepNames.slice(0, Math.max(0, count - 1));
  const canStartEarly = (order: ReconcileStep<unknown>['order'] = 'sequential'): boolean =>
    typeof order === 'object' ? completedSteps.includes(order.after) : order !== 'sequential';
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
