// @module-tag gate
/** Checks the files that a Pod gets with Python itself. */
import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { findProgramFiles, pythonProgram } from '../../src/machines/engine/asset.ts';
import { defaultRelease, supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { hostProgram } from '../support/programs.ts';
import { byTier } from '../support/tier.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

const python = process.env['TEST_PYTHON'] ?? '';
const scripts = globSync('src/**/scripts/*.py');

it('shows the real file names and line numbers in a traceback', async () => {
  const path = 'src/machines/openstack/credentials/scripts/accounts.py';
  const program = hostProgram(pythonProgram(import.meta.url, `../../${path}`), (text) =>
    text.replace('/etc/openstack/', '/nonexistent/'),
  );
  const { stderr } = await runSubprocess([python, program]);
  const lineOf = (file: string, text: string) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .findIndex((line) => line.includes(text)) + 1;
  expect(stderr).toContain(`/accounts.py", line ${lineOf(path, 'json.loads(read_file(')}, in <module>`);
  const line = lineOf('src/pods/keystone_client.py', 'def read_file(') + 1;
  expect(stderr).toContain(`/pods/keystone_client.py", line ${line}, in read_file`);
});

/** Prints the files below `src` that each script needs, as Python's own search for imports finds them. */
const findModules = `import json, modulefinder, sys
def find(script):
    finder = modulefinder.ModuleFinder(sys.argv[1:])
    finder.run_script(script)
    return sorted(module.__file__ for module in finder.modules.values() if module.__file__)
print(json.dumps({script: find(script) for script in json.load(sys.stdin)}))`;

it('gives each program exactly the modules that it imports', async () => {
  const paths = scripts.map((script) => resolve(script));
  const command = [python, '-c', findModules, resolve('src'), ...new Set(paths.map((path) => dirname(path)))];
  const { stdout, stderr } = await runSubprocess(command, JSON.stringify(paths));
  expect(stderr).toBe('');
  const found = paths.map((path) => [path, [...findProgramFiles(path).values()].sort()]);
  expect(Object.fromEntries(found)).toEqual(JSON.parse(stdout));
});

it.each(byTier({ gate: [defaultRelease], nightly: Object.keys(supportedReleases) }))(
  'has no script with the name of a module of OpenStack %s',
  async (release) => {
    // Python imports the operator's `sitecustomize.py` instead of the image's on purpose.
    const names = ['pods', 'local', ...scripts.map((path) => basename(path, '.py'))].filter(
      (name) => name !== 'sitecustomize',
    );
    const program = 'import importlib.util, sys; print(*filter(importlib.util.find_spec, sys.argv[1:]))';
    const command = [pythonPathForRelease(release), '-Ic', program, 'nova', ...names];
    expect(await runSubprocess(command)).toMatchObject({ stdout: 'nova\n' });
  },
);
