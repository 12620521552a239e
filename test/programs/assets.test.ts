import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { stripShell } from '../../src/machines/engine/asset.ts';
import { runSubprocess } from './subprocess.ts';

/** Normalizes a script: Bash parses the function without running it, and `declare -f` prints it without comments. */
const parse = (source: string) => runSubprocess(['bash'], `program() {\n${source}\n}\ndeclare -f program`);

it.each(globSync('src/**/*.sh'))('stripping %s preserves its syntax tree and removes its comments', async (path) => {
  const source = readFileSync(path, 'utf8');
  const original = await parse(source);
  expect(original).toMatchObject({ code: 0, stderr: '' });
  const stripped = stripShell(source);
  expect(await parse(stripped)).toEqual(original);
  expect(stripped).not.toMatch(/^\s*#/m);
});
