/** npm clones the repository, so these tests use the last commit. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { version } from '../../src/runtime/version.ts';
import { useTemporaryFolder } from '../compatibility/baseline.ts';
import { run, testCommands, testQuickstartAndLibrary } from './project.ts';

const source = `git+${pathToFileURL('.').href}`;

describe('a local installation', () => {
  const folder = useTemporaryFolder('package-');
  const project = { folder, bin: join(folder, 'node_modules/.bin') };
  it('succeeds', () => run(project, `npm init --yes && npm install --no-audit --allow-git=root ${source}`));
  testCommands(project);
  testQuickstartAndLibrary(project);
});

describe('a global installation', () => {
  const folder = useTemporaryFolder('package-');
  const project = { folder, bin: join(folder, 'bin') };
  it('succeeds', () => run(project, `npm install --global --prefix ${folder} --allow-git=root ${source}`));
  testCommands(project);
});

describe('npx', () => {
  const folder = useTemporaryFolder('package-');
  it('runs the command', async () => {
    // A cache of its own keeps npx from finding an earlier installation.
    const output = await run({ folder, bin: folder }, `npx --yes --cache cache --allow-git=root ${source} --version`);
    expect(output.split('\n')).toContain(version);
  });
});
