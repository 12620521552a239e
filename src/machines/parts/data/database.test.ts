import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  readyMariaDbWithStatus,
  buildComponentPod,
  createRenderContext,
} from '../../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { applyPatch, type Checkpoint } from '../../engine/ledger.ts';
import { renderTemplate } from '../../engine/text.ts';
import { metadataNameRule } from '../spec.ts';
import {
  checkpointPatchForAcceptedData,
  databaseConnectionUrl,
  databaseCreateJob,
  getServiceDatabase,
  createDatabaseSql,
  databaseDropJob,
  dropDatabaseSql,
  getDatabaseDataID,
  verifyDatabaseDataID,
} from './database.ts';

interface Spec {
  readonly database: { readonly secretName?: string };
}

const spec: Spec = { database: {} };
type ScopeOptions = Parameters<typeof createRenderContext<Spec>>[0];
const createScope = (overrides: ScopeOptions = {}) => createRenderContext<Spec>({ spec, ...overrides });
const withMariadbStatus = (status: object) => ({ dependencies: { database: readyMariaDbWithStatus(status) } });

/** Names that the API server admits. */
const pattern = /matches\('(.+)'\)/.exec(metadataNameRule().rule)?.[1] ?? '';
const resourceNames = fc
  .tuple(fc.constantFrom(...'abkn'), fc.array(fc.constantFrom(...'abkeystonecv019-'), { maxLength: 31 }))
  .map(([first, rest]) => first + rest.join(''))
  .filter((name) => new RegExp(pattern).test(name));

/** Databases of the services of OpenStack: each kind of resource and the plain names it has. */
const services: Readonly<Record<string, readonly string[]>> = {
  Keystone: [],
  Glance: [],
  Placement: [],
  Neutron: [],
  Cinder: [],
  Nova: ['nova', 'nova_api', 'nova_cell0'],
};
const serviceKinds = fc.constantFrom(...Object.keys(services));
const databasesOf = (kindName: string, name: string) =>
  getServiceDatabase(createScope({ kind: kindName, name }), services[kindName]);

describe('databaseOf', () => {
  it.each([
    { kindName: 'Keystone', name: 'keystone', user: 'keystone', databases: ['keystone'] },
    { kindName: 'Nova', name: 'nova', user: 'nova', databases: ['nova', 'nova_api', 'nova_cell0'] },
    { kindName: 'Keystone', name: 'a-b', user: 'a_b__keystone', databases: ['a_b__keystone'] },
    {
      kindName: 'Nova',
      name: 'keystone',
      user: 'keystone__nova',
      databases: ['keystone__nova', 'keystone__nova_api', 'keystone__nova_cell0'],
    },
  ])('of $kindName $name are $databases for $user', ({ kindName, name, user, databases }) => {
    expect(databasesOf(kindName, name)).toMatchObject({ user, names: databases, host: 'mariadb.ns.svc' });
  });

  it('never gives two resources the same user or database', () => {
    fc.assert(
      fc.property(serviceKinds, resourceNames, serviceKinds, resourceNames, (kindA, a, kindB, b) => {
        fc.pre(kindA !== kindB || a !== b);
        const [first, second] = [databasesOf(kindA, a), databasesOf(kindB, b)];
        expect(first.user).not.toBe(second.user);
        expect(first.names.filter((name) => second.names.includes(name))).toEqual([]);
      }),
      { numRuns: 5000 },
    );
  });

  it('never gives names that differ only in - and _, or in what is before the two underscores', () => {
    const similarNames = [
      'a',
      'a-',
      'a-b',
      'ab',
      'keystone',
      'nova',
      'nova-api',
      'a--nova',
      'a-nova',
      'nova-nova',
      'a--b',
      'cell0',
    ].filter((name) => new RegExp(pattern).test(name));
    const all = Object.keys(services).flatMap((kindName) =>
      similarNames.flatMap((name) => databasesOf(kindName, name).names),
    );
    expect(all.filter((name, index) => all.indexOf(name) !== index)).toEqual([]);
  });

  it('keeps every name within the 64 characters of MariaDB, and free of quotes', () => {
    fc.assert(
      fc.property(serviceKinds, resourceNames, (kindName, name) => {
        const { user, names: databases } = databasesOf(kindName, name);
        for (const each of [user, ...databases]) expect(each).toMatch(/^[a-z0-9_]{1,64}$/);
      }),
    );
  });

  it('takes the password from the Secret that the user names, or from its own', () => {
    expect(getServiceDatabase(createScope()).password('url')).toEqual({
      secret: 'a-db-password',
      key: 'password',
      encoding: 'url',
    });
    expect(getServiceDatabase(createScope({ spec: { database: { secretName: 'mine' } } })).password('sql').secret).toBe(
      'mine',
    );
  });
});

