// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { listCorrectableFields } from '../../src/machines/engine/protected-field.ts';
import { readProblems } from '../../src/machines/engine/status/problem.ts';
import { kinds } from '../../src/machines/index.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { readClusterCopy } from '../../src/tools/plan/cluster-copy.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { createCephKeySecrets, testCeph } from '../support/ceph.ts';
import { createTestCa } from '../support/certificates.ts';
import { cachedCrdFor, conditionOf, keystoneStack, namespace, withClientOverrides } from '../support/test-cluster.ts';
import type { ResourceManifest } from '../support/test-cluster.ts';
import { cloud, external, getObject, mistakes, permanentRules, startCluster, withRelease } from './first-mistakes.ts';

type Cluster = Awaited<ReturnType<typeof startCluster>>;

const minute = 60_000;
const gate = { tags: 'gate' };
const refused = { reason: 'Invalid' };
const reasonOf = (cluster: Cluster, [kind, name]: ResourceManifest) =>
  conditionOf(cluster.cr(kind, name), 'Ready')?.reason;
const hasImage = (part: string) => (pod: KubeObject) => JSON.stringify(pod['spec']).includes(part);

async function applyAll(cluster: Cluster, resources: readonly ResourceManifest[]): Promise<ResourceManifest> {
  for (const [kind, name, spec] of resources) await cluster.apply(kind, name, spec);
  return resources.at(-1)!;
}

async function deployStuck(cluster: Cluster, ...resources: readonly ResourceManifest[]): Promise<ResourceManifest> {
  const resource = await applyAll(cluster, resources);
  await cluster.clock.advance(minute);
  return resource;
}

it('has a mistake, or a reason to stay, for each transition rule of the CRDs', gate, () => {
  const listRules = (value: unknown): { rule: string; message: string }[] =>
    typeof value === 'object' && value !== null
      ? Object.entries(value).flatMap(([key, inner]) => (key === 'x-kubernetes-validations' ? inner : listRules(inner)))
      : [];
  const tested = mistakes.flatMap(({ fields }) => fields);
  const untested = kinds
    .flatMap((kind) => listRules(cachedCrdFor(kind)))
    .filter(({ rule }) => rule.includes('oldSelf'))
    .filter(({ rule }) => !tested.some((path) => rule.includes(`'${path}' in oldSelf.status.correctableFields`)))
    .filter(({ message }) => !permanentRules.some((pattern) => pattern.test(message)));
  expect(untested).toEqual([]);
});

describe.each(mistakes)('$name', ({ resources, correction, refusal, objects, fields, isInGate }) => {
  const options = isInGate ? gate : {};

  it('is corrected by an edit if no container has started', options, async () => {
    const cluster = await startCluster();
    const stringData = { password: 'secret', 'ca.crt': (await createTestCa()).certificate };
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'db' }, stringData };
    await cluster.admin.create(Builtin.Secret, secret);
    const showImages = cluster.hideImages();
    const resource = await deployStuck(cluster, ...resources);
    await cluster.edit(resource, correction);
    await cluster.clock.advance(minute);
    showImages();
    await cluster.waitUntilReady(resource);
    for (const [id, expected] of Object.entries(objects))
      expect({ [id]: getObject(cluster, id) }).toMatchObject({ [id]: expected });
    expect(listCorrectableFields(cluster.cr(resource[0], resource[1])!)).toEqual([]);
  });

  it('is refused if data exists', options, async () => {
    const cluster = await startCluster();
    const resource = await applyAll(cluster, resources);
    await cluster.waitUntilReady(resource);
    if (refusal === undefined) {
      const error = await cluster.edit(resource, correction).catch((failure: unknown) => failure);
      expect(error).toMatchObject({ ...refused, causes: { length: fields.length } });
    } else {
      await cluster.edit(resource, correction);
      await cluster.clock.advance(minute);
      expect(reasonOf(cluster, resource)).toBe(refusal);
    }
  });
});

