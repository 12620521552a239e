// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import {
  backupSpec,
  checkOutput,
  keys,
  readKeys,
  services,
  startCloud,
  type Cloud,
} from '../../../../test/support/backup-cloud.ts';
import { listOutages } from '../../../../test/support/runs.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { isFault, readProblems } from '../../engine/status/problem.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../openstack/operator.ts';
import { passWith } from '../../../tools/sandbox/nodes/behavior.ts';

const [minute, hour] = [60_000, 3_600_000];
const reasonOf = (resource: KubeObject | undefined) => conditionOf(resource, 'Ready')?.reason;

describe('OpenStackBackup', () => {
  it('records the backup only after its verification, and prunes only after that', async () => {
    const { admin, apply, clock, cr, controlPlane, job, override, restartOperator, typeOf, until } = await startCloud();
    const repair = override('verify', { exitCode: 1 });
    await apply('OpenStackBackup', 'b', { ...backupSpec, keep: 2 });
    const backup = () => cr('OpenStackBackup', 'b');
    await until(() => conditionOf(backup(), 'Stalled')?.status === 'True');
    expect(backup()?.status).toMatchObject({ state: 'Uploaded' });
    expect([backup()?.status?.['backupID'], job('b-prune')]).toEqual([undefined, undefined]);
    expect(conditionOf(controlPlane(), 'BackedUp')?.reason).toBe('NoBackupRecorded');

    repair();
    await until(() => isReady(backup()));
    await clock.advance(10_000);
    expect(conditionOf(controlPlane(), 'BackedUp')?.status).toBe('True');
    expect(backup()?.status?.['backupID']).toMatch(/^b-\w{8}$/);
    expect(backup()?.status).toMatchObject({ release: '2025.2', sizeBytes: 250_000 });
    expect(job('b-prune')).toBeDefined();

    // The time outlives the OpenStackBackup and the status of the MariaDB.
    const [mariadb, time] = [() => cr('MariaDB', 'c-mariadb'), job('b-upload')?.metadata.creationTimestamp];
    await admin.delete(typeOf('OpenStackBackup'), { namespace, name: 'b' });
    await until(() => backup() === undefined);
    await restartOperator(() =>
      admin.mergePatch(
        typeOf('MariaDB'),
        { namespace, name: 'c-mariadb' },
        { status: null },
        { subresource: 'status' },
      ),
    );
    await until(() => isReady(mariadb()));
    expect(mariadb()?.status?.['lastBackupTime']).toBe(time);
    expect(mariadb()?.metadata.annotations).not.toHaveProperty([Annotation.backedUpAt]);
  });

  it('is not BackedUp while the newest backup lacks a key for its data', async () => {
    const { admin, apply, clock, controlPlane, cr, job, override, restartOperator, typeOf, until } = await startCloud();
    const condition = () => conditionOf(controlPlane(), 'BackedUp');
    const repair = override(
      'verify',
      passWith({ sizeBytes: 1, releases: { keystone: '2025.2' }, missingKeys: ['barbican-kek'] }),
    );
    await apply('OpenStackBackup', 'a', backupSpec);
    await until(() => condition()?.status === 'False');
    expect(condition()).toMatchObject({ reason: 'KeysNotBackedUp', message: expect.stringContaining('barbican-kek') });
    expect(cr('OpenStackBackup', 'a')?.status).toMatchObject({ missingKeys: ['barbican-kek'] });
    const dump = job('a-upload')?.spec?.template.spec?.initContainers?.at(-1);
    expect(dump?.env?.find(({ name }) => name === 'ENCRYPTED_VALUES')?.value).toMatch(
      /^barbican-kek c_barbican__barbican SELECT /m,
    );
    repair();
    await admin.delete(typeOf('OpenStackBackup'), { namespace, name: 'a' });
    await until(() => cr('OpenStackBackup', 'a') === undefined);
    await restartOperator(() => clock.advance(minute));
    await clock.advance(minute);
    expect(condition()?.reason).toBe('KeysNotBackedUp');
    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => condition()?.status === 'True');
  });

  it('delays a schema migration until its dump has finished', async () => {
    const { apply, clock, cr, job, override, patch, until, world } = await startCloud();
    const migration = job('c-keystone-db-sync')?.metadata.uid;
    // The main container starts only after the dump, which is an init container.
    const finish = override('upload', { pullMs: 20 * minute });
    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => world.api.store.list(Builtin.Pod).some(({ metadata }) => metadata.name.startsWith('b-upload')));
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await clock.advance(10 * minute);
    expect([undefined, migration]).toContain(job('c-keystone-db-sync')?.metadata.uid);
    expect(cr('Keystone', 'c-keystone')?.status?.waitingFor).toContain('Pod/b-upload');
    finish();
    await until(() => ![undefined, migration].includes(job('c-keystone-db-sync')?.metadata.uid));
  });

  it('delays a schema migration for only two minutes if its Pod cannot be scheduled', async () => {
    const { apply, clock, job, patch, until } = await startCloud();
    const migration = job('c-keystone-db-sync')?.metadata.uid;
    const hasMigrationStarted = () => ![undefined, migration].includes(job('c-keystone-db-sync')?.metadata.uid);
    await apply('OpenStackBackup', 'b', { ...backupSpec, resources: { requests: { cpu: 1000 } } });
    await clock.advance(10_000);
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await clock.advance(minute);
    expect(hasMigrationStarted()).toBe(false);
    await until(hasMigrationStarted);
  });

  it('waits while a schema migration is running or has failed', async () => {
    const { apply, clock, cr, job, override, patch, until } = await startCloud();
    override('db-sync', { runMs: 5 * minute, exitCode: 1 });
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await until(() => cr('Keystone', 'c-keystone')?.status?.waitingFor?.includes('db-sync is running') === true);
    await apply('OpenStackBackup', 'b', backupSpec);
    await clock.advance(12 * minute);
    expect([cr('OpenStackBackup', 'b')?.status?.state, job('b-upload')]).toEqual(['SecretsReady', undefined]);
  });

  it('does not back up a replaced database volume', async () => {
    const { admin, apply, clock, cr, job, until } = await startCloud();
    await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-mariadb-0' });
    await admin.delete(Builtin.Pod, { namespace, name: 'c-mariadb-0' });
    await until(() => reasonOf(cr('MariaDB', 'c-mariadb')) === 'DataReplaced');
    await apply('OpenStackBackup', 'b', backupSpec);
    await clock.advance(3 * minute);
    expect(conditionOf(cr('MariaDB', 'c-mariadb'), 'Available')?.status).toBe('True');
    expect([reasonOf(cr('OpenStackBackup', 'b')), job('b-upload')]).toEqual(['DependencyNotReady', undefined]);
  });

  it('releases an upgrade that requires a recent backup', async () => {
    const { apply, clock, controlPlane, cr, patch, until } = await startCloud();
    const old = new Date(clock.now() - 2 * hour).toISOString();
    await patch('MariaDB', 'c-mariadb', { metadata: { annotations: { [Annotation.backedUpAt]: old } } });
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1', backupBeforeUpgrade: {} } });
    await clock.advance(5 * minute);
    expect(cr('Keystone', 'c-keystone')?.spec?.release).toBe('2025.2');
    expect(reasonOf(controlPlane())).toBe('BackupRequired');
    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => cr('Keystone', 'c-keystone')?.spec?.release === '2026.1');
  });

  it('precedes the irreversible upgrades of the servers', async () => {
    const { apply, clock, controlPlane, cr, patch, until } = await startCloud({ release: '2025.1' });
    const releases = () =>
      [cr('MariaDB', 'c-mariadb'), cr('RabbitMQ', 'c-rabbitmq')].map((each) => each?.spec?.release);
    const upgrade = { release: '2026.1' };
    await patch('OpenStackControlPlane', 'c', {
      spec: { mariadb: upgrade, rabbitmq: upgrade, backupBeforeUpgrade: {} },
    });
    await clock.advance(5 * minute);
    expect([reasonOf(controlPlane()), ...releases()]).toEqual(['BackupRequired', '2025.1', '2025.1']);
    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => releases().every((release) => release === '2026.1') && isReady(controlPlane()));
  });

  it('records a partly migrated schema after the manifest of a failed upgrade is reverted', async () => {
    const { apply, controlPlane, cr, job, patch, until, world } = await startCloud();
    const repair = world.overridePodBehavior(({ metadata }) => metadata.name.includes('glance-db-sync'), {
      exitCode: 1,
    });
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await until(() => cr('Glance', 'c-glance')?.status?.machine?.attempts !== undefined);
    await patch('OpenStackControlPlane', 'c', { spec: { release: null } });
    repair();
    await until(() => isReady(controlPlane()));
    expect(controlPlane()?.status?.['release']).toBe('2025.2');

    await apply('OpenStackBackup', 'b', backupSpec);
    await until(() => isReady(cr('OpenStackBackup', 'b')));
    expect(cr('OpenStackBackup', 'b')?.status).toMatchObject({ release: '2025.2, 2026.1', partlyMigrated: ['glance'] });
    expect(JSON.stringify(job('b-upload')?.spec).replaceAll('\\', '')).toContain('"partlyMigrated":["glance"]');
  });
});

