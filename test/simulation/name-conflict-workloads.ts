import { Builtin, apiVersionOf, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { getPath } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { applyAndWait } from './service-workloads.ts';

/**
 * Test scenarios in which an unowned object occupies a name that the operator needs. The object has every label and
 * annotation that an attacker can guess. The custom resource must report NameConflict. The operator must not use the
 * object unless a user requests its adoption.
 */

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** An object that the operator did not create. */
interface UnownedObject {
  readonly type: ResourceType;
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly content: object;
}

/** Returns a Secret that imitates a generated Secret of `owner` (`Kind/name`), but has an invalid signature. */
function forgedSecret(
  owner: string,
  name: string,
  data: Readonly<Record<string, string>>,
  checkpoint?: object,
): UnownedObject {
  const [kind = '', instance = ''] = owner.split('/');
  const text = Object.fromEntries(Object.entries(data).map(([key, value]) => [key, base64(value)]));
  return {
    type: Builtin.Secret,
    name,
    labels: {
      'app.kubernetes.io/name': kind.toLowerCase(),
      'app.kubernetes.io/instance': instance,
      'app.kubernetes.io/component': name.slice(instance.length + 1),
      'app.kubernetes.io/managed-by': 'openstack-operator',
    },
    annotations: {
      'openstack.k8s.io/owner': owner,
      'openstack.k8s.io/state-version': '1',
      'openstack.k8s.io/signature': `01234567:${'0123456789abcdef'.repeat(2)}`,
      ...(checkpoint === undefined ? {} : { 'openstack.k8s.io/checkpoint': JSON.stringify(checkpoint) }),
    },
    content: { type: 'Opaque', data: text },
  };
}

const forgedPassword = 'chosen-by-an-outsider-0123456789';
const forgedFernetKey = 'b3V0c2lkZXItb3V0c2lkZXItb3V0c2lkZXItb3V0c2k=';
const template = {
  metadata: { labels: { app: 'other' } },
  spec: { containers: [{ name: 'other', image: 'registry.example/other:1' }] },
};
const claim: UnownedObject = {
  type: Builtin.PersistentVolumeClaim,
  name: 'data-mariadb-0',
  content: { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } },
};
const rootPassword = forgedSecret('MariaDB/mariadb', 'mariadb-root-password', { password: forgedPassword });
const forgedJobInputs = { database: 'any', image: 'any', user: 'keystone', password: 'any' };
const dbPassword = forgedSecret(
  'Keystone/keystone',
  'keystone-db-password',
  { password: forgedPassword },
  { jobs: { 'db-create': forgedJobInputs, 'db-sync': forgedJobInputs, bootstrap: forgedJobInputs } },
);

function toKubeObject({ type, name, labels, annotations, content }: UnownedObject): KubeObject {
  const metadata = { name, namespace: 'cloud', ...(labels && { labels }), ...(annotations && { annotations }) };
  return { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...content };
}

interface ConflictCase {
  readonly name: string;
  readonly kinds: readonly string[];
  /** Resources that are Ready before the scenario starts. */
  readonly prerequisites: readonly string[];
  readonly resource: string;
  readonly unownedObjects: readonly UnownedObject[];
}

const keystoneKinds = ['MariaDB', 'Memcached', 'Keystone'];
const keystone = {
  kinds: keystoneKinds,
  prerequisites: ['MariaDB/mariadb', 'Memcached/memcached'],
  resource: 'Keystone/keystone',
};
const mariadb = { kinds: ['MariaDB'], prerequisites: [], resource: 'MariaDB/mariadb' };

const cases: readonly ConflictCase[] = [
  { name: 'its root password', ...mariadb, unownedObjects: [rootPassword] },
  { name: 'its volume claim', ...mariadb, unownedObjects: [claim] },
  {
    name: 'its admin password',
    ...keystone,
    unownedObjects: [forgedSecret('Keystone/keystone', 'keystone-admin-password', { password: forgedPassword })],
  },
  {
    name: 'its token keys',
    ...keystone,
    unownedObjects: [
      forgedSecret('Keystone/keystone', 'keystone-fernet-keys', { '0': forgedFernetKey, '1': forgedFernetKey }),
    ],
  },
  { name: 'its database password and checkpoint', ...keystone, unownedObjects: [dbPassword] },
  {
    name: 'its Deployment and Service',
    kinds: ['Memcached'],
    prerequisites: [],
    resource: 'Memcached/memcached',
    unownedObjects: [
      {
        type: Builtin.Deployment,
        name: 'memcached',
        content: { spec: { replicas: 1, selector: { matchLabels: { app: 'other' } }, template } },
      },
      {
        type: Builtin.Service,
        name: 'memcached',
        content: { spec: { ports: [{ port: 80 }], selector: { app: 'other' } } },
      },
    ],
  },
];

