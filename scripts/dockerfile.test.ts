import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it('includes every path that the Dockerfile copies in the build context', () => {
  const copyInstructions = [...readFileSync('Dockerfile', 'utf8').matchAll(/^COPY (?!--from)(.+) \S+$/gm)];
  const dockerignoreLines = readFileSync('.dockerignore', 'utf8').split('\n');
  const sources = copyInstructions.flatMap(([, names = '']) => names.split(' '));
  expect(sources).toContain('src');
  expect(sources.filter((name) => !dockerignoreLines.includes(`!${name}`))).toEqual([]);
});
