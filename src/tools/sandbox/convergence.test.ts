import { expect, it } from 'vitest';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type ResourceType } from '../../kube/object.ts';
import {
  buildDeployment,
  buildJob,
  seededRandom,
  buildStatefulSet,
  getStatus,
  buildPodTemplate,
  createTestCluster,
} from './test-fixtures.ts';
import { everyNthInGate } from '../../../test/support/tier.ts';

const SEEDS = everyNthInGate(
  5,
  Array.from({ length: 25 }, (_, i) => i),
);
const templateWithImage = (name: string, imageName: string) =>
  buildPodTemplate(name, { containers: [{ name: 'main', image: imageName }] });

/** Performs 40 random writes and deletions, a few virtual milliseconds apart. */
async function applyRandomChanges(cluster: ReturnType<typeof createTestCluster>, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]): T | undefined => list[Math.floor(random.fraction() * list.length)];
  const { api } = cluster;
  for (let i = 0; i < 40; i++) {
    const name = pick(['a', 'b']) ?? 'a';
    const replicas = Math.floor(random.fraction() * 4);
    const options = { propagationPolicy: pick(['Foreground', 'Background', 'Orphan'] as const) ?? 'Orphan' };
    const remove = (type: ResourceType): void => {
      const item = pick(api.list(type).items);
      if (item !== undefined) api.delete(type, item.metadata, options);
    };
    const imageName = pick(['i:1', 'i:2']) ?? '';
    try {
      pick([
        () =>
          api.apply(
            Builtin.Deployment,
            buildDeployment(name, { replicas }, templateWithImage(name, pick([imageName, 'i:missing']) ?? imageName)),
          ),
        () => api.apply(Builtin.StatefulSet, buildStatefulSet(name, { replicas }, templateWithImage(name, imageName))),
        () => api.create(Builtin.Job, buildJob(name, { backoffLimit: 0 }, pick([{}, { 'sim/fail': 'true' }]))),
        ...[
          Builtin.Pod,
          Builtin.PersistentVolumeClaim,
          Builtin.Deployment,
          Builtin.StatefulSet,
          Builtin.ReplicaSet,
          Builtin.Job,
        ].map((type) => () => remove(type)),
      ])?.();
    } catch (error) {
      if (!isApiError(error)) throw error;
    }
    await cluster.clock.advance(Math.floor(random.fraction() * 6));
  }
}

it.each(SEEDS)('converges on the latest spec after random writes and deletions (seed %i)', async (seed) => {
  const cluster = createTestCluster({ seed });
  const { api, clock } = cluster;
  await applyRandomChanges(cluster, seed + 1000);
  await clock.advance(10_000);
  for (const name of ['a', 'b']) {
    api.apply(Builtin.Deployment, buildDeployment(name, { replicas: 2 }));
    api.apply(Builtin.StatefulSet, buildStatefulSet(name, { replicas: 2 }));
  }
  await clock.advance(120_000);
  for (const type of [Builtin.Deployment, Builtin.StatefulSet]) {
    for (const item of api.list(type).items) {
      expect(getStatus(item)).toMatchObject({
        readyReplicas: 2,
        updatedReplicas: 2,
        observedGeneration: item.metadata.generation,
      });
    }
  }
  for (const { object } of api.store.listNamespace('default')) {
    expect(object.metadata.deletionTimestamp).toBeUndefined();
    for (const owner of object.metadata.ownerReferences ?? []) expect(api.store.byUid(owner.uid)).toBeDefined();
  }
  api.delete(Builtin.Namespace, { name: 'default' });
  await clock.advance(120_000);
  expect(api.list(Builtin.Namespace).items).toEqual([]);
});
