import { expect, it } from 'vitest';
import { namespace, createTestCluster, isReady } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';

const GiB = 2 ** 30;

it('treats numeric quantities like strings and does not reapply the workload for them', async () => {
  const cloud = await createTestCluster();
  await cloud.start();
  const resources = { requests: { cpu: 2, memory: GiB }, limits: { cpu: '2.0005', memory: '2Gi' } };
  await cloud.apply('MariaDB', 'mariadb', { resources, storage: { size: 10 * GiB } });
  const isUp = (): boolean => isReady(cloud.cr('MariaDB', 'mariadb'));
  expect(await cloud.clock.advanceUntil(isUp, 600_000)).toBe(true);
  const statefulSet = () => cloud.get(Builtin.StatefulSet, 'mariadb');
  expect(statefulSet()).toMatchObject({
    spec: { template: { spec: { containers: [{ resources: { requests: { cpu: '2', memory: String(GiB) } } }] } } },
  });
  const before = statefulSet()?.metadata;
  await cloud.clock.advance(600_000);
  expect(statefulSet()?.metadata).toEqual(before);
  await cloud.apply('MariaDB', 'mariadb', { resources, storage: { size: '10Gi' } });
  await cloud.clock.advance(600_000);
  expect([isUp(), statefulSet()?.metadata.uid]).toEqual([true, before?.uid]);
  await cloud.apply('MariaDB', 'mariadb', { resources, storage: { size: 20 * GiB } });
  const claim = () => cloud.world.api.get(Builtin.PersistentVolumeClaim, { namespace, name: 'data-mariadb-0' });
  const expectedClaim = { spec: { resources: { requests: { storage: String(20 * GiB) } } } };
  expect(await cloud.clock.advanceUntil(() => statefulSet()?.metadata.uid !== before?.uid && isUp(), 60_000)).toBe(
    true,
  );
  expect(claim()).toMatchObject(expectedClaim);
  cloud.stop();
});
