import { expect, it } from 'vitest';
import { conditionOf, isReady, namespace, testCloud } from '../../test/support/cloud.ts';
import { stableText } from '../../test/support/messages.ts';
import { additionsTo } from '../kube/additions.ts';
import { refusalOnLoopback } from '../kube/loopback.ts';
import { Builtin } from '../kube/object.ts';
import { tellOfDefinitions } from './definitions.ts';
import { cachesAreSynced, eventLoopTurns, leaseIsSane, watchesAreAlive } from './serving/checks.ts';
import { createLog } from './serving/log.ts';
import { tellOfSvcNamespace } from './svc-namespace.ts';

// Holds the wording of health checks, logs, Events and conditions that the runtime tests identify by reason.
// After you change a message, run `vitest -u` and review the difference.

it('health checks and rejected requests', () => {
  const watch = { type: Builtin.Deployment, isSynced: true, isServed: true, lastActivityMs: () => 300_001 };
  expect({
    'idle watch': watchesAreAlive(() => [watch])(),
    'cache not synced': cachesAreSynced(() => [{ ...watch, isSynced: false }])(),
    'type not served': cachesAreSynced(() => [{ ...watch, isServed: false }])(),
    'Lease not renewed': leaseIsSane({ sinceRenewalMs: () => 31_000 })(),
    'event loop blocked': eventLoopTurns({ lagMs: () => 6_000, stop: () => {} })(),
    'foreign Host header': refusalOnLoopback({ host: 'example.com' }),
    'foreign Origin header': refusalOnLoopback({ host: 'localhost', origin: 'https://example.com' }),
  }).toMatchSnapshot();
});

it('drift', () => {
  const live = { type: 'NodePort', containers: [{ name: 'a' }, { name: 'b' }] };
  const fields = { type: { usually: 'ClusterIP' }, containers: { isOurs: true } } as const;
  expect(additionsTo({ containers: [{ name: 'a' }] }, live, { fields })?.found).toMatchSnapshot();
});

it('startup logs', async () => {
  const cloud = await testCloud();
  const messages: string[] = [];
  const write = (line: string): void => void messages.push((JSON.parse(line) as { msg: string }).msg);
  const log = createLog({ clock: cloud.clock, destination: { write } });
  tellOfDefinitions(log, { missing: ['novas.openstack.k8s.io'], ending: ['glances.openstack.k8s.io'] });
  await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'svc' } });
  await tellOfSvcNamespace(cloud.admin, log);
  expect(messages).toMatchSnapshot();
  cloud.world.stop();
});

it('Events and conditions', async () => {
  const cloud = await testCloud();
  const { admin, clock } = cloud;
  const at = (name: string) => ({ namespace, name });
  const expectWording = async (situation: string, message: () => unknown): Promise<void> => {
    expect(await clock.until(() => message() !== undefined, 600_000), situation).toBe(true);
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
  const untilReady = () => clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);

  const operator = await cloud.start();
  for (const kind of ['MariaDB', 'Memcached', 'Keystone'])
    await cloud.apply(kind, kind.toLowerCase(), { deletionPolicy: 'Delete' });
  await untilReady();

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
    await untilReady();
  }

  await admin.delete(cloud.typeOf('MariaDB'), at('mariadb'));
  await expectWording('deletion while referenced', condition('MariaDB', 'Ready', 'StillReferenced'));
  await admin.delete(cloud.typeOf('Keystone'), at('keystone'), { propagationPolicy: 'Foreground' });
  await expectWording('foreground deletion', event('CleanUpSkipped', 'keystone'));
  await admin.delete(cloud.typeOf('Memcached'), at('memcached'), { propagationPolicy: 'Orphan' });
  await expectWording('orphan deletion', event('Orphaned', 'memcached'));
  operator.kill();
  cloud.world.stop();
});
