import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  readyMariaDbWithStatus,
  buildComponentPod,
  createRenderContext,
} from '../../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { applyCheckpointPatches, type Checkpoint } from '../../engine/checkpoint.ts';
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
import { metadataNameRule } from '../../../tools/codegen/crd.ts';
import { renderTemplate } from '../../../../test/support/secret-template.ts';

interface Spec {
  readonly database: { readonly secretName?: string };
}

const spec: Spec = { database: {} };
type ScopeOptions = Parameters<typeof createRenderContext<Spec>>[0];
const createScope = (overrides: ScopeOptions = {}) => createRenderContext<Spec>({ spec, ...overrides });
const withMariadbStatus = (status: object) => ({ dependencies: { database: readyMariaDbWithStatus(status) } });

/** The pattern for resource names that the API server accepts. */
const pattern = /matches\('(.+)'\)/.exec(metadataNameRule().rule)?.[1] ?? '';
const resourceNames = fc
  .tuple(fc.constantFrom(...'abkn'), fc.array(fc.constantFrom(...'abkeystonecv019-'), { maxLength: 31 }))
  .map(([first, rest]) => first + rest.join(''))
  .filter((name) => new RegExp(pattern).test(name));

/**
 * Maps each kind to the names of its databases, without a resource prefix. An empty list means one database, named
 * after the kind in lowercase.
 */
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

const withData = (options: ScopeOptions) => createScope({ ...withMariadbStatus({ dataID: 'd1' }), ...options });
const observeCreate = (options: ScopeOptions) => databaseCreateJob<Spec>().observe(withData(options));
const observeDrop = (options: ScopeOptions) => databaseDropJob<Spec>().observe(withData(options));

