import { expect, it } from 'vitest';
import { conditionOf, isReady, namespace, createTestCluster } from '../../test/support/test-cluster.ts';
import { stableText } from '../../test/support/messages.ts';
import { findForeignFields } from '../kube/foreign-fields.ts';
import { validateLoopbackHeaders } from '../kube/loopback.ts';
import { Builtin } from '../kube/object.ts';
import { openStackOperator } from '../machines/openstack/operator.ts';
import { logUnavailableCrds } from './crd-check.ts';
import { cacheSyncCheck, eventLoopLagCheck, leaseRenewalCheck, watchActivityCheck } from './server/health-checks.ts';
import { createLogger } from './server/log.ts';
import { warnIfSvcNamespaceExists } from './svc-namespace.ts';

// Snapshots the wording of health checks, logs, Events and conditions. Other runtime tests check only their reasons.
// After you change a message, run `vitest -u` and review the difference.

it('health checks and rejected requests', () => {
  const watch = { type: Builtin.Deployment, isSynced: true, isServed: true, lastActivityMs: () => 300_001 };
  expect({
    'idle watch': watchActivityCheck(() => [watch])(),
    'cache not synced': cacheSyncCheck(openStackOperator, () => [{ ...watch, isSynced: false }])(),
    'type not served': cacheSyncCheck(openStackOperator, () => [{ ...watch, isServed: false }])(),
    'Lease not renewed': leaseRenewalCheck({ sinceRenewalMs: () => 31_000 })(),
    'event loop blocked': eventLoopLagCheck({ lagMs: () => 6_000, stop: () => {} })(),
    'foreign Host header': validateLoopbackHeaders({ host: 'example.com' }),
    'foreign Origin header': validateLoopbackHeaders({ host: 'localhost', origin: 'https://example.com' }),
  }).toMatchSnapshot();
});

it('drift', () => {
  const live = { type: 'NodePort', containers: [{ name: 'a' }, { name: 'b' }] };
  const fields = { type: { defaultValue: 'ClusterIP' }, containers: { isExclusive: true } } as const;
  expect(findForeignFields({ containers: [{ name: 'a' }] }, live, { fields })?.descriptions).toMatchSnapshot();
});

it('startup logs', async () => {
  const cloud = await createTestCluster();
  const messages: string[] = [];
  const write = (line: string): void => void messages.push((JSON.parse(line) as { msg: string }).msg);
  const log = createLogger({ clock: cloud.clock, destination: { write } });
  logUnavailableCrds(log, openStackOperator, {
    missing: ['novas.openstack.k8s.io'],
    terminating: ['glances.openstack.k8s.io'],
  });
  await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'svc' } });
  await warnIfSvcNamespaceExists(cloud.admin, log);
  expect(messages).toMatchSnapshot();
  cloud.world.stop();
});

it('Events and conditions', async () => {
  const cloud = await createTestCluster();
  const { admin, clock } = cloud;
  const at = (name: string) => ({ namespace, name });
  const expectWording = async (situation: string, message: () => unknown): Promise<void> => {
    expect(await clock.advanceUntil(() => message() !== undefined, 600_000), situation).toBe(true);
    expect(stableText(String(message()))).toMatchSnapshot(situation);
  };
  const event = (reason: string, name: string) => () =>
    cloud.world.api
      .list(Builtin.Event, {})
      .items.find((item) => item['reason'] === reason && (item['regarding'] as { name: string }).name === name)?.[
      'note'
    ];
  const condition = (kind: string, type: string, reason: string) => () => {
    const found = conditionOf(cloud.cr(kind, kind.toLowerCase()), type);
    return found?.reason === reason ? found.message : undefined;
  };
  const waitForReady = () => clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);

  await cloud.start();
  for (const kind of ['MariaDB', 'Memcached', 'Keystone'])
    await cloud.apply(kind, kind.toLowerCase(), { deletionPolicy: 'Delete' });
  await waitForReady();

  for (const [name, operatorNamespace] of [
    ['foreign', 'second'],
    ['malformed', 'x'.repeat(100)],
  ] as const) {
    await cloud.apply('Memcached', name, {}, { annotations: { 'openstack.k8s.io/operator': operatorNamespace } });
    await expectWording(`${name} operator annotation`, event('OtherOperator', name));
  }

  await admin.delete(Builtin.Deployment, at('memcached'));
  await expectWording('deleted Deployment', event('Repaired', 'memcached'));

  for (const [name, key] of [
    ['keystone-admin-password', 'password'],
    ['keystone-fernet-keys', '0'],
  ] as const) {
    const data = cloud.get(Builtin.Secret, name)?.['data'];
    await admin.mergePatch(Builtin.Secret, at(name), { data: { [key]: btoa('two\nlines') } });
    await expectWording(`invalid ${name}`, condition('Keystone', 'Stalled', 'SecretInvalid'));
    await admin.mergePatch(Builtin.Secret, at(name), { data });
    await waitForReady();
  }

  await admin.delete(cloud.typeOf('MariaDB'), at('mariadb'));
  await expectWording('deletion while referenced', condition('MariaDB', 'Ready', 'StillReferenced'));
  await admin.delete(cloud.typeOf('Keystone'), at('keystone'), { propagationPolicy: 'Foreground' });
  await expectWording('foreground deletion', event('CleanUpSkipped', 'keystone'));
  await admin.delete(cloud.typeOf('Memcached'), at('memcached'), { propagationPolicy: 'Orphan' });
  await expectWording('orphan deletion', event('Orphaned', 'memcached'));
  cloud.stop();
});
