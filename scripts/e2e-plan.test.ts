import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { canShareCluster, parts, plannedFiles, toPlannedName } from '../test/e2e/plan.ts';

it('plans every end-to-end test file, because a file outside the plan never runs', () => {
  expect(plannedFiles.toSorted()).toEqual(globSync('test/e2e/**/*.test.ts').map(toPlannedName).toSorted());
});

it('runs every part of the plan in the nightly script', () => {
  expect(readFileSync('.ci/nightly', 'utf8')).toContain(`known=(${Object.keys(parts).join(' ')})`);
});

it.each([
  ['day2/outages', 'day2/data', true],
  ['day2/data', 'day2/outages', false],
  ['day2/data', 'verify/verify', false],
  ['smoke/galera', 'smoke/galera', false],
])('after %s, %s reuses the cluster: %s', (previous, next, expected) => {
  expect(canShareCluster(previous, next)).toBe(expected);
});
