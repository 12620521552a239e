import { expect } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { conditionOf, isReady, createTestCluster, type TestCluster } from './test-cluster.ts';

export interface ClusteredResourceFixture {
  readonly cluster: TestCluster;
  /**
   * The Pod creations and deletions in order, as `ADDED name` or `DELETED name`. Only Pod names that match `pods` are
   * logged.
   */
  readonly log: string[];
  readonly cr: () => KubeObject | undefined;
  /** Waits until the resource is Ready at its current generation, and then for 30 more seconds of virtual time. */
  readonly waitUntilSettled: () => Promise<void>;
}

/**
 * Starts an operator on a simulated three-node cluster. Records the Pod events of one clustered resource, which the
 * caller must create.
 */
export async function startClusteredResourceFixture(
  kind: string,
  name: string,
  pods: RegExp,
): Promise<ClusteredResourceFixture> {
  const cluster = await createTestCluster({
    nodes: ['a', 'b', 'c'].map((node) => ({ name: node })),
    delays: 'realistic',
  });
  const log: string[] = [];
  cluster.world.api.store.subscribe(Builtin.Pod, ({ type, object: { metadata } }) => {
    if (type !== 'MODIFIED' && pods.test(metadata.name)) log.push(`${type} ${metadata.name}`);
  });
  await cluster.start();
  const cr = () => cluster.cr(kind, name);
  const waitUntilSettled = async (): Promise<void> => {
    const { generation } = cr()!.metadata;
    const isObserved = () => cr()?.status?.observedGeneration === generation;
    const isDone = await cluster.clock.advanceUntil(() => isObserved() && isReady(cr()), 900_000);
    expect(isDone, conditionOf(cr(), 'Ready')?.message).toBe(true);
    await cluster.clock.advance(30_000);
  };
  return { cluster, log, cr, waitUntilSettled };
}
