import type { V1PodSpec } from '@kubernetes/client-node';
import { expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  type ResourceManifest,
} from '../../../test/support/test-cluster.ts';
import { Builtin } from '../../kube/object.ts';
import { Annotation } from '../openstack/operator.ts';
import { dayMs } from '../tls/lifetime.ts';

async function start(manifests: readonly ResourceManifest[], downtimeMs = 0) {
  const cluster = await createReadyCluster(manifests);
  await cluster.clock.advance(downtimeMs);
  const pods = (name: string) =>
    cluster.world.api.store.list(Builtin.Pod, namespace).filter(({ metadata }) => metadata.name.startsWith(name));
  const read = (secret: string, key: string) => atob(cluster.get(Builtin.Secret, secret)?.data?.[key] ?? '');
  const [initialPods, initialKey] = [
    pods('').map(({ metadata }) => metadata.uid),
    read('keystone-config', 'memcached-tls.key'),
  ];
  const operator = await cluster.start();
  onTestFinished(() => {
    operator.kill();
    cluster.world.stop();
  });
  return {
    ...cluster,
    read,
    initialKey,
    isReplaced: (name: string) => pods(name).every(({ metadata }) => !initialPods.includes(metadata.uid)),
    /** Returns the ports of the Memcached Pods, such as `11212 11213`. */
    ports: () =>
      pods('memcached')
        .flatMap(({ spec }) => (spec as V1PodSpec).containers.flatMap(({ ports = [] }) => ports))
        .map(({ containerPort }) => containerPort)
        .join(' '),
    waitFor: async (condition: () => boolean) => expect(await cluster.clock.advanceUntil(condition)).toBe(true),
    areReady: () => manifests.every(([kind, name]) => isReady(cluster.cr(kind, name))),
  };
}

const stack = (securityProfile: string): ResourceManifest[] => [
  ['MariaDB', 'mariadb'],
  ['Memcached', 'memcached', { securityProfile }],
  ['Keystone', 'keystone', { release: '2025.1' }],
  ['Placement', 'placement'],
];

it("copies the key of Keystone's cache only to Keystone, and the other key only to the other services", async () => {
  const { world, read } = await start(stack('Hardened'));
  const holdersOf = (secret: string) =>
    world.api.store
      .list(Builtin.Secret, namespace)
      .filter(({ data }) =>
        Object.values(data ?? {}).some((value) => atob(value).trim() === read(secret, 'tls.key').trim()),
      )
      .map(({ metadata }) => metadata.name)
      .toSorted();
  expect(holdersOf('memcached-identity-tls')).toEqual(['keystone-config', 'memcached-identity-tls']);
  expect(holdersOf('memcached-tls')).toEqual(['memcached-tls', 'placement-config']);
});

it('admits only Keystone to its server, even without spec.networkPolicy', async () => {
  const { get } = await start(stack('Hardened'));
  const { ingress } = get(Builtin.NetworkPolicy, 'memcached')!['spec'] as { ingress: { ports?: { port: number }[] }[] };
  expect(ingress.filter(({ ports }) => ports?.some(({ port }) => port === 11213))).toMatchObject([
    { from: [{ podSelector: { matchExpressions: [{ operator: 'In', values: ['keystone'] }] } }] },
  ]);
});

it('keeps the plain port open until all Keystone Pods have a certificate', async () => {
  const cloud = await start(stack('Legacy'));
  const pause = (value: string | null) =>
    cloud.admin.mergePatch(
      cloud.typeOf('Keystone'),
      { namespace, name: 'keystone' },
      { metadata: { annotations: { [Annotation.paused]: value } } },
    );
  const authenticated = () => conditionOf(cloud.cr('Memcached', 'memcached'), 'ClientsAuthenticated')?.status;
  await pause('true');
  await cloud.apply('Memcached', 'memcached', { securityProfile: 'Hardened' });
  await cloud.waitFor(() => cloud.isReplaced('placement-api') && cloud.isReplaced('memcached'));
  expect([cloud.ports(), authenticated()]).toEqual(['11212 11213 11211', 'False']);

  await pause(null);
  await cloud.waitFor(() => authenticated() === undefined);
  expect(cloud.isReplaced('keystone-api')).toBe(true);
  await cloud.waitFor(() => cloud.ports() === '11212 11213' && cloud.areReady());

  await cloud.apply('Memcached', 'memcached', { securityProfile: 'Legacy' });
  await cloud.waitFor(() => cloud.ports() === '11211' && cloud.areReady());
  expect(cloud.read('keystone-config', 'keystone.conf')).toContain('.svc:11211');
});

it('renews the certificates in the servers and in their clients', async () => {
  const cloud = await start(stack('Hardened'), 61 * dayMs);
  await cloud.waitFor(() => ['memcached', 'keystone-api', 'placement-api'].every(cloud.isReplaced) && cloud.areReady());
  expect(cloud.read('keystone-config', 'memcached-tls.key')).not.toBe(cloud.initialKey);
  expect(cloud.ports()).toBe('11212 11213');
});

it('keeps the cache and its client settings during an upgrade from 2025.1', async () => {
  const cloud = await start(stack('Hardened'));
  const config = cloud.read('keystone-config', 'keystone.conf');
  await cloud.apply('Keystone', 'keystone', { release: '2025.2' });
  await cloud.waitFor(() => cloud.isReplaced('keystone-api') && cloud.areReady());
  expect([cloud.isReplaced('memcached'), cloud.read('keystone-config', 'keystone.conf')]).toEqual([false, config]);
});

it('does not fall back to the plain port when a certificate is deleted', async () => {
  const cloud = await start(stack('Hardened'));
  await cloud.admin.delete(Builtin.Secret, { namespace, name: 'memcached-identity-tls' });
  await cloud.waitFor(() => {
    expect(cloud.ports() + cloud.read('keystone-config', 'keystone.conf')).not.toContain('11211');
    return cloud.isReplaced('keystone-api') && cloud.areReady();
  });
});
