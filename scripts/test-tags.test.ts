import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { hasTag, isUnitFile, tags } from '../test/support/test-tags.ts';

const files = globSync('{src,test,scripts,examples}/**/*.test.ts');

it('finds only known tags, also in the files that the gate does not run', () => {
  const used = files.flatMap((file) => readFileSync(file, 'utf8').match(/(?<=@module-tag\s)\S+/g) ?? []);
  expect(new Set(used)).toEqual(new Set(tags.map(({ name }) => name)));
});

it('finds the tag slow only in unit test files, and the tag gate only in other files', () => {
  const misplaced = files.filter((file) => hasTag(file, isUnitFile(file) ? 'gate' : 'slow'));
  expect(misplaced).toEqual([]);
});
