import { expect, it } from 'vitest';
import { createReadyCluster } from '../../../test/support/test-cluster.ts';
import { PlanError } from '../plan/schema.ts';
import { getCopyLimit, planOnCopy } from './preview.ts';

it('computes one plan at a time, and accepts the next one after a failure', async () => {
  const { view } = await (await createReadyCluster([['Memcached', 'memcached']])).start();
  const context = {
    view,
    planner: () => Promise.reject(new PlanError('too large')),
    dryRunFor: () => expect.fail('unexpected dry run'),
  };
  const plan = () => planOnCopy(context, 'default', new AbortController().signal, (copy) => ({ copy, changes: [] }));
  expect(await Promise.allSettled([plan(), plan()])).toMatchObject([
    { reason: { message: 'too large' } },
    { reason: { status: 503 } },
  ]);
  await expect(plan()).rejects.toThrow('too large');
});

it.each([
  [256, 128, 2000],
  [384, 192, 5120],
  [768, 384, 17_408],
  [0, 192, 17_408],
  [8192, 4096, 50_000],
])('with a memory limit of %i MiB and a heap of %i MiB, copies %i objects', (container, heap, objects) => {
  expect(getCopyLimit(container * 2 ** 20, heap * 2 ** 20).maxObjects).toBe(objects);
});
