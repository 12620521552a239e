import { afterEach, describe, expect, it } from 'vitest';
import {
  disableSpecValidation,
  conditionOf,
  createTestCluster,
  type TestCluster,
} from '../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { memcached } from '../../machines/openstack/kinds/memcached.ts';

let cloud: TestCluster;
afterEach(() => cloud.world.stop());

const cr = () => cloud.cr('Memcached', 'memcached');
const conditions = () =>
  Object.fromEntries(['Ready', 'Stalled', 'Reconciling'].map((type) => [type, conditionOf(cr(), type)?.status]));
const invalidSpecConditions = { Ready: 'False', Stalled: 'True', Reconciling: undefined };

describe('an admitted spec that fails validation in the operator', () => {
  it('marks a new resource as Stalled, sets observedGeneration and creates nothing', async () => {
    cloud = await createTestCluster({ kinds: [memcached] });
    await disableSpecValidation(cloud.admin, memcached.type);
    await cloud.apply('Memcached', 'memcached', { fromLater: true });
    await cloud.start();
    await cloud.clock.advance(60_000);
    expect(conditions()).toEqual(invalidSpecConditions);
    expect(cr()?.['status']).toMatchObject({ observedGeneration: 1, cause: { reason: 'InvalidSpec' } });
    expect(cloud.get(Builtin.Deployment, 'memcached')).toBeUndefined();
  });

  it('does not keep the validation message of an earlier operator version', async () => {
    cloud = await createTestCluster({ kinds: [memcached] });
    await disableSpecValidation(cloud.admin, memcached.type);
    await cloud.apply('Memcached', 'memcached', { fromLater: true });
    await cloud.start();
    await cloud.clock.advance(60_000);
    const outdated = JSON.parse(JSON.stringify(cr()).replaceAll('fromLater', 'outdatedRule')) as KubeObject;
    await cloud.admin.replace(memcached.type, outdated, { subresource: 'status' });
    expect(conditionOf(cr(), 'Ready')?.message).toContain('outdatedRule');
    await cloud.clock.advance(3_600_000);
    expect(conditionOf(cr(), 'Ready')?.message).toContain('fromLater');
  });

  it.each([0, 16])(
    'keeps repairing and reporting the accepted revision with %i kB of Pod annotations',
    async (count) => {
      cloud = await createTestCluster({ kinds: [memcached] });
      await disableSpecValidation(cloud.admin, memcached.type);
      const entries = Array.from({ length: count }, (_, index) => [`a-${index}`, 'x'.repeat(1000)]);
      const spec = { replicas: 1, podAnnotations: Object.fromEntries(entries) };
      const available = () => conditionOf(cr(), 'Available')?.status;
      await cloud.apply('Memcached', 'memcached', spec);
      await cloud.start();
      expect(await cloud.clock.advanceUntil(() => conditions()['Ready'] === 'True')).toBe(true);
      await cloud.apply('Memcached', 'memcached', { replicas: 2, fromLater: true });
      await cloud.admin.delete(Builtin.Deployment, { namespace: 'default', name: 'memcached' });
      await cloud.clock.advance(60_000);
      expect([conditions(), available()]).toEqual([invalidSpecConditions, 'True']);
      expect(cloud.get(Builtin.Deployment, 'memcached')?.spec?.replicas).toBe(1);
      cloud.world.overridePodBehavior(() => true, { neverReady: true });
      expect(await cloud.clock.advanceUntil(() => available() === 'False', 60_000)).toBe(true);
    },
  );

  it('replaces the Reconciling condition with Stalled during a rollout', async () => {
    cloud = await createTestCluster({ kinds: [memcached] });
    await disableSpecValidation(cloud.admin, memcached.type);
    cloud.world.overridePodBehavior(() => true, { neverReady: true });
    await cloud.apply('Memcached', 'memcached');
    await cloud.start();
    expect(await cloud.clock.advanceUntil(() => conditions()['Reconciling'] === 'True')).toBe(true);
    await cloud.apply('Memcached', 'memcached', { fromLater: true });
    expect(await cloud.clock.advanceUntil(() => conditions()['Stalled'] === 'True')).toBe(true);
    expect(conditions()).toEqual(invalidSpecConditions);
    expect(cr()?.['status']).toMatchObject({ observedGeneration: 2 });
  });
});
