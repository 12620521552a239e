import { createActor, getStateNodes, type AnyActorScope, type ExecutableActionObject, type StateValue } from 'xstate';
import type { KindDefinition } from '../kind.ts';
import type { MachineInput } from './machine-input.ts';
import { buildKindMachine, type TakenTransition, type MachineEffect, type KindMachine } from './machine.ts';
import { evaluateGuardClause, type GuardResult, type GuardClause } from './guards.ts';

/**
 * The stored state of a resource's machine: a state path such as `DBSynced` or `Deleting.Stopped`, and the plan
 * version.
 */
export interface PersistedState {
  readonly version: number;
  readonly state: string;
}

/** The result of running a state machine on one input. */
export interface MachineDecision {
  readonly state: string;
  /** The transitions that were taken, in order. Empty if the state did not change. */
  readonly transitions: readonly TakenTransition[];
  /** The effects that the resulting state invokes, in order. */
  readonly effects: readonly MachineEffect[];
  /** Every outgoing transition of the resulting state, with its evaluated guard. */
  readonly candidates: readonly CandidateTransition[];
}

/** An outgoing transition and the result of each clause of its guard. */
export interface CandidateTransition {
  readonly to: string;
  readonly guardResults: readonly GuardResult[];
}

/**
 * Computes the next state of a resource's machine. The function is pure.
 *
 * The persisted state is only a starting point. An old state is mapped through `migrate`, and an unknown one restarts
 * at Pending. The machine reaches the same final state either way.
 */
export function nextState(
  kind: KindDefinition,
  persisted: PersistedState | undefined,
  input: MachineInput,
): MachineDecision {
  const machine = getCompiledMachine(kind);
  return nextStateFrom(machine, resolveInitialState(kind, machine, persisted), input);
}

/** Computes the next state from a valid state path of the given machine. */
export function nextStateFrom(machine: KindMachine, state: string, input: MachineInput): MachineDecision {
  const start = machine.resolveState({ value: toStateValue(state), context: { facts: input } });
  const [snapshot, actions] = computeTransition(machine, start, { type: 'OBSERVED', facts: input });
  if (snapshot.status === 'error') {
    throw new Error(`The ${machine.id} state machine failed in state ${state}`, { cause: snapshot.error });
  }
  const nodes = getStateNodes(machine.root, snapshot.value);
  return {
    state: toStatePath(snapshot.value),
    transitions: actions.flatMap((action) =>
      action.type === 'crossed' ? [action.params as unknown as TakenTransition] : [],
    ),
    effects: nodes.flatMap((node) =>
      node.invoke.map((invoke) => (invoke as unknown as { input: MachineEffect }).input),
    ),
    candidates: nodes.flatMap((node) =>
      (node.always ?? []).map((definition) => evaluateCandidate(definition as unknown as TransitionDefinition, input)),
    ),
  };
}

const actorScopes = new WeakMap<KindMachine, AnyActorScope>();

/**
 * Returns the next snapshot and its actions, like XState's `transition`. That function creates an actor and computes
 * the initial snapshot on every call, which takes most of its time. This version reuses one actor that is never
 * started.
 */
function computeTransition(
  machine: KindMachine,
  start: ReturnType<KindMachine['resolveState']>,
  event: { type: 'OBSERVED'; facts: MachineInput },
): [ReturnType<KindMachine['resolveState']>, ExecutableActionObject[]] {
  let scope = actorScopes.get(machine);
  if (scope === undefined) actorScopes.set(machine, (scope = inertScope(machine)));
  const actions: ExecutableActionObject[] = [];
  const actionExecutor = (action: ExecutableActionObject): void => void actions.push(action);
  return [machine.transition(start, event, { ...scope, actionExecutor }), actions];
}

function inertScope(machine: KindMachine): AnyActorScope {
  const self = createActor(machine);
  const noop = (): void => {};
  return {
    self,
    system: self.system,
    id: '',
    sessionId: '',
    logger: noop,
    defer: noop,
    emit: noop,
    stopChild: noop,
    actionExecutor: noop,
  };
}

interface TransitionDefinition {
  readonly actions: readonly { readonly params: TakenTransition }[];
}

function evaluateCandidate(definition: TransitionDefinition, input: MachineInput): CandidateTransition {
  const transition = definition.actions[0]?.params;
  const clauses: readonly GuardClause[] = transition?.clauses ?? [];
  return { to: transition?.to ?? '', guardResults: clauses.map((clause) => evaluateGuardClause(clause, input)) };
}

const machines = new WeakMap<KindDefinition, KindMachine>();

/** Returns the state machine of a kind. It is built on first use and then cached. */
export function getCompiledMachine(kind: KindDefinition): KindMachine {
  let machine = machines.get(kind);
  if (machine === undefined) {
    machine = buildKindMachine(kind);
    machines.set(kind, machine);
  }
  return machine;
}

function resolveInitialState(
  kind: KindDefinition,
  machine: KindMachine,
  persisted: PersistedState | undefined,
): string {
  if (persisted === undefined) return 'Pending';
  const state = persisted.version === kind.plan.version ? persisted.state : kind.plan.migrate?.[persisted.state];
  return state !== undefined && hasState(machine, state) ? state : 'Pending';
}

function hasState(machine: KindMachine, path: string): boolean {
  let node = machine.root;
  for (const name of path.split('.')) {
    const child = Object.hasOwn(node.states, name) ? node.states[name] : undefined;
    if (child === undefined) return false;
    node = child as typeof node;
  }
  return true;
}

function toStateValue(path: string): StateValue {
  return (
    path
      .split('.')
      .reduceRight<StateValue | undefined>(
        (value, name) => (value === undefined ? name : { [name]: value }),
        undefined,
      ) ?? 'Pending'
  );
}

function toStatePath(value: StateValue): string {
  if (typeof value === 'string') return value;
  const [name, inner] = Object.entries(value)[0] ?? ['Pending', undefined];
  return inner === undefined ? name : `${name}.${toStatePath(inner)}`;
}
