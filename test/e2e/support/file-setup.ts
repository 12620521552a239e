/**
 * Gives each test file a cluster. A file reuses the cluster of the previous file if the plan lists them together and
 * the previous file passed. Otherwise it gets an empty cluster, so that one failure cannot cause others.
 */
import { afterAll, beforeAll, beforeEach, expect } from 'vitest';
import { canShareCluster, toPlannedName } from '../plan.ts';
import { handOverCluster, runClusterScript, startNode, takeOverCluster } from './node.ts';
import { allTestedReleases } from './releases.ts';

const file = toPlannedName(expect.getState().testPath ?? '');

beforeAll(() => {
  const previous = takeOverCluster();
  if (previous !== undefined && canShareCluster(previous, file)) runClusterScript('volumes.sh');
  else startNode(allTestedReleases);
});
// Vitest prints errors when all files have finished, which is an hour later or, after a timeout, never.
beforeEach(({ onTestFailed }) => {
  onTestFailed(({ task }) => task.result?.errors?.forEach(({ stack, diff }) => console.error(stack, diff ?? '')));
});
// oxlint-disable-next-line no-empty-pattern -- Vitest requires a destructuring pattern as the first parameter.
afterAll(({}, suite) => {
  if ([suite, ...suite.tasks].every(({ result }) => result?.state !== 'fail')) handOverCluster(file);
});
