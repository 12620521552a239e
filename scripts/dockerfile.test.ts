import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it('includes every path that the Dockerfile copies in the build context', () => {
  const copyInstructions = [...readFileSync('Dockerfile', 'utf8').matchAll(/^COPY (?!--from)(.+) \S+$/gm)];
  const dockerignoreLines = readFileSync('.dockerignore', 'utf8').split('\n');
  const sources = copyInstructions.flatMap(([, names = '']) => names.split(' '));
  expect(sources).toContain('src');
  expect(sources.filter((name) => !dockerignoreLines.includes(`!${name.split('/')[0]}`))).toEqual([]);
});

it('excludes no source file from the build context, because plans need even the sandbox', () => {
  expect(readFileSync('.dockerignore', 'utf8').match(/^[^!\n].*/gm)).toEqual(['*', '**/*.test.ts']);
});

it.each([
  ['Dockerfile', /^FROM (--platform=\S+ )?[^$-]\S+/gm, /@sha256:[0-9a-f]{64}$/],
  ['.github/**/*.yml', /uses: [^.].*/g, /@[0-9a-f]{40} # v[\d.]+$/],
])('pins the base images or actions in %s by digest', (files, reference, pinned) => {
  const references = globSync(files).flatMap((file) => readFileSync(file, 'utf8').match(reference) ?? []);
  expect(references).not.toEqual([]);
  expect(references.filter((each) => !pinned.test(each))).toEqual([]);
});

it('runs commands only on the platform of the builder, so that no architecture needs emulation', () => {
  const stages = readFileSync('Dockerfile', 'utf8').split(/^FROM /m);
  const platforms = stages.filter((stage) => /^RUN /m.test(stage)).map((stage) => stage.split(' ')[0]);
  expect(platforms).toEqual(['--platform=$BUILDPLATFORM']);
});
