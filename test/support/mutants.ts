import { createMachine } from 'xstate';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { getCompiledMachine } from '../../src/machines/engine/machine/next-state.ts';
import type { TakenTransition, KindMachine } from '../../src/machines/engine/machine/machine.ts';
import { formatGuardClause, type GuardClause } from '../../src/machines/engine/machine/guards.ts';

/** A state machine with one injected bug, and a description of that bug. */
export interface MachineMutant {
  readonly mutation: string;
  readonly machine: KindMachine;
}

interface TransitionConfig {
  target: string;
  guard?: { type: string; params: { terms: GuardClause[] } };
  actions: { params: TakenTransition };
}

interface StateNodeConfig {
  always?: TransitionConfig[];
  states?: Record<string, StateNodeConfig>;
}

/**
 * Returns every variant of the kind's machine with one transition removed, one guard clause removed, or one guard
 * clause negated.
 */
export function generateMachineMutants(kind: KindDefinition): MachineMutant[] {
  const { config, implementations } = getCompiledMachine(kind);
  const build = (
    mutation: string,
    edit: (transitions: TransitionConfig[], transitionIndex: number) => void,
    position: number[],
  ): MachineMutant => {
    const copy = structuredClone(config) as unknown as StateNodeConfig;
    const [nodeIndex = 0, transitionIndex = 0] = position;
    edit(nodesOf(copy)[nodeIndex]?.always ?? [], transitionIndex);
    return { mutation, machine: createMachine(copy as never, implementations as never) as unknown as KindMachine };
  };
  return nodesOf(structuredClone(config) as unknown as StateNodeConfig).flatMap((node, nodeIndex) =>
    (node.always ?? []).flatMap((transition, transitionIndex) => {
      const { from, to } = transition.actions.params;
      const name = `${from} → ${to}`;
      const clauses = transition.guard?.params.terms ?? [];
      return [
        build(`${name} removed`, (transitions) => transitions.splice(transitionIndex, 1), [nodeIndex, transitionIndex]),
        ...clauses.flatMap((clause, index) => [
          build(
            `${name} without ${formatGuardClause(clause)}`,
            (transitions) => transitions[transitionIndex]?.guard?.params.terms.splice(index, 1),
            [nodeIndex, transitionIndex],
          ),
          build(
            `${name} with ${formatGuardClause(clause)} negated`,
            (transitions) => transitions[transitionIndex]?.guard?.params.terms.splice(index, 1, negateClause(clause)),
            [nodeIndex, transitionIndex],
          ),
        ]),
      ];
    }),
  );
}

function nodesOf(root: StateNodeConfig): StateNodeConfig[] {
  return [root, ...Object.values(root.states ?? {}).flatMap(nodesOf)];
}

function negateClause(clause: GuardClause): GuardClause {
  switch (clause.name) {
    case 'lifecycle':
      return { name: 'not', is: clause.is };
    case 'not':
      return { name: 'lifecycle', is: clause.is };
    case 'done':
      return { name: 'lost', step: clause.step };
    case 'lost':
      return { name: 'done', step: clause.step };
    case 'well':
      return { name: 'ill' };
    case 'ill':
      return { name: 'well' };
  }
}
