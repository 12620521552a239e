import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, refOf, type KubeObject } from '../../src/kube/object.ts';
import { selectorLabels } from '../../src/machines/engine/ownership.ts';
import { ScenarioContext, resourceTypeOf } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { isWriteRequest, readOperatorRequests } from './operator.ts';
import { createUserWithPermission, installSecondOperator } from './rbac.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;

beforeAll(async () => (harness = await startApiServerHarness()));
afterAll(() => harness?.end());

describe.concurrent('an object that a user with only the create permission added', () => {
  it('is reported as a conflict, is never used or modified, and blocks deployment until it is deleted', async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const creator = await createUserWithPermission(scene, 'create', 'secrets');
    const pvcCreator = await createUserWithPermission(scene, 'create', 'persistentvolumeclaims');
    const forged = {
      MariaDB: [
        await creator.create(Builtin.Secret, forgedSecret('MariaDB', 'root-password', { password: 'chosen' }, scene)),
        await pvcCreator.create(
          Builtin.PersistentVolumeClaim,
          buildPvc(forgedMetadata('MariaDB', 'server', scene, 'data-mariadb-0')),
        ),
      ],
      Keystone: [
        await creator.create(Builtin.Secret, forgedSecret('Keystone', 'db-password', { password: 'chosen' }, scene)),
        await creator.create(Builtin.Secret, forgedSecret('Keystone', 'admin-password', { password: 'chosen' }, scene)),
        await creator.create(
          Builtin.Secret,
          forgedSecret('Keystone', 'fernet-keys', { '0': 'chosen', '1': 'too' }, scene),
        ),
      ],
    };
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
    for (const kind of ['MariaDB', 'Keystone'] as const) {
      for (let remaining = forged[kind]; remaining.length > 0;) {
        const found = await waitForNameConflict(scene, kind, remaining);
        await expectUntouched(scene, [...remaining, ...(kind === 'MariaDB' ? forged.Keystone : [])]);
        expect(listWorkloadWrites(scene, kind)).toEqual([]);
        await harness.client.delete(resourceTypeOf(found.kind), refOf(found));
        remaining = remaining.filter((each) => each !== found);
      }
      await scene.waitFor(
        `${kind} is no longer Stalled`,
        async () => conditionOf(await getCustomResource(scene, kind), 'Stalled')?.status === 'False',
      );
    }
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.waitForReady(kind, kind.toLowerCase());
    // All three Jobs must have run. The operator must ignore the forged checkpoint (its record of completed Jobs),
    // which lists two Jobs as complete.
    expect(Object.keys(await scene.jobUids()).toSorted()).toEqual([
      'keystone-bootstrap',
      'keystone-db-create',
      'keystone-db-sync',
    ]);
    expect(JSON.stringify(await scene.generatedSecretData())).not.toContain(base64('chosen'));
    await Promise.all([creator.close(), pvcCreator.close()]);
  });

  it('is adopted only if the custom resource lists its UID and the object allows adoption', async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const creator = await createUserWithPermission(scene, 'create', 'secrets');
    const pvcCreator = await createUserWithPermission(scene, 'create', 'persistentvolumeclaims');
    const editor = await createUserWithPermission(scene, 'patch', 'mariadbs.openstack.k8s.io');
    const secret = forgedSecret('MariaDB', 'root-password', { password: 'previous password' }, scene);
    delete secret.metadata.annotations?.[Annotation.record];
    const root = await creator.create(Builtin.Secret, secret);
    const metadata = forgedMetadata('MariaDB', 'server', scene, 'data-mariadb-0');
    const volume = await pvcCreator.create(Builtin.PersistentVolumeClaim, buildPvc(metadata));
    const adopt = (client: KubeClient, ...entries: string[]): Promise<KubeObject> =>
      client.mergePatch(
        resourceTypeOf('MariaDB'),
        { namespace: scene.namespace, name: 'mariadb' },
        { metadata: { annotations: { [Annotation.adopt]: entries.join(',') } } },
      );
    const adoptionEntry = ({ kind, metadata: { name } }: KubeObject, { metadata: { uid } }: KubeObject): string =>
      `${kind}/${name}=${uid}`;
    await scene.create('MariaDB', 'mariadb');
    await waitForNameConflict(scene, 'MariaDB', [root]);
    for (const user of [creator, pvcCreator])
      await expect(adopt(user, adoptionEntry(root, root))).rejects.toMatchObject({ reason: 'Forbidden' });
    // An adoption request alone must have no effect. Each object also needs an annotation that allows the adoption, set
    // by a user who can edit the object.
    await adopt(editor, adoptionEntry(root, root), adoptionEntry(volume, root));
    await expectUntouched(scene, [root, volume]);
    const allowAdoption = { metadata: { annotations: { [Annotation.allowAdoptionBy]: 'MariaDB/mariadb' } } };
    for (const each of [root, volume])
      await harness.client.mergePatch(resourceTypeOf(each.kind), refOf(each), allowAdoption);
    await waitForNameConflict(scene, 'MariaDB', [volume]);
    await expectUntouched(scene, [volume]);
    expect(listWorkloadWrites(scene, 'MariaDB')).toEqual([]);
    await adopt(editor, adoptionEntry(root, root), adoptionEntry(volume, volume));
    await scene.waitForReady('MariaDB', 'mariadb');
    for (const before of [root, volume]) {
      const current = await scene.getOrThrow(before.kind, before.metadata.name);
      expect(current.metadata.uid).toBe(before.metadata.uid);
      expect(current['data']).toEqual(before['data']);
      expect(current.metadata.annotations?.[Annotation.signature]).not.toBe(forgedSignature);
    }
    expect(await getCustomResource(scene, 'MariaDB')).toMatchObject({ status: { dataID: volume.metadata.uid } });
    await Promise.all([creator, pvcCreator, editor].map((user) => user.close()));
  });

  it("also causes a conflict if it has none of the operator's labels or annotations", async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const creator = await createUserWithPermission(scene, 'create', 'services');
    const metadata = { namespace: scene.namespace, name: 'memcached' };
    const spec = { ports: [{ port: 80 }], selector: { app: 'another' } };
    const service = await creator.create(Builtin.Service, { apiVersion: 'v1', kind: 'Service', metadata, spec });
    await scene.create('Memcached', 'memcached');
    await waitForNameConflict(scene, 'Memcached', [service]);
    await expectUntouched(scene, [service]);
    const conditions = ['Deployed', 'Ready'];
    const reasons = async () => {
      const cr = await getCustomResource(scene, 'Memcached');
      return conditions.map((type) => conditionOf(cr, type)?.reason);
    };
    expect(await reasons()).toEqual(['NameConflict', 'NameConflict']);
    await scene.delete('Service', 'memcached');
    await scene.waitForReady('Memcached', 'memcached');
    await creator.close();
  });
});

