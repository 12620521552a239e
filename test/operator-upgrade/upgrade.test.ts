import { expect, it } from 'vitest';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { byTier } from '../support/tier.ts';
import { twiceIn, withoutRollouts } from './harm.ts';
import { sample } from './samples.ts';
import {
  bringUpCloud,
  bringUpKinds,
  handOver,
  handOverUnnoticed,
  keptOf,
  made,
  onCluster,
  upgradeHarm,
} from './story.ts';
import { baseline, current } from './version.ts';

const harmBesidesReadiness = (events: readonly StoreEvent[]): string[] =>
  upgradeHarm(events).filter((harm) => !harm.includes('was not Ready'));

it.concurrent('an upgrade and a rollback of the operator rerun no Job and keep all data', () =>
  onCluster(async (cluster) => {
    await cluster.install(baseline);
    let operator = cluster.run(baseline);
    await Promise.all([bringUpCloud(cluster, 'cloud'), bringUpKinds(cluster, 'kinds')]);
    await cluster.settled(operator);

    operator = await handOverUnnoticed(cluster, operator, current, { rolling: true });
    const retained = keptOf(cluster, 'Barbican/barbican', 'kinds');
    expect(retained.map(({ name }) => name)).toContain('Secret/kinds/barbican-kek');
    await cluster.remove('Barbican', 'kinds', 'barbican');

    // One version adopts the data that the other retained.
    operator = await handOverUnnoticed(cluster, operator, baseline);
    let { now } = cluster;
    await cluster.apply('kinds', sample('barbican'));
    await cluster.allReady();
    expect(keptOf(cluster, 'Barbican/barbican', 'kinds')).toEqual(retained);
    expect(made('Job', cluster.since(now))).toEqual([]);

    // Without a status, the new version has only the checkpoints that the old version wrote.
    now = cluster.now;
    await handOver(cluster, operator, current, { between: () => cluster.loseStatuses() });
    expect(harmBesidesReadiness(cluster.since(now))).toEqual([]);

    await cluster.remove('Placement', 'kinds', 'placement');
    expect(made('Job', cluster.since(now))).toEqual([
      'Job/kinds/placement-endpoint-remove',
      'Job/kinds/placement-db-drop',
    ]);
    expect(keptOf(cluster, 'Placement/placement', 'kinds')).toEqual([]);
  }),
);

/** The watch events at which the operator is killed, in the order in which they occur. */
const killPoints = byTier({
  gate: ['ADDED Secret/cloud/cloud-mariadb-root-password', 'ADDED Job/cloud/cloud-keystone-db-sync'],
  nightly: [
    'ADDED Secret/cloud/cloud-mariadb-root-password',
    'ADDED Job/cloud/cloud-keystone-db-create',
    'ADDED Job/cloud/cloud-keystone-db-sync',
    'ADDED Pod/cloud/cloud-keystone-bootstrap-',
    'ADDED Job/cloud/cloud-nova-cell-setup',
    'ADDED StatefulSet/cloud/cloud-nova-compute',
  ],
});

it.concurrent('one version completes a deployment that the other started, and runs each Job once', () =>
  onCluster(async (cluster) => {
    await cluster.namespace('cloud');
    let [version, next] = [baseline, current];
    await cluster.install(version);
    await cluster.apply('cloud', sample('controlplane-minimal'));
    for (const killPoint of killPoints) {
      await cluster.killsAt(cluster.run(version), killPoint);
      [version, next] = [next, version];
      await cluster.install(version);
    }
    await cluster.settled(cluster.run(version));
    expect(made('Job', cluster.since(0))).toContain('Job/cloud/cloud-nova-cell-setup');
    expect(twiceIn(withoutRollouts(cluster.since(0)))).toEqual([]);
  }),
);

it.concurrent('an upgrade keeps a Job that is waiting for its image', () =>
  onCluster(async (cluster) => {
    await cluster.install(baseline);
    const operator = cluster.run(baseline);
    await cluster.namespace('kinds');
    await cluster.apply('kinds', sample('mariadb'), sample('memcached'), sample('keystone'));
    await cluster.settled(operator);
    const image = cluster.imageOfJob('kinds', 'keystone-db-sync');
    await cluster.apply('kinds', sample('keystone', { image: 'quay.io/openstack.kolla/keystone:missing' }));
    await cluster.until(
      'the Job waits for its image',
      () => cluster.reasonOf('Keystone', 'kinds', 'keystone') === 'ImagePullBackOff',
    );

    const { now } = cluster;
    const next = await handOver(cluster, operator, current, { staysUnready: true });
    expect(harmBesidesReadiness(cluster.since(now))).toEqual([]);

    await cluster.apply('kinds', sample('keystone'));
    await cluster.settled(next);
    expect(cluster.imageOfJob('kinds', 'keystone-db-sync')).toBe(image);
  }),
);