describe('OpenStackBackupSchedule', () => {
  it('keeps its completed backups while newer ones fail, and recovers', async () => {
    const { apply, clock, cr, names, override, until } = await startCloud();
    const schedule = () => cr('OpenStackBackupSchedule', 's');
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '30 * * * *', keep: 2 });
    await until(() => isReady(schedule()));
    expect(names('OpenStackBackup')).toEqual([]);
    await clock.advance(Date.parse(String(schedule()?.status?.['nextBackupTime'])) - clock.now() + 2.5 * hour);
    const completed = names('OpenStackBackup');
    expect(completed.map((name) => cr('OpenStackBackup', name)?.status?.state)).toEqual(['Succeeded', 'Succeeded']);
    expect(schedule()?.status?.['lastBackupID']).toBe(cr('OpenStackBackup', completed[1]!)?.status?.['backupID']);
    expect(listOutages(schedule())).toEqual([]);

    const repair = override('upload', { exitCode: 1 });
    await clock.advance(3 * hour);
    expect(names('OpenStackBackup')).toEqual([...completed, expect.any(String)]);
    expect(schedule()?.status).toMatchObject({ state: 'Degraded', cause: { kind: 'OpenStackBackup' } });
    repair();
    await until(() => isReady(schedule()) && names('OpenStackBackup').length === 2);
    expect(names('OpenStackBackup')[0]).toBe(completed[1]);
  });

  it('is Degraded from a skipped run until a backup succeeds', async () => {
    const { admin, apply, clock, cr, names, override, typeOf, until } = await startCloud();
    const schedule = () => cr('OpenStackBackupSchedule', 's');
    const finish = override('upload', { hang: true });
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '*/10 * * * *' });
    await until(() => names('OpenStackBackup').length === 1);
    await clock.advance(9 * minute);
    expect(isReady(schedule())).toBe(true);
    await clock.advance(2 * minute);
    expect(schedule()?.status).toMatchObject({ state: 'Degraded', cause: { reason: 'BackupMissed' } });
    await admin.delete(typeOf('OpenStackBackup'), { namespace, name: names('OpenStackBackup')[0]! });
    await clock.advance(minute);
    expect(schedule()?.status?.state).toBe('Degraded');
    finish();
    await until(() => isReady(schedule()));
    expect(schedule()?.status?.['lastBackupID']).toBeDefined();
  });

  it('finishes its running backup but creates none while suspended, and catches up once', async () => {
    const { apply, clock, controlPlane, cr, names, patch, until } = await startCloud();
    const schedule = () => cr('OpenStackBackupSchedule', 's');
    await patch('OpenStackControlPlane', 'c', { spec: { mariadb: { backupMaxAge: '1h30m' } } });
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '30 * * * *' });
    await until(() => names('OpenStackBackup').length === 1);
    await patch('OpenStackBackupSchedule', 's', { spec: { suspend: true } });
    await clock.advance(80 * minute);
    expect(conditionOf(controlPlane(), 'BackedUp')?.status).toBe('True');
    await clock.advance(hour);
    expect(names('OpenStackBackup')).toHaveLength(1);
    expect(conditionOf(controlPlane(), 'BackedUp')?.reason).toBe('BackupExpired');
    expect([isReady(schedule()), conditionOf(schedule(), 'Suspended')?.status]).toEqual([true, 'True']);
    expect(schedule()?.status).not.toHaveProperty('nextBackupTime');

    await patch('OpenStackBackupSchedule', 's', { spec: { suspend: false } });
    await clock.advance(20 * minute);
    expect(names('OpenStackBackup')).toHaveLength(2);
    expect(conditionOf(controlPlane(), 'BackedUp')?.status).toBe('True');
    expect(conditionOf(schedule(), 'Suspended')).toBeUndefined();
    expect(schedule()?.status).toHaveProperty('nextBackupTime');
  });

  it('creates one backup for an upgrade that names it, unless it is suspended', async () => {
    const { apply, clock, controlPlane, names, patch, until } = await startCloud();
    await patch('OpenStackControlPlane', 'c', {
      spec: { release: '2026.1', backupBeforeUpgrade: { scheduleRef: 's' } },
    });
    await until(() => reasonOf(controlPlane()) === 'BackupRequired');
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '0 0 1 7 *', suspend: true });
    await until(() => reasonOf(controlPlane()) === 'ScheduleSuspended');
    await clock.advance(5 * minute);
    expect(names('OpenStackBackup')).toEqual([]);
    await patch('OpenStackBackupSchedule', 's', { spec: { suspend: false } });
    await until(() => controlPlane()?.status?.['release'] === '2026.1' && isReady(controlPlane()));
    await clock.advance(5 * minute);
    expect(names('OpenStackBackup')).toHaveLength(1);
  });

  it('creates the backup for an upgrade if it is the only schedule', async () => {
    const { apply, cr, names, patch, until, stopBackups } = await startCloud();
    stopBackups();
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '0 0 1 7 *' });
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await until(() => cr('Keystone', 'c-keystone')?.spec?.release === '2026.1');
    expect(names('OpenStackBackup')).toHaveLength(1);
    expect(cr('MariaDB', 'c-mariadb')?.status).toHaveProperty('lastBackupTime');
  });

  it('creates another backup if the first one expires before the services are upgraded', async () => {
    const { apply, controlPlane, names, patch, until, world } = await startCloud();
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '0 0 1 7 *' });
    world.overridePodBehavior(({ metadata }) => metadata.name.includes('ovn-image-check'), { runMs: 4 * minute });
    const backupBeforeUpgrade = { scheduleRef: 's', maxAge: '2m' };
    await patch('OpenStackControlPlane', 'c', {
      spec: { release: '2026.1', ovnNetwork: { release: '2026.1' }, backupBeforeUpgrade },
    });
    await until(() => controlPlane()?.status?.['release'] === '2026.1' && isReady(controlPlane()));
    expect(names('OpenStackBackup').length).toBeGreaterThan(1);
  });

  it('reports a control plane that does not exist', async () => {
    const { apply, cr, until } = await startCloud();
    await apply('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: '0 2 * * *', controlPlaneRef: 'typo' });
    await until(() => reasonOf(cr('OpenStackBackupSchedule', 's')) === 'ControlPlaneNotFound');
  });
});

