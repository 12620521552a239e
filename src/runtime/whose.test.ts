import { describe, expect, it } from 'vitest';
import { conditionOf, namespace, createTestCluster } from '../../test/support/cloud.ts';
import { testObjectRef, startKeystoneStack } from '../../test/support/keystone-cloud.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';

const labelsOf = (kind: string, component: string) => ({
  'app.kubernetes.io/name': kind.toLowerCase(),
  'app.kubernetes.io/instance': kind.toLowerCase(),
  'app.kubernetes.io/component': component,
  'app.kubernetes.io/managed-by': 'openstack-operator',
});

/** A Secret as somebody would make it who may create Secrets and has read how ours look. */
function forgedSecret(kind: string, id: string, keys: readonly string[]): KubeObject {
  const annotations = {
    'openstack.k8s.io/owner': `${kind}/${kind.toLowerCase()}`,
    'openstack.k8s.io/signature': '00000000:00000000000000000000000000000000',
    'openstack.k8s.io/checkpoint': JSON.stringify({ dataID: 'x', jobs: { 'db-sync': { image: 'x' } } }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `${kind.toLowerCase()}-${id}`, namespace, labels: labelsOf(kind, id), annotations },
    data: Object.fromEntries(keys.map((key) => [key, Buffer.from('chosen').toString('base64')])),
  };
}

describe('data that somebody put there before', () => {
  it.each([
    { kind: 'MariaDB', id: 'root-password', keys: ['password'] },
    { kind: 'Keystone', id: 'admin-password', keys: ['password'] },
    { kind: 'Keystone', id: 'db-password', keys: ['password'] },
    { kind: 'Keystone', id: 'fernet-keys', keys: ['0', '1'] },
  ])('as $kind’s $id is not used, and is told; when it goes all comes up', async ({ kind, id, keys }) => {
    const cloud = await createTestCluster();
    const object = forgedSecret(kind, id, keys);
    const { metadata } = await cloud.admin.create(Builtin.Secret, object);
    const operator = await cloud.start();
    for (const name of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(name, name.toLowerCase());
    const stalled = () => conditionOf(cloud.cr(kind, kind.toLowerCase()), 'Stalled');
    expect(await cloud.clock.advanceUntil(() => stalled()?.status === 'True', 600_000)).toBe(true);
    await cloud.clock.advance(600_000);
    expect(stalled()).toMatchObject({ status: 'True', reason: 'NameConflict' });
    expect(stalled()?.message).toContain(`adopt: Secret/${object.metadata.name}=${metadata.uid}`);
    const found = cloud.get(Builtin.Secret, object.metadata.name);
    expect(found).toMatchObject({ data: object['data'], metadata: { resourceVersion: metadata.resourceVersion } });
    const workloads = [Builtin.StatefulSet, Builtin.Deployment, Builtin.Job].flatMap((type) =>
      cloud.world.api.list(type, { namespace }).items.map((item) => item.metadata.labels?.['app.kubernetes.io/name']),
    );
    expect(workloads).not.toContain(kind.toLowerCase());
    // Nor is it written into a configuration, from which it would go on.
    const isUsedInConfig = id === 'root-password' || id === 'db-password';
    if (isUsedInConfig) expect(cloud.get(Builtin.Secret, `${kind.toLowerCase()}-config`)).toBeUndefined();
    await cloud.admin.delete(Builtin.Secret, testObjectRef(object.metadata.name));
    expect(await cloud.clock.advanceUntil(() => stalled()?.status === 'False', 60_000)).toBe(true);
    expect(cloud.get(Builtin.Secret, object.metadata.name)?.['data']).not.toEqual(object['data']);
    operator.kill();
    cloud.world.stop();
  });

  it('is taken over where it is handed over to the resource that asks for it, and not before', async () => {
    const cloud = await createTestCluster();
    const object = forgedSecret('MariaDB', 'root-password', ['password']);
    delete object.metadata.annotations?.['openstack.k8s.io/checkpoint'];
    const { metadata } = await cloud.admin.create(Builtin.Secret, object);
    const operator = await cloud.start();
    const annotations = { 'openstack.k8s.io/adopt': `Secret/mariadb-root-password=${metadata.uid}` };
    await cloud.apply('MariaDB', 'mariadb', {}, { annotations });
    const stalled = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Stalled');
    expect(await cloud.clock.advanceUntil(() => stalled()?.reason === 'NameConflict', 60_000)).toBe(true);
    const allowAdoption = { metadata: { annotations: { 'openstack.k8s.io/allow-adoption-by': 'MariaDB/mariadb' } } };
    await cloud.admin.mergePatch(Builtin.Secret, testObjectRef('mariadb-root-password'), allowAdoption);
    const ready = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Ready');
    expect(await cloud.clock.advanceUntil(() => ready()?.status === 'True', 600_000)).toBe(true);
    const found = cloud.get(Builtin.Secret, 'mariadb-root-password');
    expect(found?.['data']).toEqual(object['data']);
    expect(found?.metadata.annotations?.['openstack.k8s.io/signature']).not.toMatch(/^0+:/);
    operator.kill();
    cloud.world.stop();
  });

  it('as a claim of somebody else’s is never mounted', async () => {
    const cloud = await createTestCluster();
    const claim = {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'data-mariadb-0', namespace },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    };
    await cloud.admin.create(Builtin.PersistentVolumeClaim, claim);
    const operator = await cloud.start();
    await cloud.apply('MariaDB', 'mariadb');
    const stalled = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Stalled');
    expect(await cloud.clock.advanceUntil(() => stalled()?.status === 'True', 60_000)).toBe(true);
    expect(stalled()).toMatchObject({ reason: 'NameConflict' });
    expect(stalled()?.message).toContain('PersistentVolumeClaim/data-mariadb-0');
    expect(cloud.get(Builtin.StatefulSet, 'mariadb')).toBeUndefined();
    await cloud.admin.delete(Builtin.PersistentVolumeClaim, testObjectRef('data-mariadb-0'));
    const ready = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Ready')?.status;
    expect(await cloud.clock.advanceUntil(() => ready() === 'True', 120_000)).toBe(true);
    operator.kill();
    cloud.world.stop();
  });
});

