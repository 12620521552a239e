import { describe, expect, it } from 'vitest';
import { createTestCluster } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';

describe('Placement', () => {
  it('drops a partially created database on deletion, even if the operator crashes while stopping the create Job', async () => {
    const cloud = await createTestCluster();
    let operator = await cloud.start();
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    await cloud.apply('Placement', 'placement', { deletionPolicy: 'Delete' });
    const hasJob = (name: string): boolean => cloud.get(Builtin.Job, name) !== undefined;
    const endCreateHang = cloud.world.overridePodBehavior(
      ({ metadata }) => metadata.labels?.['app.kubernetes.io/component'] === 'db-create',
      {
        hang: true,
      },
    );
    expect(await cloud.clock.advanceUntil(() => hasJob('keystone-db-create'), 60_000)).toBe(true);
    endCreateHang();
    const endPlacementHang = cloud.world.overridePodBehavior(
      ({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] === 'placement',
      {
        hang: true,
      },
    );
    expect(await cloud.clock.advanceUntil(() => hasJob('placement-db-create'), 600_000)).toBe(true);
    await cloud.admin.delete(cloud.typeOf('Placement'), { namespace: 'default', name: 'placement' });
    await cloud.clock.advanceUntil(() => !hasJob('placement-db-create'), 60_000);
    operator.kill();
    endPlacementHang();
    operator = await cloud.start();
    expect(await cloud.clock.advanceUntil(() => hasJob('placement-db-drop'), 60_000)).toBe(true);
    expect(await cloud.clock.advanceUntil(() => cloud.cr('Placement', 'placement') === undefined, 60_000)).toBe(true);
    operator.kill();
  });
});
