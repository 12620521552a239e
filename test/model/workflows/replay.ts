import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import type { Workflow } from '../../../src/machines/engine/workflow.ts';
import { getPath } from '../../simulation/invariant-context.ts';
import { namespace } from '../../support/test-cluster.ts';
import { firstSeed, isOnDemand } from '../../support/tier.ts';
import {
  defaultDependenciesOf,
  kindOfManagedResource,
  mergeSpecs,
  testResourceName,
} from '../../../src/testing/model/specs.ts';
import { generatePaths } from './graph.ts';
import type { ScenarioAction, WorkflowScenario } from './scenario.ts';
import { interruptions, WorkflowRun, type Interruption, type RunOptions, type RunSnapshot } from './workflow-run.ts';
import { testCeph } from '../../support/ceph.ts';
import { API_GROUP, API_VERSION } from '../../../src/machines/openstack/operator.ts';
import { withFixture } from '../fixtures.ts';
import { cephServices } from '../../support/services.ts';

/** A workflow of a kind, with its scenarios. */
export interface WorkflowUnderTest {
  /** The kind and the workflow, such as `Keystone Upgrade`. */
  readonly title: string;
  readonly kind: KindDefinition;
  readonly workflow: Workflow<unknown>;
  readonly scenarios: readonly WorkflowScenario[];
  /** All registered kinds. */
  readonly kinds: readonly KindDefinition[];
}

/** Lists the workflows of `kinds`, each with its scenarios. */
export function listWorkflows(
  kinds: readonly KindDefinition[],
  scenarios: readonly WorkflowScenario[],
): WorkflowUnderTest[] {
  return kinds.flatMap((kind) =>
    (kind.plan.workflows ?? []).map((workflow) => ({
      title: `${kind.type.kind} ${workflow.name}`,
      kind,
      workflow,
      scenarios: scenarios.filter((each) => each.kind === kind.type.kind && each.workflow === workflow.name),
      kinds,
    })),
  );
}

/** A run that can be repeated: it restores a snapshot, runs an action and continues until the cluster converges. */
export interface Replay {
  readonly title: string;
  readonly options: RunOptions;
  readonly from: RunSnapshot;
  readonly action?: ScenarioAction;
}

/** Runs a replay, and returns the finished run. `finish` defaults to a run without stops. */
export async function runReplay(
  { options, from, action }: Replay,
  finish = (run: WorkflowRun) => run.finish(),
): Promise<WorkflowRun> {
  const tearDown = options.setUp?.();
  const run = new WorkflowRun(options, from);
  try {
    if (action !== undefined) await run.act(action);
    await finish(run);
    return run;
  } finally {
    run.close();
    tearDown?.();
  }
}

/** Collects the failed runs of one test, in order to report the shortest one. */
export class FailedRuns {
  readonly #failures: { readonly title: string; readonly run: WorkflowRun; readonly problems: readonly string[] }[] =
    [];

  add(title: string, run: WorkflowRun, problems = run.problems): void {
    if (problems.length > 0) this.#failures.push({ title, run, problems });
  }

  /** Returns the problems of all runs, with the shortest run first. Only that run gets an HTML report. */
  report(): string[] {
    return this.#failures
      .toSorted(({ run: { length: a } }, { run: { length: b } }) => a.actions - b.actions || a.changes - b.changes)
      .flatMap(({ title, run, problems }, index) =>
        (index === 0 ? run.report(title, problems) : problems).map((problem) => `${title}: ${problem}`),
      );
  }
}

/** The spec fields that apply unless a scenario overrides them. The fake driver needs no compute nodes. */
const baseSpecs: Readonly<Record<string, object>> = {
  ...Object.fromEntries(cephServices.map(({ type }) => [type.kind, { ceph: testCeph }])),
  Nova: { virtType: 'fake' },
  OpenStackControlPlane: { ovnNetwork: {}, nova: { virtType: 'fake' } },
};

const readyClusters = new Map<string, Promise<RunSnapshot>>();

