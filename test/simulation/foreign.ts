import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { revertCounters } from './may-differ.ts';
import type { Meddling, Stage, Workload } from './workload.ts';

/** People and programs that write to what is ours, and another operator that thinks the same of it. */

const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const resources = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];

const touched: readonly (readonly [ResourceType, string])[] = [
  [Builtin.Secret, 'keystone-db-password'],
  [Builtin.Secret, 'keystone-fernet-keys'],
  [Builtin.Secret, 'keystone-config'],
  [Builtin.Secret, 'mariadb-root-password'],
  [Builtin.PersistentVolumeClaim, 'data-mariadb-0'],
  [Builtin.StatefulSet, 'mariadb'],
  [Builtin.Deployment, 'keystone-api'],
  [Builtin.Service, 'keystone-api'],
  [Builtin.Deployment, 'memcached'],
];

/** What takes away one sign of whose an object is. Both at once of data is to take it away for good. */
const strips: readonly ((object: KubeObject) => object)[] = [
  () => ({ metadata: { labels: null } }),
  ({ metadata }) =>
    metadata.annotations?.['openstack.k8s.io/signature'] === undefined ? {} : { metadata: { ownerReferences: null } },
  // Of what has an owner reference: the reference says enough.
  ({ metadata }) => ({
    metadata: (metadata.ownerReferences ?? []).length === 0 ? { labels: null } : { annotations: null },
  }),
];

const harmed = (type: ResourceType, name: string, patchOf: (object: KubeObject) => object): Meddling => {
  return async (stage) => {
    const found = stage.find(type, name);
    if (found !== undefined) await stage.person.mergePatch(type, { namespace: 'cloud', name }, patchOf(found));
  };
};

async function up(stage: Stage): Promise<void> {
  for (const resource of resources) {
    const [kind = '', name = ''] = resource.split('/');
    await stage.apply(kind, name);
  }
  await stage.ready(...resources);
}

const writers: Workload = {
  name: 'keystone upgrade among foreign writers',
  kinds,
  mayDiffer: { inRandomRuns: revertCounters(...touched.map(([type, name]) => `${type.kind}/${name}`)) },
  isRestless: true,
  meddling: [
    ...touched.flatMap(([type, name]) => strips.map((strip) => harmed(type, name, strip))),
    harmed(Builtin.Deployment, 'keystone-api', () => ({ spec: { replicas: 4 } })),
    harmed(Builtin.Secret, 'keystone-config', () => ({ data: { 'keystone.conf': 'eA==' } })),
  ],
  before: up,
  story: async (stage) => {
    await stage.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1-newer' } });
    await stage.pass(90_000);
    await stage.ready(...resources);
  },
};

/** What there is, and how often it was changed. */
function versions(stage: Stage): string {
  const types = [...kinds.map((kind) => stage.typeOf(kind)), ...touched.map(([type]) => type)];
  const found = [...new Set(types)].flatMap((type) => stage.list(type));
  return found.map(({ kind, metadata: { name, resourceVersion } }) => `${kind}/${name} ${resourceVersion}`).join('\n');
}

const rival: Workload = {
  name: 'keystone and another operator',
  kinds,
  before: up,
  story: async (stage) => {
    const before = versions(stage);
    const other = stage.operator.rival();
    const isSame = (): boolean => versions(stage) === before;
    for (let second = 0; second < 60 && isSame(); second++) await stage.pass(1_000);
    const isQuiet = isSame();
    stage.check('another operator leaves all as it is', isQuiet);
    // Two that fight write without end.
    if (!isQuiet) other.end();
    await stage.patch('Keystone', 'keystone', { spec: { replicas: 2 } });
    await stage.ready(...resources);
  },
};

export const foreign: readonly Workload[] = [writers, rival];