describe('a control plane', () => {
  it.each([
    { first: '2026.2', correction: { release: '2026.1' }, release: '2026.1' },
    { first: '2026.2', correction: { release: null }, release: '2026.1' },
    { first: '2025.1', correction: { release: '2026.2' }, release: '2026.2' },
  ])('without images of $first follows $correction', async ({ first, correction, release }) => {
    const cluster = await startCluster(1);
    cluster.stopBackups();
    cluster.hideImages(hasImage(`:${first}-`));
    const resource = await deployStuck(cluster, cloud({ release: first }));
    await cluster.edit(resource, correction);
    await cluster.waitUntilReady(resource);
    for (const id of ['StatefulSet/c-mariadb', 'StatefulSet/c-rabbitmq', 'Deployment/c-ovn-northd'])
      expect(getObject(cluster, id)).toMatchObject(withRelease(release));
  });

  it('follows any release while only its servers have started, and they keep theirs', async () => {
    const cluster = await startCluster(1);
    cluster.stopBackups();
    cluster.hideImages(hasImage('keystone:2025.1-'));
    const resource = await deployStuck(cluster, cloud({ release: '2025.1' }));
    await cluster.edit(resource, { release: '2026.2', region: 'West' });
    await cluster.waitUntilReady(resource);
    expect(getObject(cluster, 'StatefulSet/c-mariadb')).toMatchObject(withRelease('2025.1'));
  });

  it('starts no cluster on too few nodes, so that it can return to Single', async () => {
    const cluster = await startCluster(1);
    const resource = await deployStuck(cluster, cloud({ availability: 'HA' }));
    const problems = readProblems(cluster.cr(resource[0], resource[1])!);
    expect(problems.filter(({ severity }) => severity === 'Stalled')).toHaveLength(1);
    expect(reasonOf(cluster, resource)).toBe('ChangeHeld');
    expect(cluster.world.api.store.list(Builtin.PersistentVolumeClaim)).toEqual([]);
    await cluster.edit(resource, { availability: 'Single' });
    await cluster.waitUntilReady(resource);
  });

  it('stays HA once one member has started', async () => {
    const cluster = await startCluster();
    cluster.hideImages(({ metadata }) => metadata.name !== 'c-rabbitmq-1');
    const resource = await deployStuck(cluster, cloud({ availability: 'HA' }));
    await expect(cluster.edit(resource, { availability: 'Single' })).rejects.toMatchObject(refused);
    await cluster.edit(resource, { mariadb: { storage: { size: '1Gi' } } });
  });

  it('corrects the storage of Glance in a running cloud', async () => {
    const cluster = await startCluster(1);
    const resource = await deployStuck(cluster, cloud({ glance: { storage: { storageClassName: 'missing' } } }));
    await cluster.waitFor(() => reasonOf(cluster, ['Glance', 'c-glance']) === 'StorageClassNotFound');
    await cluster.edit(resource, { glance: { storage: { storageClassName: 'slow' } } });
    await cluster.waitUntilReady(resource);
  });

  it('names the field to set if a server may have started', async () => {
    const cluster = await startCluster(1);
    cluster.hideImages(hasImage(':2026.2-'));
    const resource = await deployStuck(cluster, cloud({ release: '2026.2' }));
    await cluster.admin.delete(Builtin.Pod, { namespace, name: 'c-mariadb-0' });
    await cluster.clock.advance(minute);
    await cluster.edit(resource, { release: '2026.1' });
    await cluster.clock.advance(minute);
    const problem = readProblems(cluster.cr(resource[0], 'c')!).find(({ reason }) => reason === 'ReleaseKept');
    expect(problem?.message).toContain('spec.mariadb.release');
    await cluster.edit(resource, { mariadb: { release: '2026.1' } });
    await cluster.waitUntilReady(resource);
  });

  it('accepts the revert of a correction that came too late', async () => {
    const cluster = await startCluster(1);
    const showImages = cluster.hideImages();
    const resource = await deployStuck(cluster, cloud({}));
    const { uid } = getObject(cluster, 'PersistentVolumeClaim/data-c-mariadb-0')!.metadata;
    cluster.operator.kill();
    showImages();
    await cluster.clock.advance(6 * minute);
    await cluster.edit(resource, { mariadb: { storage: { storageClassName: 'slow' } } });
    await cluster.start();
    await cluster.clock.advance(2 * minute);
    expect(conditionOf(cluster.cr(resource[0], 'c'), 'Ready')?.message).toContain('storage.storageClassName');
    await cluster.edit(resource, { mariadb: { storage: { storageClassName: null } } });
    await cluster.waitUntilReady(resource);
    expect(getObject(cluster, 'PersistentVolumeClaim/data-c-mariadb-0')?.metadata.uid).toBe(uid);
  });

  it('protects its fields if it has an external database', async () => {
    const cluster = await startCluster(1);
    const resource = await deployStuck(cluster, cloud({ mariadb: { external } }));
    for (const spec of [{ region: 'West' }, { nova: { cellName: 'other' } }, { mariadb: { external: null } }])
      await expect(cluster.edit(resource, spec)).rejects.toMatchObject(refused);
  });
});