/** Returns the replay that starts a scenario. Each test process deploys each initial cluster only once. */
export async function startReplay(scenario: WorkflowScenario, allKinds: readonly KindDefinition[]): Promise<Replay> {
  const { kind, specs = {}, nodes, settings, hasBackups, title, start } = scenario;
  const names = new Map<KindDefinition, string>();
  const add = (definition: KindDefinition, name = testResourceName(definition)): void => {
    names.set(definition, name);
    for (const dependency of defaultDependenciesOf(withFixture(definition), allKinds))
      add(dependency.kind, dependency.name);
  };
  for (const each of allKinds)
    if (hasBackups ? each.type.kind in specs : each.type.kind === kind || each.type.kind in specs)
      add(each, hasBackups && 'c');
  const children = [...names.keys()].flatMap(({ managedResources }) =>
    managedResources.map((resource) => kindOfManagedResource(resource, allKinds)),
  );
  const options = {
    ...scenario,
    kinds: allKinds.filter((each) => hasBackups || names.has(each) || children.includes(each)),
  };
  const resources = [...names].map(([{ type }, name]) => ({
    apiVersion: `${API_GROUP}/${API_VERSION}`,
    kind: type.kind,
    metadata: { namespace, name },
    spec: mergeSpecs(baseSpecs[type.kind] ?? {}, specs[type.kind] ?? {}),
  }));
  const deploy = async (): Promise<RunSnapshot> => {
    const run = new WorkflowRun(options);
    await run.deploy(resources);
    await run.finish();
    run.close();
    const problems = run.report(title);
    if (problems.length > 0) throw new Error(`cannot deploy the scenario '${title}': ${problems.join('\n')}`);
    return run.snapshot();
  };
  const key = JSON.stringify([resources, nodes, settings, hasBackups, scenario.namespaceLabels]);
  if (!readyClusters.has(key)) readyClusters.set(key, deploy());
  const ready = await readyClusters.get(key)!;
  const cr = ready.world.api.store.objects.find(({ object }) => object.kind === kind);
  const state = String(getPath(cr?.object, 'status', 'machine', 'value', scenario.workflow));
  const actions = [{ text: `the scenario '${title}' starts`, position: ready.changes.length }];
  return { title, options, from: { ...ready, state, actions }, action: start };
}

/** The result of replaying the generated paths of one workflow. */
export interface WorkflowReport {
  readonly problems: readonly string[];
  /** The number of transitions of the workflow, and the number of those that the operator has taken. */
  readonly transitions: { readonly total: number; readonly covered: number };
  /** The states in which the workflow was stopped and the operator was interrupted. */
  readonly stoppedStates: ReadonlySet<string>;
  /** For each scenario and state, the replay that continues from that state. */
  readonly stops: readonly Stop[];
  /** The replays that start a scenario or run one of its actions, including those that were not needed. */
  readonly replays: readonly Replay[];
}

interface Stop extends Replay {
  readonly scenario: WorkflowScenario;
  readonly state: string;
}

/**
 * Replays the generated paths of a workflow on the sandbox, and interrupts the operator in every state.
 *
 * Each scenario first runs from start to finish, which saves a snapshot in each state. For each path whose last
 * transition is still missing, the test restores the path's state and tries the scenario's actions. Most of these runs
 * end when they have taken a missing transition.
 *
 * If `isExhaustive` is true, the test tries every action in every state, and continues each run until the cluster
 * converges. It also tests each type of interruption in a separate run.
 */
