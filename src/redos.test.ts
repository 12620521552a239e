import { globSync, readFileSync } from 'node:fs';
import { analyse } from 'scslre';
import { expect, it } from 'vitest';

/** Returns the regular expression literals in the operator's source code, keyed by file, line and pattern. */
function findRegexLiterals(): Map<string, RegExp> {
  const literal =
    /(?<=(?:[(,=:!&|?[{>]|^|return)\s*)\/(?![*/])((?:[^/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+)\/([dgimsuvy]*)/g;
  const found = new Map<string, RegExp>();
  for (const file of globSync('src/**/*.ts', { exclude: ['src/tools/sandbox/**', '**/*.test.ts'] })) {
    for (const [index, line] of readFileSync(file, 'utf8').split('\n').entries()) {
      if (/^\s*(\*|\/[/*])/.test(line)) continue;
      for (const [, source = '', flags = ''] of line.matchAll(literal))
        found.set(`${file}:${index + 1} ${source}`, new RegExp(source, flags));
    }
  }
  return found;
}

/** True if static analysis finds an input for which matching takes more than linear time (ReDoS). */
function isSuperLinear(pattern: RegExp): boolean {
  return analyse(pattern).reports.length > 0;
}

it.each([
  { source: '^(a+)+$', cause: 'exponential backtracking' },
  { source: '^\\d+\\w*$', cause: 'polynomial backtracking' },
  { source: '\\s+$', cause: 'a new scan from every position' },
])('detects $cause in $source', ({ source }) => {
  expect(isSuperLinear(new RegExp(source))).toBe(true);
});

// One thread serves all namespaces, so a slow match on user input would block every other user.
it('finds no regular expression with super-linear run time in the operator', () => {
  const regexes = findRegexLiterals();
  expect(regexes.size).toBeGreaterThan(80);
  expect([...regexes].filter(([, pattern]) => isSuperLinear(pattern)).map(([location]) => location)).toEqual([]);
});
