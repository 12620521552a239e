import { toCoverageKey } from '../../tools/diagram/coverage.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { MachineTransition } from '../../machines/engine/machine/state-value.ts';
import { type ModelCluster, openSandboxCluster } from './cluster.ts';
import { selectFaults } from './fault-selection.ts';
import {
  transitionName,
  describeModelTransition,
  buildPathModel,
  emptyPath,
  needsPods,
  type ModelPath,
} from './graph.ts';
import { replayPath, type ReplayResult, type Invariant, type ReplayPlan } from './replay.ts';
import {
  kindOfManagedResource,
  defaultDependenciesOf,
  defineReferrerKind,
  withFixtures,
  type ModelKind,
  type ModelObject,
} from './specs.ts';
import { listScenarios, type LastingCondition } from './scenarios.ts';
import { findShortestFailure, formatFailure, planId, withPrefixes } from './plans.ts';
import { writeModelReport } from './report-file.ts';

/** The coverage and the failures of one kind's model test. */
export interface ModelReport {
  readonly kind: string;
  readonly paths: number;
  readonly events: number;
  readonly transitions: number;
  /** The number of transitions that were triggered by an input change. */
  readonly covered: number;
  /** Transitions that the test could trigger only by restoring an old status, each with the reason. */
  readonly restoredOnly: readonly string[];
  readonly unreachable: readonly string[];
  /**
   * One error for each untaken transition that is missing from the option `unreachable`. Outdated entries in
   * that list are also errors.
   */
  readonly coverageErrors: readonly string[];
  readonly failures: readonly string[];
  /** Describes the shortest failing path, with the command that replays it. Undefined if no path failed. */
  readonly shortestFailure: string | undefined;
  /** The absolute path of the HTML report. Undefined unless `reportDir` or `MODEL_REPORT_DIR` is set. */
  readonly reportFile: string | undefined;
  /**
   * The covered transitions, as `from>to`. Those in `byClusterChange` were triggered by a change in the cluster. Those
   * in `byStatusRestore` were triggered only by restoring an old status.
   */
  readonly coverage: { readonly byClusterChange: readonly string[]; readonly byStatusRestore: readonly string[] };
  /** `used` is the number of faults that were injected. `all` is the number of faults that a test path can reach. */
  readonly faults: { readonly used: number; readonly all: number };
  /** The step progress changes that no fault can cause. Each entry gives the reason. */
  readonly unsupportedFaults: readonly string[];
}

export interface ModelOptions {
  /** The kinds that the kind under test depends on or creates. Other kinds in the list are ignored. */
  readonly kinds?: readonly ModelKind[];
  /** Opens the cluster for one path. Defaults to a simulated cluster. */
  readonly open?: (kinds: readonly KindDefinition[]) => Promise<ModelCluster>;
  /** The number of paths to replay concurrently, each in its own cluster. Defaults to 1. */
  readonly concurrency?: number;
  /**
   * If true, the test skips alternative faults that cause the same input change. It still covers every transition and
   * input change. Use it for kinds with many dependencies.
   */
  readonly transitionsOnly?: boolean;
  /** Additional spec fields for the custom resource under test. It must contain the required fields. */
  readonly spec?: object;
  /**
   * The manifests that the test applies first, in this order, such as a Secret or a dependency with required fields.
   * The test waits until each custom resource is Ready. It creates all other dependencies with their default spec.
   */
  readonly objects?: readonly ModelObject[];
  /** Faults that last, by name. The test applies each of `specChanges`, or starts the operation, during each fault. */
  readonly conditions?: Readonly<Record<string, LastingCondition>>;
  /**
   * Selects the test paths to replay. Defaults to all. The coverage check ignores transitions that occur only on
   * skipped paths.
   */
  readonly sample?: <Path>(paths: readonly Path[]) => readonly Path[];
  /**
   * The transitions that are expected to be unreachable, as `from → to`. Defaults to the transitions between deletion
   * steps that no path takes, for example because the kind has no clean-up Jobs. For a kind without a workload,
   * it defaults to all transitions that no path takes.
   */
  readonly unreachable?: readonly string[];
  /** Conditions that must always be true, by name. The test checks them while it waits for the result of an action. */
  readonly invariants?: Readonly<Record<string, Invariant>>;
  /**
   * Merge patches for the spec, such as a new version. The test applies each of them at every point of the generated
   * paths before a deletion. The custom resource must become Ready afterwards.
   */
  readonly specChanges?: readonly object[];
  /** The command that runs this test. A failure prints it. Defaults to `npx vitest run`. */
  readonly command?: string;
  /** The ID of the only path to replay, as a failure prints it. Defaults to the environment variable `MODEL_PATH`. */
  readonly only?: string | undefined;
  /**
   * The directory for an HTML report with the shortest failing path and the transition coverage. Defaults to the
   * environment variable `MODEL_REPORT_DIR`. If neither is set, the test writes no file.
   */
  readonly reportDir?: string;
}