describe('an operator in another namespace', () => {
  it('skips the resources of the first operator and writes only Events for them', async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    await scene.createKeystoneStack();
    const namespace = `second-${scene.namespace}`;
    const second = installSecondOperator(namespace);
    await second.start();
    try {
      await scene.waitFor('each resource has an OtherOperator Event', async () => {
        const events = (await scene.list('Event')).filter(({ reason }) => reason === 'OtherOperator');
        return ['MariaDB', 'Memcached', 'Keystone'].every((kind) =>
          events.some(({ regarding }) => (regarding as { kind: string }).kind === kind),
        );
      });
      await scene.patch('Keystone', 'keystone', { spec: { replicas: 2 } });
      await scene.waitForReady('Keystone', 'keystone');
      await scene.delete('Deployment', 'keystone-api');
      await scene.waitFor(
        'the Deployment is recreated',
        async () => (await scene.get('Deployment', 'keystone-api')) !== undefined,
      );
      await scene.waitForReady('Keystone', 'keystone');
      const foreignWrites = readOperatorRequests(namespace).filter(
        (request) => isWriteRequest(request) && request.namespace !== namespace,
      );
      expect(new Set(foreignWrites.map(({ resource }) => resource))).toEqual(new Set(['events']));
      const warning = second.output.split('\n').find((line) => line.includes(Annotation.operator));
      expect(warning).toContain('openstack-operator');
    } finally {
      await second.stop();
    }
  });
});

const forgedSignature = '00000000:00000000000000000000000000000000';

