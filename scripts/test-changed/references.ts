/** Finds the files that a test uses, without running it. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const helpers = new Set(globSync('test/**/*.ts'));
const referencesByFile = new Map<string, readonly string[]>();

/**
 * Returns the paths in the string literals of a file, except for those that it imports only types from. A literal can
 * be relative to the file or to the repository, so the result has both readings.
 */
function readReferences(file: string): string[] {
  const code = readFileSync(file, 'utf8').replaceAll(/^import type [^;]*;/gm, '');
  return [...code.matchAll(/'([\w./-]+\.\w+)'/g)].flatMap(([, path = '']) => [path, join(dirname(file), path)]);
}

/** Returns the test, its references, and those of each helper in the folder `test` that `isFollowed` accepts. */
export function collectReferences(test: string, isFollowed = (_helper: string): boolean => true): Set<string> {
  const found = new Set([test]);
  for (const file of found)
    if (file === test || (helpers.has(file) && isFollowed(file)))
      for (const path of referencesByFile.getOrInsertComputed(file, readReferences)) found.add(path);
  return found;
}
