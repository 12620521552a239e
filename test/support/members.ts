import { expect } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { conditionOf, isReady, createTestCluster, type TestCluster } from './cloud.ts';

export interface ClusteredResourceFixture {
  readonly cluster: TestCluster;
  /** Those of its Pods that `pods` names, as they go and come. */
  readonly log: string[];
  readonly cr: () => KubeObject | undefined;
  /** Resolves when it is Ready as its spec says now, and nothing has to follow. */
  readonly waitUntilSettled: () => Promise<void>;
}

/** An operator on three nodes, and what becomes of the members of one resource. */
export async function startClusteredResourceFixture(
  kind: string,
  name: string,
  pods: RegExp,
): Promise<ClusteredResourceFixture> {
  const cluster = await createTestCluster({
    nodes: ['a', 'b', 'c'].map((node) => ({ name: node })),
    delays: 'real-looking',
  });
  const log: string[] = [];
  cluster.world.api.store.subscribe(Builtin.Pod, ({ type, object: { metadata } }) => {
    if (type !== 'MODIFIED' && pods.test(metadata.name)) log.push(`${type} ${metadata.name}`);
  });
  await cluster.start();
  const cr = () => cluster.cr(kind, name);
  const waitUntilSettled = async (): Promise<void> => {
    const { generation } = cr()!.metadata;
    const isObserved = () => (cr()?.['status'] as { observedGeneration?: number })?.observedGeneration === generation;
    const isDone = await cluster.clock.advanceUntil(() => isObserved() && isReady(cr()), 900_000);
    expect(isDone, conditionOf(cr(), 'Ready')?.message).toBe(true);
    await cluster.clock.advance(30_000);
  };
  return { cluster, log, cr, waitUntilSettled };
}