describe('connection and SQL', () => {
  // detects-mutation: database-password-not-updated
  it('hold the password in the form that its place needs', () => {
    const database = getServiceDatabase(createScope());
    const read = () => "p@ss'\\";
    expect(renderTemplate(databaseConnectionUrl(database), read)).toBe(
      'mysql+pymysql://a__keystone:p%40ss%27%5C@mariadb.ns.svc:3306/a__keystone?ssl_ca=/etc/openstack/database.crt',
    );
    expect(renderTemplate(createDatabaseSql(database), read).trim().split('\n')).toEqual([
      'CREATE DATABASE IF NOT EXISTS `a__keystone` CHARACTER SET utf8mb3;',
      "CREATE USER IF NOT EXISTS 'a__keystone'@'%' IDENTIFIED BY 'p@ss''\\\\';",
      "ALTER USER 'a__keystone'@'%' IDENTIFIED BY 'p@ss''\\\\';",
      "GRANT ALL PRIVILEGES ON `a__keystone`.* TO 'a__keystone'@'%';",
    ]);
    expect(renderTemplate(dropDatabaseSql(database), read)).toBe(
      "DROP DATABASE IF EXISTS `a__keystone`;\nDROP USER IF EXISTS 'a__keystone'@'%';\n",
    );
  });
});

describe('the identity of the data', () => {
  it.each([
    { reported: 'd1', recorded: undefined, identity: 'd1' },
    { reported: 'd1', recorded: 'd1', identity: 'd1' },
    { reported: undefined, recorded: 'd1', identity: 'd1' },
  ])('is $identity where MariaDB says $reported and $recorded is recorded', ({ reported, recorded, identity }) => {
    const scope = createScope({
      ...withMariadbStatus({ dataID: reported }),
      ...(recorded === undefined ? {} : { checkpoint: { dataID: recorded } }),
    });
    expect(getDatabaseDataID(scope)).toBe(identity);
    expect(verifyDatabaseDataID(scope)).toBe(identity);
  });

  it('is waited for where nobody knows it', () => {
    expect(verifyDatabaseDataID(createScope())).toMatchObject({ blocked: { reason: 'DependencyNotReady' } });
  });

  it('that is another than the recorded one lets nothing run, and says what to write', () => {
    const scope = createScope({ ...withMariadbStatus({ dataID: 'd2' }), checkpoint: { dataID: 'd1' } });
    const { blocked } = verifyDatabaseDataID(scope) as { blocked: { message: string } };
    expect(blocked).toMatchObject({ stalled: true, reason: 'DataReplaced', by: { kind: 'MariaDB', name: 'mariadb' } });
    expect(blocked.message).toEqual(mentioning('accept-data', 'd2=restored', 'd2=empty'));
    expect(databaseCreateJob<Spec>().observe(scope)).toMatchObject({
      health: 'blocked',
      stalled: true,
      reason: 'DataReplaced',
    });
    expect(databaseCreateJob<Spec>().observe(scope).action).toBeUndefined();
  });
});

