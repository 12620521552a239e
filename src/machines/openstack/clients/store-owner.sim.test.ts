// @module-tag data-safety
import { expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { createTestCa } from '../../../../test/support/certificates.ts';
import { launchedCommand } from '../../../../test/support/launched-command.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  minimalControlPlane,
  namespace,
  type ResourceManifest,
} from '../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../test/support/tier.ts';
import { Builtin, refOf, type KubeObject, type Pod, type Secret } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { Annotation, defaultOperatorConfig } from '../operator.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

const inUseBy = (owner?: string) =>
  failWith('storeInUse', { params: { owner }, message: `The store belongs to the installation ${owner}` });

const secretName = 'stores';
const stringData = {
  password: 'admin-password',
  'ca.crt': (await createTestCa()).certificate,
  transport_url: 'rabbit://user:broker-password@mq.example.org:5672/cloud',
  accessKeyID: 'key-id',
  secretAccessKey: 'hidden-key',
};
const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: secretName }, stringData };
const external = { host: 'db.example.org', user: 'admin', secretName, caSecretName: secretName };
const s3 = { endpoint: 'https://s3.example.org', bucket: 'images', secretName };
const externalMariaDB: ResourceManifest = ['MariaDB', 'external', { external }];

/** Returns the installation ID that a Pod presents to a store, followed by the IDs that it may replace. */
function listClaims(pod: KubeObject): (string | undefined)[] {
  const container = (pod as Pod).spec?.containers[0];
  const env = Object.fromEntries((container?.env ?? []).map(({ name, value }) => [name, value]));
  if (!('TAKE_OVER_FROM' in env)) return [];
  return [env['INSTALLATION'] ?? launchedCommand(container)[5], env['TAKE_OVER_FROM']];
}

/** Deploys a resource. Its stores then reject the Pods of other installations, as the real programs do. */
async function deploy([kind, name, spec]: ResourceManifest, settings = defaultOperatorConfig) {
  const cluster = await createReadyCluster([...keystoneStack, externalMariaDB], { secrets: [secret] });
  const { admin, clock, world, typeOf, waitFor: until } = cluster;
  await createCephKeySecrets(admin, namespace);
  await cluster.start({ settings });
  onTestFinished(cluster.stop);
  const live = () => cluster.cr(kind, name);
  const ready = () => conditionOf(live(), 'Ready');
  const untilReady = () => until(() => isReady(live()));
  const owner = (await cluster.apply(kind, name, spec)).metadata.uid;
  await untilReady();

  const failure = inUseBy(owner);
  const componentOf = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] ?? '';
  const isRejected = (pod: KubeObject) =>
    componentOf(pod) !== 'db-drop' && listClaims(pod).length > 0 && !listClaims(pod).includes(owner);
  world.overridePodBehavior(isRejected, { ...failure, crash: true, neverReady: true });
  const isOwn = ({ metadata }: KubeObject) => metadata.name.startsWith(`${name}-`);
  const listPods = () => world.api.store.list(Builtin.Pod).filter(isOwn);
  return {
    ...cluster,
    owner,
    until,
    untilReady,
    listPods,
    listComponents: () => listPods().map(componentOf),
    untilHeld: async () => {
      await until(
        () => ready()?.message.includes(`${kind.toLowerCase()}/${name} ${Annotation.takeOverFrom}=${owner}`) === true,
      );
      await clock.advance(120_000);
    },
    confirm: () => cluster.patch(kind, name, { metadata: { annotations: { [Annotation.takeOverFrom]: owner } } }),
    /** Deletes the resource with `Retain` and applies it again. For a copy, the Secrets come from a backup. */
    recreate: async ({ isCopy }: { isCopy: boolean }, changes: object = {}) => {
      await admin.delete(typeOf(kind), { namespace, name });
      await until(() => live() === undefined && listPods().length === 0);
      for (const saved of isCopy ? world.api.store.list(Builtin.Secret).filter(isOwn) : []) {
        const { labels = {}, annotations = {} } = saved.metadata;
        await admin.delete(Builtin.Secret, refOf(saved));
        await admin.create(Builtin.Secret, {
          ...saved,
          metadata: { namespace, name: saved.metadata.name, labels, annotations },
        });
      }
      return cluster.apply(kind, name, { ...spec, ...changes });
    },
  };
}

/** These Jobs call only the Keystone of the copy. */
const usesNoStore = /^(endpoint-create|app-credential-grant)$/;

