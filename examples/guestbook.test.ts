/** The model-based test of the Guestbook. In your own project, import from `openstack-operator/testing`. */
import { expect, it } from 'vitest';
import { defineKind, Builtin } from '../src/index.ts';
import { assertModel, type Invariant, type ModelOptions } from '../src/testing/index.ts';
import { guestbook } from './guestbook.ts';

const runsOneVersion: Invariant = (cluster) => {
  const running = cluster.list(Builtin.Pod, {}).filter(({ status }) => status?.phase === 'Running');
  return new Set(running.map(({ spec }) => spec?.containers[0]?.image)).size <= 1;
};

// The test generates paths through the state machine, and injects faults into a simulated cluster to follow them. It
// also starts an upgrade at every point of those paths.
const options: ModelOptions = {
  specChanges: [{ version: 2 }],
  invariants: { 'only one version runs': runsOneVersion },
  command: 'npm test -- examples',
};

it('follows its state machine, and never runs two versions at the same time', () => assertModel(guestbook, options));

it('fails the model test if the migration does not wait for the server to stop', async () => {
  const workflows = guestbook.plan.workflows!.map((workflow) => ({
    ...workflow,
    guards: { ...workflow.guards, 'server stopped': () => true },
  }));
  const faulty = defineKind(
    { ...guestbook.declaration, kind: 'Faulty', plural: 'faulties' },
    { ...guestbook.plan, workflows },
  );
  await expect(assertModel(faulty, { ...options, transitionsOnly: true })).rejects.toThrow('only one version runs');
});
