// @module-tag slow
import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, createTestCluster } from '../../../test/support/test-cluster.ts';
import { startKeystoneStack } from '../../../test/support/keystone-stack.ts';
import { mentioning } from '../../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { defaultOperatorConfig } from '../openstack/operator.ts';
import { isFault, readProblems } from './status/problem.ts';

const unlistedImage = 'registry.example/keystone:2026.1';
const permissiveConfig = { ...defaultOperatorConfig, allowedImages: ['registry.example'] };

/** Returns the specs of all Pods and workloads as JSON, for checking which images they use. */
function workloadSpecsJson({ world }: { world: Awaited<ReturnType<typeof createTestCluster>>['world'] }): string {
  const workloadTypes = [Builtin.Pod, Builtin.Job, Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet];
  return JSON.stringify(
    workloadTypes.flatMap((type) => world.api.list(type, { namespace }).items.map((item) => item['spec'])),
  );
}

const stalledCause = (cr: KubeObject | undefined) => {
  const { status, reason, message } = conditionOf(cr, 'Stalled') ?? {};
  return status === 'True' ? { reason, message } : undefined;
};

describe('an image that is not allowed', () => {
  it('never runs: the resource is Stalled, lists the allowed images, and recovers with an allowed image', async () => {
    const cloud = await createTestCluster();
    await cloud.start();
    for (const kind of ['MariaDB', 'Memcached']) await cloud.apply(kind, kind.toLowerCase());
    await cloud.apply('Keystone', 'keystone', { image: unlistedImage });
    const keystone = () => cloud.cr('Keystone', 'keystone');
    expect(await cloud.clock.advanceUntil(() => stalledCause(keystone()) !== undefined, 5000)).toBe(true);
    await cloud.clock.advance(120_000);
    expect(stalledCause(keystone())).toEqual({
      reason: 'ImageNotAllowed',
      message: mentioning(
        'Job/keystone-db-sync',
        unlistedImage,
        '--allowed-images',
        'quay.io/openstack.kolla',
        'spec.image',
        'Keystone/keystone',
      ),
    });
    expect(readProblems(keystone()!).filter(isFault)).toHaveLength(1);
    expect(workloadSpecsJson(cloud)).not.toContain(unlistedImage);
    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.advanceUntil(() => isReady(keystone()))).toBe(true);
    expect(stalledCause(keystone())).toBeUndefined();
    cloud.stop();
  });

  it('does not affect running Pods, and reverting the change runs no Job', async () => {
    const { cluster, pods, createdJobs, isStackReady, end } = await startKeystoneStack();
    const before = pods();
    for (const kind of ['MariaDB', 'Keystone']) await cluster.apply(kind, kind.toLowerCase(), { image: unlistedImage });
    const areStalled = () =>
      ['MariaDB', 'Keystone'].every(
        (kind) => stalledCause(cluster.cr(kind, kind.toLowerCase()))?.reason === 'ImageNotAllowed',
      );
    expect(await cluster.clock.advanceUntil(areStalled)).toBe(true);
    await cluster.clock.advance(120_000);
    expect(pods()).toEqual(before);
    expect(workloadSpecsJson(cluster)).not.toContain(unlistedImage);
    for (const kind of ['MariaDB', 'Keystone']) await cluster.apply(kind, kind.toLowerCase());
    expect(await cluster.clock.advanceUntil(isStackReady)).toBe(true);
    expect([pods(), createdJobs]).toEqual([before, []]);
    end();
  });

  it('is not allowed by a forged checkpoint in the status', async () => {
    const cloud = await createTestCluster();
    await cloud.start();
    await cloud.apply('RabbitMQ', 'rabbitmq', { image: unlistedImage });
    const broker = () => cloud.cr('RabbitMQ', 'rabbitmq');
    const isRejected = () => stalledCause(broker())?.reason === 'ImageNotAllowed';
    expect(await cloud.clock.advanceUntil(isRejected)).toBe(true);
    const status = { machine: { checkpoint: { completed: { server: unlistedImage, zzz: unlistedImage } } } };
    const ref = { namespace, name: 'rabbitmq' };
    await cloud.admin.mergePatch(cloud.typeOf('RabbitMQ'), ref, { status }, { subresource: 'status' });
    await cloud.clock.advance(120_000);
    expect(isRejected()).toBe(true);
    expect(workloadSpecsJson(cloud)).not.toContain(unlistedImage);
    cloud.stop();
  });

  it('is not allowed by the checkpoint on a manually adopted Secret', async () => {
    const cloud = await createTestCluster();
    const checkpoint = JSON.stringify({ completed: { server: unlistedImage, zzz: unlistedImage } });
    const secret: KubeObject = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: {
        name: 'rabbitmq-credentials',
        namespace,
        labels: { 'app.kubernetes.io/managed-by': 'openstack-operator' },
        annotations: {
          'openstack.k8s.io/checkpoint': checkpoint,
          'openstack.k8s.io/allow-adoption-by': 'RabbitMQ/rabbitmq',
        },
      },
      data: { username: 'YWJj', password: 'YWJj', cookie: 'YWJj' },
    };
    const { metadata } = await cloud.admin.create(Builtin.Secret, secret);
    const annotations = { 'openstack.k8s.io/adopt': `Secret/rabbitmq-credentials=${metadata.uid}` };
    await cloud.start();
    await cloud.apply('RabbitMQ', 'rabbitmq', { image: unlistedImage }, { annotations });
    const broker = () => cloud.cr('RabbitMQ', 'rabbitmq');
    await cloud.clock.advance(120_000);
    expect(stalledCause(broker())?.reason).toBe('ImageNotAllowed');
    expect(workloadSpecsJson(cloud)).not.toContain(unlistedImage);
    cloud.stop();
  });

  it('does not receive the MariaDB root password through the cleanup Job of a deleted service', async () => {
    const { cluster, remove, waitForDeletion, end } = await startKeystoneStack({
      Keystone: { deletionPolicy: 'Delete' },
    });
    await cluster.apply('MariaDB', 'mariadb', { image: unlistedImage });
    await cluster.clock.advance(1000);
    // With an accepted revision, the Job would use the previous image.
    const status = { machine: { revision: null } };
    await cluster.admin.mergePatch(
      cluster.typeOf('MariaDB'),
      { namespace, name: 'mariadb' },
      { status },
      { subresource: 'status' },
    );
    await cluster.clock.advance(1000);
    await remove('Keystone');
    const keystone = () => cluster.cr('Keystone', 'keystone');
    expect(await cluster.clock.advanceUntil(() => stalledCause(keystone())?.reason === 'ImageNotAllowed')).toBe(true);
    expect(stalledCause(keystone())?.message).toEqual(mentioning('spec.image', 'MariaDB/mariadb'));
    expect(workloadSpecsJson(cluster)).not.toContain(unlistedImage);
    await cluster.apply('MariaDB', 'mariadb');
    expect(await waitForDeletion('Keystone')).toBe(true);
    end();
  });
});