describe('an object without our labels that has a name of ours', () => {
  it('is a NameConflict like any other, in the step too, and is seen to go', async () => {
    const cloud = await createTestCluster();
    const metadata = { name: 'memcached', namespace };
    const spec = { ports: [{ port: 80 }], selector: { app: 'other' } };
    await cloud.admin.create(Builtin.Service, { apiVersion: 'v1', kind: 'Service', metadata, spec });
    const operator = await cloud.start();
    await cloud.apply('Memcached', 'memcached');
    const condition = (type: string) => conditionOf(cloud.cr('Memcached', 'memcached'), type);
    expect(await cloud.clock.advanceUntil(() => condition('Stalled')?.status === 'True', 10_000)).toBe(true);
    await cloud.clock.advance(600_000);
    for (const type of ['Stalled', 'Deployed', 'Ready']) expect(condition(type)?.reason).toBe('NameConflict');
    await cloud.admin.delete(Builtin.Service, testObjectRef('memcached'));
    expect(await cloud.clock.advanceUntil(() => condition('Ready')?.status === 'True', 15_000)).toBe(true);
    operator.kill();
    cloud.world.stop();
  });
});

describe('a deletion with --cascade=orphan', () => {
  it.each([
    { policy: 'Retain', operator: 'alive' },
    { policy: 'Delete', operator: 'alive' },
    { policy: 'Delete', operator: 'dead meanwhile' },
  ])('stops nothing and drops nothing ($policy, the operator $operator); the next one takes all back', async (row) => {
    const harness = await startKeystoneStack({ Keystone: { deletionPolicy: row.policy } });
    const { cluster } = harness;
    const before = [harness.pods(), cluster.get(Builtin.Secret, 'keystone-fernet-keys')?.['data']];
    const oldUid = cluster.cr('Keystone', 'keystone')?.metadata.uid;
    if (row.operator !== 'alive') harness.kill();
    await harness.remove('Keystone', 'Orphan');
    await cluster.clock.advance(60_000);
    if (row.operator !== 'alive') await harness.start();
    expect(await harness.waitForDeletion('Keystone')).toBe(true);
    await cluster.clock.advance(600_000);
    const events = cluster.world.api.list(Builtin.Event, {}).items.filter((event) => event['reason'] === 'Orphaned');
    expect(events).toMatchObject([
      {
        type: 'Normal',
        regarding: { kind: 'Keystone', uid: oldUid },
        note: expect.stringContaining('--cascade=orphan'),
      },
    ]);
    expect([harness.pods(), cluster.get(Builtin.Secret, 'keystone-fernet-keys')?.['data']]).toEqual(before);
    await harness.apply();
    expect(await cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
    const api = cluster.get(Builtin.Deployment, 'keystone-api');
    expect(api?.metadata.ownerReferences?.[0]?.uid).toBe(cluster.cr('Keystone', 'keystone')?.metadata.uid);
    expect(api?.metadata.ownerReferences?.[0]?.uid).not.toBe(oldUid);
    await cluster.clock.advance(600_000);
    expect([
      harness.pods(),
      cluster.get(Builtin.Secret, 'keystone-fernet-keys')?.['data'],
      harness.createdJobs,
    ]).toEqual([...before, []]);
    harness.end();
  });
});

describe('two operators', () => {
  it('of which the second finds the mark of the first: it keeps off, and says so once', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    await cluster.admin.create(Builtin.Namespace, {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: 'second' },
    });
    const version = () => cluster.cr('Keystone', 'keystone')?.metadata.resourceVersion;
    await cluster.clock.advance(60_000);
    const before = version();
    await harness.start({ ownNamespace: 'second', identity: 'second' });
    await cluster.clock.advance(600_000);
    expect(version()).toBe(before);
    const events = cluster.world.api
      .list(Builtin.Event, {})
      .items.filter((event) => event['reason'] === 'OtherOperator');
    expect(events.map(({ regarding }) => (regarding as { kind: string }).kind).sort()).toEqual([
      'Keystone',
      'MariaDB',
      'Memcached',
    ]);
    expect(events[0]?.['note']).toContain('openstack.k8s.io/operator: second');
    harness.end();
  });

  it('of which the first is no namespace that could be: what somebody wrote instead of one is not told on', async () => {
    const cloud = await createTestCluster();
    const annotations = { 'openstack.k8s.io/operator': 'elsewhere.'.repeat(100) };
    await cloud.apply('Memcached', 'memcached', {}, { annotations });
    const operator = await cloud.start();
    const findEvent = () =>
      cloud.world.api.list(Builtin.Event, {}).items.find(({ reason }) => reason === 'OtherOperator');
    expect(await cloud.clock.advanceUntil(() => findEvent() !== undefined)).toBe(true);
    expect(findEvent()?.['note']).toContain('openstack.k8s.io/operator');
    expect(findEvent()?.['note']).not.toContain('elsewhere.');
    operator.kill();
    cloud.world.stop();
  });
});

