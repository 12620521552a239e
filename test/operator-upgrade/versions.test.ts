import { setTimeout as pause } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { harmIn, twiceIn, withoutRollouts } from './harm.ts';
import { nameOf } from './objects.ts';
import { sample } from './samples.ts';
import { bringUpCloud, bringUpKinds, handOver, handOverUnnoticed, keptOf, made, marksIn, onCluster } from './story.ts';
import { current, lastRelease, type Version } from './version.ts';

const old = lastRelease();
const restMs = 20_000;

it.concurrent(
  'a cloud goes to this version, back and again: nobody notices, and it ends as this version makes one',
  () =>
    onCluster(async (cluster) => {
      await cluster.install(old);
      let operator = cluster.run(old);
      await Promise.all([bringUpCloud(cluster, 'cloud'), bringUpKinds(cluster, 'kinds')]);
      await cluster.settled(operator);

      operator = await handOverUnnoticed(cluster, operator, current, { rolling: true });
      const kept = keptOf(cluster, 'Barbican/barbican', 'kinds');
      expect(kept.map(({ name }) => name)).toContain('Secret/kinds/barbican-kek');
      await cluster.remove('Barbican', 'kinds', 'barbican');

      operator = await handOverUnnoticed(cluster, operator, old);
      // What one version left, the other takes back, and what one version made, the other takes away.
      let { now } = cluster;
      await cluster.apply('kinds', sample('barbican'));
      await cluster.allReady();
      expect(keptOf(cluster, 'Barbican/barbican', 'kinds')).toEqual(kept);
      expect(made('Job', cluster.since(now))).toEqual([]);
      await cluster.remove('Placement', 'kinds', 'placement');
      expect(made('Job', cluster.since(now))).toContain('Job/kinds/placement-db-drop');
      expect(keptOf(cluster, 'Placement/placement', 'kinds')).toEqual([]);
      now = cluster.now;
      await cluster.apply('cloud', sample('controlplane-minimal', { keystone: { replicas: 2 } }));
      await cluster.allReady();
      expect(made('Pod', cluster.since(now))).toEqual([expect.stringMatching(/^Pod\/cloud\/cloud-keystone-api-/)]);
      expect(made('Job', cluster.since(now))).toEqual([]);

      operator = await handOverUnnoticed(cluster, operator, current);
      now = cluster.now;
      await pause(restMs);
      expect(cluster.since(now).map(({ type, object }) => `${type} ${nameOf(object)}`)).toEqual([]);

      const two = { keystone: { replicas: 2 } };
      await Promise.all([bringUpCloud(cluster, 'cloud-anew', two), bringUpKinds(cluster, 'kinds-anew')]);
      await cluster.remove('Placement', 'kinds-anew', 'placement');
      await cluster.settled(operator);
      expect(marksIn(cluster, 'cloud')).toEqual(marksIn(cluster, 'cloud-anew'));
      expect(marksIn(cluster, 'kinds')).toEqual(marksIn(cluster, 'kinds-anew'));
    }),
);

/** Each is of the work of one process, which is killed as it happens; the next one is of the next process's. */
const moments = [
  'ADDED Secret/cloud/cloud-mariadb-root-password',
  'ADDED Job/cloud/cloud-keystone-db-create',
  'ADDED Job/cloud/cloud-keystone-db-sync',
  'ADDED Pod/cloud/cloud-keystone-bootstrap-',
  'ADDED Job/cloud/cloud-nova-cell-setup',
  'ADDED StatefulSet/cloud/cloud-nova-compute',
];

it.concurrent.each([
  { first: old, second: current },
  { first: current, second: old },
])('versions that are killed in the middle of a bring-up go on for each other, begun by $first.name', (who) =>
  onCluster(async (cluster) => {
    const adopted = cluster.adoptsWhatIsAskedFor();
    const legs: { readonly begun: number; readonly version: Version }[] = [];
    await cluster.namespace('cloud');
    let [version, next] = [who.first, who.second];
    await cluster.install(version);
    await cluster.apply('cloud', sample('controlplane-minimal'));
    for (const moment of moments) {
      legs.push({ begun: cluster.now, version });
      await cluster.killsAt(cluster.run(version), moment);
      [version, next] = [next, version];
      await cluster.install(version);
    }
    const operator = cluster.run(version);
    await cluster.until('the control plane has made its services', () => cluster.resources().length === 10);
    await cluster.allReady();
    await cluster.settled(operator);
    expect(twiceIn(withoutRollouts(cluster.since(0)))).toEqual([]);
    // Only the release before, which gave no proofs, can leave something that nobody can tell to be ours.
    const makers = cluster.since(0).flatMap(({ type, object }, at) => {
      if (type !== 'ADDED' || !adopted.has(object.metadata.uid ?? '')) return [];
      return legs.findLast(({ begun }) => begun <= at)?.version ?? [];
    });
    expect(makers.filter((maker) => maker !== old)).toEqual([]);
    // What this version began to encrypt, and the one before it finished without, is encrypted again.
    await handOverUnnoticed(cluster, operator, next, { rolls: true, renews: next === current });
  }),
);

