// @module-tag gate
// @module-tag data-safety
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { byTier, firstSeed } from '../support/tier.ts';
import { galeraRunsByTier } from './simulator.ts';

const runs = byTier(galeraRunsByTier);

it(`a Galera cluster loses no write and recovers from random faults, in ${runs} runs from seed ${firstSeed}`, async ({
  signal,
}) => {
  const args = ['-B', join(import.meta.dirname, 'simulate.py'), '--seed', `${firstSeed}`, '--runs', `${runs}`];
  const failure = await promisify(execFile)('python3', args, { signal }).then(
    () => undefined,
    // Add the simulator's standard output to the failure message. That output contains a replay command for each failed
    // run.
    (error: Error & { readonly stdout: string }) => `${error.message}\n${error.stdout}`,
  );
  expect(failure).toBeUndefined();
});
