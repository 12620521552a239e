import { describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  keystoneStack,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../test/support/test-cluster.ts';
import { componentKindNames as children } from '../../test/simulation/control-plane-workloads.ts';
import { mentioning } from '../../test/support/messages.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import { getControllerRef } from '../machines/engine/ownership.ts';
import { specRelease } from '../machines/openstack/upgrade/releases.ts';

const controlPlane = 'OpenStackControlPlane';
const basic = { ovnNetwork: {}, nova: { virtType: 'fake' }, deletionPolicy: 'Delete' };
const highlyAvailable = { ...basic, availability: 'HA' };
const nameOf = (kind: string): string => (kind === 'OVNNetwork' ? 'c-ovn' : `c-${kind.toLowerCase()}`);

const list = (cloud: TestCluster, ...types: ResourceType[]): KubeObject[] =>
  types.flatMap((type) => cloud.world.api.store.list(type, namespace));
const workloads = (cloud: TestCluster) => list(cloud, Builtin.Deployment, Builtin.StatefulSet, Builtin.Service);

/** The UIDs of all PVCs and generated Secrets, and the contents of those Secrets. */
const dataOf = (cloud: TestCluster) =>
  list(cloud, Builtin.Secret, Builtin.PersistentVolumeClaim)
    .filter(({ metadata }) => metadata.ownerReferences === undefined)
    .map(({ metadata: { name, uid }, data }) => ({ name, uid, data }));

/** Starts an operator on a Ready control plane. Records every Job and Pod created afterwards. */
async function start(spec: object) {
  const cloud = await createReadyCluster([[controlPlane, 'c', spec]], {
    nodes: ['a', 'b', 'c'].map((name) => ({ name })),
  });
  await cloud.start();
  const created = { Job: [] as string[], Pod: [] as string[] };
  cloud.world.api.store.subscribe(undefined, ({ type, object: { kind, metadata } }) => {
    if (type === 'ADDED' && (kind === 'Job' || kind === 'Pod')) created[kind].push(metadata.name);
  });
  return { cloud, created };
}

async function deleteAndAwait(
  cloud: TestCluster,
  kind: string,
  propagationPolicy: 'Background' | 'Foreground' | 'Orphan',
) {
  const name = nameOf(kind);
  const uid = cloud.cr(kind, name)?.metadata.uid;
  await cloud.admin.delete(cloud.typeOf(kind), { namespace, name }, { propagationPolicy });
  await cloud.waitFor(() => cloud.cr(kind, name)?.metadata.uid !== uid && isReady(cloud.cr(kind, name)));
  await cloud.waitFor(() => isReady(cloud.cr(controlPlane, 'c')));
}

function setPaused(cloud: TestCluster, isPaused: boolean) {
  const annotations = { 'openstack.k8s.io/paused': String(isPaused) };
  return cloud.admin.mergePatch(cloud.typeOf(controlPlane), { namespace, name: 'c' }, { metadata: { annotations } });
}

describe('a deleted child of a control plane with deletionPolicy Delete', () => {
  it.each([
    ...children.map((kind) => ({ kind, propagation: 'Background' as const, profile: 'default', spec: basic })),
    ...children.map((kind) => ({ kind, propagation: 'Background' as const, profile: 'HA', spec: highlyAvailable })),
    { kind: 'Glance', propagation: 'Orphan' as const, profile: 'default', spec: basic },
  ])(
    '$kind is recreated without a new Pod or Job ($propagation, $profile)',
    { tags: 'gate' },
    async ({ kind, propagation, spec }) => {
      const { cloud, created } = await start(spec);
      const data = dataOf(cloud);
      await deleteAndAwait(cloud, kind, propagation);
      expect(dataOf(cloud)).toEqual(data);
      expect(created).toEqual({ Job: [], Pod: [] });
      for (const object of workloads(cloud))
        expect(object.metadata.ownerReferences).toEqual([getControllerRef(object)]);
    },
  );

  it.each(children)('%s is recreated with its data after a foreground deletion', async (kind) => {
    const { cloud, created } = await start(basic);
    const data = dataOf(cloud);
    await deleteAndAwait(cloud, kind, 'Foreground');
    expect(dataOf(cloud)).toEqual(data);
    expect(created.Job).toEqual([]);
  });

  it.each(['MariaDB', 'OVNNetwork', 'Keystone', 'Neutron'])(
    'restarts no dependent Pod while %s is absent',
    async (kind) => {
      const { cloud, created } = await start(highlyAvailable);
      await setPaused(cloud, true);
      await cloud.admin.delete(cloud.typeOf(kind), { namespace, name: nameOf(kind) });
      await cloud.waitFor(() => cloud.cr(kind, nameOf(kind)) === undefined && !isReady(cloud.cr('Nova', 'c-nova')));
      await setPaused(cloud, false);
      await cloud.waitFor(() => children.every((child) => isReady(cloud.cr(child, nameOf(child)))));
      expect(created).toEqual({ Job: [], Pod: [] });
    },
  );

  it('is not upgraded by being recreated', async () => {
    const { cloud } = await start({ ...basic, release: '2025.1' });
    const releaseOf = (kind: string) => specRelease(cloud.cr(kind, nameOf(kind)));
    await cloud.apply(controlPlane, 'c', { ...basic, release: '2026.1' });
    await cloud.waitFor(() => releaseOf('Nova') === '2026.1' && isReady(cloud.cr(controlPlane, 'c')));
    await cloud.apply(controlPlane, 'c', basic);
    for (const kind of ['RabbitMQ', 'Keystone']) await deleteAndAwait(cloud, kind, 'Background');
    expect(['RabbitMQ', 'Keystone'].map(releaseOf)).toEqual(['2025.1', '2026.1']);
  });

  it('leaves no workload behind if the control plane is deleted before it recreates the child', async () => {
    const { cloud } = await start(basic);
    await setPaused(cloud, true);
    await cloud.admin.delete(cloud.typeOf('Placement'), { namespace, name: 'c-placement' });
    await cloud.waitFor(() => cloud.cr('Placement', 'c-placement') === undefined);
    expect(cloud.get(Builtin.Deployment, 'c-placement-api')).toBeDefined();
    await cloud.admin.delete(cloud.typeOf(controlPlane), { namespace, name: 'c' });
    await cloud.waitFor(() => workloads(cloud).every(({ metadata }) => !metadata.name.startsWith('c-')));
  });
});

describe('a deletion that a referrer blocks', () => {
  it('is Stalled, and the remedy in the message keeps the data', async () => {
    const cloud = await createReadyCluster([
      ['MariaDB', 'mariadb', { deletionPolicy: 'Delete' }],
      ...keystoneStack.slice(1),
    ]);
    await cloud.start();
    const [type, ref] = [cloud.typeOf('MariaDB'), { namespace, name: 'mariadb' }];
    const mariadb = () => cloud.cr('MariaDB', 'mariadb');
    const data = dataOf(cloud);
    await cloud.admin.delete(type, ref);
    await cloud.waitFor(() => conditionOf(mariadb(), 'Ready')?.reason === 'StillReferenced');
    expect(conditionOf(mariadb(), 'Stalled')).toMatchObject({
      status: 'True',
      reason: 'StillReferenced',
      message: mentioning('Keystone/keystone', '--cascade=orphan'),
    });
    expect(mariadb()?.['status']).toMatchObject({ cause: { kind: 'Keystone', needs: 'UserAction' } });

    await cloud.admin.delete(type, ref, { propagationPolicy: 'Orphan' });
    await cloud.waitFor(() => mariadb() === undefined);
    await cloud.apply('MariaDB', 'mariadb');
    await cloud.waitFor(() => isReady(mariadb()) && isReady(cloud.cr('Keystone', 'keystone')));
    expect(dataOf(cloud)).toEqual(data);
  });

  it('stalls the control plane only while the referrer is not being deleted', async () => {
    const { cloud } = await start(basic);
    const stalled = () => conditionOf(cloud.cr(controlPlane, 'c'), 'Stalled');
    const refs = { mariadbRef: 'c-mariadb', memcachedRef: 'c-memcached' };
    await cloud.apply('Keystone', 'second', refs, { finalizers: ['example.com/hold'] });
    await cloud.admin.delete(cloud.typeOf(controlPlane), { namespace, name: 'c' });
    await cloud.waitFor(() => stalled()?.status === 'True');
    expect(stalled()?.message).toEqual(mentioning('Keystone/second'));
    await cloud.admin.delete(cloud.typeOf('Keystone'), { namespace, name: 'second' });
    await cloud.waitFor(() => stalled()?.status === 'False');
  });
});
