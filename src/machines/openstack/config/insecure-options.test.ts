import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { insecureOptions } from './insecure-options.ts';

it('lists only options that OpenStack declares', () => {
  const lines = readFileSync('test/configuration/options.txt', 'utf8')
    .toLowerCase()
    .matchAll(/\[(.+)\] .+: (.+)/g);
  const declared = new Set(
    Array.from(lines).flatMap(([, section, keys = '']) => keys.split(' ').map((key) => `${section}/${key}`)),
  );
  expect(Object.keys(insecureOptions).filter((option) => !declared.has(option))).toEqual([]);
});
