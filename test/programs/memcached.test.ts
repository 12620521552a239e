import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { defaultRelease, supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { createTestCluster } from '../support/test-cluster.ts';
import { createLocalCloud, type LocalCloud } from './local-cloud.ts';

const ports = { plain: 11211, Placement: 11212, Keystone: 11213 };

/** Returns the client certificate and key that a service holds. */
function identityOf(cloud: LocalCloud, service: string): string {
  const files = cloud.secret(`cloud-${service.toLowerCase()}-config`);
  return `${files['memcached-tls.crt']}\n${files['memcached-tls.key']}`;
}

const countHits = (cloud: LocalCloud, port: number, identity: string | null) =>
  cloud.call<number | null>('placement-api', 'count_hits', port, identity);

function useCache(
  cloud: LocalCloud,
  pod: string,
  options: {
    write?: number;
    eventlet?: true;
    server?: string;
    deleteDuringOutage?: 'same region' | 'other region';
  },
) {
  const [service] = pod.split('-');
  return cloud.call<number | null>(pod, 'use_cache', `/etc/${service}/${service}.conf`, options);
}

describe.each(Object.keys(supportedReleases))('Memcached of a new %s control plane', (release) => {
  let cloud: LocalCloud;
  beforeAll(async () => {
    cloud = await createLocalCloud(await createTestCluster(), { release });
    await cloud.start('memcached');
  });
  afterAll(() => cloud.stop());

  it('has hits for each token validation in Keystone and in keystonemiddleware', async () => {
    await cloud.startApis();
    const token = await cloud.call(
      'placement-api',
      'log_in',
      cloud.secret('cloud-keystone-admin-password')['password'],
    );
    for (const api of ['Keystone', 'Placement'] as const) {
      const hitsAfter = async (requests: number) => {
        await cloud.call('placement-api', 'validate', api, token, requests);
        return Number(await countHits(cloud, ports[api], identityOf(cloud, api)));
      };
      const before = await hitsAfter(1);
      expect((await hitsAfter(5)) - before, api).toBeGreaterThanOrEqual(5);
    }
  });

  it('serves oslo.cache with and without eventlet, and keeps the values of Nova from Keystone', async () => {
    expect(await useCache(cloud, 'nova-conductor', { write: 200_000, eventlet: true })).toBe(200_000);
    expect(await useCache(cloud, 'nova-api', {})).toBe(200_000);
    expect(await useCache(cloud, 'keystone-api', {})).toBeNull();
  });

  it('causes a cache miss if the certificate does not match the host name, or if the server is down', async () => {
    for (const server of [`localhost:${ports.Placement}`, 'cloud-memcached.default.svc:1'])
      expect(await useCache(cloud, 'nova-api', { write: 1, server })).toBeNull();
  });

  it('delays only one cache region of Keystone if the server does not respond', async () => {
    expect(await cloud.call('keystone-api', 'count_connection_attempts', '/etc/keystone/keystone.conf')).toBe(1);
  });

  it('accepts only the certificate of each server', async () => {
    const clients = {
      plain: null,
      anonymous: '',
      Placement: identityOf(cloud, 'placement'),
      Keystone: identityOf(cloud, 'keystone'),
    };
    const accepted: string[] = [];
    for (const port of Object.values(ports)) {
      for (const [name, identity] of Object.entries(clients))
        if ((await countHits(cloud, port, identity)) !== null) accepted.push(`${name} on ${port}`);
    }
    expect(accepted).toEqual(['Placement on 11212', 'Keystone on 11213']);
  });
});

it.each([
  { limit: 128 * 2 ** 20, cache: 64 * 2 ** 20 },
  { limit: 2 ** 40, cache: 256 * 2 ** 20 },
])('has a cache of $cache bytes with a memory limit of $limit bytes', async ({ limit, cache }) => {
  const cloud = await createLocalCloud(await createTestCluster(), { release: defaultRelease });
  onTestFinished(() => cloud.stop());
  await cloud.start('memcached', { MEMORY_LIMIT: String(limit) });
  const client = `-quiet -connect 127.0.0.1:${ports.Placement} -cert /etc/memcached/tls.crt -key /etc/memcached/tls.key`;
  const stats = await cloud.run('memcached', ['sh', '-c', `openssl s_client ${client} || true`], 'stats\r\nquit\r\n');
  expect(stats).toContain(`STAT limit_maxbytes ${cache}\r`);
});

it.each([1, 2])('drops an entry that Keystone invalidated while server 1 of %i was unreachable', async (replicas) => {
  const spec = { release: defaultRelease, memcached: { replicas } };
  const cloud = await createLocalCloud(await createTestCluster(), spec);
  onTestFinished(() => cloud.stop());
  await cloud.start('memcached');
  for (const deleteDuringOutage of ['same region', 'other region'] as const) {
    expect(await useCache(cloud, 'keystone-api', { write: 3 })).toBe(3);
    expect(await useCache(cloud, 'keystone-api', { deleteDuringOutage })).toBeNull();
  }
});
