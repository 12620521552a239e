import { expect } from 'vitest';
import type { Kind } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';
import { sandbox } from './cluster.ts';
import { testModel, type ModelOptions } from './report.ts';
import { clusterSpec } from './specs.ts';

export interface ModelRun extends Pick<ModelOptions, 'arrowsOnly' | 'every'> {
  /** Tests the kind as a cluster with three members. */
  readonly members?: boolean;
  /** Opens a namespace on a real API server. Defaults to the sandbox. */
  readonly real?: ModelOptions['open'];
}

/** Returns the kind with this name. Throws if there is none. */
export function kindNamed(name: string): Kind {
  const kind = kinds.find(({ declaration }) => declaration.kind === name);
  if (kind === undefined) throw new Error(`unknown kind ${name}`);
  return kind;
}

/** Runs the model test of a kind. A failure includes the replay command. */
export async function assertModelPasses(kind: Kind, run: ModelRun): Promise<void> {
  const { arrowsOnly = false, every = 1, members = false, real } = run;
  const world = real === undefined ? { open: sandbox } : { open: real, atATime: 6 };
  const report = await testModel(kind, { kinds, ...world, arrowsOnly, every, spec: members ? clusterSpec(kind) : {} });
  const flags = Object.entries({ '--arrows': arrowsOnly, '--members': members, '--real': real !== undefined })
    .filter(([, isSet]) => isSet)
    .map(([flag]) => flag);
  const replay = ['npx node test/model/run.ts', kind.declaration.kind, '--every', every, ...flags].join(' ');
  expect([...report.failures, ...report.coverageErrors], `Replay: ${replay}`).toEqual([]);
}