describe('the plan of a correction', () => {
  async function planEdit(cluster: Cluster, [kind, name]: ResourceManifest, spec: object) {
    const options = { namespace, operatorNamespace: 'operator', settings: defaultOperatorConfig };
    const copy = await readClusterCopy(cluster.admin, kinds, { ...options, time: cluster.clock.now() });
    const object = { apiVersion: cluster.cr(kind, name)!.apiVersion, kind, metadata: { name }, spec };
    return await createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
  }

  it('shows neither an upgrade nor a rollback', async () => {
    const cluster = await startCluster(1);
    cluster.hideImages(hasImage(':2026.2-'));
    const plan = await planEdit(cluster, await deployStuck(cluster, cloud({ release: '2026.2' })), {
      release: '2026.1',
    });
    expect(plan).toMatchObject({ holds: [], approvals: [], deletedData: [], downtime: [] });
    expect(plan.paths.filter(({ workflow }) => workflow === 'Upgrade')).toEqual([]);
  });

  it('replaces volumes that were too large to provision, and deletes no data', gate, async () => {
    const cluster = await startCluster(3, { bind: [600 * minute, 600 * minute] });
    const first = { storage: { size: '10Ti' }, galeraEnabled: true, replicas: 3 };
    const correction = { storage: { size: '10Gi' }, galeraEnabled: false, replicas: 1 };
    const plan = await planEdit(cluster, await deployStuck(cluster, ['MariaDB', 'db', first]), correction);
    expect(plan).toMatchObject({ holds: [], deletedData: [] });
    const claims = plan.otherObjects.filter(({ object }) => object.startsWith('PersistentVolumeClaim/'));
    expect(claims.map(({ action, object }) => `${action} ${object.at(-1)}`)).toEqual([
      'delete 0',
      'create 0',
      'delete 1',
      'delete 2',
    ]);
  });
});

describe('a mistake that keeps the Pods from starting', () => {
  it.each([
    { first: { storage: { storageClassName: 'missing' } }, correction: { storage: { storageClassName: 'slow' } } },
    { first: { nodeSelector: { disk: 'sdd' } }, correction: { nodeSelector: null } },
  ])('is corrected by $correction', gate, async ({ first, correction }) => {
    const cluster = await startCluster();
    const resource = await deployStuck(cluster, ['MariaDB', 'db', first]);
    await cluster.edit(resource, correction);
    await cluster.waitUntilReady(resource);
  });

  it('can be followed by another correction', gate, async () => {
    const cluster = await startCluster();
    cluster.hideImages(hasImage(':2026.2-'));
    const resource = await deployStuck(cluster, ['MariaDB', 'db', { release: '2026.2', nodeSelector: { a: 'b' } }]);
    await cluster.edit(resource, { nodeSelector: null });
    await cluster.clock.advance(minute);
    await cluster.edit(resource, { release: '2026.1', storage: { size: '1Gi' } });
    await cluster.waitUntilReady(resource);
  });

  it.each([{ pool: 'imgaes' }, { secretName: 'missing' }, { user: 'glnace' }])(
    'is corrected in the Ceph settings %j',
    async (rbd) => {
      const cluster = await startCluster();
      await createCephKeySecrets(cluster.admin, namespace);
      cluster.world.faults.inject('ceph-fail:no-pool');
      const resource = await deployStuck(cluster, ...keystoneStack, ['Glance', 'glance', { ceph: testCeph, rbd }]);
      await cluster.edit(resource, { rbd: { pool: null, secretName: null, user: null } });
      cluster.world.faults.clear();
      await cluster.waitUntilReady(resource);
    },
  );
});