describe('an operator that lost its key', () => {
  it('gives what a living cloud has other proofs, runs nothing again and restarts nothing', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    const secret = () => cluster.get(Builtin.Secret, 'keystone-db-password');
    const before = [harness.pods(), secret()?.['data']];
    const signature = secret()?.metadata.annotations?.['openstack.k8s.io/signature'];
    harness.kill();
    const key = { namespace: 'operator', name: 'openstack-operator-digest-key' };
    await cluster.admin.delete(Builtin.Secret, key);
    await harness.start();
    await cluster.clock.advance(600_000);
    expect(harness.isStackReady()).toBe(true);
    expect([harness.pods(), secret()?.['data'], harness.createdJobs]).toEqual([...before, []]);
    expect(secret()?.metadata.annotations?.['openstack.k8s.io/signature']).not.toBe(signature);
    harness.end();
  });
});

describe('a resource that has the name of another kind’s', () => {
  it('gets nothing of that one, though a person asks for it, and does nothing in its place', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    await cluster.apply('Placement', 'twin');
    const ready = (kind: string) => conditionOf(cluster.cr(kind, 'twin'), 'Ready')?.status === 'True';
    expect(await cluster.clock.advanceUntil(() => ready('Placement'), 600_000)).toBe(true);
    const secret = cluster.get(Builtin.Secret, 'twin-db-password');
    await cluster.admin.delete(Builtin.Job, testObjectRef('twin-endpoint-create'), { propagationPolicy: 'Background' });
    harness.createdJobs.length = 0;
    const annotations = { 'openstack.k8s.io/adopt': `Secret/twin-db-password=${secret?.metadata.uid}` };
    const allowAdoption = { metadata: { annotations: { 'openstack.k8s.io/allow-adoption-by': 'Glance/twin' } } };
    await cluster.admin.mergePatch(Builtin.Secret, testObjectRef('twin-db-password'), allowAdoption);
    await cluster.apply('Glance', 'twin', { deletionPolicy: 'Delete' }, { annotations });
    await cluster.clock.advance(120_000);
    expect(conditionOf(cluster.cr('Glance', 'twin'), 'Stalled')).toMatchObject({
      reason: 'NameConflict',
      // Adoption is not offered while the owner exists.
      message: expect.stringMatching(/^(?!.*openstack\.k8s\.io\/adopt).*Placement\/twin/),
    });
    await cluster.admin.delete(cluster.typeOf('Glance'), testObjectRef('twin'));
    expect(await cluster.clock.advanceUntil(() => cluster.cr('Glance', 'twin') === undefined, 600_000)).toBe(true);
    await cluster.clock.advance(60_000);
    expect(harness.createdJobs).toEqual([]);
    expect(cluster.get(Builtin.Secret, 'twin-db-password')?.metadata.uid).toBe(secret?.metadata.uid);
    expect(ready('Placement')).toBe(true);
    harness.end();
  });
});

describe('a key that cannot be made again', () => {
  it('is seen when a person puts it back without any of our labels', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    const data = cluster.get(Builtin.Secret, 'keystone-credential-keys')?.['data'];
    const savedAnnotations = cluster.get(Builtin.Secret, 'keystone-credential-keys')?.metadata.annotations;
    await cluster.admin.delete(Builtin.Secret, testObjectRef('keystone-credential-keys'));
    const stalled = () => conditionOf(cluster.cr('Keystone', 'keystone'), 'Stalled');
    expect(await cluster.clock.advanceUntil(() => stalled()?.reason === 'SecretLost', 60_000)).toBe(true);
    await cluster.clock.advance(60_000);
    const metadata = { ...testObjectRef('keystone-credential-keys'), annotations: savedAnnotations ?? {} };
    await cluster.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    expect(await cluster.clock.advanceUntil(harness.isStackReady, 30_000)).toBe(true);
    harness.end();
  });
});