describe('OpenStackRestore', () => {
  const listPods = ({ world }: Cloud, pattern: RegExp) =>
    world.api.store.list(Builtin.Pod).flatMap(({ metadata }) => (pattern.test(metadata.name) ? [metadata.uid] : []));
  const databaseClients = /-(api|neutron-server|conductor|scheduler)-/;

  it('imports while the services are stopped, restores the keys, and reruns the setup Jobs', async () => {
    const cloud = await startCloud();
    const { apply, controlPlane, cr, job, override, until } = cloud;
    const [sync, caches] = [job('c-nova-db-sync')?.metadata.uid, listPods(cloud, /memcached|nova-compute-0/)];
    override('check', checkOutput());
    const finish = override('import', { hang: true });
    await cloud.restore('r');
    await until(() => job('r-import') !== undefined);
    expect(listPods(cloud, databaseClients)).toEqual([]);

    await apply('OpenStackBackup', 'b', backupSpec);
    await cloud.restore('other', { backupCurrentState: false });
    await until(() => cr('OpenStackRestore', 'other')?.status?.cause?.name === 'r');
    expect([job('b-upload'), job('other-import')]).toEqual([undefined, undefined]);
    expect(readKeys(cloud)).not.toEqual(keys);
    await cloud.admin.delete(cloud.typeOf('OpenStackRestore'), { namespace, name: 'other' });

    finish();
    await until(() => isReady(cr('OpenStackRestore', 'r')));
    expect([isReady(controlPlane()), readKeys(cloud)]).toEqual([true, keys]);
    expect(job('c-nova-db-sync')?.metadata.uid).not.toBe(sync);
    expect(job('c-neutron-ovn-sync')).toBeDefined();
    expect(caches).toHaveLength(2);
    expect(listPods(cloud, /memcached|nova-compute-0/).filter((uid) => !caches.includes(uid))).toHaveLength(2);
    await until(() => isReady(cr('OpenStackBackup', 'b')));
  });

  it.each([
    { problem: 'a failed check', check: { exitCode: 1 }, reason: 'JobFailed' },
    { problem: 'another release', check: checkOutput('2026.1'), reason: 'BackupIncompatible' },
    {
      problem: 'a missing standalone service',
      check: checkOutput('2025.2', [...services, 'heat.h']),
      reason: 'BackupIncompatible',
    },
    { problem: 'a missing service', check: checkOutput('2025.2', [...services, 'heat']), reason: 'BackupIncompatible' },
  ])('changes nothing after $problem', async ({ check, reason }) => {
    const cloud = await startCloud();
    const { cr, override, until, world } = cloud;
    const listVersions = () => world.api.store.list(Builtin.Deployment).map(({ metadata }) => metadata.resourceVersion);
    await until(() => cloud.get(Builtin.Deployment, 'c-monitor')?.status?.availableReplicas === 1);
    const before = listVersions();
    override('check', check);
    await cloud.restore('r');
    await until(() => conditionOf(cr('OpenStackRestore', 'r'), 'Stalled')?.status === 'True');
    expect(reasonOf(cr('OpenStackRestore', 'r'))).toBe(reason);
    expect(listVersions()).toEqual(before);
    expect(cr('MariaDB', 'c-mariadb')?.metadata.annotations).not.toHaveProperty([Annotation.restore]);
  });

  it('imports only once if the operator restarts and the status is lost in every state', { tags: 'gate' }, async () => {
    const cloud = await startCloud();
    const { admin, clock, cr, job, override, restartOperator, typeOf, until } = cloud;
    const restore = () => cr('OpenStackRestore', 'r');
    override('check', checkOutput());
    await cloud.restore('r');
    const [states, imports] = [new Set<string | undefined>([undefined]), new Set<string | undefined>([undefined])];
    while (!states.has('Succeeded')) {
      await until(() => !states.has(restore()?.status?.state));
      states.add(restore()?.status?.state);
      imports.add(job('r-import')?.metadata.uid);
      await restartOperator(() =>
        admin.mergePatch(
          typeOf('OpenStackRestore'),
          { namespace, name: 'r' },
          { status: null },
          { subresource: 'status' },
        ),
      );
    }
    const pods = listPods(cloud, databaseClients);
    await admin.delete(Builtin.Job, { namespace, name: 'r-import' });
    await admin.delete(Builtin.Secret, { namespace, name: 'keys' });
    await clock.advance(5 * minute);
    expect([...states]).toEqual(
      expect.arrayContaining(['Confirmed', 'UndoPrepared', 'ServicesStopped', 'ServicesResumed']),
    );
    expect([imports.size, job('r-import'), isReady(restore())]).toEqual([2, undefined, true]);
    expect([listPods(cloud, databaseClients), readKeys(cloud)]).toEqual([pods, keys]);
  });

  it('keeps the services stopped after a failed import, until another restore succeeds', { tags: 'gate' }, async () => {
    const cloud = await startCloud();
    const { admin, clock, cr, override, typeOf, until } = cloud;
    override('check', checkOutput());
    const repair = override('import', { exitCode: 1 });
    await cloud.restore('r');
    await until(() => reasonOf(cr('OpenStackRestore', 'r')) === 'JobFailed');
    await admin.delete(typeOf('OpenStackRestore'), { namespace, name: 'r' });
    await clock.advance(2 * minute);
    const keystone = () => cr('Keystone', 'c-keystone');
    expect(conditionOf(keystone(), 'Stalled')).toMatchObject({ status: 'True', reason: 'RestoreIncomplete' });
    expect(conditionOf(cloud.controlPlane(), 'Stalled')?.status).toBe('True');
    await cloud.patch('Keystone', 'c-keystone', { metadata: { annotations: { [Annotation.paused]: null } } });
    await clock.advance(2 * minute);
    expect([reasonOf(keystone()), listPods(cloud, databaseClients)]).toEqual(['RestoreIncomplete', []]);
    repair();
    await cloud.restore('with-undo');
    await until(() => cr('OpenStackRestore', 'with-undo')?.status?.state === 'Failed');
    expect(reasonOf(cr('OpenStackRestore', 'with-undo'))).toBe('UndoBackupUnavailable');
    await cloud.restore('second', { backupCurrentState: false });
    await until(() => isReady(cr('OpenStackRestore', 'second')));
  });

  it('recovers a control plane whose database volume was replaced', async () => {
    const cloud = await startCloud();
    const { admin, cr, job, override, typeOf, until } = cloud;
    await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-mariadb-0' });
    await admin.delete(Builtin.Pod, { namespace, name: 'c-mariadb-0' });
    await until(() => reasonOf(cr('MariaDB', 'c-mariadb')) === 'DataReplaced');
    override('check', checkOutput());
    await cloud.restore('r');
    await until(() => reasonOf(cr('OpenStackRestore', 'r')) === 'UndoBackupUnavailable');
    expect(cr('OpenStackRestore', 'r')?.status?.waitingFor).toContain('spec.backupCurrentState');
    expect(job('r-import')).toBeUndefined();
    await admin.delete(typeOf('OpenStackRestore'), { namespace, name: 'r' });
    await cloud.restore('second', { backupCurrentState: false });
    await until(() => isReady(cr('OpenStackRestore', 'second')));
  });
});

it('keeps the start of a failing backup, and reports only a warning after a later one has succeeded', async () => {
  const { apply, clock, cr, until, world } = await startCloud();
  const problems = () => readProblems(cr('OpenStackBackup', 'old')!);
  world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('old-upload'), { exitCode: 1 });
  await apply('OpenStackBackup', 'old', backupSpec);
  await until(() => problems().some(isFault));
  const since = problems()[0]?.since;
  expect(await clock.advanceUntil(() => problems()[0]?.since !== since, 3 * hour)).toBe(false);
  expect(cr('OpenStackBackup', 'old')?.status?.state).toBe('Failed');
  await apply('OpenStackBackup', 'new', backupSpec);
  await until(() => isReady(cr('OpenStackBackup', 'new')));
  await until(() => !problems().some(isFault));
  expect(problems()[0]).toMatchObject({ severity: 'Warning', since });
  expect(isReady(cr('OpenStackBackup', 'old'))).toBe(false);
});
