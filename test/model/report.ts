import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { TakenTransition } from '../../src/machines/engine/machine/machine.ts';
import type { ModelCluster } from './cluster.ts';
import { buildFaultCatalog } from './disturbances.ts';
import { transitionName, describeModelTransition, buildPathModel, type ModelPath } from './graph.ts';
import type { InjectableFault } from './means.ts';
import { replayPath, type ReplayResult } from './replay.ts';
import { kindOfManagedResource, defaultDependenciesOf, defineReferrerKind } from './specs.ts';
import { reviewedUnreachableTransitions } from './unreachable.ts';

export interface ModelReport {
  readonly kind: string;
  readonly paths: number;
  readonly events: number;
  readonly transitions: number;
  /** Arrows that a change of the facts led to. */
  readonly covered: number;
  /** Arrows that only a status put back led to, and those that nothing leads to; each with the reason. */
  readonly restoredOnly: readonly string[];
  readonly unreachable: readonly string[];
  /** Transitions that were not taken and are not in the reviewed list, and stale entries of that list. */
  readonly coverageErrors: readonly string[];
  readonly failures: readonly string[];
  /** Arrows, as `from>to`, that a change of the facts led to, and those that only a status put back did. */
  readonly coverage: { readonly byFacts: readonly string[]; readonly restored: readonly string[] };
  /** Ways to disturb it: how many were used, of how many. */
  readonly faults: { readonly used: number; readonly all: number };
  /** What the world cannot do to it, and why. */
  readonly unsupportedFaults: readonly string[];
}

interface ReplayPlan {
  readonly path: ModelPath;
  readonly preferredFault?: InjectableFault;
}

export interface ModelOptions {
  /** All kinds that exist; those that the kind uses are found among them. */
  readonly kinds: readonly KindDefinition[];
  readonly open: (kinds: readonly KindDefinition[]) => Promise<ModelCluster>;
  /** How many paths are walked at a time, each in a cluster of its own; 1 by default. */
  readonly concurrency?: number;
  /** Every arrow and every change of a fact, but not every way to bring a change about: for kinds that build on many. */
  readonly arrowsOnly?: boolean;
  /** What its resource says besides. */
  readonly spec?: object;
  /** Replays one in this many paths. Defaults to 1. Transitions on the other paths need not be taken. */
  readonly every?: number;
  /** Transitions, as `from → to`, that have no path. Defaults to the kind's entry in `reviewedUnreachable`. */
  readonly unreachable?: readonly string[];
}

/**
 * Walks a kind's machine through a cluster: every arrow, every change of a fact and every means of making one, each at
 * least once. Needs nothing but the declaration.
 */
export async function runModelTest(kind: KindDefinition, options: ModelOptions): Promise<ModelReport> {
  const { kinds, open, concurrency = 1, arrowsOnly = false, spec = {}, every = 1 } = options;
  const { unreachable = reviewedUnreachableTransitions[kind.declaration.kind] ?? [] } = options;
  const involved = [...requiredKinds(kind, kinds), defineReferrerKind(kind)];
  const faultCatalog = buildFaultCatalog(kind, kinds);
  const model = buildPathModel(kind, faultCatalog);
  const subject = { kind, faultCatalog, spec };
  const replays: ReplayResult[] = [];
  const skipped: ModelPath[] = [];
  const replayAll = async (plans: readonly ReplayPlan[]): Promise<void> => {
    skipped.push(...plans.filter((_, index) => index % every !== 0).map(({ path }) => path));
    const queue = plans.filter((_, index) => index % every === 0).values();
    const runWorker = async (): Promise<void> => {
      for (const { path, preferredFault } of queue)
        replays.push(await replayPath(subject, path, await open(involved), preferredFault));
    };
    await Promise.all(Array.from({ length: concurrency }, runWorker));
  };
  await replayAll(model.paths.map((path) => ({ path })));
  const covered = transitionsTakenIn(replays);
  const used = new Set(replays.flatMap((item) => item.injectedFaults));
  const usable = faultCatalog.faults.filter((fault) => model.pathTo(fault.change, fault.timing) !== undefined);
  const unused = arrowsOnly ? [] : usable.filter((fault) => !used.has(fault));
  await replayAll(
    unused.flatMap((preferredFault) => {
      const path = model.pathTo(preferredFault.change, preferredFault.timing);
      return path === undefined ? [] : [{ path, preferredFault }];
    }),
  );
  const inputReplayCount = replays.length;
  await replayAll(model.restorePaths.map((path) => ({ path })));
  const takenAfterRestore = transitionsTakenIn(replays.slice(inputReplayCount));
  const describeUncovered = (isRestored: boolean) =>
    model.uncovered
      .filter(
        ({ transition }) =>
          !covered.has(transitionName(transition)) && takenAfterRestore.has(transitionName(transition)) === isRestored,
      )
      .map(({ transition, reason }) => `${describeModelTransition(transition)}: ${reason}`);
  const taken = new Set([...covered, ...takenAfterRestore]);
  const reachable = new Set([...taken, ...transitionsOn([...model.paths, ...model.restorePaths])]);
  const accountedFor = new Set([...taken, ...transitionsOn(skipped), ...unreachable]);
  const existing = new Set(model.transitions.map(transitionName));
  return {
    kind: kind.declaration.kind,
    paths: replays.length,
    events: replays.reduce((sum, { path }) => sum + path.segments.length, 0),
    transitions: model.transitions.length,
    covered: model.transitions.filter((transition) => covered.has(transitionName(transition))).length,
    restoredOnly: describeUncovered(true),
    unreachable: describeUncovered(false),
    coverageErrors: [
      ...model.transitions
        .filter((transition) => !accountedFor.has(transitionName(transition)))
        .map((transition) => `${describeModelTransition(transition)} was not taken and is not listed as unreachable`),
      ...unreachable
        .filter((name) => reachable.has(name) || !existing.has(name))
        .map((name) => `${name} is listed as unreachable, but it is reachable or does not exist`),
    ],
    failures: replays.flatMap(({ failure }) => failure ?? []),
    faults: { used: new Set(replays.flatMap((item) => item.injectedFaults)).size, all: usable.length },
    unsupportedFaults: faultCatalog.unsupportedFaults,
    coverage: {
      byFacts: toCoverageKeys(model.transitions.filter((transition) => covered.has(transitionName(transition)))),
      restored: toCoverageKeys(
        model.transitions.filter(
          (transition) => !covered.has(transitionName(transition)) && takenAfterRestore.has(transitionName(transition)),
        ),
      ),
    },
  };
}

function transitionsOn(paths: readonly ModelPath[]): string[] {
  return paths.flatMap(({ segments }) => segments.flatMap(({ transitions }) => transitions.map(transitionName)));
}

function toCoverageKeys(transitions: readonly TakenTransition[]): string[] {
  return transitions.map(({ from, to }) => `${from}>${to}`).sort();
}

function transitionsTakenIn(replays: readonly ReplayResult[]): Set<string> {
  return new Set(replays.flatMap((item) => (item.failure === undefined ? [...item.takenTransitions] : [])));
}

/** The kind and all it builds on, or makes. */
function requiredKinds(kind: KindDefinition, kinds: readonly KindDefinition[]): KindDefinition[] {
  const nestedKinds = kind.managedResources.flatMap((resource) => kindOfManagedResource(resource, kinds) ?? []);
  const dependencies = [
    ...defaultDependenciesOf(kind, kinds).map((dependency) => dependency.kind),
    ...nestedKinds,
  ].flatMap((item) => requiredKinds(item, kinds));
  return [...new Set([...dependencies, kind])];
}
