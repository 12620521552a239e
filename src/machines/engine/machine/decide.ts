import { createActor, getStateNodes, type AnyActorScope, type ExecutableActionObject, type StateValue } from 'xstate';
import type { KindDefinition } from '../kind.ts';
import type { MachineInput } from './facts.ts';
import { buildKindMachine, type TakenTransition, type MachineEffect, type KindMachine } from './machine.ts';
import { evaluateGuardClause, type GuardResult, type GuardClause } from './terms.ts';

/** Where a resource stands: a state's path, `DBSynced` or `Deleting.Stopped`, and the plan it belongs to. */
export interface PersistedState {
  readonly version: number;
  readonly state: string;
}

export interface MachineDecision {
  readonly state: string;
  /** The arrows followed, in order; empty when nothing moved. */
  readonly transitions: readonly TakenTransition[];
  /** What the state ensures, in order. */
  readonly effects: readonly MachineEffect[];
  /** Every arrow that leads out of the state, with all of its terms answered. */
  readonly candidates: readonly CandidateTransition[];
}

/** One way out of a state and what it waits for. */
export interface CandidateTransition {
  readonly to: string;
  readonly guardResults: readonly GuardResult[];
}

/**
 * Pure: the same position and facts always give the same decision. The stored position is a hint only: unknown or old
 * ones are translated by `migrate` or begin at Pending, and come to the same rest.
 */
export function nextState(
  kind: KindDefinition,
  persisted: PersistedState | undefined,
  input: MachineInput,
): MachineDecision {
  const machine = getCompiledMachine(kind);
  return nextStateFrom(machine, resolveInitialState(kind, machine, persisted), input);
}

/** The same, on a given machine and from a state that it has. */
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
 * What XState's own `transition` gives: the next snapshot, and the actions on the way. That one makes an actor for every
 * call, and with it works out the machine's first snapshot, which is most of its time; here one that is never started
 * serves all.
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

/** The machine of a kind, made once. */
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
