import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { DiagramLayout } from './diagram/geometry.ts';

/** The committed drawings of all machines, by kind. Throws where one is missing: `npm run generate` makes it. */
export function loadDiagrams(kinds: readonly KindDefinition[], directory: string): ReadonlyMap<string, DiagramLayout> {
  return new Map(
    kinds.map(({ declaration: { kind } }) => {
      const path = join(directory, `${kind.toLowerCase()}.json`);
      return [kind, JSON.parse(readFileSync(path, 'utf8')) as DiagramLayout];
    }),
  );
}

/** Which arrows the model tests have followed; written by them. */
export interface TransitionCoverage {
  /** Of the machine that was walked. */
  readonly hash: string;
  readonly arrows: number;
  /** `from>to`, by a change of the cluster. */
  readonly byFacts: readonly string[];
  /** And those that only a status put back leads to. */
  readonly restored: readonly string[];
}

/** By kind; without what is of another machine than today's. */
export function loadTransitionCoverage(
  diagrams: ReadonlyMap<string, DiagramLayout>,
  directory: string,
): ReadonlyMap<string, TransitionCoverage> {
  const all = JSON.parse(readFileSync(join(directory, 'coverage.json'), 'utf8')) as Record<string, TransitionCoverage>;
  return new Map(Object.entries(all).filter(([kind, { hash }]) => diagrams.get(kind)?.hash === hash));
}

/** Where the generated diagrams and the script of the pages lie: in the repository, or beside the bundle. */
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
