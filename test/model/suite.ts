import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';
import { type ModelOptions, assertModel } from '../../src/testing/model/report.ts';
import { threeMemberSpec, withFixture } from './fixtures.ts';
import { everyNth } from '../support/tier.ts';
import { reviewedUnreachableTransitions, unreachableWithCredential } from './unreachable.ts';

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

/** Returns the options for the model test of an OpenStack kind, which uses the specs of the samples. */
export function modelOptionsFor(kind: KindDefinition, run: ModelRunOptions): ModelOptions {
  const { transitionsOnly = false, every = 1, members = false, real } = run;
  const flags = [...(members ? ['--members'] : []), ...(real === undefined ? [] : ['--real'])];
  return {
    kinds: kinds.map(withFixture),
    ...(real && { open: real, concurrency: 6 }),
    transitionsOnly,
    sample: (paths) => everyNth(every, paths),
    spec: members ? threeMemberSpec(kind) : {},
    unreachable: [...(reviewedUnreachableTransitions[kind.declaration.kind] ?? []), ...unreachableWithCredential(kind)],
    command: ['npx node test/model/run.ts', kind.declaration.kind, ...flags].join(' '),
  };
}

/** Runs the model test of a kind. A failure includes the replay command. */
export function assertModelPasses(kind: KindDefinition, run: ModelRunOptions): Promise<void> {
  return assertModel(withFixture(kind), modelOptionsFor(kind, run));
}
