import { stateCategory } from '../../../src/machines/engine/workflow.ts';
import { mergeSpecs } from '../../../src/testing/model/specs.ts';
import { FailedRuns, runReplay, startReplay, stopInNewStates, type WorkflowUnderTest } from './replay.ts';
import type { WorkflowScenario } from './scenario.ts';
import { defaultTimeoutMs, type RunSnapshot } from './workflow-run.ts';

/** Two workflows that can overlap: `second` starts while `first` is active. */
export interface WorkflowPair {
  readonly title: string;
  readonly first: WorkflowUnderTest;
  readonly second: WorkflowUnderTest;
}

/**
 * Lists the ordered pairs of workflows that can overlap. These are all pairs within a kind, except for those in
 * `neverDuring`, and the pairs in `alsoDuring`. The first scenario of each workflow represents it.
 */
export function listPairs(workflows: readonly WorkflowUnderTest[]): WorkflowPair[] {
  return workflows.flatMap((first) =>
    workflows
      .filter((second) => {
        const { neverDuring = {}, alsoDuring = {} } = second.scenarios[0] ?? {};
        if (first.kind !== second.kind) return first.kind.type.kind in alsoDuring;
        return first !== second && !(first.workflow.name in neverDuring);
      })
      .map((second) => ({ title: `${second.title} during ${first.title}`, first, second })),
  );
}

/**
 * Starts the second workflow in the active states of the first, and returns the problems that it finds. `selectStates`
 * can choose a sample of those states.
 */
export async function replayPair(
  { first, second }: WorkflowPair,
  selectStates = (states: readonly string[]) => states,
): Promise<string[]> {
  const [outer, inner] = [first.scenarios[0]!, second.scenarios[0]!];
  const replay = await startReplay(withSetupOf(outer, inner), first.kinds);
  const snapshots = new Map<string, RunSnapshot>();
  const firstRun = await stopInNewStates(replay, {
    onSnapshot: (state, snapshot) => {
      if (stateCategory(first.workflow, state) !== 'idle') snapshots.set(state, snapshot);
    },
  });
  const failures = new FailedRuns();
  failures.add(first.title, firstRun);
  const problems: string[] = [];
  if (snapshots.size === 0) problems.push(`${first.title} does not start`);
  const activeStates = Object.keys(second.workflow.states).filter(
    (state) => stateCategory(second.workflow, state) !== 'idle',
  );
  let hasSecondStarted = false;
  for (const state of selectStates([...snapshots.keys()])) {
    const run = await runReplay({ ...replay, from: snapshots.get(state)!, action: inner.start });
    failures.add(`${second.title} during ${first.title}, in ${state}`, run);
    hasSecondStarted ||= activeStates.some((active) => run.states.has(`${second.title}.${active}`));
  }
  if (!hasSecondStarted) problems.push(`${second.title} never starts. Correct its scenario, or set neverDuring`);
  return [...failures.report(), ...problems];
}

/** Returns the scenario `outer` with an initial cluster in which `inner` can also start. */
export function withSetupOf(outer: WorkflowScenario, inner: WorkflowScenario): WorkflowScenario {
  const innerSpecs = outer.kind === inner.kind ? inner.specs : { [outer.kind]: inner.alsoDuring?.[outer.kind] };
  const nodes = (inner.nodes?.length ?? 0) > (outer.nodes?.length ?? 0) ? inner.nodes : outer.nodes;
  const namespaceLabels = outer.namespaceLabels ?? inner.namespaceLabels;
  return {
    ...outer,
    specs: mergeSpecs(innerSpecs ?? {}, outer.specs ?? {}) as Record<string, object>,
    settings: { ...inner.settings, ...outer.settings },
    timeoutMs: (outer.timeoutMs ?? defaultTimeoutMs) + (inner.timeoutMs ?? defaultTimeoutMs),
    ...(nodes && { nodes }),
    ...(namespaceLabels && { namespaceLabels }),
  };
}
