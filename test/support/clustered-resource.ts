import { expect } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { conditionOf, isReady, createReadyCluster, createTestCluster, type TestCluster } from './test-cluster.ts';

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
 * Starts an operator on a simulated three-node cluster. Records the Pod events of one clustered resource. With
 * `initialSpec`, the resource is already Ready. Without it, the caller must create the resource.
 */
export async function startClusteredResourceFixture(
  kind: string,
  name: string,
  pods: RegExp,
  initialSpec?: object,
): Promise<ClusteredResourceFixture> {
  const options = { nodes: ['a', 'b', 'c'].map((node) => ({ name: node })), delays: 'realistic' } as const;
  const cluster = await (initialSpec === undefined
    ? createTestCluster(options)
    : createReadyCluster([[kind, name, initialSpec]], options));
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
  if (initialSpec !== undefined) await waitUntilSettled();
  return { cluster, log, cr, waitUntilSettled };
}