/**
 * Tests a kind's state machine against a cluster. Covers every transition, input change and fault at least once. The
 * test is derived entirely from the kind's definition.
 */
export async function runModelTest(definition: ModelKind, options: ModelOptions = {}): Promise<ModelReport> {
  const { open = openSandboxCluster, concurrency = 1, transitionsOnly = false, spec = {}, objects = [] } = options;
  const { kind, kinds } = withFixtures(definition, options.kinds ?? [definition], spec, objects);
  const roots = [...kinds.filter(({ type }) => objects.some((object) => object.kind === type.kind)), kind];
  const involved = [...new Set(roots.flatMap((root) => requiredKinds(root, kinds))), defineReferrerKind(kind)];
  const faultSelection = selectFaults(kind, kinds);
  const model = buildPathModel(kind, faultSelection);
  const subject = { kind, faultSelection, spec, objects, invariants: options.invariants ?? {} };
  const replay = async (plan: ReplayPlan) => await replayPath(subject, plan, await open(involved));
  const pathPlans = model.paths.map((path) => ({ path }));
  const restorePlans = model.restorePaths.map((path) => ({ path }));
  const faultPlans = faultSelection.faults.flatMap((preferredFault) => {
    const path = model.pathTo(preferredFault.change, preferredFault.timing);
    return path === undefined ? [] : [{ path, preferredFault }];
  });
  const changePlans = withPrefixes(kind, pathPlans)
    .filter(({ path }) => path.segments.every(({ change }) => change.value !== 'deleting'))
    .flatMap((plan) => (options.specChanges ?? []).map((specChange) => ({ ...plan, specChange })));
  const scenarioPlans = listScenarios(kind, options).map((scenario) => ({
    path: emptyPath(kind, faultSelection),
    scenario,
  }));
  const only = findSelectedPlan(
    kind,
    [...pathPlans, ...faultPlans, ...changePlans, ...scenarioPlans, ...restorePlans],
    options,
  );
  const replays: ReplayResult[] = only === undefined ? [] : [await replay(only)];
  const skipped: ModelPath[] = [];
  const replayAll = async (plans: readonly ReplayPlan[]): Promise<void> => {
    const sample = only === undefined ? (options.sample?.(plans) ?? plans) : [];
    skipped.push(...plans.filter((plan) => !sample.includes(plan)).map(({ path }) => path));
    const queue = sample.values();
    const runWorker = async (): Promise<void> => {
      for (const plan of queue) replays.push(await replay(plan));
    };
    await Promise.all(Array.from({ length: concurrency }, runWorker));
  };
  await replayAll(pathPlans);
  await replayAll(scenarioPlans);
  const covered = transitionsTakenIn(replays);
  const used = new Set(replays.flatMap((item) => item.injectedFaults));
  await replayAll(transitionsOnly ? [] : faultPlans.filter(({ preferredFault }) => !used.has(preferredFault)));
  await replayAll(changePlans);
  const inputReplayCount = replays.length;
  await replayAll(restorePlans);
  const shortest = await findShortestFailure(kind, replays, replay);
  const takenAfterRestore = transitionsTakenIn(replays.slice(inputReplayCount));
  const byClusterChange = model.transitions.filter((transition) => covered.has(transitionName(transition)));
  const byStatusRestore = model.transitions.filter(
    (transition) => !byClusterChange.includes(transition) && takenAfterRestore.has(transitionName(transition)),
  );
  const describeUncovered = (isRestored: boolean) =>
    model.uncovered
      .filter(
        ({ transition }) =>
          !covered.has(transitionName(transition)) && takenAfterRestore.has(transitionName(transition)) === isRestored,
      )
      .map(({ transition, reason }) => `${describeModelTransition(transition)}: ${reason}`);
  const taken = new Set([...covered, ...takenAfterRestore]);
  const reachable = new Set([...taken, ...transitionsOn([...model.paths, ...model.restorePaths])]);
  const unreachable =
    options.unreachable ??
    model.transitions
      .filter(({ from }) => from.startsWith('Deleting.') || !faultSelection.hasPods)
      .map(transitionName)
      .filter((name) => !reachable.has(name));
  const accountedFor = new Set([...taken, ...transitionsOn(skipped), ...unreachable]);
  const { command = 'npx vitest run', reportDir } = options;
  const existing = new Set(model.transitions.map(transitionName));
  return {
    kind: kind.declaration.kind,
    paths: replays.length,
    events: replays.reduce((sum, { plan }) => sum + plan.path.segments.length, 0),
    transitions: model.transitions.length,
    covered: byClusterChange.length,
    restoredOnly: describeUncovered(true),
    unreachable: describeUncovered(false),
    coverageErrors: [
      ...model.transitions
        .filter((transition) => !accountedFor.has(transitionName(transition)) && !needsPods(faultSelection, transition))
        .map((transition) => `${describeModelTransition(transition)} was not taken and is not listed as unreachable`),
      ...unreachable
        .filter((name) => reachable.has(name) || !existing.has(name))
        .map((name) => `${name} is listed as unreachable, but it is reachable or does not exist`),
    ],
    failures: replays.flatMap(({ actions, failure }) =>
      failure === undefined ? [] : `${actions.join(', then ')}: ${failure}`,
    ),
    shortestFailure: shortest && formatFailure(kind, shortest, command),
    reportFile: writeModelReport(kind, replays, shortest, { command, reportDir }),
    faults: { used: new Set(replays.flatMap((item) => item.injectedFaults)).size, all: faultPlans.length },
    unsupportedFaults: faultSelection.unsupportedFaults,
    coverage: { byClusterChange: toCoverageKeys(byClusterChange), byStatusRestore: toCoverageKeys(byStatusRestore) },
  };
}

