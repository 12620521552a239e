import { expect } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';
import { openSandboxCluster } from './cluster.ts';
import { runModelTest, type ModelOptions } from './report.ts';
import { threeMemberSpec } from './specs.ts';

export interface ModelRunOptions extends Pick<ModelOptions, 'transitionsOnly' | 'every'> {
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

/** Runs the model test of a kind. A failure includes the replay command. */
export async function assertModelPasses(kind: KindDefinition, run: ModelRunOptions): Promise<void> {
  const { transitionsOnly = false, every = 1, members = false, real } = run;
  const clusterOptions = real === undefined ? { open: openSandboxCluster } : { open: real, concurrency: 6 };
  const report = await runModelTest(kind, {
    kinds,
    ...clusterOptions,
    transitionsOnly,
    every,
    spec: members ? threeMemberSpec(kind) : {},
  });
  const flags = Object.entries({ '--transitions': transitionsOnly, '--members': members, '--real': real !== undefined })
    .filter(([, isSet]) => isSet)
    .map(([flag]) => flag);
  const replayCommand = ['npx node test/model/run.ts', kind.declaration.kind, '--every', every, ...flags].join(' ');
  expect([...report.failures, ...report.coverageErrors], `Replay: ${replayCommand}`).toEqual([]);
}
