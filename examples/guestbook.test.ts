/** The model-based test of the Guestbook. */
import { expect, it, vi } from 'vitest';
import { assertModel, type ModelOptions } from 'openstack-operator/testing';
import { faultyGuestbook, runsOneVersion } from './guestbook-bug.ts';
import { guestbook } from './guestbook.ts';

vi.setConfig({ testTimeout: 1_800_000 });

// The test generates paths through the state machine, and injects faults into a simulated cluster to follow them. It
// also starts an upgrade at every point of those paths.
const options: ModelOptions = {
  specChanges: [{ version: 2 }],
  invariants: { 'only one version runs': runsOneVersion },
  command: 'npm test -- examples',
};

it('follows its state machine, and never runs two versions at the same time', () => assertModel(guestbook, options));

it('fails the model test if the migration does not wait for the server to stop', async () => {
  const result = assertModel(faultyGuestbook, { ...options, transitionsOnly: true, only: '' });
  await expect(result).rejects.toThrow('only one version runs');
});
