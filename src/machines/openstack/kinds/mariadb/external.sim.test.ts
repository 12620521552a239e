import { describe, expect, it, onTestFinished } from 'vitest';
import {
  backupSpec,
  checkOutput,
  keys,
  confirmRestore,
  createBackupObjects,
  readRequest,
  restoreSpec,
} from '../../../../../test/support/backup-cloud.ts';
import { createTestCa } from '../../../../../test/support/certificates.ts';
import { launchedCommand } from '../../../../../test/support/launched-command.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
  type ResourceManifest,
} from '../../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../../test/support/tier.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { Annotation } from '../../operator.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';

const external = { host: 'db.example.org', port: 3316, user: 'admin', secretName: 'db', caSecretName: 'db' };
const [firstCA, secondCA] = [(await createTestCa()).certificate, (await createTestCa()).certificate];
const stringData = { password: 'admin-password', 'ca.crt': firstCA };
const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, stringData };
const externalStack: readonly ResourceManifest[] = [['MariaDB', 'mariadb', { external }], ...keystoneStack.slice(1)];

async function start(resources: readonly ResourceManifest[]) {
  const nodes = ['a', 'b', 'c'].map((name) => ({ name }));
  const cluster = await createReadyCluster(resources, { secrets: [secret], nodes });
  const { admin, cr, get, typeOf, world, waitFor: until } = cluster;
  await cluster.start();
  onTestFinished(cluster.stop);
  const isCurrent = (live: KubeObject | undefined) =>
    isReady(live) && conditionOf(live, 'Ready')?.observedGeneration === live?.metadata.generation;
  const patch = (kind: string, name: string, body: object) => admin.mergePatch(typeOf(kind), { namespace, name }, body);
  return {
    ...cluster,
    until,
    patch,
    untilReady: () => until(() => resources.every(([kind, name]) => isCurrent(cr(kind, name)))),
    untilReason: async (kind: string, name: string, reason: string) => {
      await until(() => conditionOf(cr(kind, name), 'Ready')?.reason === reason);
      return conditionOf(cr(kind, name), 'Ready')?.message;
    },
    readFile: (key: string, name = 'keystone') => cluster.readSecret(`${name}-config`, key),
    /** Returns the arguments of `external_server.sh` in a Job. */
    jobArguments: (name: string) =>
      launchedCommand(get(Builtin.Job, name)?.spec?.template.spec?.containers[0]).slice(4),
    apiGeneration: () => get(Builtin.Deployment, 'keystone-api')?.metadata.generation,
    setSecret: (values: object) => admin.mergePatch(Builtin.Secret, { namespace, name: 'db' }, { stringData: values }),
    failCheck: (code: string, index = 0) =>
      world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === 'check', {
        crash: true,
        neverReady: true,
        ...failWith(code, { params: { index } }),
      }),
    accept: (as: string) => {
      const annotations = { [Annotation.acceptData]: `${cr('MariaDB', 'mariadb')?.status?.dataID}=${as}` };
      return patch('MariaDB', 'mariadb', { metadata: { annotations } });
    },
    /** Deletes the MariaDB and Keystone with their data retained, and creates them again. */
    recreate: async (spec: object) => {
      const stack = resources.filter(([kind]) => kind !== 'Memcached');
      for (const [kind, name] of stack) await admin.delete(typeOf(kind), { namespace, name });
      await until(() => stack.every(([kind, name]) => cr(kind, name) === undefined));
      await cluster.apply('MariaDB', 'mariadb', spec);
      await cluster.apply('Keystone', 'keystone');
    },
  };
}

