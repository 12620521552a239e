import { expect, it } from 'vitest';
import { isReady, namespace, testCloud, withOther } from '../../test/support/cloud.ts';
import type { KubeClient } from '../kube/client.ts';
import { ApiError } from '../kube/errors.ts';

it('an edit that is found while a resource is worked on does not wait for a back-off of minutes', async () => {
  const cloud = await testCloud();
  const plain = cloud.world.client();
  const edit = (replicas: number) =>
    cloud.admin.mergePatch(cloud.typeOf('Memcached'), { namespace, name: 'memcached' }, { spec: { replicas } });
  const apply: KubeClient['apply'] = (type, object, options) =>
    isRefused ? Promise.reject(new ApiError('ServerError', 'a webhook is away')) : plain.apply(type, object, options);
  const replace: KubeClient['replace'] = async (type, object, options) => {
    const before = beforeStatus;
    beforeStatus = undefined;
    await before?.();
    return plain.replace(type, object, options);
  };
  let isRefused = true;
  let beforeStatus: (() => Promise<unknown>) | undefined;
  await cloud.start({ client: withOther(plain, { apply, replace }) });
  await cloud.apply('Memcached', 'memcached');
  await cloud.clock.advance(1_000_000);

  beforeStatus = () => ((isRefused = false), edit(1));
  await edit(0);
  expect(await cloud.clock.until(() => isReady(cloud.cr('Memcached', 'memcached')), 10_000)).toBe(true);
});
