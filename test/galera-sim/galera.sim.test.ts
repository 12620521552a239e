// @module-tag gate
// @module-tag data-safety
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { byTier, firstSeed } from '../support/tier.ts';
import { galeraRunsByTier } from './simulator.ts';

const runs = byTier(galeraRunsByTier);

/** Returns the output of the simulator if a run fails. That output contains a replay command for each failed run. */
function findFailure(signal: AbortSignal, ...options: string[]): Promise<string | undefined> {
  const args = ['-B', join(import.meta.dirname, 'simulate.py'), '--seed', `${firstSeed}`, ...options];
  return promisify(execFile)('python3', args, { signal }).then(
    () => undefined,
    (error: Error & { readonly stdout: string }) => `${error.message}\n${error.stdout}`,
  );
}

it(`a Galera cluster loses no write and recovers from random faults, in ${runs} runs from seed ${firstSeed}`, async ({
  signal,
}) => {
  expect(await findFailure(signal, '--runs', `${runs}`)).toBeUndefined();
});

it('a Galera member from a snapshot does not start the cluster alone', async ({ signal }) => {
  expect(await findFailure(signal, '--runs', '5', '--step', 'restore_snapshot')).toBeUndefined();
});

it('a Galera cluster does not start from an outdated member until the operator allows it', async ({ signal }) => {
  expect(await findFailure(signal, '--runs', '5', '--step', 'lose_current_volumes')).toBeUndefined();
});
