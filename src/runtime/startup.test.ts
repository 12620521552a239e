import { expect, it } from 'vitest';
import { isReady, createTestCluster, withClientOverrides } from '../../test/support/test-cluster.ts';
import type { KubeClient } from '../kube/client.ts';
import { Builtin } from '../kube/object.ts';
import { sleep } from '../kube/clock.ts';

it('lists each type only once during startup, even if one list takes a minute', async () => {
  const cloud = await createTestCluster();
  const baseClient = cloud.world.client();
  const list: KubeClient['list'] = async (type, options) => {
    if (type === Builtin.Pod) await sleep(cloud.clock, 60_000);
    return baseClient.list(type, options);
  };
  const { caches } = await cloud.start({ client: withClientOverrides(baseClient, { list }) });
  await cloud.apply('Memcached', 'memcached');
  expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Memcached', 'memcached')), 70_000)).toBe(true);
  const served = caches.reflectors.filter(({ isServed }) => isServed);
  expect(new Set(served.map(({ stats }) => stats.lists))).toEqual(new Set([1]));
});