describe('getServiceDatabase', () => {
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
  ])('returns $databases and user $user for $kindName/$name', ({ kindName, name, user, databases }) => {
    expect(databasesOf(kindName, name)).toMatchObject({ user, names: databases, host: 'mariadb.ns.svc' });
  });

  it('never gives two resources the same user or database', async () => {
    await fc.assert(
      fc.property(serviceKinds, resourceNames, serviceKinds, resourceNames, (kindA, a, kindB, b) => {
        fc.pre(kindA !== kindB || a !== b);
        const [first, second] = [databasesOf(kindA, a), databasesOf(kindB, b)];
        expect(first.user).not.toBe(second.user);
        expect(first.names.filter((name) => second.names.includes(name))).toEqual([]);
      }),
      { numRuns: 5000 },
    );
  });

  it('returns distinct database names for similar resource names', () => {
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

  it('keeps every name within the 64 characters of MariaDB, and free of quotes', async () => {
    await fc.assert(
      fc.property(serviceKinds, resourceNames, (kindName, name) => {
        const { user, names: databases } = databasesOf(kindName, name);
        for (const each of [user, ...databases]) expect(each).toMatch(/^[a-z0-9_]{1,64}$/);
      }),
    );
  });

  it('uses the password in the user-provided Secret, or else the generated one', () => {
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

describe('the connection URL and the SQL files', () => {
  it('escape the password for their syntax, and set the collation', () => {
    const database = getServiceDatabase(createScope());
    const read = () => "p@ss'\\";
    expect(renderTemplate(databaseConnectionUrl(database), read)).toBe(
      'mysql+pymysql://a__keystone:p%40ss%27%5C@mariadb.ns.svc:3306/a__keystone?ssl_ca=/etc/openstack/database.crt',
    );
    expect(renderTemplate(createDatabaseSql(database), read).trim().split('\n')).toEqual([
      'CREATE DATABASE IF NOT EXISTS `a__keystone` CHARACTER SET utf8mb3 COLLATE utf8mb3_general_ci;',
      "CREATE USER IF NOT EXISTS 'a__keystone'@'%' IDENTIFIED BY 'p@ss''\\\\';",
      "ALTER USER 'a__keystone'@'%' IDENTIFIED BY 'p@ss''\\\\';",
      "GRANT ALL PRIVILEGES ON `a__keystone`.* TO 'a__keystone'@'%';",
    ]);
    expect(renderTemplate(dropDatabaseSql(database), read)).toBe(
      "DROP DATABASE IF EXISTS `a__keystone`;\nDROP USER IF EXISTS 'a__keystone'@'%';\n",
    );
  });
});

describe('the data ID', () => {
  it.each([
    { reported: 'd1', recorded: undefined, identity: 'd1' },
    { reported: 'd1', recorded: 'd1', identity: 'd1' },
    { reported: undefined, recorded: 'd1', identity: 'd1' },
  ])(
    'is $identity if MariaDB reports $reported and the checkpoint has $recorded',
    ({ reported, recorded, identity }) => {
      const scope = createScope({
        ...withMariadbStatus({ dataID: reported }),
        ...(recorded === undefined ? {} : { checkpoint: { dataID: recorded } }),
      });
      expect(getDatabaseDataID(scope)).toBe(identity);
      expect(verifyDatabaseDataID(scope)).toBe(identity);
    },
  );

  it('blocks Jobs if it is neither reported nor recorded', () => {
    expect(verifyDatabaseDataID(createScope())).toMatchObject({ blocked: { reason: 'DependencyNotReady' } });
  });

  it('blocks Jobs and names the accept-data annotation if it differs from the recorded one', () => {
    const scope = createScope({ ...withMariadbStatus({ dataID: 'd2' }), checkpoint: { dataID: 'd1' } });
    const { blocked } = verifyDatabaseDataID(scope) as { blocked: { message: string } };
    expect(blocked).toMatchObject({
      stalled: true,
      reason: 'DataReplaced',
      involvedObject: { kind: 'MariaDB', name: 'mariadb' },
    });
    expect(blocked.message).toEqual(mentioning('accept-data', 'd2=restored', 'd2=empty'));
    expect(databaseCreateJob<Spec>().observe(scope)).toMatchObject({
      health: 'blocked',
      stalled: true,
      reason: 'DataReplaced',
    });
    expect(databaseCreateJob<Spec>().observe(scope).action).toBeUndefined();
  });
});

describe('checkpointPatchForAcceptedData', () => {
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
    entries: {},
    handledRequests: { acceptedData: 'nothing' },
    dataID: 'd1',
  };
  const patchedCheckpoint = (
    status: object,
    overrides: Partial<Checkpoint> = {},
    objects: readonly KubeObject[] = [],
  ) => {
    const initial = { ...baseCheckpoint, ...overrides };
    return applyCheckpointPatches(
      initial,
      checkpointPatchForAcceptedData(createScope({ ...withMariadbStatus(status), checkpoint: initial, objects })) ?? {},
    );
  };

  it.each([
    { description: 'nothing was accepted', status: { dataID: 'd2' } },
    { description: 'other data was accepted', status: { dataID: 'd2', acceptedData: 'd3=restored' } },
    { description: 'data with a longer name was accepted', status: { dataID: 'd2', acceptedData: 'd22=restored' } },
    { description: 'MariaDB reports no data ID', status: { acceptedData: 'd2=empty' } },
  ])('changes nothing if $description', ({ status }) => {
    expect(patchedCheckpoint(status)).toEqual(baseCheckpoint);
  });

  it.each(['d2', 'd1'])('invalidates every recorded Job run for =restored (%s)', (dataID) => {
    const acceptedData = `${dataID}=restored`;
    const jobs = Object.fromEntries(
      Object.entries(baseCheckpoint.jobs).map(([id, key]) => {
        const updatedInputs = 'database' in key ? { ...key, database: dataID } : key;
        return [id, { ...updatedInputs, invalidatedBy: 'data' }];
      }),
    );
    const next = patchedCheckpoint({ dataID, acceptedData });
    expect(next).toMatchObject({ dataID, release: '', handledRequests: { acceptedData } });
    expect(next.jobs).toEqual(jobs);
    expect(acceptedData && patchedCheckpoint({ dataID, acceptedData }, next)).toEqual(next);
  });

  it('marks an existing Job as stale', () => {
    const job = buildLiveObject(Builtin.Job, 'a-db-sync');
    for (const mode of ['restored', 'empty'])
      expect(patchedCheckpoint({ dataID: 'd1', acceptedData: `d1=${mode}` }, {}, [job]).jobs['db-sync']).toEqual({
        database: 'd1',
        image: 'i',
        invalidatedBy: job.metadata.uid,
      });
  });

  it.each(['d2', 'd1'])('drops every recorded Job run for =empty (%s)', (dataID) => {
    expect(patchedCheckpoint({ dataID, acceptedData: `${dataID}=empty` }).jobs).toEqual({});
  });

  it('only records the value if the checkpoint has no previous one', () => {
    const next = patchedCheckpoint({ dataID: 'd1', acceptedData: 'd1=restored' }, { handledRequests: {} });
    expect(next).toEqual({ ...baseCheckpoint, handledRequests: { acceptedData: 'd1=restored' } });
  });

  it('changes nothing if the checkpoint is empty', () => {
    expect(
      checkpointPatchForAcceptedData(createScope(withMariadbStatus({ dataID: 'd2', acceptedData: 'd2=empty' }))),
    ).toBeUndefined();
  });
});

describe('the db-create Job', () => {
  const secret = buildLiveObject(Builtin.Secret, 'a-db-password', { digests: { password: digest('p') } });
  const key = { database: 'd1', user: 'a__keystone', password: digest('p') };

  it('has the data ID, user and password as inputs, and records the data ID on completion', () => {
    const scope = withData({ objects: [secret] });
    const initial = databaseCreateJob<Spec>().observe(scope);
    expect(initial.jobInputs).toBe(JSON.stringify({ database: 'd1', password: digest('p'), user: 'a__keystone' }));
    if (initial.action?.verb !== 'create') throw new Error('not created');
    const complete = { conditions: [{ type: 'Complete', status: 'True' }] };
    const { metadata } = initial.action.object;
    const job = { ...initial.action.object, metadata: { ...metadata, uid: 'uid-of-job' }, status: complete };
    const observation = observeCreate({ objects: [secret, job] });
    const entries = {
      'data/database-instance': '"uid-of-job"',
      'data/database-server': JSON.stringify(scope.dependency('database').name),
      'resource/database-address': JSON.stringify({ host: 'mariadb.ns.svc', port: 3306 }),
    };
    const handledRequests = { acceptedData: 'nothing' };
    expect(observation.checkpointPatch).toEqual({
      dataID: 'd1',
      entries,
      handledRequests,
      jobs: { 'db-create': key },
    });
  });

  it('runs again when the password changes', () => {
    const changed = buildLiveObject(Builtin.Secret, 'a-db-password', { digests: { password: digest('q') } });
    const record = { dataID: 'd1', jobs: { 'db-create': key } };
    expect(observeCreate({ objects: [secret], checkpoint: record }).health).toBe('ready');
    const observation = observeCreate({ objects: [changed], checkpoint: record });
    expect(observation).toMatchObject({
      health: 'lost',
      reason: 'NotRun',
      message: mentioning('Job/a-db-create', 'password'),
    });
  });

  it('uses the image of the referenced MariaDB and has no password in its spec', () => {
    const peers = { database: readyMariaDbWithStatus({ dataID: 'd1' }, { image: 'mirror/mariadb:1' }) };
    const { action } = databaseCreateJob<Spec>().observe(createScope({ dependencies: peers, objects: [secret] }));
    const text = JSON.stringify(action);
    expect(text).toContain('mirror/mariadb:1');
    expect(text).toContain('source /etc/database/database.sql');
    expect(text).not.toContain('MYSQL_PWD');
  });
});

describe('the db-drop Job', () => {
  const createdCheckpoint = { dataID: 'd1', jobs: { 'db-create': { database: 'd1' } } };
  const config = buildLiveObject(Builtin.Secret, 'a-config', { digests: {} });

  it.each([
    {
      description: 'the database was never created',
      overrides: withMariadbStatus({ dataID: 'd1' }),
      emitsEvent: false,
    },
    {
      description: 'the namespace is being deleted',
      overrides: { ...withMariadbStatus({ dataID: 'd1' }), checkpoint: createdCheckpoint, namespaceTerminating: true },
      emitsEvent: true,
    },
    { description: 'MariaDB/mariadb no longer exists', overrides: { checkpoint: createdCheckpoint }, emitsEvent: true },
  ])('is skipped if $description (Event: $emitsEvent)', ({ overrides, emitsEvent }) => {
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

  it('is skipped if the configuration Secret is missing, and during a foreground deletion', () => {
    expect(observeDrop({ checkpoint: createdCheckpoint }).message).toContain('Secret/a-config');
    const scope = withData({ checkpoint: createdCheckpoint, objects: [config] });
    const { metadata } = scope.cr;
    const foreground = { ...scope, cr: { ...scope.cr, metadata: { ...metadata, finalizers: ['foregroundDeletion'] } } };
    expect(databaseDropJob<Spec>().observe(foreground)).toMatchObject({
      health: 'ready',
      completed: true,
      reason: 'Skipped',
    });
  });

  it('runs if the database was created and MariaDB exists', () => {
    expect(observeDrop({ checkpoint: createdCheckpoint, objects: [config] })).toMatchObject({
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
