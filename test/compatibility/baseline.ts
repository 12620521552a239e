/** Provides what users of version 0.3.0 have: its samples, documents and examples. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { baselineCommit, currentOperatorVersion, extractCommit } from '../operator-upgrade/version.ts';
import { everyNth } from '../support/tier.ts';
import { exceptions, type Exception } from './exceptions.ts';

/** Returns a new folder that lasts until the end of the test file. */
export function useTemporaryFolder(prefix: string): string {
  const folder = mkdtempSync(join(tmpdir(), prefix));
  afterAll(() => rmSync(folder, { recursive: true }));
  return folder;
}

/**
 * Returns a temporary source tree. Its `samples`, `docs` and `examples` come
 * from Git, with the edits of the exceptions. Its code is that of this checkout.
 */
export function useBaselineTree(): string {
  const tree = useTemporaryFolder('baseline-');
  extractCommit(baselineCommit, tree, 'samples', 'docs/*.md', 'examples');
  for (const path of ['src', 'node_modules']) symlinkSync(join(currentOperatorVersion.folder, path), join(tree, path));
  // The manifest of that version lets the examples import the source files by the name of the package.
  extractCommit(baselineCommit, tree, 'package.json');
  for (const exception of Object.values(exceptions)) applyException(tree, exception);
  return tree;
}

/** Returns this checkout if `TEST_SEED` is odd, and otherwise the baseline tree. Use it if a test is too slow for both. */
export function useSampledTree(): string {
  return everyNth(2, [() => currentOperatorVersion.folder, useBaselineTree])[0]!();
}

/** @throws Error if a file does not contain the text that an edit replaces. */
export function applyException(tree: string, { edits }: Exception): void {
  for (const { file, from, to } of edits) {
    const text = readFileSync(join(tree, file), 'utf8');
    if (!text.includes(from)) throw new Error(`An exception replaces "${from}", which is not in ${file}`);
    writeFileSync(join(tree, file), text.split(from).join(to));
  }
}