describe('acceptedData', () => {
  const baseCheckpoint: Checkpoint = {
    jobs: {
      'db-create': { database: 'd1', user: 'u', password: digest('p') },
      'db-sync': { database: 'd1', image: 'i' },
      'endpoint-create': { url: 'u' },
    },
    completed: {},
    digests: {},
    volumes: {},
    jobOutputs: {},
    handledRequests: { acceptedData: 'nothing' },
    dataID: 'd1',
  };
  const patchedCheckpoint = (
    status: object,
    overrides: Partial<Checkpoint> = {},
    objects: readonly KubeObject[] = [],
  ) => {
    const initial = { ...baseCheckpoint, ...overrides };
    return applyPatch(
      initial,
      checkpointPatchForAcceptedData(createScope({ ...withMariadbStatus(status), checkpoint: initial, objects })) ?? {},
    );
  };

  it.each([
    { what: 'nothing was accepted', status: { dataID: 'd2' } },
    { what: 'other data was accepted', status: { dataID: 'd2', acceptedData: 'd3=restored' } },
    { what: 'data with a longer name was accepted', status: { dataID: 'd2', acceptedData: 'd22=restored' } },
    { what: 'MariaDB does not say', status: { acceptedData: 'd2=empty' } },
  ])('changes nothing where $what', ({ status }) => {
    expect(patchedCheckpoint(status)).toEqual(baseCheckpoint);
  });

  it.each(['d2', 'd1'])('with =restored lets every Job run anew, and forgets none (%s)', (dataID) => {
    const acceptedData = `${dataID}=restored`;
    const jobs = Object.fromEntries(
      Object.entries(baseCheckpoint.jobs).map(([id, key]) => {
        const updatedInputs = 'database' in key ? { ...key, database: dataID } : key;
        return [id, { ...updatedInputs, overtaken: 'data' }];
      }),
    );
    const next = patchedCheckpoint({ dataID, acceptedData });
    expect(next).toMatchObject({ dataID, release: '', handledRequests: { acceptedData } });
    expect(next.jobs).toEqual(jobs);
    expect(acceptedData && patchedCheckpoint({ dataID, acceptedData }, next)).toEqual(next);
  });

  it('does not believe a Job that ran before', () => {
    const job = buildLiveObject(Builtin.Job, 'a-db-sync');
    for (const mode of ['restored', 'empty'])
      expect(patchedCheckpoint({ dataID: 'd1', acceptedData: `d1=${mode}` }, {}, [job]).jobs['db-sync']).toEqual({
        database: 'd1',
        image: 'i',
        overtaken: job.metadata.uid,
      });
  });

  it.each(['d2', 'd1'])('with =empty forgets every Job (%s)', (dataID) => {
    expect(patchedCheckpoint({ dataID, acceptedData: `${dataID}=empty` }).jobs).toEqual({});
  });

  it('takes what was accepted before versions noted it for known', () => {
    const next = patchedCheckpoint({ dataID: 'd1', acceptedData: 'd1=restored' }, { handledRequests: {} });
    expect(next).toEqual({ ...baseCheckpoint, handledRequests: { acceptedData: 'd1=restored' } });
  });

  it('changes nothing of a resource that has no records yet', () => {
    expect(
      checkpointPatchForAcceptedData(createScope(withMariadbStatus({ dataID: 'd2', acceptedData: 'd2=empty' }))),
    ).toBeUndefined();
  });
});