describe('a running image that is no longer allowed', () => {
  it('keeps running, also through a password rotation, is reported in a condition, and cannot be restored once replaced', async () => {
    const images = { MariaDB: { image: 'registry.example/mariadb:1' }, Keystone: { image: unlistedImage } };
    const { cluster, pods, kill, start, isStackReady, end } = await startKeystoneStack(
      images,
      () => Promise.resolve(),
      permissiveConfig,
    );
    const before = pods();
    kill();
    await start({ identity: 'stricter' });
    const keystone = () => cluster.cr('Keystone', 'keystone');
    const imagesAllowedCondition = () => conditionOf(keystone(), 'ImagesAllowed');
    expect(await cluster.clock.advanceUntil(() => imagesAllowedCondition() !== undefined)).toBe(true);
    expect(imagesAllowedCondition()).toMatchObject({ status: 'False', reason: 'ImageNotAllowed' });
    expect(imagesAllowedCondition()?.message).toEqual(mentioning('Deployment/keystone-api', unlistedImage));
    expect([isStackReady(), pods()]).toEqual([true, before]);

    const rotationRequest = { metadata: { annotations: { 'openstack.k8s.io/rotate': 'db-password=1' } } };
    await cluster.admin.mergePatch(cluster.typeOf('Keystone'), { namespace, name: 'keystone' }, rotationRequest);
    expect(await cluster.clock.advanceUntil(() => !isStackReady())).toBe(true);
    expect(await cluster.clock.advanceUntil(isStackReady)).toBe(true);
    expect(pods()).not.toEqual(before);

    await cluster.apply('Keystone', 'keystone');
    expect(await cluster.clock.advanceUntil(() => isStackReady() && imagesAllowedCondition() === undefined)).toBe(true);
    await cluster.apply('Keystone', 'keystone', images.Keystone);
    expect(await cluster.clock.advanceUntil(() => stalledCause(keystone())?.reason === 'ImageNotAllowed')).toBe(true);
    end();
  });

  it('keeps running in a privileged DaemonSet, which is neither updated nor recreated', async () => {
    const node = { name: 'one', labels: { 'openstack.k8s.io/network': `${namespace}.ovn` } };
    const cloud = await createTestCluster({ nodes: [node] });
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
    const spec = { image: 'registry.example/ovn-nb-db-server:1' };
    await cloud.apply('OVNNetwork', 'ovn', spec);
    const ovn = () => cloud.cr('OVNNetwork', 'ovn');
    const ovsDaemonSet = () => cloud.get(Builtin.DaemonSet, 'ovn-ovs');
    const permissiveOperator = await cloud.start({ settings: { ...permissiveConfig, allowPrivileged: true } });
    expect(await cloud.clock.advanceUntil(() => isReady(ovn()) && ovsDaemonSet() !== undefined)).toBe(true);
    const originalDaemonSet = ovsDaemonSet();
    permissiveOperator.kill();
    await cloud.start({
      identity: 'stricter',
      settings: { ...defaultOperatorConfig, allowPrivileged: true },
    });
    expect(await cloud.clock.advanceUntil(() => conditionOf(ovn(), 'ImagesAllowed') !== undefined)).toBe(true);
    expect(isReady(ovn())).toBe(true);

    await cloud.apply('OVNNetwork', 'ovn', { ...spec, nodePriorityClassName: 'system-cluster-critical' });
    expect(await cloud.clock.advanceUntil(() => stalledCause(ovn())?.reason === 'ImageNotAllowed')).toBe(true);
    expect(stalledCause(ovn())?.message).toEqual(mentioning('DaemonSet/ovn-ovs', 'registry.example/'));
    expect(ovsDaemonSet()?.['spec']).toEqual(originalDaemonSet?.['spec']);
    await cloud.admin.delete(Builtin.DaemonSet, { namespace, name: 'ovn-ovs' });
    await cloud.clock.advance(120_000);
    expect(ovsDaemonSet()).toBeUndefined();
    await cloud.apply('OVNNetwork', 'ovn');
    expect(await cloud.clock.advanceUntil(() => isReady(ovn()) && ovsDaemonSet() !== undefined)).toBe(true);
    cloud.stop();
  });
});
