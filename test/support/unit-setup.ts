/** Runs before each test file of the projects `unit` and `slow`. */
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeEach, expect, vi } from 'vitest';
import { countReconciles } from './reconcile-count.ts';
import { hasTag } from './test-tags.ts';
import { firstSeed } from './tier.ts';
import { armWatchdog } from './watchdog.ts';

fc.configureGlobal({ seed: firstSeed });

const file = expect.getState().testPath ?? '';
armWatchdog(file);
beforeEach(({ task }) => armWatchdog(task.fullName, task.timeout));
afterEach(() => armWatchdog(file));

/** The most reconciles that a test may need, including its set-up, unless its file has the tag `slow`. */
const reconcileLimit = 60;
if (!hasTag(file, 'slow')) {
  let before = countReconciles();
  afterEach(() => {
    const reconciles = countReconciles() - before;
    before += reconciles;
    expect(
      reconciles,
      'reconciles of a unit test; shorten the test, or give its file the tag slow',
    ).toBeLessThanOrEqual(reconcileLimit);
  });
}

// Restores all mocks after each test file, because the next file runs in the same worker and shares its modules.
afterAll(() => {
  vi.restoreAllMocks();
});
