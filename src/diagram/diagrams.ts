import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { DiagramLayout } from './geometry.ts';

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

/**
 * Records which transitions of one state machine the model-based tests cover. The tests write this record to
 * `coverage.json`.
 */
export interface TransitionCoverage {
  /** A hash of the tested state machine's transitions. It covers only their sources, targets and guards. */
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
 * Loads the transition coverage of each kind from `coverage.json`, keyed by kind name. If a kind's entry is missing or
 * outdated, the kind uses another entry with the same transitions. A new service with the standard transitions
 * therefore needs no entry of its own.
 */
export function loadTransitionCoverage(
  diagrams: ReadonlyMap<string, DiagramLayout>,
  directory: string,
): ReadonlyMap<string, TransitionCoverage> {
  const all = JSON.parse(readFileSync(join(directory, 'coverage.json'), 'utf8')) as Record<string, TransitionCoverage>;
  const entries = [...diagrams].flatMap(([kind, diagram]) => {
    const transitions = hashTransitions(diagram);
    const entry =
      Object.values(all).find(({ hash }) => hash === diagram.hash) ??
      Object.values(all).find(({ transitionsHash }) => transitionsHash === transitions);
    return entry === undefined ? [] : [[kind, entry] as const];
  });
  return new Map(entries);
}

/**
 * Returns the directory that holds the generated diagrams and the browser script. When the operator runs from source,
 * the directory is in the repository. In a build, it is next to the bundle.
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
