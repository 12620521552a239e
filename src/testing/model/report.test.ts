import { describe, expect, it } from 'vitest';
import { guestbook } from '../../../examples/guestbook.ts';
import { Builtin } from '../../kube/object.ts';
import type { Invariant } from './replay.ts';
import { assertModel, runModelTest, type ModelOptions } from './report.ts';

/** Replays only the first path of each group. */
const sample: ModelOptions['sample'] = (paths) => paths.slice(0, 1);
const isNeverDeployed: Invariant = (cluster) => cluster.get(Builtin.Deployment, 'guestbook-server') === undefined;

describe('a failed model test', () => {
  const options = { sample, transitionsOnly: true, invariants: { 'never deployed': isNeverDeployed } };

  it('prints the shortest failing path and its replay command', async () => {
    await expect(assertModel(guestbook, { ...options, command: 'npm test' })).rejects
      .toThrowErrorMatchingInlineSnapshot(`
      [Error: 2 of 2 paths failed. The shortest failing path of Guestbook:
        1. the custom resource is created, with a fault that blocks each step
        2. all faults are removed
      Failure: the invariant 'never deployed' is violated
      Replay: MODEL_PATH=Guestbook:fddf0f33 npm test]
    `);
  });

  it('replays only the path that the command names', async () => {
    const { shortestFailure = '' } = await runModelTest(guestbook, options);
    const [, only] = /MODEL_PATH=(\S+)/.exec(shortestFailure) ?? [];
    expect(await runModelTest(guestbook, { ...options, only })).toMatchObject({
      paths: 1,
      shortestFailure,
      coverageErrors: [],
    });
  });

  it('rejects the ID of a path that does not exist', async () => {
    await expect(runModelTest(guestbook, { only: 'Guestbook:0' })).rejects.toThrow('Guestbook:0');
  });
});