describe('the Job that makes the database', () => {
  const secret = buildLiveObject(Builtin.Secret, 'a-db-password', { digests: { password: digest('p') } });
  const key = { database: 'd1', user: 'a__keystone', password: digest('p') };

  it('stands for data, user and password, and teaches the identity of the data', () => {
    const scope = createScope({ ...withMariadbStatus({ dataID: 'd1' }), objects: [secret] });
    const initial = databaseCreateJob<Spec>().observe(scope);
    expect(initial.jobInputs).toBe(JSON.stringify({ database: 'd1', password: digest('p'), user: 'a__keystone' }));
    if (initial.action?.verb !== 'create') throw new Error('not created');
    const complete = { conditions: [{ type: 'Complete', status: 'True' }] };
    const { metadata } = initial.action.object;
    const job = { ...initial.action.object, metadata: { ...metadata, uid: 'uid-of-job' }, status: complete };
    const observation = databaseCreateJob<Spec>().observe(
      createScope({ ...withMariadbStatus({ dataID: 'd1' }), objects: [secret, job] }),
    );
    const jobOutputs = { 'db-create': 'uid-of-job' };
    const handledRequests = { acceptedData: 'nothing', databaseServer: scope.dependency('database').name };
    expect(observation.checkpointPatch).toEqual({
      dataID: 'd1',
      jobOutputs,
      handledRequests,
      jobs: { 'db-create': key },
    });
  });

  it('runs again when the password is another', () => {
    const changed = buildLiveObject(Builtin.Secret, 'a-db-password', { digests: { password: digest('q') } });
    const record = { dataID: 'd1', jobs: { 'db-create': key } };
    expect(
      databaseCreateJob<Spec>().observe(
        createScope({ ...withMariadbStatus({ dataID: 'd1' }), objects: [secret], checkpoint: record }),
      ).health,
    ).toBe('ready');
    const observation = databaseCreateJob<Spec>().observe(
      createScope({ ...withMariadbStatus({ dataID: 'd1' }), objects: [changed], checkpoint: record }),
    );
    expect(observation).toMatchObject({
      health: 'lost',
      reason: 'NotRun',
      message: mentioning('Job/a-db-create', 'password'),
    });
  });

  it('uses the image of the MariaDB it speaks to, and holds no password', () => {
    const peers = { database: readyMariaDbWithStatus({ dataID: 'd1' }, { image: 'mirror/mariadb:1' }) };
    const { action } = databaseCreateJob<Spec>().observe(createScope({ dependencies: peers, objects: [secret] }));
    const text = JSON.stringify(action);
    expect(text).toContain('mirror/mariadb:1');
    expect(text).toContain('source /etc/database/database.sql');
    expect(text).not.toContain('MYSQL_PWD');
  });
});

describe('the Job that drops the database', () => {
  const createdCheckpoint = { dataID: 'd1', jobs: { 'db-create': { database: 'd1' } } };
  const config = buildLiveObject(Builtin.Secret, 'a-config', { digests: {} });

  it.each([
    { what: 'it was never made', overrides: withMariadbStatus({ dataID: 'd1' }), emitsEvent: false },
    {
      what: 'the namespace is being deleted',
      overrides: { ...withMariadbStatus({ dataID: 'd1' }), checkpoint: createdCheckpoint, namespaceTerminating: true },
      emitsEvent: true,
    },
    { what: 'MariaDB/mariadb is gone', overrides: { checkpoint: createdCheckpoint }, emitsEvent: true },
  ])('is skipped where $what, with an Event: $emitsEvent', ({ overrides, emitsEvent }) => {
    const observation = databaseDropJob<Spec>().observe(createScope({ ...overrides, objects: [config] }));
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      reason: 'Skipped',
      involvedObject: { kind: 'MariaDB', name: 'mariadb' },
    });
    expect(observation.action).toBeUndefined();
    expect((observation.events ?? []).map((note) => note.reason)).toEqual(emitsEvent ? ['CleanUpSkipped'] : []);
  });

  it('is skipped where what it reads is gone, and while a foreground deletion takes away whatever is made', () => {
    expect(
      databaseDropJob<Spec>().observe(
        createScope({ ...withMariadbStatus({ dataID: 'd1' }), checkpoint: createdCheckpoint }),
      ).message,
    ).toContain('Secret/a-config');
    const scope = createScope({
      ...withMariadbStatus({ dataID: 'd1' }),
      checkpoint: createdCheckpoint,
      objects: [config],
    });
    const { metadata } = scope.cr;
    const foreground = { ...scope, cr: { ...scope.cr, metadata: { ...metadata, finalizers: ['foregroundDeletion'] } } };
    expect(databaseDropJob<Spec>().observe(foreground)).toMatchObject({
      health: 'ready',
      completed: true,
      reason: 'Skipped',
    });
  });

  it('runs where there is something to drop and somebody to ask', () => {
    expect(
      databaseDropJob<Spec>().observe(
        createScope({ ...withMariadbStatus({ dataID: 'd1' }), checkpoint: createdCheckpoint, objects: [config] }),
      ),
    ).toMatchObject({
      health: 'absent',
      action: { verb: 'create' },
    });
    const leftoverPod = buildComponentPod('db-drop', {});
    expect(
      databaseDropJob<Spec>().observe(
        createScope({ ...withMariadbStatus({}), checkpoint: createdCheckpoint, objects: [config, leftoverPod] }),
      ).action,
    ).toBeUndefined();
  });
});
