import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, testCloud } from '../../test/support/cloud.ts';
import { cloudWith } from '../../test/support/keystone-cloud.ts';
import { mentioning } from '../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { defaultSettings } from './engine/settings.ts';

const strange = 'registry.example/keystone:2026.1';
const listed = { ...defaultSettings, allowedImages: ['registry.example'] };

/** Every image of every Pod that was made. */
function imagesIn({ world }: { world: Awaited<ReturnType<typeof testCloud>>['world'] }): string {
  const made = [Builtin.Pod, Builtin.Job, Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet];
  return JSON.stringify(made.flatMap((type) => world.api.list(type, { namespace }).items.map((each) => each['spec'])));
}

const stalledBy = (cr: KubeObject | undefined) => {
  const { status, reason, message } = conditionOf(cr, 'Stalled') ?? {};
  return status === 'True' ? { reason, message } : undefined;
};

describe('an image that is not allowed', () => {
  it('runs in nothing: the resource is Stalled and says what is allowed, and comes up with another image', async () => {
    const cloud = await testCloud();
    const operator = await cloud.start();
    for (const kind of ['MariaDB', 'Memcached']) await cloud.apply(kind, kind.toLowerCase());
    await cloud.apply('Keystone', 'keystone', { image: strange });
    const keystone = () => cloud.cr('Keystone', 'keystone');
    expect(await cloud.clock.until(() => stalledBy(keystone()) !== undefined, 5000)).toBe(true);
    await cloud.clock.advance(120_000);
    expect(stalledBy(keystone())).toEqual({
      reason: 'ImageNotAllowed',
      message: mentioning(
        'Job/keystone-db-sync',
        strange,
        '--allowed-images',
        'quay.io/openstack.kolla',
        'spec.image',
        'Keystone/keystone',
      ),
    });
    expect(imagesIn(cloud)).not.toContain(strange);
    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.until(() => isReady(keystone()))).toBe(true);
    expect(stalledBy(keystone())).toBeUndefined();
    operator.kill();
    cloud.world.stop();
  });

  it('changes nothing where another one runs: its Pods stay, and when it is taken back no Job runs', async () => {
    const { cloud, pods, begun, isUp, end } = await cloudWith();
    const before = pods();
    for (const kind of ['MariaDB', 'Keystone']) await cloud.apply(kind, kind.toLowerCase(), { image: strange });
    const areStalled = () =>
      ['MariaDB', 'Keystone'].every(
        (kind) => stalledBy(cloud.cr(kind, kind.toLowerCase()))?.reason === 'ImageNotAllowed',
      );
    expect(await cloud.clock.until(areStalled)).toBe(true);
    await cloud.clock.advance(120_000);
    expect(pods()).toEqual(before);
    expect(imagesIn(cloud)).not.toContain(strange);
    for (const kind of ['MariaDB', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    expect(await cloud.clock.until(isUp)).toBe(true);
    expect([pods(), begun]).toEqual([before, []]);
    end();
  });

  it('runs by no word of a status that somebody has forged', async () => {
    const cloud = await testCloud();
    const operator = await cloud.start();
    await cloud.apply('RabbitMQ', 'rabbitmq', { image: strange });
    const broker = () => cloud.cr('RabbitMQ', 'rabbitmq');
    const isRefused = () => stalledBy(broker())?.reason === 'ImageNotAllowed';
    expect(await cloud.clock.until(isRefused)).toBe(true);
    const status = { machine: { checkpoint: { completed: { server: strange, zzz: strange } } } };
    const at = { namespace, name: 'rabbitmq' };
    await cloud.admin.mergePatch(cloud.typeOf('RabbitMQ'), at, { status }, { subresource: 'status' });
    await cloud.clock.advance(120_000);
    expect(isRefused()).toBe(true);
    expect(imagesIn(cloud)).not.toContain(strange);
    operator.kill();
    cloud.world.stop();
  });

  it('runs by no word of the record on a Secret that a person has adopted', async () => {
    const cloud = await testCloud();
    const record = JSON.stringify({ completed: { server: strange, zzz: strange } });
    const secret: KubeObject = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: {
        name: 'rabbitmq-credentials',
        namespace,
        labels: { 'app.kubernetes.io/managed-by': 'openstack-operator' },
        annotations: {
          'openstack.k8s.io/checkpoint': record,
          'openstack.k8s.io/allow-adoption-by': 'RabbitMQ/rabbitmq',
        },
      },
      data: { username: 'YWJj', password: 'YWJj', cookie: 'YWJj' },
    };
    const { metadata } = await cloud.admin.create(Builtin.Secret, secret);
    const annotations = { 'openstack.k8s.io/adopt': `Secret/rabbitmq-credentials=${metadata.uid}` };
    const operator = await cloud.start();
    await cloud.apply('RabbitMQ', 'rabbitmq', { image: strange }, { annotations });
    const broker = () => cloud.cr('RabbitMQ', 'rabbitmq');
    await cloud.clock.advance(120_000);
    expect(stalledBy(broker())?.reason).toBe('ImageNotAllowed');
    expect(imagesIn(cloud)).not.toContain(strange);
    operator.kill();
    cloud.world.stop();
  });

  it('gets the root password of no MariaDB by the deletion of a service', async () => {
    const { cloud, remove, isGone, end } = await cloudWith({ Keystone: { deletionPolicy: 'Delete' } });
    await cloud.apply('MariaDB', 'mariadb', { image: strange });
    await remove('Keystone');
    const keystone = () => cloud.cr('Keystone', 'keystone');
    expect(await cloud.clock.until(() => stalledBy(keystone())?.reason === 'ImageNotAllowed')).toBe(true);
    expect(stalledBy(keystone())?.message).toEqual(mentioning('spec.image', 'MariaDB/mariadb'));
    expect(imagesIn(cloud)).not.toContain(strange);
    await cloud.apply('MariaDB', 'mariadb');
    expect(await isGone('Keystone')).toBe(true);
    end();
  });
});