/**
 * Runs the model test of a kind.
 *
 * @throws Error that shows the shortest failing path, or else the coverage errors.
 */
export async function assertModel(kind: ModelKind, options: ModelOptions = {}): Promise<void> {
  const { paths, failures, shortestFailure, coverageErrors, reportFile } = await runModelTest(kind, options);
  const link = reportFile === undefined ? '' : `\nReport: ${reportFile}`;
  if (shortestFailure !== undefined)
    throw new Error(`${failures.length} of ${paths} paths failed. ${shortestFailure}${link}`);
  if (coverageErrors.length > 0) throw new Error(coverageErrors.join('\n') + link);
}

/** Returns the plan that the option `only` selects. Returns undefined if the option does not name this kind. */
function findSelectedPlan(
  kind: KindDefinition,
  plans: readonly ReplayPlan[],
  { only = process.env['MODEL_PATH'] }: ModelOptions,
): ReplayPlan | undefined {
  if (only?.startsWith(`${kind.declaration.kind}:`) !== true) return undefined;
  const found = withPrefixes(kind, plans).find((plan) => planId(kind, plan) === only);
  if (found === undefined) throw new Error(`The model has no path ${only}. The kind or the test has changed`);
  return found;
}

function transitionsOn(paths: readonly ModelPath[]): string[] {
  return paths.flatMap(({ segments }) => segments.flatMap(({ transitions }) => transitions.map(transitionName)));
}

function toCoverageKeys(transitions: readonly MachineTransition[]): string[] {
  return transitions.map(toCoverageKey).sort();
}

function transitionsTakenIn(replays: readonly ReplayResult[]): Set<string> {
  return new Set(replays.flatMap((item) => (item.failure === undefined ? [...item.takenTransitions] : [])));
}

/** Returns `kind` and every kind that it needs or creates, directly or indirectly. */
function requiredKinds(kind: KindDefinition, kinds: readonly KindDefinition[]): KindDefinition[] {
  const nestedKinds = kind.managedResources.flatMap((resource) =>
    resource.isForeign ? [] : (kindOfManagedResource(resource, kinds) ?? []),
  );
  const dependencies = [
    ...defaultDependenciesOf(kind, kinds).map((dependency) => dependency.kind),
    ...nestedKinds,
  ].flatMap((item) => requiredKinds(item, kinds));
  return [...new Set([...dependencies, kind])];
}
