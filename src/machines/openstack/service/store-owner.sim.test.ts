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
import { Builtin, refOf, type KubeObject, type Pod } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { Annotation } from '../operator.ts';
import { storeInUseExitCode as exitCode } from './store-owner.ts';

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
async function deploy([kind, name, spec]: ResourceManifest) {
  const cluster = await createReadyCluster([...keystoneStack, externalMariaDB], { secrets: [secret] });
  const { admin, clock, world, typeOf } = cluster;
  await createCephKeySecrets(admin, namespace);
  const operator = await cluster.start();
  onTestFinished(() => {
    operator.kill();
    world.stop();
  });
  const live = () => cluster.cr(kind, name);
  const ready = () => conditionOf(live(), 'Ready');
  const until = async (isDone: () => boolean) =>
    expect(await clock.advanceUntil(isDone, 3_600_000), JSON.stringify(ready())).toBe(true);
  const untilReady = () => until(() => isReady(live()));
  const owner = (await cluster.apply(kind, name, spec)).metadata.uid;
  await untilReady();

  const failure = { exitCode, log: `The store belongs to the installation ${owner}` };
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
    confirm: () =>
      admin.mergePatch(
        typeOf(kind),
        { namespace, name },
        { metadata: { annotations: { [Annotation.takeOverFrom]: owner } } },
      ),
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
])('a copy with restored Secrets uses the $store only after a takeover', async ({ kind, spec, pods }) => {
  const service = await deploy([kind, 'service', spec]);
  await service.recreate({ isCopy: true });
  await service.untilHeld();
  expect(new Set(service.listComponents().filter((each) => !usesNoStore.test(each)))).toEqual(
    new Set(['db-create', ...pods]),
  );
  await service.confirm();
  await service.untilReady();
});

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

it('a running service keeps its Pods when it is pointed at the broker of another installation', async () => {
  const service = await deploy(['Glance', 'service', { s3 }]);
  const generation = () => service.get(Builtin.Deployment, 'keystone-api')?.metadata.generation;
  const before = generation();
  await service.apply('Keystone', 'keystone', { notifications: { external: { secretName } } });
  await service.until(() => conditionOf(service.cr('Keystone', 'keystone'), 'Ready')?.reason === 'StoreInUse');
  await service.clock.advance(120_000);
  expect(generation()).toBe(before);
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