/** Returns metadata that imitates the operator's labels and annotations, with an invalid signature. */
function forgedMetadata(
  kind: string,
  component: string,
  { namespace }: ScenarioContext,
  name: string,
): KubeObject['metadata'] {
  const owner = kind.toLowerCase();
  const labels = {
    ...selectorLabels({ kind, name: owner }, component),
    'app.kubernetes.io/managed-by': 'openstack-operator',
  };
  const checkpoint = { dataID: 'x', jobs: { 'db-create': {}, 'db-sync': {} } };
  const annotations = {
    [Annotation.owner]: `${kind}/${owner}`,
    [Annotation.signature]: forgedSignature,
    [Annotation.stateVersion]: '1',
    [Annotation.record]: JSON.stringify({ ...checkpoint, signature: forgedSignature }),
  };
  return { namespace, name, labels, annotations };
}

function forgedSecret(
  kind: string,
  id: string,
  data: Readonly<Record<string, string>>,
  scene: ScenarioContext,
): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: forgedMetadata(kind, id, scene, `${kind.toLowerCase()}-${id}`),
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, base64(value)])),
  };
}

function buildPvc(metadata: KubeObject['metadata']): KubeObject {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

function getCustomResource(scene: ScenarioContext, kind: string): Promise<KubeObject> {
  return scene.getOrThrow(kind, kind.toLowerCase());
}

/**
 * Waits until the custom resource is Stalled by a name conflict with one of the given objects. Returns that object. The
 * condition's message must explain how to adopt it.
 */
async function waitForNameConflict(
  scene: ScenarioContext,
  kind: string,
  objects: readonly KubeObject[],
): Promise<KubeObject> {
  let found: KubeObject | undefined;
  await scene.waitFor(
    `${kind} reports a conflict with ${objects.map(({ metadata }) => metadata.name).join(' or ')}`,
    async () => {
      const cr = await getCustomResource(scene, kind);
      const { status, reason, message = '' } = conditionOf(cr, 'Stalled') ?? {};
      const isConflict = status === 'True' && reason === 'NameConflict';
      found = objects.find(
        (each) =>
          isConflict &&
          message.includes(Annotation.adopt) &&
          message.includes(`${each.kind}/${each.metadata.name}=${each.metadata.uid}`),
      );
      return found !== undefined && conditionOf(cr, 'Ready')?.reason === 'NameConflict';
    },
  );
  if (found === undefined) throw new Error(`${kind} reported no conflict`);
  return found;
}

/** Asserts that the objects are unchanged and received no writes from the operator. No Pod may refer to them. */
async function expectUntouched(scene: ScenarioContext, objects: readonly KubeObject[]): Promise<void> {
  const pods = JSON.stringify(await scene.list('Pod'));
  const writes = readOperatorRequests().filter(
    (request) => request.namespace === scene.namespace && isWriteRequest(request) && request.code < 400,
  );
  for (const before of objects) {
    const { name } = before.metadata;
    const current = await scene.getOrThrow(before.kind, name);
    // Kubernetes fills in fields of PVCs and Services, so only Secrets are compared in full.
    if (before.kind === 'Secret') expect(current).toEqual(before);
    expect([current.metadata.labels, current.metadata.uid]).toEqual([before.metadata.labels, before.metadata.uid]);
    expect(current.metadata.annotations ?? {}).toMatchObject(before.metadata.annotations ?? {});
    // Check that no Pod refers to the object. Services are skipped, because Pods do not refer to them by name.
    if (before.kind !== 'Service') expect(pods).not.toContain(`"${name}"`);
    expect(
      writes.filter((write) => write.name === name && write.resource === resourceTypeOf(before.kind).plural),
    ).toEqual([]);
  }
}

/** Returns the operator's writes to the workloads of a resource, including workloads that no longer exist. */
function listWorkloadWrites({ namespace }: ScenarioContext, kind: string): string[] {
  const workloads = ['statefulsets', 'deployments', 'jobs'];
  return readOperatorRequests()
    .filter(
      (request) => request.namespace === namespace && isWriteRequest(request) && workloads.includes(request.resource),
    )
    .map(({ verb, resource, name }) => `${verb} ${resource}/${name}`)
    .filter((request) => request.includes(`/${kind.toLowerCase()}`));
}
