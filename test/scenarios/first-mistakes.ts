/** The mistakes of a first manifest, one for each rule that protects data, and the cluster in which they happen. */
import { onTestFinished } from 'vitest';
import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { createTestCluster, isReady, type ResourceManifest, type TestCluster } from '../support/test-cluster.ts';
import type { SimulationDelays } from '../../src/tools/sandbox/nodes/delays.ts';

/** A first manifest and its correction. */
export interface Mistake {
  readonly name: string;
  /** The protected fields that the correction changes. */
  readonly fields: readonly string[];
  /** The last resource has the mistake. */
  readonly resources: readonly ResourceManifest[];
  /** A merge patch for the spec. */
  readonly correction: object;
  /** The reason with which the operator refuses the correction if data exists. By default, the API server refuses it. */
  readonly refusal?: string;
  /** The objects that show the correction, as `Kind/name`. `undefined` means that the object must not exist. */
  readonly objects: Readonly<Record<string, object | undefined>>;
  readonly isInGate?: true;
}

export const cloud = (spec: object): ResourceManifest => [
  'OpenStackControlPlane',
  'c',
  { ovnNetwork: {}, ...spec, nova: { virtType: 'fake', ...(spec as { nova?: object }).nova } },
];

export const external = { host: 'db.example.org', user: 'admin', secretName: 'db', caSecretName: 'db' };
const wrongStorage = { size: '10Ti', storageClassName: 'slow' };
const storage = { size: '10Gi', storageClassName: null };
const correctedClaim = {
  spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'standard', resources: { requests: { storage: '10Gi' } } },
};
const storageFields = (path: string) => [`${path}.size`, `${path}.storageClassName`];
const standalone = { spec: { replicas: 1, podManagementPolicy: 'OrderedReady' } };
const keystoneDependencies: readonly ResourceManifest[] = [
  ['MariaDB', 'mariadb'],
  ['Memcached', 'memcached'],
];

/** Matches a workload whose first container has an image of the release. */
export function withRelease(release: string): object {
  const image = { asymmetricMatch: (text: string) => text.includes(`:${release}-`) };
  return { spec: { template: { spec: { containers: { 0: { image } } } } } };
}

