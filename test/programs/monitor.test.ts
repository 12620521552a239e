/** Runs the monitor and its account Job against a real Keystone and Placement. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { monitorSettingsKey } from '../../src/machines/openstack/monitor/result.ts';
import { defaultRelease } from '../../src/machines/openstack/upgrade/releases.ts';
import { createTestCluster } from '../support/test-cluster.ts';
import { createLocalCloud, type LocalCloud } from './local-cloud.ts';

let cloud: LocalCloud;
let report: Record<string, unknown>;

beforeAll(async () => {
  const cluster = await createTestCluster();
  cloud = await createLocalCloud(cluster, { release: defaultRelease });
  await cluster.clock.advance(300_000);
  await cloud.start('memcached');
  await cloud.startApis();
  // The second run finds the accounts of the first.
  for (let run = 0; run < 2; run++) await cloud.run('monitor-account');
  const text = cluster.get(Builtin.ConfigMap, 'cloud-monitor-result')?.data?.[monitorSettingsKey] ?? '';
  const rendered = JSON.parse(text) as { services: { name: string }[] };
  const services = rendered.services.filter(({ name }) => ['keystone', 'placement'].includes(name));
  const input = {
    settings: { ...rendered, services, interval: 3, failureSeconds: 5 },
    adminPassword: cloud.secret('cloud-keystone-admin-password')['password'],
  };
  const script = readFileSync(join(import.meta.dirname, 'monitor_faults.py'), 'utf8');
  const programs = cloud.commandOf('monitor').filter((word) => word.endsWith('.py'));
  report = JSON.parse(
    await cloud.run('monitor', ['python3', '-c', script, ...programs], JSON.stringify(input)),
  ) as typeof report;
});
afterAll(() => cloud.stop());

it('passes its checks and exports metrics', () => {
  expect(report['healthy']).toEqual([]);
  expect(report['metrics']).toContain('openstack_check_passed{service="placement",check="read"} 1');
  expect(report['metrics']).toContain('openstack_collector_success{service="placement",collector="capacity"} 1');
});

it('cannot write with the metrics credential, or exchange its token', () => {
  // Keystone does not find a token with access rules when a client tries to exchange it.
  expect(report['writes']).toEqual([401, 401, 404]);
});

it('reports a disabled service user and a deleted endpoint until they are repaired', () => {
  expect(report['broken']).toEqual([
    'placement Disabled user placement',
    'placement EndpointMissing public endpoint of placement',
    'placement catalog Failed EndpointMissing',
    'placement read Failed AccountDisabled',
    'placement write Failed AccountDisabled',
  ]);
  expect(report['repaired']).toEqual([]);
});

it('reports a fault that affects only the writes of Placement', () => {
  expect(report['placementReadOnly']).toEqual(['placement write Failed ServerError']);
  expect(report['placementWritable']).toEqual([]);
});

it('cannot write to Placement as a plain member, and reports its missing role', () => {
  expect(report['withoutRole']).toEqual([
    'monitor RoleMissing role openstack-monitor of user openstack-monitor',
    'placement write Unknown',
  ]);
});

it('repeats all checks on request, and deletes the credential of a killed monitor', () => {
  expect(report['round']).toEqual(['a', 404]);
});

it('repeats a failed instance check as soon as another check recovers', () => {
  expect(report['isRepeated']).toBe(true);
});

it('does not report the old failure of a check that was removed and added again', () => {
  expect(report['checks']).toEqual(['read']);
});

it('renews the token for the metrics before a lifetime of one hour ends', () => {
  expect(report['adminLoginSeconds']).toBeLessThan(3000);
});

it('reports a changed endpoint of Keystone, unless the admin user is disabled', () => {
  expect(report['ownEndpoint']).toEqual(['keystone EndpointChanged public endpoint of identity']);
  expect(report['adminDisabled']).toEqual(['keystone Disabled user admin']);
});

it('reports Unknown while its own user is disabled, which the account Job does not change', async () => {
  expect(report['lockedOut']).toEqual([
    ...['catalog', 'login', 'read', 'write'].map((name) => `keystone ${name} Unknown`),
    'monitor Disabled user openstack-monitor',
    ...['catalog', 'read', 'write'].map((name) => `placement ${name} Unknown`),
  ]);
  await expect(cloud.run('monitor-account')).rejects.toThrow('is disabled');
});
