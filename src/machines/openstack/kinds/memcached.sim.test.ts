import type { V1PodSpec } from '@kubernetes/client-node';
import { expect, it, onTestFinished } from 'vitest';
import {
  createReadyCluster,
  isReady,
  namespace,
  type ResourceManifest,
} from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { dayMs } from '../tls/lifetime.ts';

async function start(manifests: readonly ResourceManifest[], downtimeMs = 0) {
  const cluster = await createReadyCluster(manifests);
  await cluster.clock.advance(downtimeMs);
  const pods = (name: string) =>
    cluster.world.api.store.list(Builtin.Pod, namespace).filter(({ metadata }) => metadata.name.startsWith(name));
  const [initialPods, initialKey] = [
    pods('').map(({ metadata }) => metadata.uid),
    cluster.readSecret('keystone-config', 'memcached-tls.key'),
  ];
  await cluster.start();
  onTestFinished(cluster.stop);
  return {
    ...cluster,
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

const stack: ResourceManifest[] = [
  ['MariaDB', 'mariadb'],
  ['Memcached', 'memcached'],
  ['Keystone', 'keystone', { release: '2025.1' }],
  ['Placement', 'placement'],
];

it("copies the key of Keystone's cache only to Keystone, and the other key only to the other services", async () => {
  const { world, readSecret } = await start(stack);
  const holdersOf = (secret: string) =>
    world.api.store
      .list(Builtin.Secret, namespace)
      .filter(({ data }) =>
        Object.values(data ?? {}).some((value) => atob(value).trim() === readSecret(secret, 'tls.key').trim()),
      )
      .map(({ metadata }) => metadata.name)
      .toSorted();
  expect(holdersOf('memcached-identity-tls')).toEqual(['keystone-config', 'memcached-identity-tls']);
  expect(holdersOf('memcached-tls')).toEqual(['memcached-tls', 'placement-config']);
});

it('admits only Keystone to its server, even without spec.networkPolicy', async () => {
  const { get } = await start(stack);
  const { ingress } = get(Builtin.NetworkPolicy, 'memcached')!['spec'] as { ingress: { ports?: { port: number }[] }[] };
  expect(ingress.filter(({ ports }) => ports?.some(({ port }) => port === 11213))).toMatchObject([
    { from: [{ podSelector: { matchExpressions: [{ operator: 'In', values: ['keystone'] }] } }] },
  ]);
});

it('replaces only the clients when the certificates are renewed', async () => {
  const cloud = await start(stack, 61 * dayMs);
  await cloud.waitFor(() => ['keystone-api', 'placement-api'].every(cloud.isReplaced) && cloud.areReady());
  expect(cloud.isReplaced('memcached')).toBe(false);
  expect(cloud.readSecret('keystone-config', 'memcached-tls.key')).not.toBe(cloud.initialKey);
  expect(cloud.ports()).toBe('11212 11213');
});

it('keeps the cache and its client settings during an upgrade from 2025.1', async () => {
  const cloud = await start(stack);
  const config = cloud.readSecret('keystone-config', 'keystone.conf');
  await cloud.apply('Keystone', 'keystone', { release: '2025.2' });
  await cloud.waitFor(() => cloud.isReplaced('keystone-api') && cloud.areReady());
  expect([cloud.isReplaced('memcached'), cloud.readSecret('keystone-config', 'keystone.conf')]).toEqual([
    false,
    config,
  ]);
});

it('keeps the certificate of a client until a deleted one is reissued', async () => {
  const cloud = await start(stack);
  await cloud.admin.delete(Builtin.Secret, { namespace, name: 'memcached-identity-tls' });
  await cloud.waitFor(() => {
    expect(cloud.readSecret('keystone-config', 'memcached-tls.crt')).toContain('BEGIN CERTIFICATE');
    return cloud.isReplaced('keystone-api') && cloud.areReady();
  });
});