export async function replayWorkflow(subject: WorkflowUnderTest, isExhaustive: boolean): Promise<WorkflowReport> {
  const { workflow, scenarios, kinds } = subject;
  const paths = generatePaths(subject.kind, workflow);
  const unreachable = new Set(scenarios.flatMap((scenario) => Object.keys(scenario.unreachable ?? {})));
  const failures = new FailedRuns();
  const covered = new Set<string>();
  const stops: Stop[] = [];
  const replays: Replay[] = [];
  const untried: { readonly stop: Stop; readonly replay: Replay; readonly isRetry?: true }[] = [];

  /** Runs a replay and stops in each state that is new to the scenario. Returns false if the run ended early. */
  async function explore(scenario: WorkflowScenario, replay: Replay, goals: readonly string[] = []): Promise<boolean> {
    const known = stops.filter((stop) => stop.scenario === scenario).map(({ state }) => state);
    const stopCount = stops.length;
    const shouldAbort = (run: WorkflowRun) =>
      stops.length === stopCount && goals.some((goal) => run.transitions.has(goal));
    const onSnapshot = (state: string, from: RunSnapshot): void => {
      const stop = { title: `${replay.title}, in ${state}`, options: replay.options, from, scenario, state };
      stops.push(stop);
      for (const [name, action] of Object.entries(scenario.actions ?? {}))
        untried.push({ stop, replay: { ...stop, title: `${stop.title}: ${name}`, action } });
    };
    const inOneRun = interruptions.slice(0, isExhaustive ? 1 : 2);
    const run = await stopInNewStates(replay, { known, interruptions: inOneRun, onSnapshot, shouldAbort });
    failures.add(replay.title, run);
    if (run.problems.length > 0 && stops.length > stopCount)
      failures.add(`${replay.title}, without interruptions`, await runReplay(replay));
    for (const transition of run.transitions) covered.add(transition);
    if (isExhaustive && stops.length > stopCount)
      for (const other of interruptions.slice(1))
        failures.add(`${replay.title}, ${other}`, await stopInNewStates(replay, { known, interruptions: [other] }));
    if (shouldAbort(run)) return false;
    replays.push(replay);
    return true;
  }

  const listMissing = () => [
    ...paths.filter(({ transition }) => !covered.has(transition)).map((path) => ({ ...path, name: path.transition })),
    ...Object.keys(workflow.states)
      .filter((state) => stops.every((stop) => stop.state !== state))
      .map((name) => ({ from: undefined, name })),
  ];
  for (const scenario of scenarios) await explore(scenario, await startReplay(scenario, kinds));
  for (let attempt = firstSeed; untried.length > 0; attempt++) {
    const missing = listMissing().filter(({ name }) => !unreachable.has(name));
    if (missing.length === 0 && !isExhaustive) break;
    // An action can also cause a transition out of another state, so the remaining actions follow.
    const index = untried.findIndex(({ stop, isRetry }) => !isRetry && missing.some(({ from }) => from === stop.state));
    const { stop, replay, isRetry = false } = untried.splice(Math.max(index, 0), 1)[0]!;
    const mustFinish = isExhaustive || isRetry || attempt % 4 === 0;
    const goals = mustFinish ? [] : missing.filter(({ from }) => from === stop.state).map(({ name }) => name);
    if (!(await explore(stop.scenario, replay, goals))) untried.push({ stop, replay, isRetry: true });
  }

  const missing = listMissing().map(({ name }) => name);
  const problems = failures.report();
  problems.push(
    ...missing
      .filter((name) => !unreachable.has(name))
      .map((name) => `${name} is not covered. Add an action that causes it, or list it as unreachable`),
    ...[...unreachable]
      .filter((name) => !missing.includes(name))
      .map((name) => `${name} is listed as unreachable, but it was reached or does not exist`),
  );
  return {
    problems,
    transitions: { total: paths.length, covered: paths.filter(({ transition }) => covered.has(transition)).length },
    stoppedStates: new Set(stops.map(({ state }) => state)),
    stops,
    replays: [...replays, ...untried.map(({ replay }) => replay)],
  };
}

/**
 * Returns the workflow transitions of each kind that have a test, as `from>to`. `replayWorkflow` fails unless the
 * operator takes every transition that no scenario lists as unreachable.
 */
export function listCoveredTransitions(workflows: readonly WorkflowUnderTest[]): Record<string, string[]> {
  const byKind: Record<string, string[]> = {};
  for (const { kind, workflow, scenarios } of workflows) {
    const keys = generatePaths(kind, workflow)
      .filter(({ transition }) => scenarios.every(({ unreachable = {} }) => !(transition in unreachable)))
      .map(({ transition }) => `${workflow.name}.${transition.replace(' → ', `>${workflow.name}.`)}`);
    (byKind[kind.type.kind] ??= []).push(...keys);
  }
  return byKind;
}

interface StopOptions {
  /** The states in which the run does not stop. */
  readonly known?: readonly string[];
  readonly interruptions?: readonly Interruption[];
  readonly onSnapshot?: (state: string, snapshot: RunSnapshot) => void;
  readonly shouldAbort?: (run: WorkflowRun) => boolean;
}

/** Runs a replay, and stops once in each state to take a snapshot and to interrupt the operator. */
export function stopInNewStates(replay: Replay, options: StopOptions): Promise<WorkflowRun> {
  const seen = new Set(options.known);
  return runReplay(replay, (run) => {
    const onStop = async (state: string): Promise<void> => {
      seen.add(state);
      options.onSnapshot?.(state, run.snapshot());
      for (const interruption of options.interruptions ?? []) await run.interrupt(interruption);
    };
    return run.finish({ shouldStop: (state) => !seen.has(state), onStop }, () => options.shouldAbort?.(run) === true);
  });
}

/**
 * Selects the items for the test tier. The on-demand tier tests all items. The other tiers test one item of each group
 * with the same key, and `TEST_SEED` selects that item.
 */
export function sampleByTier<T>(items: readonly T[], keyOf: (item: T) => string): readonly T[] {
  return isOnDemand
    ? items
    : [...Map.groupBy(items, keyOf).values()].map((group) => group[(firstSeed - 1) % group.length]!);
}

/** Returns a key that is equal for workflows with the same states, such as the `Upgrade` workflows of most services. */
export function shapeOf({ workflow }: WorkflowUnderTest): string {
  return Object.keys(workflow.states).join();
}
