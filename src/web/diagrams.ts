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
  /** The result of `hashTransitions` for the state machine that was tested. */
  readonly transitionsHash: string;
  /** Hash of the state machine that was tested. */
  readonly hash: string;
  readonly transitions: number;
  /** Transitions triggered by changing cluster objects, each as `from>to`. */
  readonly byClusterChange: readonly string[];
  /** Transitions triggered only by restoring an earlier status. */
  readonly byStatusRestore: readonly string[];
}

/** Returns a hash of the states and guards that the transitions connect. Managed resources do not affect it. */
export function hashTransitions({ edges }: { edges: readonly Record<'from' | 'to' | 'label', string>[] }): string {
  const lines = edges.map(({ from, to, label }) => `${from}>${to} ${label}`).toSorted();
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 12);
}

/**
 * Loads coverage by kind name. A kind without a current entry gets the entry of a state machine with the same
 * transitions, if one exists. A new standard service therefore needs no new recording.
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
 * Returns the directory with the generated diagrams and the browser script. It is either in the repository or next to
 * the bundle.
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