it.each([
  { store: 'database', kind: 'Barbican', spec: { mariadbRef: 'external' }, pods: [] },
  { store: 'RPC broker', kind: 'Heat', spec: { messageQueue: { secretName } }, pods: ['broker-claim'] },
  {
    store: 'notification broker',
    kind: 'Keystone',
    spec: { notifications: { external: { secretName } } },
    pods: ['broker-claim'],
  },
  { store: 'bucket', kind: 'Glance', spec: { s3 }, pods: ['db-sync', 's3-check'] },
  { store: 'pool', kind: 'Glance', spec: { ceph: testCeph, rbd: {} }, pods: ['ceph-check', 'db-sync'] },
])(
  'a copy with restored Secrets uses the $store only after a takeover',
  { tags: 'gate' },
  async ({ kind, spec, pods }) => {
    const service = await deploy([kind, 'service', spec]);
    await service.recreate({ isCopy: true });
    await service.untilHeld();
    expect(new Set(service.listComponents().filter((each) => !usesNoStore.test(each)))).toEqual(
      new Set(['db-create', ...pods]),
    );
    await service.confirm();
    await service.untilReady();
  },
);

it('a deleted copy does not drop databases in the name of the original', async () => {
  const service = await deploy(['Barbican', 'service', { mariadbRef: 'external' }]);
  const copy = await service.recreate({ isCopy: true }, { deletionPolicy: 'Delete' });
  await service.untilHeld();
  await service.admin.delete(service.typeOf('Barbican'), refOf(copy));
  const findPod = () => service.listPods().find(({ metadata }) => metadata.name.includes('db-drop'));
  await service.until(() => findPod() !== undefined);
  expect(listClaims(findPod()!)[0]).toBe(copy.metadata.uid);
});

it('a service keeps its stores when it is recreated, and when its Secret is regenerated', async () => {
  const service = await deploy(['Glance', 'service', { s3 }]);
  await service.recreate({ isCopy: false });
  await service.untilReady();
  await service.admin.delete(Builtin.Secret, { namespace, name: 'service-db-password' });
  await service.clock.advance(120_000);
  await service.untilReady();
  await service.recreate({ isCopy: false });
  await service.untilReady();
});

const readFiles = (config: Secret | undefined) =>
  Object.values(config?.data ?? {})
    .map(atob)
    .join('');
const otherID = '00000000-0000-4000-8000-000000000000';
const foreignUrl = 'rabbit://user:broker-password@foreign.example.org:5673/cloud';
const foreignSecret = {
  ...secret,
  metadata: { namespace, name: 'foreign' },
  stringData: { ...stringData, transport_url: foreignUrl, username: 'user' },
};
const foreignAddress = /(= |@)foreign\b/;
const withProxy = { httpProxy: { url: 'http://proxy.example.org:3128', secretName: 'foreign' } };

