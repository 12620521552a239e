// @module-tag gate
/** Checks the library examples of version 0.3.0, and the files of its tutorial "Build your own operator". */
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useBaselineTree } from './baseline.ts';
import { saveTutorialFiles } from './snippets.ts';

const tree = useBaselineTree();
mkdirSync(join(tree, 'wiki'));
saveTutorialFiles(join(tree, 'docs/tutorials/build-an-operator.md'), join(tree, 'wiki'));

it('the examples and the files of the tutorial have no type error', () => {
  const files = globSync('{examples,wiki}/**/*.ts', { cwd: tree });
  expect(files).toHaveLength(13);
  // The examples import the library by name and by path. Both must lead to the same files.
  const config = { extends: resolve('tsconfig.json'), compilerOptions: { preserveSymlinks: true }, files, include: [] };
  writeFileSync(join(tree, 'tsconfig.json'), JSON.stringify(config));
  expect(spawnSync('node_modules/.bin/tsc', ['-p', tree], { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
  });
});

// Each import registers the tests of that file.
describe.each(['examples/guestbook.test.ts', 'wiki/wiki.test.ts'])('%s', (file) => import(join(tree, file)));
