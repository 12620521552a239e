import { expect } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';
import { runModelTest, type ModelOptions, type ModelReport } from '../../src/testing/model/report.ts';
import { threeMemberSpec, withFixture } from './fixtures.ts';
import { everyNth } from '../support/tier.ts';
import { reviewedUnreachableTransitions } from './unreachable.ts';

export interface ModelRunOptions extends Pick<ModelOptions, 'transitionsOnly'> {
  /** Replays only every Nth test path. Defaults to 1, which replays all. */
  readonly every?: number;
  /** If true, tests a database or broker kind as a cluster of three Pods. */
  readonly members?: boolean;
  /**
   * Opens each test cluster as a namespace on a real API server. If omitted, the test uses the sandbox (the in-process
   * simulated cluster).
   */
  readonly real?: ModelOptions['open'];
}

/** Returns the kind with this name. Throws if there is none. */
export function getKindByName(name: string): KindDefinition {
  const kind = kinds.find(({ declaration }) => declaration.kind === name);
  if (kind === undefined) throw new Error(`unknown kind ${name}`);
  return kind;
}

/** Runs the model test of an OpenStack kind, with the specs of the samples. */
export function runOpenStackModel(kind: KindDefinition, run: ModelRunOptions): Promise<ModelReport> {
  const { transitionsOnly = false, every = 1, members = false, real } = run;
  return runModelTest(withFixture(kind), {
    kinds: kinds.map(withFixture),
    ...(real && { open: real, concurrency: 6 }),
    transitionsOnly,
    sample: (paths) => everyNth(every, paths),
    spec: members ? threeMemberSpec(kind) : {},
    unreachable: reviewedUnreachableTransitions[kind.declaration.kind] ?? [],
  });
}

/** Runs the model test of a kind. A failure includes the replay command. */
export async function assertModelPasses(kind: KindDefinition, run: ModelRunOptions): Promise<void> {
  const { transitionsOnly = false, every = 1, members = false, real } = run;
  const report = await runOpenStackModel(kind, run);
  const flags = Object.entries({ '--transitions': transitionsOnly, '--members': members, '--real': real !== undefined })
    .filter(([, isSet]) => isSet)
    .map(([flag]) => flag);
  const replayCommand = ['npx node test/model/run.ts', kind.declaration.kind, '--every', every, ...flags].join(' ');
  expect([...report.failures, ...report.coverageErrors], `Replay: ${replayCommand}`).toEqual([]);
}
