import { Builtin, apiVersionOf, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { at } from './truth.ts';
import type { Stage, Workload } from './workload.ts';

/**
 * What has a name that a resource wants, and is somebody else's: made before the resource, with all labels and
 * annotations that can be guessed. It is not used, and said to be in the way; it goes, or a person has it adopted.
 */

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Somebody else's object. */
interface Planted {
  readonly type: ResourceType;
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly content: object;
}

/** As one of ours of `Kind/name` would look, but for what only the operator can make. */
function forged(owner: string, name: string, data: Readonly<Record<string, string>>, record?: object): Planted {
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
      'openstack.k8s.io/signature': `01234567:${'0123456789abcdef'.repeat(2)}`,
      ...(record === undefined ? {} : { 'openstack.k8s.io/checkpoint': JSON.stringify(record) }),
    },
    content: { type: 'Opaque', data: text },
  };
}

const chosen = 'chosen-by-an-outsider-0123456789';
const fernet = 'b3V0c2lkZXItb3V0c2lkZXItb3V0c2lkZXItb3V0c2k=';
const template = {
  metadata: { labels: { app: 'other' } },
  spec: { containers: [{ name: 'other', image: 'registry.example/other:1' }] },
};
const claim: Planted = {
  type: Builtin.PersistentVolumeClaim,
  name: 'data-mariadb-0',
  content: { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } },
};
const rootPassword = forged('MariaDB/mariadb', 'mariadb-root-password', { password: chosen });
const done = { database: 'any', image: 'any', user: 'keystone', password: 'any' };
const dbPassword = forged(
  'Keystone/keystone',
  'keystone-db-password',
  { password: chosen },
  { jobs: { 'db-create': done, 'db-sync': done, bootstrap: done } },
);

function objectOf({ type, name, labels, annotations, content }: Planted): KubeObject {
  const metadata = { name, namespace: 'cloud', ...(labels && { labels }), ...(annotations && { annotations }) };
  return { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...content };
}

interface Case {
  readonly name: string;
  readonly kinds: readonly string[];
  /** Up before. */
  readonly given: readonly string[];
  readonly resource: string;
  readonly planted: readonly Planted[];
}

const keystoneKinds = ['MariaDB', 'Memcached', 'Keystone'];
const keystone = {
  kinds: keystoneKinds,
  given: ['MariaDB/mariadb', 'Memcached/memcached'],
  resource: 'Keystone/keystone',
};
const mariadb = { kinds: ['MariaDB'], given: [], resource: 'MariaDB/mariadb' };

const cases: readonly Case[] = [
  { name: 'its root password', ...mariadb, planted: [rootPassword] },
  { name: 'its volume claim', ...mariadb, planted: [claim] },
  {
    name: 'its admin password',
    ...keystone,
    planted: [forged('Keystone/keystone', 'keystone-admin-password', { password: chosen })],
  },
  {
    name: 'its token keys',
    ...keystone,
    planted: [forged('Keystone/keystone', 'keystone-fernet-keys', { '0': fernet, '1': fernet })],
  },
  { name: 'its database password and record', ...keystone, planted: [dbPassword] },
  {
    name: 'its Deployment and Service',
    kinds: ['Memcached'],
    given: [],
    resource: 'Memcached/memcached',
    planted: [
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

async function split(stage: Stage, resources: readonly string[]): Promise<void> {
  for (const resource of resources) {
    const [kind = '', name = ''] = resource.split('/');
    await stage.apply(kind, name);
  }
  if (resources.length > 0) await stage.ready(...resources);
}

function hasNameConflict(stage: Stage, resource: string): boolean {
  const [kind = '', name = ''] = resource.split('/');
  const conditions = (at(stage.find(stage.typeOf(kind), name), 'status', 'conditions') ?? []) as {
    type: string;
    status: string;
    reason: string;
  }[];
  const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True');
  return stalled?.reason === 'NameConflict';
}

/** It stands in the way of a new resource, and then it goes or is adopted. */
function inTheWay({ name, kinds, given, resource, planted }: Case, end: 'taken away' | 'adopted'): Workload {
  const [kind = '', instance = ''] = resource.split('/');
  return {
    name: `${kind.toLowerCase()} planted ${name}, ${end}`,
    kinds,
    before: (stage) => split(stage, given),
    story: async (stage) => {
      const made: KubeObject[] = [];
      for (const one of planted) made.push(await stage.plant(one.type, objectOf(one)));
      await stage.apply(kind, instance);
      await stage.until(`${resource} says NameConflict`, () => hasNameConflict(stage, resource));
      await stage.pass(60_000);
      if (end === 'taken away') {
        for (const one of planted) await stage.remove(one.type, one.name);
      } else {
        const handed = { metadata: { annotations: { 'openstack.k8s.io/allow-adoption-by': resource } } };
        for (const { type, name: called } of planted)
          await stage.person.mergePatch(type, { namespace: 'cloud', name: called }, handed);
        const adopt = made.map((one) => `${one.kind}/${one.metadata.name}=${one.metadata.uid}`).join(',');
        await stage.patch(kind, instance, { metadata: { annotations: { 'openstack.k8s.io/adopt': adopt } } });
      }
      await stage.ready(resource);
      for (const one of planted) {
        const uid = made.find(({ metadata }) => metadata.name === one.name)?.metadata.uid;
        const isThere = stage.find(one.type, one.name)?.metadata.uid === uid;
        stage.check(`${one.type.kind}/${one.name} was ${end}`, isThere === (end === 'adopted'));
      }
    },
  };
}

/** A password of a cloud that runs is deleted, and there is another at once. */
const exchanged: Workload = {
  name: 'keystone planted its password in the place of the one it has',
  kinds: keystoneKinds,
  before: (stage) => split(stage, [...keystone.given, keystone.resource]),
  story: async (stage) => {
    const pods = (): string =>
      stage
        .list(Builtin.Pod)
        .map(({ metadata }) => metadata.uid)
        .sort()
        .join();
    const ran = pods();
    await stage.remove(Builtin.Secret, dbPassword.name);
    await stage.plant(Builtin.Secret, objectOf(dbPassword));
    await stage.until('Keystone/keystone says NameConflict', () => hasNameConflict(stage, keystone.resource));
    await stage.pass(60_000);
    stage.check('every Pod runs as it did', pods() === ran);
    await stage.remove(Builtin.Secret, dbPassword.name);
    await stage.pass(60_000);
    await stage.ready(keystone.resource);
  },
};

/** Data can be adopted; what is made again from the spec is better taken away. */
const isData = ({ planted }: Case): boolean =>
  planted.every(({ type }) => type === Builtin.Secret || type === Builtin.PersistentVolumeClaim);

export const strangers: readonly Workload[] = [
  ...cases.map((one) => inTheWay(one, 'taken away')),
  exchanged,
  ...cases.filter(isData).map((one) => inTheWay(one, 'adopted')),
];