export const mistakes: readonly Mistake[] = [
  {
    name: 'the storage and the clustering of MariaDB',
    isInGate: true,
    fields: [...storageFields('storage'), 'galeraEnabled'],
    resources: [['MariaDB', 'db', { storage: wrongStorage, galeraEnabled: true, replicas: 3 }]],
    correction: { storage, galeraEnabled: false, replicas: 1 },
    objects: {
      'PersistentVolumeClaim/data-db-0': correctedClaim,
      'PersistentVolumeClaim/data-db-1': undefined,
      'StatefulSet/db': standalone,
    },
  },
  {
    name: 'the clustering of RabbitMQ',
    fields: ['clusterEnabled'],
    resources: [['RabbitMQ', 'mq', { clusterEnabled: true, replicas: 3 }]],
    correction: { clusterEnabled: false, replicas: 1 },
    objects: { 'StatefulSet/mq': standalone },
  },
  {
    name: 'the storage and the clustering of OVN',
    fields: [...storageFields('dbStorage'), 'enableRaftClustering'],
    resources: [['OVNNetwork', 'ovn', { dbStorage: wrongStorage, enableRaftClustering: true }]],
    correction: { dbStorage: storage, enableRaftClustering: false },
    objects: { 'PersistentVolumeClaim/data-ovn-sb-db-0': correctedClaim, 'StatefulSet/ovn-nb-db': standalone },
  },
  {
    name: 'a forgotten external database',
    fields: ['external'],
    resources: [['MariaDB', 'db']],
    correction: { external },
    objects: { 'PersistentVolumeClaim/data-db-0': undefined, 'StatefulSet/db': undefined },
  },
  ...['MariaDB', 'RabbitMQ'].map((kind) => ({
    name: `too new a release of ${kind}`,
    fields: [],
    resources: [[kind, 'server', { release: '2026.2' }] as const],
    correction: { release: '2025.1' },
    refusal: 'IncompatibleRelease',
    objects: { 'StatefulSet/server': withRelease('2025.1') },
  })),
  {
    name: 'a wrong image of MariaDB',
    fields: [],
    resources: [['MariaDB', 'db', { image: 'quay.io/openstack.kolla/mariadb-server:14.4' }]],
    correction: { image: 'quay.io/openstack.kolla/mariadb-server:11.4' },
    refusal: 'IncompatibleRelease',
    objects: {},
  },
  {
    name: 'a version of OVN that has no direct upgrade',
    isInGate: true,
    fields: [],
    resources: [['OVNNetwork', 'ovn', { image: 'quay.io/openstack.kolla/ovn-nb-db-server:24.09' }]],
    correction: { image: 'quay.io/openstack.kolla/ovn-nb-db-server:26.09' },
    refusal: 'IncompatibleRelease',
    objects: {},
  },
  {
    name: 'the database and the region of Keystone',
    fields: ['mariadbRef', 'region'],
    resources: [...keystoneDependencies, ['MariaDB', 'other'], ['Keystone', 'keystone', { mariadbRef: 'other' }]],
    correction: { mariadbRef: 'mariadb', region: 'East' },
    objects: {
      'Keystone/keystone': { status: { machine: { checkpoint: { jobs: { bootstrap: { region: 'East' } } } } } },
    },
  },
  {
    name: 'every protected field of a control plane',
    fields: [
      ...['mariadb.storage', 'rabbitmq.storage', 'ovnNetwork.dbStorage', 'glance.storage'].flatMap(storageFields),
      'glance.storage.accessMode',
      'availability',
      'region',
      'nova.cellName',
      'endpoints.public.domains',
      'endpoints.public.hosts',
    ],
    resources: [
      cloud({
        release: '2026.2',
        availability: 'HA',
        region: 'Wset',
        endpoints: {
          public: {
            domains: ['exmaple.org'],
            hosts: { nova: ['nvoa.example.org'] },
            ingress: { waitForAddress: false, waitForCertificate: false },
          },
        },
        mariadb: { storage: wrongStorage },
        rabbitmq: { storage: wrongStorage },
        ovnNetwork: { dbStorage: wrongStorage },
        glance: { storage: { ...wrongStorage, accessMode: 'ReadWriteMany' } },
        nova: { cellName: 'cel1' },
      }),
    ],
    correction: {
      release: '2026.1',
      availability: 'Single',
      region: 'West',
      endpoints: { public: { domains: ['example.org'], hosts: { nova: ['nova.example.org'] } } },
      mariadb: { storage },
      rabbitmq: { storage },
      ovnNetwork: { dbStorage: storage },
      glance: { storage: { ...storage, accessMode: null } },
      nova: { cellName: 'cell1' },
    },
    objects: {
      'StatefulSet/c-mariadb': standalone,
      'StatefulSet/c-rabbitmq': withRelease('2026.1'),
      'StatefulSet/c-ovn-nb-db': withRelease('2026.1'),
      'Deployment/c-memcached': withRelease('2026.1'),
      'PersistentVolumeClaim/data-c-rabbitmq-0': correctedClaim,
      'PersistentVolumeClaim/c-glance-images': correctedClaim,
      'Keystone/c-keystone': { spec: { region: 'West' } },
    },
  },
  {
    name: 'a forgotten external database of a control plane',
    fields: ['mariadb.external'],
    resources: [cloud({})],
    correction: { mariadb: { external } },
    objects: { 'StatefulSet/c-mariadb': undefined },
  },
  {
    name: 'the access mode of the image volume',
    fields: [...storageFields('storage'), 'storage.accessMode'],
    resources: [...keystoneDependencies, ['Keystone', 'keystone'], ['Glance', 'glance', { storage: wrongStorage }]],
    correction: { storage: { ...storage, accessMode: 'ReadWriteMany' } },
    objects: { 'PersistentVolumeClaim/glance-images': { spec: { accessModes: ['ReadWriteMany'] } } },
  },
  {
    name: 'the cell of Nova',
    fields: ['cellName'],
    resources: [
      ...keystoneDependencies,
      ...['RabbitMQ', 'Keystone', 'Glance', 'Placement', 'Neutron'].map((kind) => [kind, kind.toLowerCase()] as const),
      ['OVNNetwork', 'ovn'],
      ['Nova', 'nova', { virtType: 'fake', cellName: 'cel1' }],
    ],
    correction: { cellName: 'cell1' },
    objects: { 'Nova/nova': { status: { machine: { checkpoint: { jobs: { 'cell-setup': { cell: 'cell1' } } } } } } },
  },
  {
    name: 'the control plane of an inventory',
    fields: ['controlPlaneRef'],
    resources: [
      cloud({}),
      ['OpenStackControlPlane', 'd', cloud({})[2]],
      ['OpenStackInventory', 'site', { controlPlaneRef: 'd' }],
    ],
    correction: { controlPlaneRef: 'c' },
    objects: {},
  },
];

/** The transition rules that apply even without data, as patterns of their messages. Each message names the remedy. */
export const permanentRules: readonly RegExp[] = [
  // Kubernetes has the same rule for a Service.
  /^loadBalancer\.className must not change.* Remove loadBalancer/,
  // An operation is a request, not a deployment.
  /^spec must not change, because this resource runs only once\. Delete the resource/,
];

/** Returns a cluster with a running operator and the StorageClass `slow`. */
export async function startCluster(nodes = 3, delays: Partial<SimulationDelays> = {}) {
  const cluster = await createTestCluster({
    delays,
    nodes: Array.from({ length: nodes }, (_, index) => ({ name: `node-${index}` })),
  });
  onTestFinished(cluster.stop);
  const storageClass = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', provisioner: 'sandbox/volumes' };
  await cluster.admin.create(Builtin.StorageClass, { ...storageClass, metadata: { name: 'slow' } });
  return {
    ...cluster,
    operator: await cluster.start(),
    /** Makes the pulls of the selected Pods fail, until the returned function is called. */
    hideImages: (selects: (pod: KubeObject) => boolean = () => true) =>
      cluster.world.overridePodBehavior(selects, { imageMissing: true }),
    edit: ([kind, name]: ResourceManifest, spec: object) => cluster.patch(kind, name, { spec }),
    waitUntilReady: ([kind, name]: ResourceManifest) =>
      cluster.waitFor(() => {
        const cr = cluster.cr(kind, name);
        return isReady(cr) && cr?.status?.observedGeneration === cr?.metadata.generation;
      }),
  };
}

/** Returns the object `Kind/name`. */
export function getObject(cluster: TestCluster, id: string): KubeObject | undefined {
  const [kind = '', name = ''] = id.split('/');
  const type = (Builtin as Record<string, ResourceType | undefined>)[kind] ?? cluster.typeOf(kind);
  return cluster.get(type, name);
}
