import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { DiagramLayout } from './diagram/geometry.ts';

/**
 * Loads the committed diagram layout of each kind, keyed by kind name.
 * @throws If a file is missing. Run `npm run generate` to create it.
 */
export function loadDiagrams(kinds: readonly KindDefinition[], directory: string): ReadonlyMap<string, DiagramLayout> {
  return new Map(
    kinds.map(({ declaration: { kind } }) => {
      const path = join(directory, `${kind.toLowerCase()}.json`);
      return [kind, JSON.parse(readFileSync(path, 'utf8')) as DiagramLayout];
    }),
  );
}

/** The transitions of one state machine that the model-based tests cover. The tests write this to `coverage.json`. */
export interface TransitionCoverage {
  /** The hash of only the transitions (source, target and guard) of the tested state machine. See `hashTransitions`. */
  readonly transitionsHash: string;
  /** The hash of the tested state machine's whole graph, as in `StateMachineGraph.hash`. */
  readonly hash: string;
  readonly transitions: number;
  /** The transitions that the tests triggered by changing cluster objects, each written as `from>to`. */
  readonly byClusterChange: readonly string[];
  /** The transitions that the tests could trigger only by restoring an earlier status of the resource. */
  readonly byStatusRestore: readonly string[];
}

/**
 * Returns a hash of the source, target and guard of every edge. The hash does not depend on which Kubernetes objects
 * the state machine manages.
 */
export function hashTransitions({ edges }: { edges: readonly Record<'from' | 'to' | 'label', string>[] }): string {
  const lines = edges.map(({ from, to, label }) => `${from}>${to} ${label}`).toSorted();
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 12);
}

/**
 * Loads the transition coverage of each kind from `coverage.json`, keyed by kind name. A kind without an up-to-date
 * entry uses the entry of another state machine that has the same transitions. A new service with the standard
 * transitions therefore needs no entry of its own.
 */
export function loadTransitionCoverage(
  diagrams: ReadonlyMap<string, DiagramLayout>,
  directory: string,
): ReadonlyMap<string, TransitionCoverage> {
  const all = JSON.parse(readFileSync(join(directory, 'coverage.json'), 'utf8')) as Record<string, TransitionCoverage>;
  const entries = [...diagrams].flatMap(([kind, diagram]) => {
    const entry =
      Object.values(all).find(({ hash }) => hash === diagram.hash) ??
      Object.values(all).find(({ transitionsHash }) => transitionsHash === hashTransitions(diagram));
    return entry === undefined ? [] : [[kind, entry] as const];
  });
  return new Map(entries);
}

/**
 * Returns the directory that holds the generated diagrams and the browser script. The directory is in the repository
 * when running from source, and next to the bundle in a build.
 */
export function findDiagramDirectory(): string {
  const here = import.meta.dirname;
  const candidates = ['visualizations', '../visualizations', '../../visualizations'].map((candidate) =>
    join(here, candidate),
  );
  const found = candidates.find((candidate) => existsSync(join(candidate, 'client.js')));
  if (found === undefined)
    throw new Error(`No diagram files found in ${candidates.join(', ')}. Run 'npm run generate' to create them`);
  return found;
}