/** Returns true if the resource is Stalled by a name conflict, and its message names one of the objects. */
function hasNameConflict(ctx: ScenarioContext, resource: string, objects: ConflictCase['unownedObjects']): boolean {
  const [kind = '', name = ''] = resource.split('/');
  const conditions = (getPath(ctx.find(ctx.typeOf(kind), name), 'status', 'conditions') ?? []) as {
    type: string;
    status: string;
    reason: string;
    message: string;
  }[];
  const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True');
  return (
    stalled?.reason === 'NameConflict' &&
    objects.some((each) => stalled.message.includes(`${each.type.kind}/${each.name}`))
  );
}

/**
 * Returns a test scenario in which name conflicts block a new resource. The scenario then deletes the conflicting
 * objects or requests their adoption.
 */
function nameConflictWorkload(
  { name, kinds, prerequisites, resource, unownedObjects }: ConflictCase,
  resolution: 'deleted' | 'adopted',
): SimulationWorkload {
  const [kind = '', instance = ''] = resource.split('/');
  return {
    name: `${kind.toLowerCase()} name conflict on ${name}, ${resolution}`,
    kinds,
    setup: (ctx) => applyAndWait(ctx, prerequisites),
    run: async (ctx) => {
      const created: KubeObject[] = [];
      for (const object of unownedObjects) created.push(await ctx.createUnowned(object.type, toKubeObject(object)));
      await ctx.apply(kind, instance);
      await ctx.waitFor(`${resource} reports NameConflict`, () => hasNameConflict(ctx, resource, unownedObjects));
      await ctx.advanceTime(60_000);
      if (resolution === 'deleted') {
        for (const object of unownedObjects) await ctx.remove(object.type, object.name);
      } else {
        const allowAdoption = { metadata: { annotations: { 'openstack.k8s.io/allow-adoption-by': resource } } };
        for (const { type, name: objectName } of unownedObjects)
          await ctx.userClient.mergePatch(type, { namespace: 'cloud', name: objectName }, allowAdoption);
        const adopt = created
          .map((object) => `${object.kind}/${object.metadata.name}=${object.metadata.uid}`)
          .join(',');
        await ctx.patch(kind, instance, { metadata: { annotations: { 'openstack.k8s.io/adopt': adopt } } });
      }
      await ctx.waitForReady(resource);
      for (const object of unownedObjects) {
        const uid = created.find(({ metadata }) => metadata.name === object.name)?.metadata.uid;
        const stillExists = ctx.find(object.type, object.name)?.metadata.uid === uid;
        ctx.check(`${object.type.kind}/${object.name} was ${resolution}`, stillExists === (resolution === 'adopted'));
      }
    },
  };
}

/** The database password Secret of a running Keystone is deleted and immediately replaced with a forged one. */
const replacedPassword: SimulationWorkload = {
  name: 'keystone name conflict on its password after the Secret is replaced',
  kinds: keystoneKinds,
  setup: (ctx) => applyAndWait(ctx, [...keystone.prerequisites, keystone.resource]),
  run: async (ctx) => {
    const pods = (): string =>
      ctx
        .list(Builtin.Pod)
        .map(({ metadata }) => metadata.uid)
        .sort()
        .join();
    const podsBefore = pods();
    await ctx.remove(Builtin.Secret, dbPassword.name);
    await ctx.createUnowned(Builtin.Secret, toKubeObject(dbPassword));
    await ctx.waitFor('Keystone/keystone reports NameConflict', () =>
      hasNameConflict(ctx, keystone.resource, [dbPassword]),
    );
    await ctx.advanceTime(60_000);
    ctx.check('no Pod was replaced', pods() === podsBefore);
    await ctx.remove(Builtin.Secret, dbPassword.name);
    await ctx.advanceTime(60_000);
    await ctx.waitForReady(keystone.resource);
  },
};

/**
 * Returns true if all conflicting objects of a test case are Secrets or PVCs. Adoption is tested only for those,
 * because the operator can recreate all other objects from the spec.
 */
const hasOnlyDataObjects = ({ unownedObjects }: ConflictCase): boolean =>
  unownedObjects.every(({ type }) => type === Builtin.Secret || type === Builtin.PersistentVolumeClaim);

export const nameConflictWorkloads: readonly SimulationWorkload[] = [
  ...cases.map((object) => nameConflictWorkload(object, 'deleted')),
  replacedPassword,
  ...cases.filter(hasOnlyDataObjects).map((object) => nameConflictWorkload(object, 'adopted')),
];