describe('A MariaDB with an external server', () => {
  it('runs no server, and gives the services the address and the CA', async () => {
    const { world, readFile } = await start(externalStack);
    for (const type of [Builtin.StatefulSet, Builtin.PersistentVolumeClaim, Builtin.Service])
      expect(world.api.store.list(type).filter(({ metadata }) => metadata.name.includes('mariadb'))).toEqual([]);
    expect(readFile('keystone.conf')).toContain('@db.example.org:3316/keystone?ssl_ca=');
    expect(readFile('database.crt').trim()).toBe(firstCA.trim());
  });

  it('limits the queries of a highly available service, but not those of its Jobs', async () => {
    const { apply, get, readFile, until } = await start(externalStack);
    expect(readFile('keystone.conf')).not.toContain('read_timeout');
    await apply('Placement', 'placement', { availability: 'HA' });
    const job = () => get(Builtin.Job, 'placement-db-sync');
    await until(() => job() !== undefined);
    expect(readFile('placement.conf', 'placement')).toContain(
      'connection_parameters = read_timeout=20&write_timeout=20',
    );
    expect(job()?.spec?.template.spec?.containers[0]?.env).toContainEqual({
      name: 'OS_PLACEMENT_DATABASE__CONNECTION_PARAMETERS',
      value: 'connect_timeout=10',
    });
  });

  it.each([
    { code: 'unreachable', available: 'False', reason: 'DatabaseUnreachable', mentions: 'spec.external.host' },
    { code: 'untrusted', available: 'False', reason: 'DatabaseTLSFailed', mentions: 'spec.external.caSecretName' },
    { code: 'loginRejected', available: 'True', reason: 'DatabaseLoginRejected', mentions: 'spec.external.secretName' },
    { code: 'noPermission', available: 'True', reason: 'DatabasePermissionDenied', mentions: 'spec.external.user' },
    { code: 'forbiddenSetting', available: 'False', reason: 'DatabaseUnsuitable', mentions: 'read_only' },
    {
      code: 'forbiddenSetting',
      index: 1,
      available: 'True',
      reason: 'DatabaseUnsuitable',
      mentions: 'sql_require_primary_key',
    },
  ])('reports the code $code as $reason, and starts no Job', async ({ code, index, available, reason, mentions }) => {
    const { apply, clock, cr, get, failCheck, setSecret, untilReason, until } = await start(externalStack);
    const repair = failCheck(code, index);
    await setSecret({ password: 'other' });
    expect(await untilReason('MariaDB', 'mariadb', reason)).toContain(mentions);
    await apply('Placement', 'placement');
    await clock.advance(120_000);
    expect(get(Builtin.Job, 'placement-db-create')).toBeUndefined();
    expect(conditionOf(cr('Keystone', 'keystone'), 'Available')?.status).toBe(available);
    repair();
    await until(() => isReady(cr('Placement', 'placement')));
  });

  it('is not Available before its first check has passed', async () => {
    const { apply, cr, failCheck, untilReason } = await start(externalStack);
    failCheck('loginRejected');
    await apply('MariaDB', 'other', { external });
    await untilReason('MariaDB', 'other', 'DatabaseLoginRejected');
    expect(conditionOf(cr('MariaDB', 'other'), 'Available')?.status).toBe('False');
  });

  it('gives the services a new CA only after it has passed the check', async () => {
    const { clock, cr, failCheck, setSecret, untilReason, until, readFile, apiGeneration } = await start(externalStack);
    const [generation = 0, repair] = [apiGeneration(), failCheck('untrusted')];
    await setSecret({ 'ca.crt': secondCA });
    await untilReason('MariaDB', 'mariadb', 'DatabaseTLSFailed');
    await clock.advance(120_000);
    expect([readFile('database.crt').trim(), apiGeneration()]).toEqual([firstCA.trim(), generation]);
    expect(conditionOf(cr('MariaDB', 'mariadb'), 'Available')?.status).toBe('True');
    repair();
    await until(() => apiGeneration() === generation + 1);
    expect(readFile('database.crt').trim()).toBe(secondCA.trim());
  });

  it('gives the services a new address only after it is confirmed and claimed', async () => {
    const cloud = await start(externalStack);
    const migration = cloud.get(Builtin.Job, 'keystone-db-sync')?.metadata.uid;
    const [generation, [, owner]] = [cloud.apiGeneration(), cloud.jobArguments('keystone-db-create')];
    await cloud.apply('MariaDB', 'mariadb', { external: { ...external, host: 'new.example.org' } });
    expect(await cloud.untilReason('MariaDB', 'mariadb', 'DataReplaced')).toContain('new.example.org:3316');
    await cloud.untilReason('Keystone', 'keystone', 'DataReplaced');
    expect(cloud.readFile('keystone.conf')).toContain('@db.example.org:');
    expect(cloud.apiGeneration()).toBe(generation);
    const disown = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('db-create'), {
      crash: true,
      ...failWith('storeInUse'),
    });
    await cloud.accept('restored');
    await cloud.untilReason('Keystone', 'keystone', 'StoreInUse');
    expect(cloud.readFile('keystone.conf')).toContain('@db.example.org:');
    disown();
    await cloud.until(() => cloud.get(Builtin.Job, 'keystone-db-sync')?.metadata.uid !== migration);
    expect(cloud.readFile('keystone.conf')).toContain('@new.example.org:');
    await cloud.untilReady();
    expect(cloud.jobArguments('keystone-db-create')[1]).toBe(owner);
  });

  it('rotates the password of a service without creating a missing database', async () => {
    const { patch, until, untilReady, jobArguments, readFile } = await start(externalStack);
    const [password, [action, ...names]] = [readFile('password.sql'), jobArguments('keystone-db-create')];
    expect(action).toBe('create');
    await patch('Keystone', 'keystone', { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
    await until(() => readFile('password.sql') !== password);
    await untilReady();
    expect(jobArguments('keystone-db-create')).toEqual(['update', ...names]);
  });

  it('keeps its databases when it is deleted with Retain and created again', async () => {
    const { cr, recreate, untilReady } = await start(externalStack);
    const { dataID } = cr('MariaDB', 'mariadb')?.status ?? {};
    await recreate({ external });
    await untilReady();
    expect(cr('MariaDB', 'mariadb')?.status?.dataID).toBe(dataID);
  });

  it.each([
    { move: 'to an external server', from: keystoneStack, to: { external } },
    { move: 'from an external server', from: externalStack, to: {} },
  ])('does not start empty after a move $move until that is confirmed', async ({ from, to }) => {
    const { get, recreate, untilReason, untilReady, accept } = await start(from);
    await recreate(to);
    await untilReason('MariaDB', 'mariadb', 'DataReplaced');
    await untilReason('Keystone', 'keystone', 'DataReplaced');
    expect(get(Builtin.Job, 'keystone-db-create')).toBeUndefined();
    await accept('empty');
    await untilReady();
  });
});

describe('A service without a control plane', () => {
  it('serves HTTP, and can reach a user-provided database and broker on nonstandard ports', async () => {
    const { admin, apply, cr, get, readFile, until, untilReason } = await start(externalStack);
    const url = 'rabbit://heat:password@mq.example.org:30672/heat';
    const metadata = { namespace, name: 'broker' };
    await admin.create(Builtin.Secret, { ...secret, metadata, stringData: { transport_url: url } });
    await apply('Heat', 'heat', { messageQueue: { secretName: 'broker' } });
    await until(() => isReady(cr('Heat', 'heat')));

    for (const kind of ['Keystone', 'Heat'])
      expect(cr(kind, kind.toLowerCase())?.status).toMatchObject({ apiEndpoint: expect.stringMatching(/^http:/) });
    const config = readFile('heat.conf', 'heat');
    expect(config).toContain(`transport_url = ${url}\n`);
    expect(config).toContain('@db.example.org:3316/');
    expect(config).toContain('auth_type = v3applicationcredential');
    expect(config).not.toMatch(/^ssl = /m);
    expect(get(Builtin.Secret, 'heat-broker-user')).toBeUndefined();
    const egress = () => get(Builtin.NetworkPolicy, 'heat-egress')?.spec?.egress;
    const rule = { ports: [53, 3316, 5353, 30_672].map((port) => ({ protocol: 'TCP', port })) };
    expect(egress()).toContainEqual(rule);

    await admin.delete(Builtin.Secret, metadata);
    await untilReason('Heat', 'heat', 'SecretNotFound');
    expect(egress()).toContainEqual(rule);
  });
});

describe('A control plane with an external database', () => {
  // The names of its database users would exceed MySQL's limit.
  const name = 'a-long-name-of-cloud';
  const spec = {
    release: '2025.2',
    backupBeforeUpgrade: {},
    mariadb: { external },
    ovnNetwork: {},
    nova: { virtType: 'fake' },
    heat: {},
  };
  const controlPlane: readonly ResourceManifest[] = [['OpenStackControlPlane', name, spec]];

  it('uses the port in egress policies and probes, and user names that MySQL accepts', async () => {
    const { get, jobArguments } = await start(controlPlane);
    expect(JSON.stringify(get(Builtin.NetworkPolicy, `${name}-heat-egress`))).toContain('"port":3316');
    const worker = get(Builtin.Deployment, `${name}-neutron-periodic-workers`)?.spec?.template.spec?.containers[0];
    expect(worker?.startupProbe?.exec?.command?.at(-1)).toBe('3316');
    expect(jobArguments(`${name}-placement-db-create`)[2]).toBe('a_long_name_of_cloud_placement');
  });

  it.each([
    { verb: 'keeps', mode: 'moved', isRebuilt: false },
    { verb: 'rebuilds', mode: 'restored', isRebuilt: true },
  ])('$verb the OVN database if a new address is confirmed as $mode', async ({ mode, isRebuilt }) => {
    const { cr, get, patch, readFile, until, untilReady, untilReason } = await start(controlPlane);
    const mariadb = `${name}-mariadb`;
    await patch('OpenStackControlPlane', name, { spec: { mariadb: { external: { host: 'new.example.org' } } } });
    await untilReason('MariaDB', mariadb, 'DataReplaced');
    const value = `${cr('MariaDB', mariadb)?.status?.dataID}=${mode}`;
    expect(await untilReason('Neutron', `${name}-neutron`, 'DataReplaced')).toContain(value);
    await patch('MariaDB', mariadb, { metadata: { annotations: { [Annotation.acceptData]: value } } });
    const getSyncEnv = () => get(Builtin.Job, `${name}-neutron-ovn-sync`)?.spec?.template.spec?.containers[0]?.env;
    await until(() => getSyncEnv() !== undefined);
    expect(getSyncEnv()?.some((each) => each.name === 'REBUILD')).toBe(isRebuilt);
    await untilReady();
    expect(readFile('neutron.conf', `${name}-neutron`)).toContain('@new.example.org:');
  });

  it('backs up each new key, and restores keys without an import', async () => {
    const cluster = await start(controlPlane);
    const { admin, apply, clock, cr, get, patch, typeOf, until, world } = cluster;
    const readKeys = () => get(Builtin.Secret, `${name}-keystone-credential-keys`)?.data;
    const lastID = () => cr('OpenStackBackupSchedule', 's')?.status?.['lastBackupID'];
    await createBackupObjects(admin);
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, controlPlaneRef: name, schedule: '0 0 1 7 *' });
    await until(() => lastID() !== undefined);
    const [backupID, original] = [String(lastID()), readKeys()];
    const upload = `${backupID.slice(0, -9)}-upload`;
    expect(readRequest(cluster, upload)).toMatchObject({ keysOnly: true });
    expect(JSON.stringify(get(Builtin.Job, upload))).not.toContain('mariadb-config');

    await patch('Keystone', `${name}-keystone`, {
      metadata: { annotations: { [Annotation.rotate]: 'credential-keys=1' } },
    });
    await clock.advance(20 * 60_000);
    expect(world.api.store.list(typeOf('OpenStackBackup'))).toHaveLength(2);
    expect(readKeys()).not.toEqual(original);
    expect(conditionOf(cr('OpenStackControlPlane', name), 'BackedUp')?.reason).toBe('NoBackupRecorded');

    await apply('OpenStackRestore', 'r', { ...restoreSpec, controlPlaneRef: name, backupID });
    await confirmRestore(admin, typeOf('OpenStackRestore'), { namespace, name: 'r' });
    await until(() => isReady(cr('OpenStackRestore', 'r')));
    expect([readKeys(), get(Builtin.Job, 'r-import')]).toEqual([original, undefined]);
  });

  it('is BackedUp only while a backup contains the current keys', { tags: 'gate' }, async () => {
    const { admin, apply, clock, cr, patch, until } = await start(controlPlane);
    const reason = () => conditionOf(cr('OpenStackControlPlane', name), 'BackedUp')?.reason;
    const annotate = (kind: string, annotations: object) =>
      patch(kind, `${name}-${kind.toLowerCase()}`, { metadata: { annotations } });
    await createBackupObjects(admin);
    await annotate('MariaDB', { [Annotation.backedUpAt]: new Date(clock.now()).toISOString() });
    await until(() => reason() !== 'NoBackupRecorded');
    expect(reason()).toBe('KeysNotBackedUp');
    await apply('OpenStackBackup', 'a', { ...backupSpec, controlPlaneRef: name });
    await until(() => reason() === 'BackupRecorded');
    await annotate('Keystone', { [Annotation.rotate]: 'credential-keys=1' });
    await until(() => reason() === 'KeysNotBackedUp');
  });

  it.skipIf(isGate)('backs up the key of a new service again after its first migration', async () => {
    const { admin, apply, clock, cr, patch, until, world } = await start(controlPlane);
    const reason = () => conditionOf(cr('OpenStackControlPlane', name), 'BackedUp')?.reason;
    const lastID = () => cr('OpenStackBackupSchedule', 's')?.status?.['lastBackupID'];
    const annotations = { [Annotation.backedUpAt]: new Date(clock.now()).toISOString() };
    await createBackupObjects(admin);
    await patch('MariaDB', `${name}-mariadb`, { metadata: { annotations } });
    const repair = world.overridePodBehavior(({ metadata }) => metadata.name.includes('barbican-db-create'), {
      exitCode: 1,
    });
    await patch('OpenStackControlPlane', name, { spec: { barbican: {} } });
    await clock.advance(60_000);
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, controlPlaneRef: name, schedule: '0 0 1 7 *' });
    await until(() => reason() === 'BackupRecorded' && lastID() !== undefined);
    const incomplete = lastID();
    repair();
    await until(() => reason() === 'KeysNotBackedUp' || lastID() !== incomplete);
    await until(() => reason() === 'BackupRecorded' && lastID() !== incomplete);
  });

  it.skipIf(isGate)('restores the keys into a new cloud whose Barbican cannot start without them', async () => {
    const { admin, apply, cr, get, typeOf, until, world } = await start(externalStack);
    const hasKey = () => get(Builtin.Secret, 'c-barbican-kek')?.data?.['kek'] === btoa(keys['barbican-kek'].kek);
    world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-barbican-api') && !hasKey(), {
      crash: true,
      neverReady: true,
    });
    world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('r-check'), checkOutput());
    await createBackupObjects(admin);
    await apply('OpenStackControlPlane', 'c', { ...spec, barbican: {} });
    await apply('OpenStackRestore', 'r', restoreSpec);
    await confirmRestore(admin, typeOf('OpenStackRestore'), { namespace, name: 'r' });
    await until(() => isReady(cr('OpenStackRestore', 'r')));
    expect([hasKey(), isReady(cr('OpenStackControlPlane', 'c'))]).toEqual([true, true]);
  });

  it('refuses a test restore, because its backups have no dump', async () => {
    const { admin, apply, untilReason } = await start(controlPlane);
    const tested = { ...backupSpec, controlPlaneRef: name, testRestore: true };
    await createBackupObjects(admin);
    await apply('OpenStackBackup', 'a', tested);
    await apply('OpenStackBackupSchedule', 'c', { ...tested, schedule: '0 2 * * *' });
    expect(await untilReason('OpenStackBackup', 'a', 'BackupUnsupported')).toContain('spec.testRestore');
    await untilReason('OpenStackBackupSchedule', 'c', 'BackupUnsupported');
  });

  it('starts an upgrade when a backup of the server is recorded', async () => {
    const { clock, cr, patch, untilReason, until } = await start(controlPlane);
    await patch('OpenStackControlPlane', name, { spec: { release: '2026.1' } });
    expect(await untilReason('OpenStackControlPlane', name, 'BackupRequired')).toContain(Annotation.backedUpAt);
    const annotations = { [Annotation.backedUpAt]: new Date(clock.now()).toISOString() };
    await patch('MariaDB', `${name}-mariadb`, { metadata: { annotations } });
    await until(() => cr('Keystone', `${name}-keystone`)?.spec?.release === '2026.1');
  });

  it.skipIf(isGate)('becomes highly available without Galera', async () => {
    const { cr, get, patch, untilReady } = await start(controlPlane);
    await patch('OpenStackControlPlane', name, { spec: { availability: 'HA' } });
    await untilReady();
    expect(cr('MariaDB', `${name}-mariadb`)?.spec).toMatchObject({ galeraEnabled: false, replicas: 1 });
    expect(get(Builtin.Deployment, `${name}-placement-api`)?.spec?.replicas).toBe(2);
  });
});
