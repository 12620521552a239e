import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, refOf, type KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { selectorFor } from '../../src/machines/engine/ownership.ts';
import { conditionOf, Scene, typeOf } from '../scenarios/bench.ts';
import { apiBench } from './api-bench.ts';
import { isWrite, requests } from './operator.ts';
import { personWho, secondOperator } from './person.ts';

let bench: Awaited<ReturnType<typeof apiBench>>;

beforeAll(async () => (bench = await apiBench()));
afterAll(() => bench?.end());

describe.concurrent('an object that a user with only the create permission added', () => {
  it('is used for nothing and stays as it is, is told, and when it goes all comes up', async () => {
    const scene = new Scene(bench, await bench.namespace());
    const maker = await personWho(scene, 'create', 'secrets');
    const claimer = await personWho(scene, 'create', 'persistentvolumeclaims');
    const planted = {
      MariaDB: [
        await maker.create(Builtin.Secret, secretLike('MariaDB', 'root-password', { password: 'chosen' }, scene)),
        await claimer.create(
          Builtin.PersistentVolumeClaim,
          claim(marksOf('MariaDB', 'server', scene, 'data-mariadb-0')),
        ),
      ],
      Keystone: [
        await maker.create(Builtin.Secret, secretLike('Keystone', 'db-password', { password: 'chosen' }, scene)),
        await maker.create(Builtin.Secret, secretLike('Keystone', 'admin-password', { password: 'chosen' }, scene)),
        await maker.create(Builtin.Secret, secretLike('Keystone', 'fernet-keys', { '0': 'chosen', '1': 'too' }, scene)),
      ],
    };
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
    for (const kind of ['MariaDB', 'Keystone'] as const) {
      for (let left = planted[kind]; left.length > 0;) {
        const found = await inTheWay(scene, kind, left);
        await untouched(scene, [...left, ...(kind === 'MariaDB' ? planted.Keystone : [])]);
        expect(workloadsMade(scene, kind)).toEqual([]);
        await bench.client.delete(typeOf(found.kind), refOf(found));
        left = left.filter((each) => each !== found);
      }
      await scene.until(
        `${kind} is stopped by nothing`,
        async () => conditionOf(await crOf(scene, kind), 'Stalled')?.status === 'False',
      );
    }
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.ready(kind, kind.toLowerCase());
    // The record that was forged says that two of them have run.
    expect(Object.keys(await scene.jobs()).toSorted()).toEqual([
      'keystone-bootstrap',
      'keystone-db-create',
      'keystone-db-sync',
    ]);
    expect(JSON.stringify(await scene.generated())).not.toContain(base64('chosen'));
    await Promise.all([maker.close(), claimer.close()]);
  });

  it('is taken over where somebody who may change the resource names that very object, and only there', async () => {
    const scene = new Scene(bench, await bench.namespace());
    const maker = await personWho(scene, 'create', 'secrets');
    const claimer = await personWho(scene, 'create', 'persistentvolumeclaims');
    const carer = await personWho(scene, 'patch', 'mariadbs.openstack.k8s.io');
    const secret = secretLike('MariaDB', 'root-password', { password: 'of the cloud before' }, scene);
    delete secret.metadata.annotations?.[Annotation.record];
    const root = await maker.create(Builtin.Secret, secret);
    const marks = marksOf('MariaDB', 'server', scene, 'data-mariadb-0');
    const volume = await claimer.create(Builtin.PersistentVolumeClaim, claim(marks));
    const adopt = (by: KubeClient, ...asked: string[]): Promise<KubeObject> =>
      by.mergePatch(
        typeOf('MariaDB'),
        { namespace: scene.namespace, name: 'mariadb' },
        { metadata: { annotations: { [Annotation.adopt]: asked.join(',') } } },
      );
    const named = ({ kind, metadata: { name } }: KubeObject, { metadata: { uid } }: KubeObject): string =>
      `${kind}/${name}=${uid}`;
    await scene.create('MariaDB', 'mariadb');
    await inTheWay(scene, 'MariaDB', [root]);
    for (const person of [maker, claimer])
      await expect(adopt(person, named(root, root))).rejects.toMatchObject({ reason: 'Forbidden' });
    // Nor may who changes the resource alone: somebody who may change the object hands it over.
    await adopt(carer, named(root, root), named(volume, root));
    await untouched(scene, [root, volume]);
    const handed = { metadata: { annotations: { [Annotation.allowAdoptionBy]: 'MariaDB/mariadb' } } };
    for (const each of [root, volume]) await bench.client.mergePatch(typeOf(each.kind), refOf(each), handed);
    await inTheWay(scene, 'MariaDB', [volume]);
    await untouched(scene, [volume]);
    expect(workloadsMade(scene, 'MariaDB')).toEqual([]);
    await adopt(carer, named(root, root), named(volume, volume));
    await scene.ready('MariaDB', 'mariadb');
    for (const before of [root, volume]) {
      const now = await scene.need(before.kind, before.metadata.name);
      expect(now.metadata.uid).toBe(before.metadata.uid);
      expect(now['data']).toEqual(before['data']);
      expect(now.metadata.annotations?.[Annotation.proof]).not.toBe(invented);
    }
    expect(await crOf(scene, 'MariaDB')).toMatchObject({ status: { dataID: volume.metadata.uid } });
    await Promise.all([maker, claimer, carer].map((person) => person.close()));
  });

  it('is in the way as much where it does not even look like ours', async () => {
    const scene = new Scene(bench, await bench.namespace());
    const maker = await personWho(scene, 'create', 'services');
    const metadata = { namespace: scene.namespace, name: 'memcached' };
    const spec = { ports: [{ port: 80 }], selector: { app: 'another' } };
    const service = await maker.create(Builtin.Service, { apiVersion: 'v1', kind: 'Service', metadata, spec });
    await scene.create('Memcached', 'memcached');
    await inTheWay(scene, 'Memcached', [service]);
    await untouched(scene, [service]);
    const conditions = ['Deployed', 'Ready'];
    const reasons = async () => {
      const cr = await crOf(scene, 'Memcached');
      return conditions.map((type) => conditionOf(cr, type)?.reason);
    };
    expect(await reasons()).toEqual(['NameConflict', 'NameConflict']);
    await scene.delete('Service', 'memcached');
    await scene.ready('Memcached', 'memcached');
    await maker.close();
  });
});

