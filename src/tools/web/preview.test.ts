import { expect, it } from 'vitest';
import { createReadyCluster } from '../../../test/support/test-cluster.ts';
import { PlanError } from '../plan/schema.ts';
import { planOnCopy } from './preview.ts';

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
