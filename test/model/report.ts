import type { Kind } from '../../src/machines/engine/kind.ts';
import type { Crossed } from '../../src/machines/engine/machine/machine.ts';
import type { Cluster } from './cluster.ts';
import { disturbancesOf } from './disturbances.ts';
import { arrowName, describeArrow, modelOf, type Path } from './graph.ts';
import type { Means } from './means.ts';
import { replay, type Replay } from './replay.ts';
import { kindOf, peersOf, referrerOf } from './specs.ts';
import { reviewedUnreachable } from './unreachable.ts';

export interface ModelReport {
  readonly kind: string;
  readonly paths: number;
  readonly events: number;
  readonly arrows: number;
  /** Arrows that a change of the facts led to. */
  readonly covered: number;
  /** Arrows that only a status put back led to, and those that nothing leads to; each with the reason. */
  readonly restored: readonly string[];
  readonly unreachable: readonly string[];
  /** Transitions that were not taken and are not in the reviewed list, and stale entries of that list. */
  readonly coverageErrors: readonly string[];
  readonly failures: readonly string[];
  /** Arrows, as `from>to`, that a change of the facts led to, and those that only a status put back did. */
  readonly walked: { readonly byFacts: readonly string[]; readonly restored: readonly string[] };
  /** Ways to disturb it: how many were used, of how many. */
  readonly means: { readonly used: number; readonly all: number };
  /** What the world cannot do to it, and why. */
  readonly impossible: readonly string[];
}

interface Route {
  readonly path: Path;
  readonly favourite?: Means;
}

export interface ModelOptions {
  /** All kinds that exist; those that the kind uses are found among them. */
  readonly kinds: readonly Kind[];
  readonly open: (kinds: readonly Kind[]) => Promise<Cluster>;
  /** How many paths are walked at a time, each in a cluster of its own; 1 by default. */
  readonly atATime?: number;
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
export async function testModel(kind: Kind, options: ModelOptions): Promise<ModelReport> {
  const { kinds, open, atATime = 1, arrowsOnly = false, spec = {}, every = 1 } = options;
  const { unreachable = reviewedUnreachable[kind.declaration.kind] ?? [] } = options;
  const involved = [...closure(kind, kinds), referrerOf(kind)];
  const disturbances = disturbancesOf(kind, kinds);
  const model = modelOf(kind, disturbances);
  const subject = { kind, disturbances, spec };
  const replays: Replay[] = [];
  const skipped: Path[] = [];
  const walk = async (routes: readonly Route[]): Promise<void> => {
    skipped.push(...routes.filter((_, index) => index % every !== 0).map(({ path }) => path));
    const rest = routes.filter((_, index) => index % every === 0).values();
    const walkSome = async (): Promise<void> => {
      for (const { path, favourite } of rest)
        replays.push(await replay(subject, path, await open(involved), favourite));
    };
    await Promise.all(Array.from({ length: atATime }, walkSome));
  };
  await walk(model.paths.map((path) => ({ path })));
  const covered = seenIn(replays);
  const used = new Set(replays.flatMap((one) => one.used));
  const usable = disturbances.means.filter((means) => model.pathTo(means.change, means.when) !== undefined);
  const unused = arrowsOnly ? [] : usable.filter((means) => !used.has(means));
  await walk(
    unused.flatMap((favourite) => {
      const path = model.pathTo(favourite.change, favourite.when);
      return path === undefined ? [] : [{ path, favourite }];
    }),
  );
  const byFacts = replays.length;
  await walk(model.restored.map((path) => ({ path })));
  const restored = seenIn(replays.slice(byFacts));
  const lacking = (isRestored: boolean) =>
    model.missing
      .filter(({ arrow }) => !covered.has(arrowName(arrow)) && restored.has(arrowName(arrow)) === isRestored)
      .map(({ arrow, reason }) => `${describeArrow(arrow)}: ${reason}`);
  const taken = new Set([...covered, ...restored]);
  const reachable = new Set([...taken, ...transitionsOn([...model.paths, ...model.restored])]);
  const accountedFor = new Set([...taken, ...transitionsOn(skipped), ...unreachable]);
  const existing = new Set(model.arrows.map(arrowName));
  return {
    kind: kind.declaration.kind,
    paths: replays.length,
    events: replays.reduce((sum, { path }) => sum + path.legs.length, 0),
    arrows: model.arrows.length,
    covered: model.arrows.filter((arrow) => covered.has(arrowName(arrow))).length,
    restored: lacking(true),
    unreachable: lacking(false),
    coverageErrors: [
      ...model.arrows
        .filter((arrow) => !accountedFor.has(arrowName(arrow)))
        .map((arrow) => `${describeArrow(arrow)} was not taken and is not listed as unreachable`),
      ...unreachable
        .filter((name) => reachable.has(name) || !existing.has(name))
        .map((name) => `${name} is listed as unreachable, but it is reachable or does not exist`),
    ],
    failures: replays.flatMap(({ failure }) => failure ?? []),
    means: { used: new Set(replays.flatMap((one) => one.used)).size, all: usable.length },
    impossible: disturbances.impossible,
    walked: {
      byFacts: placesOf(model.arrows.filter((arrow) => covered.has(arrowName(arrow)))),
      restored: placesOf(
        model.arrows.filter((arrow) => !covered.has(arrowName(arrow)) && restored.has(arrowName(arrow))),
      ),
    },
  };
}

function transitionsOn(paths: readonly Path[]): string[] {
  return paths.flatMap(({ legs }) => legs.flatMap(({ crosses }) => crosses.map(arrowName)));
}

function placesOf(arrows: readonly Crossed[]): string[] {
  return arrows.map(({ from, to }) => `${from}>${to}`).sort();
}

function seenIn(replays: readonly Replay[]): Set<string> {
  return new Set(replays.flatMap((one) => (one.failure === undefined ? [...one.seen] : [])));
}

/** The kind and all it builds on, or makes. */
function closure(kind: Kind, kinds: readonly Kind[]): Kind[] {
  const made = kind.children.flatMap((child) => kindOf(child, kinds) ?? []);
  const below = [...peersOf(kind, kinds).map((peer) => peer.kind), ...made].flatMap((one) => closure(one, kinds));
  return [...new Set([...below, kind])];
}
