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
  /** Hash of the state machine that was tested. */
  readonly hash: string;
  readonly arrows: number;
  /** Transitions triggered by changing cluster objects, each as `from>to`. */
  readonly byFacts: readonly string[];
  /** Transitions triggered only by restoring an earlier status. */
  readonly restored: readonly string[];
}

/** Loads coverage by kind name. Entries recorded for a different version of the state machine are dropped. */
export function loadTransitionCoverage(
  diagrams: ReadonlyMap<string, DiagramLayout>,
  directory: string,
): ReadonlyMap<string, TransitionCoverage> {
  const all = JSON.parse(readFileSync(join(directory, 'coverage.json'), 'utf8')) as Record<string, TransitionCoverage>;
  return new Map(Object.entries(all).filter(([kind, { hash }]) => diagrams.get(kind)?.hash === hash));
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