describe('an image that ran before it was not allowed', () => {
  it('goes on, with new passwords too, the condition says so, and once it was changed there is no way back', async () => {
    const images = { MariaDB: { image: 'registry.example/mariadb:1' }, Keystone: { image: strange } };
    const { cloud, pods, kill, start, isUp, end } = await cloudWith(images, () => Promise.resolve(), listed);
    const before = pods();
    kill();
    await start({ identity: 'stricter' });
    const keystone = () => cloud.cr('Keystone', 'keystone');
    const told = () => conditionOf(keystone(), 'ImagesAllowed');
    expect(await cloud.clock.until(() => told() !== undefined)).toBe(true);
    expect(told()).toMatchObject({ status: 'False', reason: 'ImageNotAllowed' });
    expect(told()?.message).toEqual(mentioning('Deployment/keystone-api', strange));
    expect([isUp(), pods()]).toEqual([true, before]);

    const rotate = { metadata: { annotations: { 'openstack.k8s.io/rotate': 'db-password=1' } } };
    await cloud.admin.mergePatch(cloud.typeOf('Keystone'), { namespace, name: 'keystone' }, rotate);
    expect(await cloud.clock.until(() => !isUp())).toBe(true);
    expect(await cloud.clock.until(isUp)).toBe(true);
    expect(pods()).not.toEqual(before);

    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.until(() => isUp() && told() === undefined)).toBe(true);
    await cloud.apply('Keystone', 'keystone', images.Keystone);
    expect(await cloud.clock.until(() => stalledBy(keystone())?.reason === 'ImageNotAllowed')).toBe(true);
    end();
  });

  it('gets root on no node again: what runs is left alone, and nothing of it is changed or made anew', async () => {
    const node = { name: 'one', labels: { 'openstack.k8s.io/network': `${namespace}.ovn` } };
    const cloud = await testCloud({ nodes: [node] });
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
    const spec = { image: 'registry.example/ovn-nb-db-server:1' };
    await cloud.apply('OVNNetwork', 'ovn', spec);
    const ovn = () => cloud.cr('OVNNetwork', 'ovn');
    const switches = () => cloud.get(Builtin.DaemonSet, 'ovn-ovs');
    const before = await cloud.start({ settings: { ...listed, allowPrivileged: true } });
    expect(await cloud.clock.until(() => isReady(ovn()) && switches() !== undefined)).toBe(true);
    const made = switches();
    before.kill();
    const operator = await cloud.start({
      identity: 'stricter',
      settings: { ...defaultSettings, allowPrivileged: true },
    });
    expect(await cloud.clock.until(() => conditionOf(ovn(), 'ImagesAllowed') !== undefined)).toBe(true);
    expect(isReady(ovn())).toBe(true);

    await cloud.apply('OVNNetwork', 'ovn', { ...spec, tolerations: [{ operator: 'Exists' }] });
    expect(await cloud.clock.until(() => stalledBy(ovn())?.reason === 'ImageNotAllowed')).toBe(true);
    expect(stalledBy(ovn())?.message).toEqual(mentioning('DaemonSet/ovn-ovs', 'registry.example/'));
    expect(switches()?.['spec']).toEqual(made?.['spec']);
    await cloud.admin.delete(Builtin.DaemonSet, { namespace, name: 'ovn-ovs' });
    await cloud.clock.advance(120_000);
    expect(switches()).toBeUndefined();
    await cloud.apply('OVNNetwork', 'ovn');
    expect(await cloud.clock.until(() => isReady(ovn()) && switches() !== undefined)).toBe(true);
    operator.kill();
    cloud.world.stop();
  });
});
