import { isDeepStrictEqual } from 'node:util';
import type { ActionGate } from '../../../src/machines/engine/managed-resource.ts';
import type { Workflow } from '../../../src/machines/engine/workflow.ts';
import { transitionName } from '../../../src/testing/model/graph.ts';
import { runReplay, type Replay, type WorkflowReport, type WorkflowUnderTest } from './replay.ts';

/** A workflow in which one declared transition, the guard of that transition, or one gate is removed. */
export interface WorkflowMutant {
  /** Describes the mutation, such as `Stopping → Migrating without its guard`. */
  readonly name: string;
  readonly from: string;
  readonly workflow: Workflow<unknown>;
}

/** Returns two mutants for each declared transition of a workflow. */
export function generateWorkflowMutants(workflow: Workflow<unknown>): WorkflowMutant[] {
  const guards = { ...workflow.guards, always: () => true };
  return Object.entries(workflow.states).flatMap(([from, state]) =>
    (state.transitions ?? []).flatMap(({ target }, index, transitions) =>
      Object.entries({ removed: [], 'without its guard': [{ guard: 'always', target }] }).map(
        ([mutation, replacement]) => {
          const mutated = { ...state, transitions: transitions.toSpliced(index, 1, ...replacement) };
          return {
            name: `${transitionName({ from, to: target })} ${mutation}`,
            from,
            workflow: { ...workflow, guards, states: { ...workflow.states, [from]: mutated } },
          };
        },
      ),
    ),
  );
}

/** Returns one mutant for each gate of a workflow. */
export function generateGateMutants(workflow: Workflow<unknown>): WorkflowMutant[] {
  const states = Object.entries(workflow.states);
  const describe = ({ name, delays }: ActionGate<unknown>) => `gate ${name}${delays ? ` of ${delays}` : ''} removed`;
  const names = new Set(states.flatMap(([, { gates = [] }]) => gates.map(describe)));
  return [...names].map((name) => ({
    name,
    from: states.find(([, { gates = [] }]) => gates.some((gate) => gate.delays && describe(gate) === name))?.[0] ?? '',
    workflow: {
      ...workflow,
      states: Object.fromEntries(
        states.map(([key, state]) => [
          key,
          { ...state, gates: (state.gates ?? []).filter((gate) => describe(gate) !== name) },
        ]),
      ),
    },
  }));
}

/**
 * Runs the operator with each mutant, and returns the names of the mutants that never change its behavior. Behavior
 * means the operator's writes and their times. A different status alone does not count.
 */
export async function findSurvivingMutants(
  { kind, scenarios }: WorkflowUnderTest,
  { stops, replays }: WorkflowReport,
  mutants: readonly WorkflowMutant[],
): Promise<string[]> {
  // Each write takes time, so the times show the order of the writes. A mutant that writes in a loop also diverges.
  const timed = (replay: Replay, kinds = replay.options.kinds): Replay => ({
    ...replay,
    options: { ...replay.options, kinds, effectLatencyMs: 1 },
  });
  const originals = new Map<Replay, { readonly expected: ReadonlySet<string>; readonly endsAt: number }>();
  async function changesBehavior({ workflow }: WorkflowMutant, replay: Replay): Promise<boolean> {
    if (!originals.has(replay)) {
      const original = await runReplay(timed(replay));
      originals.set(replay, { expected: new Set(original.effects), endsAt: original.now() });
    }
    const { expected, endsAt } = originals.get(replay)!;
    const workflows = (kind.plan.workflows ?? []).map((each) => (each.name === workflow.name ? workflow : each));
    const mutatedKind = { ...kind, plan: { ...kind.plan, workflows } };
    const kinds = replay.options.kinds.map((each) => (each === kind ? mutatedKind : each));
    const { effects } = await runReplay(timed(replay, kinds), (run) => {
      const hasDiverged = () => run.effects.length > 0 && !expected.has(run.effects.at(-1)!);
      return run.finish(undefined, () => hasDiverged() || run.now() > endsAt);
    });
    return !isDeepStrictEqual(new Set(effects), expected);
  }
  const survivors: string[] = [];
  for (const mutant of mutants) {
    let isDetected = false;
    // A mutant that is expected to survive would use every replay, so it runs only the scenarios without actions.
    const isListed = scenarios.some(({ statusOnlyMutants = {} }) => mutant.name in statusOnlyMutants);
    for (const replay of isListed
      ? replays.slice(0, scenarios.length)
      : [...stops.filter(({ state }) => state === mutant.from), ...replays])
      isDetected ||= await changesBehavior(mutant, replay);
    if (!isDetected) survivors.push(mutant.name);
  }
  return survivors;
}

/** Compares the surviving mutants with those that the scenarios list, and describes each difference. */
export function checkSurvivors({ scenarios }: WorkflowUnderTest, survivors: readonly string[]): string[] {
  const listed = new Set(scenarios.flatMap(({ statusOnlyMutants = {} }) => Object.keys(statusOnlyMutants)));
  return [...listed, ...survivors]
    .filter((name) => listed.has(name) !== survivors.includes(name))
    .map((name) =>
      listed.has(name)
        ? `'${name}' is listed in statusOnlyMutants, but it changes the behavior or does not exist`
        : `'${name}' does not change the behavior`,
    );
}
