import { expect, it } from 'vitest';
import { isReady, createTestCluster, withClientOverrides } from '../../test/support/test-cluster.ts';
import type { KubeClient } from '../kube/client.ts';
import { ApiError } from '../kube/errors.ts';

it('a spec change during a reconcile is processed without waiting for a long back-off', async () => {
  const cloud = await createTestCluster();
  const baseClient = cloud.world.client();
  const edit = (replicas: number) => cloud.patch('Memcached', 'memcached', { spec: { replicas } });
  const apply: KubeClient['apply'] = (type, object, options) =>
    isApplyRejected
      ? Promise.reject(new ApiError('ServerError', 'a webhook is unavailable'))
      : baseClient.apply(type, object, options);
  const replace: KubeClient['replace'] = async (type, object, options) => {
    const hook = beforeStatusUpdate;
    beforeStatusUpdate = undefined;
    await hook?.();
    return baseClient.replace(type, object, options);
  };
  let isApplyRejected = true;
  let beforeStatusUpdate: (() => Promise<unknown>) | undefined;
  await cloud.start({ client: withClientOverrides(baseClient, { apply, replace }) });
  await cloud.apply('Memcached', 'memcached');
  await cloud.clock.advance(1_000_000);

  beforeStatusUpdate = () => ((isApplyRejected = false), edit(1));
  await edit(0);
  expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Memcached', 'memcached')), 10_000)).toBe(true);
});
