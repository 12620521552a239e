/** Runs before each test file of the `unit` project. */
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeEach, expect, vi } from 'vitest';
import { firstSeed } from './tier.ts';
import { armWatchdog } from './watchdog.ts';

fc.configureGlobal({ seed: firstSeed });

const file = expect.getState().testPath ?? 'unknown file';
armWatchdog(file);
beforeEach(({ task }) => armWatchdog(task.fullName, task.timeout));
afterEach(() => armWatchdog(file));

// Restores all mocks after each test file, because the next file runs in the same worker and shares its modules.
afterAll(() => {
  vi.restoreAllMocks();
});
