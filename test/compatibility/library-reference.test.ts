// @module-tag gate
/** Exercises every name in the library reference of version 0.3.0. Each import declares the tests of a section. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useBaselineTree } from './baseline.ts';
import { exercisedNames } from './library/exercise.ts';

const reference = readFileSync(join(useBaselineTree(), 'docs/reference/library.md'), 'utf8');

/** The code spans that name no part of the API. `library-tutorial.test.ts` builds the package. */
const otherSpans = [
  'npm run build:library -- DIRECTORY',
  'openstack-operator',
  'openstack-operator/testing',
  '<custom resource>-<id>',
];

describe('kinds', async () => {
  await import('./library/kinds.ts');
});
describe('changes', async () => {
  await import('./library/changes.ts');
});
describe('model', async () => {
  await import('./library/model.ts');
});
describe('processes', async () => {
  await import('./library/processes.ts');
});

it('the tests exercise exactly the names in the reference', () => {
  const documented = new Set([...reference.matchAll(/`([^`]+)`/g)].map(([, name]) => name));
  expect(exercisedNames).toEqual(documented.difference(new Set(otherSpans)));
});