it.concurrent(
  'an image that cannot be pulled goes from one version to the other: no Job is made, and none of it stays',
  () =>
    onCluster(async (cluster) => {
      const waits = (): Promise<void> =>
        cluster.until('its Job waits', () => cluster.waitingFor('Keystone', 'kinds', 'keystone').includes('BackOff'));
      const image = (): string | undefined => cluster.imageOfJob('kinds', 'keystone-db-sync');
      await cluster.install(old);
      let operator = cluster.run(old);
      await cluster.namespace('kinds');
      await cluster.apply('kinds', sample('mariadb'), sample('memcached'), sample('keystone'));
      await cluster.allReady();
      const { now } = cluster;
      const [before, after] = [image(), []] as [string | undefined, (string | undefined)[]];

      for (const [taker, giver] of [
        [old, current],
        [current, old],
      ] as const) {
        await cluster.apply('kinds', sample('keystone', { image: 'quay.io/openstack.kolla/keystone:missing' }));
        await waits();
        const begun = cluster.now;
        for (const version of [giver, taker]) {
          operator = await handOver(cluster, operator, version);
          await waits();
        }
        expect(made('Job', cluster.since(begun))).toEqual([]);
        // It is taken back; what that leaves is mended by this version at the latest.
        await cluster.apply('kinds', sample('keystone'));
        await cluster.allReady();
        if (taker === old) operator = await handOver(cluster, operator, current);
        await cluster.settled(operator);
        await cluster.allReady();
        after.push(image());
      }
      expect(harmIn(cluster.since(now)).filter((what) => what.includes('keystone-api'))).toEqual([]);
      expect(after).toEqual([before, before]);
    }),
);

it.concurrent('a status that is lost between two versions is read from what the other has recorded', () =>
  onCluster(async (cluster) => {
    await cluster.install(old);
    let operator = cluster.run(old);
    await bringUpKinds(cluster, 'kinds');
    await cluster.settled(operator);
    operator = await handOverUnnoticed(cluster, operator, current);
    for (const version of [old, current]) {
      const { now } = cluster;
      operator = await handOver(cluster, operator, version, { between: () => cluster.loseStatuses() });
      await cluster.allReady();
      expect(harmIn(cluster.since(now)).filter((what) => !what.includes('not Ready'))).toEqual([]);
    }
  }),
);

it.concurrent('a setting that only this version refuses stays in a cloud that has it, and comes into no other', () =>
  onCluster(async (cluster) => {
    // As it is by default: what is refused is that anybody but the operator says so.
    const setting = { file: 'keystone.conf', section: 'oslo_policy', key: 'enforce_scope', value: 'true' };
    const having = (more: object = {}) => ({ keystone: { extraConfig: [setting], ...more } });
    await cluster.install(old);
    const operator = cluster.run(old);
    await bringUpCloud(cluster, 'cloud', having());
    await cluster.settled(operator);
    await handOverUnnoticed(cluster, operator, current);

    const { now } = cluster;
    await cluster.apply('cloud', sample('controlplane-minimal', having({ replicas: 2 })));
    await cluster.allReady();
    expect(made('Pod', cluster.since(now))).toEqual([expect.stringMatching(/^Pod\/cloud\/cloud-keystone-api-/)]);
    const keystone = cluster.resources('cloud').find(({ kind }) => kind === 'Keystone');
    expect(keystone?.['spec']).toMatchObject({ extraConfig: [setting], replicas: 2 });
    await cluster.namespace('other');
    await expect(cluster.apply('other', sample('controlplane-minimal', having()))).rejects.toThrow(
      'spec.keystone.extraConfig[0]: Invalid value: enforce_scope of [oslo_policy] in keystone.conf decides who is let in',
    );
  }),
);