describe('an operator in another namespace', () => {
  it('keeps off what the first one manages, says so, and writes nothing else', async () => {
    const scene = new Scene(bench, await bench.namespace());
    await scene.cloud();
    const namespace = `second-${scene.namespace}`;
    const second = secondOperator(namespace);
    await second.start();
    try {
      await scene.until('it has told of each', async () => {
        const told = (await scene.list('Event')).filter(({ reason }) => reason === 'OtherOperator');
        return ['MariaDB', 'Memcached', 'Keystone'].every((kind) =>
          told.some(({ regarding }) => (regarding as { kind: string }).kind === kind),
        );
      });
      await scene.patch('Keystone', 'keystone', { spec: { replicas: 2 } });
      await scene.ready('Keystone', 'keystone');
      await scene.delete('Deployment', 'keystone-api');
      await scene.until('it is there again', async () => (await scene.get('Deployment', 'keystone-api')) !== undefined);
      await scene.ready('Keystone', 'keystone');
      const elsewhere = requests(namespace).filter((request) => isWrite(request) && request.namespace !== namespace);
      expect(new Set(elsewhere.map(({ resource }) => resource))).toEqual(new Set(['events']));
      const warning = second.output.split('\n').find((line) => line.includes(Annotation.operator));
      expect(warning).toContain('openstack-operator');
    } finally {
      await second.stop();
    }
  });
});

const invented = '00000000:00000000000000000000000000000000';

/** As somebody makes it who has read how ours look. */
function marksOf(kind: string, component: string, { namespace }: Scene, name: string): KubeObject['metadata'] {
  const owner = kind.toLowerCase();
  const labels = {
    ...selectorFor({ kind, name: owner }, component),
    'app.kubernetes.io/managed-by': 'openstack-operator',
  };
  const record = { dataID: 'x', jobs: { 'db-create': {}, 'db-sync': {} } };
  const annotations = {
    [Annotation.owner]: `${kind}/${owner}`,
    [Annotation.proof]: invented,
    [Annotation.record]: JSON.stringify({ ...record, proof: invented }),
  };
  return { namespace, name, labels, annotations };
}

function secretLike(kind: string, id: string, data: Readonly<Record<string, string>>, scene: Scene): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: marksOf(kind, id, scene, `${kind.toLowerCase()}-${id}`),
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, base64(value)])),
  };
}

function claim(metadata: KubeObject['metadata']): KubeObject {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

function crOf(scene: Scene, kind: string): Promise<KubeObject> {
  return scene.need(kind, kind.toLowerCase());
}

/** Waits until the resource is stopped by one of these, as a conflict, and says how to adopt that one. */
async function inTheWay(scene: Scene, kind: string, objects: readonly KubeObject[]): Promise<KubeObject> {
  let found: KubeObject | undefined;
  await scene.until(`${kind} tells of ${objects.map(({ metadata }) => metadata.name).join(' or ')}`, async () => {
    const cr = await crOf(scene, kind);
    const { status, reason, message = '' } = conditionOf(cr, 'Stalled') ?? {};
    const isConflict = status === 'True' && reason === 'NameConflict';
    found = objects.find(
      (each) =>
        isConflict &&
        message.includes(Annotation.adopt) &&
        message.includes(`${each.kind}/${each.metadata.name}=${each.metadata.uid}`),
    );
    return found !== undefined && conditionOf(cr, 'Ready')?.reason === 'NameConflict';
  });
  if (found === undefined) throw new Error(`${kind} told of nothing`);
  return found;
}

/** The operator has written to none of them, no Pod names one, and nobody has changed what was written. */
async function untouched(scene: Scene, objects: readonly KubeObject[]): Promise<void> {
  const pods = JSON.stringify(await scene.list('Pod'));
  const writes = requests().filter(
    (request) => request.namespace === scene.namespace && isWrite(request) && request.code < 400,
  );
  for (const before of objects) {
    const { name } = before.metadata;
    const now = await scene.need(before.kind, name);
    // Claims and Services are filled in by Kubernetes.
    if (before.kind === 'Secret') expect(now).toEqual(before);
    expect([now.metadata.labels, now.metadata.uid]).toEqual([before.metadata.labels, before.metadata.uid]);
    expect(now.metadata.annotations ?? {}).toMatchObject(before.metadata.annotations ?? {});
    // A Pod does not name the Services it is reached by.
    if (before.kind !== 'Service') expect(pods).not.toContain(`"${name}"`);
    expect(writes.filter((write) => write.name === name && write.resource === typeOf(before.kind).plural)).toEqual([]);
  }
}

/** The workloads that the operator has made for a resource so far, also those that are gone. */
function workloadsMade({ namespace }: Scene, kind: string): string[] {
  const workloads = ['statefulsets', 'deployments', 'jobs'];
  return requests()
    .filter((request) => request.namespace === namespace && isWrite(request) && workloads.includes(request.resource))
    .map(({ verb, resource, name }) => `${verb} ${resource}/${name}`)
    .filter((request) => request.includes(`/${kind.toLowerCase()}`));
}
