/**
 * `npm run test:changed -- [--since REVISION] [--list] [--no-e2e] [PATH…]` runs the slower tests that cover a change.
 *
 *   --since   The change consists of all commits since the merge base with this revision, and the uncommitted files.
 *             Defaults to the upstream branch, or to main if there is none.
 *   PATH      Selects the tests for these files or folders instead.
 *   --list    Prints the test files and runs nothing.
 *   --no-e2e  Omits the tests on real Pods, which need root and take 5 to 60 minutes for each file.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { relative } from 'node:path';
import { exitWithHelp, parseScriptArgs } from '../../test/support/script-args.ts';
import { selectTests } from './select.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: { since: { type: 'string' }, list: { type: 'boolean' }, 'no-e2e': { type: 'boolean' } },
});

const listPaths = (command: string, ...args: string[]): string[] =>
  execFileSync('git', [command, '-z', ...args], { encoding: 'utf8' })
    .split('\0')
    .filter(Boolean);
const exists = (revision: string): boolean => spawnSync('git', ['rev-parse', '--verify', revision]).status === 0;

function listChangedFiles(): string[] {
  if (positionals.length > 0)
    return positionals.flatMap((path) => {
      const files = relative('.', path).startsWith('..')
        ? []
        : listPaths('ls-files', '--cached', '--others', '--exclude-standard', '--', path);
      return files.length > 0 ? files : exitWithHelp(`The repository has no file at ${path}.`);
    });
  const since = values.since ?? (exists('@{upstream}') ? '@{upstream}' : 'main');
  if (!exists(since)) exitWithHelp(`The revision ${since} does not exist.`);
  return [
    ...listPaths('diff', '--name-only', '--no-renames', '--merge-base', since),
    ...listPaths('ls-files', '--others', '--exclude-standard'),
  ];
}

/** Runs the files, and returns true if all of them passed. */
function runTests(files: readonly string[], env: NodeJS.ProcessEnv): boolean {
  return files.length === 0 || spawnSync('npx', ['vitest', 'run', ...files], { stdio: 'inherit', env }).status === 0;
}

const { onPods = [], others = [] } = Object.groupBy(selectTests(listChangedFiles()), (test) =>
  /^test\/(e2e|vm-node|one-server)\//.test(test) ? 'onPods' : 'others',
);
const endToEnd = values['no-e2e'] ? [] : onPods;
for (const test of [...others, ...endToEnd]) console.log(test);
if (others.length + endToEnd.length === 0) console.error('No slower test covers this change.');
if (!values.list) {
  // The size of the gate has only the reference cloud and one OpenStack release.
  const results = [runTests(others, process.env), runTests(endToEnd, { TEST_TIER: 'nightly', ...process.env })];
  process.exitCode = results.includes(false) ? 1 : 0;
}
