/**
 * Selects the slower tests for a set of changed files. The whole import graph would select all of them, because nearly
 * every test imports the list of kinds. A folder is one subject, so the selection follows only the imports of the tests.
 */
import { globSync } from 'node:fs';
import { dirname, matchesGlob } from 'node:path';
import { isFastTest } from '../../test/support/test-tags.ts';
import { collectReferences } from './references.ts';
import { subjects } from './subjects.ts';

/** Returns true if the test takes so long that only `subjects` and a change of its own code select it. */
const isExpensive = (test: string): boolean => /^test\/(e2e|vm-node|one-server)\/|\.mutation\.test\.ts$/.test(test);

const isTestCode = (path: string): boolean => path.startsWith('test/') || path.endsWith('.test.ts');

/**
 * Returns the folder of a source file, in which the programs of a `scripts` folder belong to the folder above it. Any
 * other file, such as a sample or a page, is a subject of its own.
 */
const subjectOf = (path: string): string =>
  /^(src|examples)\//.test(path) ? dirname(path).replace(/\/scripts(\/.*)?$/, '') : path;

/** The test files that `npm test` does not run, with the files and the source folders that they use. */
const slowerTests = globSync('{src,scripts,examples,test}/**/*.test.ts')
  .filter((test) => !isFastTest(test))
  .toSorted()
  .map((test) => {
    // The shared helpers import the whole operator.
    const own = isExpensive(test) ? [] : [...collectReferences(test, (helper) => !helper.startsWith('test/support/'))];
    return {
      test,
      testCode: new Set([...collectReferences(test)].filter(isTestCode)),
      sources: new Set(own.filter((path) => !isTestCode(path) || path === test).map(subjectOf)),
    };
  });

const testsBySubject = subjects.map(([sources, ...tests]) => ({
  sources,
  tests: globSync(tests.map((test) => `test/${test}.test.ts`)),
}));

/** Returns the slower tests that cover the changed files. All paths are relative to the repository. */
export function selectTests(changed: readonly string[]): string[] {
  const sources = changed.filter((path) => !isTestCode(path));
  const listed = testsBySubject.flatMap((subject) =>
    sources.some((path) => matchesGlob(path, subject.sources)) ? subject.tests : [],
  );
  return slowerTests
    .filter(
      (each) =>
        listed.includes(each.test) ||
        changed.some((path) => each.testCode.has(path)) ||
        sources.some((path) => each.sources.has(subjectOf(path))),
    )
    .map(({ test }) => test);
}