it.each([
  { change: 'its bucket', kind: 'Glance', spec: { s3 }, edit: { s3: { ...s3, bucket: 'foreign' }, ...withProxy } },
  {
    change: 'its pool and its release',
    kind: 'Glance',
    spec: { ceph: testCeph, rbd: {}, release: '2025.2' },
    edit: { rbd: { pool: 'foreign' }, release: '2026.1' },
  },
  {
    change: 'its RPC broker',
    kind: 'Heat',
    spec: { messageQueue: { secretName } },
    edit: { messageQueue: { secretName: 'foreign' } },
  },
  {
    change: 'its notifications',
    kind: 'Glance',
    spec: {},
    edit: { notifications: { external: { secretName: 'foreign' } } },
  },
  { change: 'the URL in its Secret', kind: 'Heat', spec: { messageQueue: { secretName } } },
])(
  'a running service keeps its configuration if $change selects a foreign store',
  { tags: 'gate' },
  async ({ kind, spec, edit }) => {
    const service = await deploy([kind, 'service', spec]);
    const { admin, get, world, until } = service;
    const annotate = (annotations: object) => service.patch(kind, 'service', { metadata: { annotations } });
    const readConfig = () => readFiles(get(Builtin.Secret, 'service-config'));
    const readPolicy = () => get(Builtin.NetworkPolicy, 'service-egress')?.spec;
    const readUID = (job: string) => get(Builtin.Job, `service-${job}`)?.metadata.uid;
    const usesStore = (pod: KubeObject) => /-(claim|check)$/.test(pod.metadata.labels?.[Label.component] ?? '');
    const isRejected = (pod: KubeObject) =>
      usesStore(pod) && listClaims(pod).length > 0 && !listClaims(pod).includes(otherID);
    const failure = {
      ...inUseBy(otherID),
      crash: true,
      neverReady: true,
    };
    const [egress, generation] = [readPolicy()?.egress, get(Builtin.Deployment, 'service-api')?.metadata.generation];
    const runningPods = service.listPods().map(({ metadata }) => metadata.uid);
    world.overridePodBehavior((pod) => isRejected(pod) && !runningPods.includes(pod.metadata.uid), failure);

    await admin.create(Builtin.Secret, foreignSecret);
    if (edit === undefined)
      await admin.mergePatch(Builtin.Secret, refOf(secret), { stringData: { transport_url: foreignUrl } });
    else {
      const { metadata } = await service.apply(kind, 'service', { ...spec, ...edit });
      await annotate({ [Annotation.acceptStorageChange]: String(metadata.generation) });
    }
    await until(() => conditionOf(service.cr(kind, 'service'), 'Ready')?.reason === 'StoreInUse');
    expect(readConfig()).not.toMatch(foreignAddress);
    expect(get(Builtin.Deployment, 'service-api')?.metadata.generation).toBe(generation);
    expect(readPolicy()?.egress).toEqual(egress);
    const claim = service.listComponents().find((each) => each.endsWith('-claim'));
    expect(readPolicy()?.podSelector?.matchExpressions).toMatchObject([
      { operator: 'NotIn', values: expect.arrayContaining([claim]) },
    ]);

    const revocation = readUID('app-credential-revoke');
    await annotate({ [Annotation.rotate]: 'app-credential=1' });
    await until(() => ![revocation, undefined].includes(readUID('app-credential-revoke')));
    expect(readConfig()).not.toMatch(foreignAddress);

    await annotate({ [Annotation.takeOverFrom]: otherID });
    await service.untilReady();
    expect(readConfig()).toMatch(foreignAddress);
  },
);

it.skipIf(isGate)(
  'the compute nodes keep their configuration if the Secret of Nova names a foreign broker',
  async () => {
    const [kind, name, minimal] = minimalControlPlane;
    const nova = { virtType: 'fake', messageQueue: { secretName } };
    const cloud = await deploy([kind, name, { ...minimal, nova }], { ...defaultOperatorConfig, allowPrivileged: true });
    const readConfig = () => readFiles(cloud.get(Builtin.Secret, `${name}-nova-node-config`));
    cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('broker-claim'), {
      ...failWith('storeInUse'),
      crash: true,
    });
    await cloud.admin.mergePatch(Builtin.Secret, refOf(secret), { stringData: { transport_url: foreignUrl } });
    await cloud.until(() => conditionOf(cloud.cr('Nova', `${name}-nova`), 'Ready')?.reason === 'StoreInUse');
    expect(readConfig()).toContain(stringData.transport_url);
  },
);

it('a RabbitMQ is not deleted while the move to a foreign broker is held', async () => {
  const service = await deploy(['RabbitMQ', 'rabbitmq', {}]);
  const { admin, apply, cr, until } = service;
  await apply('Heat', 'heat', {});
  await until(() => isReady(cr('Heat', 'heat')));
  await apply('Heat', 'heat', { messageQueue: { secretName } });
  await admin.delete(service.typeOf('RabbitMQ'), { namespace, name: 'rabbitmq' });
  await until(() => conditionOf(cr('Heat', 'heat'), 'Ready')?.reason === 'StoreInUse');
  await service.clock.advance(120_000);
  expect(service.get(Builtin.StatefulSet, 'rabbitmq')).toBeDefined();
  const annotations = { [Annotation.takeOverFrom]: service.owner };
  await admin.mergePatch(service.typeOf('Heat'), { namespace, name: 'heat' }, { metadata: { annotations } });
  await until(() => isReady(cr('Heat', 'heat')) && cr('RabbitMQ', 'rabbitmq') === undefined);
});

it.skipIf(isGate)('one annotation on a control plane takes over the stores of all components', async () => {
  const [kind, name, minimal] = minimalControlPlane;
  const nova = { virtType: 'fake', messageQueue: { secretName } };
  const cloud = await deploy([kind, name, { ...minimal, mariadb: { external }, glance: { s3 }, nova }]);
  await cloud.recreate({ isCopy: false });
  await cloud.untilReady();
  await cloud.recreate({ isCopy: true });
  await cloud.untilHeld();
  expect(cloud.listComponents().filter((each) => /api|sync|bootstrap|cell|conductor/.test(each))).toEqual([]);
  await cloud.confirm();
  await cloud.untilReady();
});