describe('the proof that a server has never started', () => {
  const claim = 'PersistentVolumeClaim/data-db-0';
  const [pod, correction] = [{ namespace, name: 'db-0' }, { storage: { size: '1Gi' } }];

  async function startStuckServer() {
    const cluster = await startCluster();
    const showImages = cluster.hideImages();
    const resource = await deployStuck(cluster, ['MariaDB', 'db']);
    const uid = getObject(cluster, claim)?.metadata.uid;
    const expectRefusal = async (): Promise<void> => {
      await cluster.clock.advance(3 * minute);
      expect(reasonOf(cluster, resource)).toBe('DataExists');
      expect(getObject(cluster, claim)?.metadata).toMatchObject({ uid });
      expect(getObject(cluster, claim)?.metadata.deletionTimestamp).toBeUndefined();
      await cluster.edit(resource, { storage: { size: '10Gi' } });
      await cluster.clock.advance(minute);
      await expect(cluster.edit(resource, correction)).rejects.toMatchObject(refused);
    };
    const runPod = async (): Promise<void> => {
      showImages();
      await cluster.waitFor(() => conditionOf(getObject(cluster, 'Pod/db-0'), 'Ready')?.status === 'True');
    };
    return { cluster, resource, expectRefusal, runPod };
  }

  it('ends if a Pod ran and was replaced while the operator was down', { tags: 'gate' }, async () => {
    const { cluster, resource, expectRefusal, runPod } = await startStuckServer();
    cluster.operator.kill();
    await runPod();
    cluster.hideImages();
    await cluster.admin.delete(Builtin.Pod, pod);
    await cluster.clock.advance(minute);
    await cluster.edit(resource, correction);
    await cluster.start();
    await expectRefusal();
  });

  it.each(['StatefulSet', 'Pod'])('ends if the Pod starts just before the %s is deleted', gate, async (kind) => {
    const { cluster, resource, expectRefusal, runPod } = await startStuckServer();
    cluster.operator.kill();
    const client = cluster.world.client({ manager: 'openstack-operator' });
    const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let isReached = false;
    void reached.promise.then(() => (isReached = true));
    const remove: typeof client.delete = async (type, ...rest) => {
      if (type.kind === kind) {
        reached.resolve();
        await resumed.promise;
      }
      return await client.delete(type, ...rest);
    };
    await cluster.start({ client: withClientOverrides(client, { delete: remove }) });
    await cluster.edit(resource, correction);
    await cluster.waitFor(() => isReached);
    await runPod();
    resumed.resolve();
    await expectRefusal();
  });

  it.each([
    ['its status and its checkpoint are lost', 'status'],
    ['it is recreated with its retained volume', 'resource'],
    ['its volume is lost', 'volume'],
  ])('is missing if %s', gate, async (_, lost) => {
    const { cluster, resource } = await startStuckServer();
    const [type, ref] = [cluster.typeOf('MariaDB'), { namespace, name: 'db' }];
    if (lost === 'status') {
      cluster.operator.kill();
      const annotations = { 'openstack.k8s.io/checkpoint': null };
      await cluster.admin.mergePatch(
        Builtin.Secret,
        { ...ref, name: 'db-root-password' },
        { metadata: { annotations } },
      );
      await cluster.admin.replace(type, { ...cluster.cr('MariaDB', 'db')!, status: {} }, { subresource: 'status' });
      await cluster.start();
    } else if (lost === 'resource') {
      await cluster.admin.delete(type, ref);
      await cluster.waitFor(() => cluster.cr('MariaDB', 'db') === undefined);
      await cluster.apply('MariaDB', 'db');
    } else await cluster.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-db-0' });
    await cluster.clock.advance(minute);
    await expect(cluster.edit(resource, correction)).rejects.toMatchObject(refused);
  });
});
