import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { checkpointFields, existence, fields, jobRuns, recreations } from './may-differ.ts';
import { at } from './truth.ts';
import type { Stage, Workload } from './workload.ts';
import { common, isAtWork, type Cast } from './workloads.ts';

/** The other kinds, and whole clouds. They take longer, so they are a list of their own: `--clouds`. */

const identity = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];
const messages = ['RabbitMQ/rabbitmq', 'OVNNetwork/ovn'];
const debug = (file: string) => ({
  spec: { extraConfig: [{ file, section: 'DEFAULT', key: 'debug', value: 'true' }] },
});

function cast(
  kind: string,
  name: string,
  given: readonly string[],
  rest: Omit<Cast, 'kind' | 'kinds' | 'resources' | 'name'>,
): Cast {
  const kinds = [...given.map((resource) => resource.split('/')[0] ?? ''), kind];
  return { kind, kinds, name, resources: [`${kind}/${name}`], ...(given.length === 0 ? {} : { given }), ...rest };
}

const placement = cast('Placement', 'placement', identity, { change: debug('placement.conf') });

export const cloudCasts: readonly Cast[] = [
  cast('RabbitMQ', 'rabbitmq', [], { change: { spec: { resources: { limits: { memory: '1Gi' } } } } }),
  cast('OVNNetwork', 'ovn', [], {
    newer: 'quay.io/openstack.kolla/ovn-nb-db-server:2026.1-newer',
    change: { spec: { northdReplicas: 2 } },
  }),
  cast('Glance', 'glance', identity, { change: debug('glance-api.conf') }),
  placement,
  cast('Neutron', 'neutron', [...identity, ...messages], { change: debug('ml2_conf.ini') }),
  cast('Nova', 'nova', [...identity, ...messages, 'Glance/glance', 'Placement/placement', 'Neutron/neutron'], {
    spec: { virtType: 'fake' },
    newer: 'quay.io/openstack.kolla/nova-api:2026.1-newer',
    change: { spec: { computeReplicas: 2 } },
  }),
];

const controlPlane = 'OpenStackControlPlane';
const cloud = `${controlPlane}/cloud`;
const least = { ovnNetwork: {}, nova: { virtType: 'fake' } };

export const everyKind = [
  'MariaDB',
  'RabbitMQ',
  'Memcached',
  'OVNNetwork',
  'Keystone',
  'Glance',
  'Placement',
  'Neutron',
  'Nova',
];

export async function risen(stage: Stage, spec: object = {}): Promise<void> {
  await stage.apply(controlPlane, 'cloud', { ...least, ...spec });
  await stage.ready(cloud);
}

/** A whole cloud, up and undisturbed; then what is asked of it. */
function asked(name: string, patch: object, until?: (stage: Stage) => Promise<void>): Workload {
  return whole(name, {
    before: risen,
    story: async (stage) => {
      await stage.patch(controlPlane, 'cloud', { spec: patch });
      await until?.(stage);
      await stage.ready(cloud);
    },
  });
}

function whole(name: string, rest: Omit<Workload, 'name' | 'kinds'>): Workload {
  return { name: `control plane ${name}`, kinds: [...everyKind, controlPlane], ...rest };
}

function deleted(name: string, spec: object): Workload {
  return whole(name, {
    before: (stage) => risen(stage, spec),
    story: async (stage) => {
      await stage.remove(stage.typeOf(controlPlane), 'cloud');
      await stage.gone(cloud);
    },
  });
}

const child = (stage: Stage, kind: string, name: string): KubeObject | undefined =>
  stage.find(stage.typeOf(kind), `cloud-${name}`);

const placementJobs = ['db-create', 'db-sync', 'endpoint-create', 'endpoint-remove'];
const placementSecrets = ['Secret/placement-db-password', 'Secret/placement-service-password'];

const special: readonly Workload[] = [
  whole('bring-up', { story: risen }),
  asked('upgrade', { keystone: { image: 'quay.io/openstack.kolla/keystone:2026.1-newer' } }),
  asked('another release', { release: '2026.2' }),
  whole('another release, and back', {
    // The rollback can overlap with the upgrade, so the number of spec changes varies.
    isRestless: true,
    // The rollback starts when it is Placement's turn, so Placement may or may not have migrated its schema.
    mayDiffer: {
      always: [
        ...jobRuns('cloud-placement-db-sync'),
        ...existence('Job/cloud-placement-db-sync'),
        ...checkpointFields('Placement', 'cloud-placement', 'jobOutputs.db-sync', 'jobs.db-sync', 'release'),
        ...fields(
          'Placement/cloud-placement',
          'status.conditions.DBSynced.message',
          'status.conditions.SchemaConsistent',
        ),
        ...fields(`${controlPlane}/cloud`, 'status.conditions.SchemaConsistent'),
      ],
    },
    before: risen,
    story: async (stage) => {
      await stage.patch(controlPlane, 'cloud', { spec: { release: '2026.2' } });
      await stage.until(
        'Placement is to be of it',
        () => at(child(stage, 'Placement', 'placement'), 'spec', 'release') === '2026.2',
      );
      // A delayed watch must not let the upgrade reach Nova, whose schema does not allow a rollback.
      const resume = stage.behave('db-sync', { hang: true });
      await stage.patch(controlPlane, 'cloud', { spec: { release: '2026.1' } });
      await stage.until('the operator has observed the rollback', () => {
        const resource = stage.find(stage.typeOf(controlPlane), 'cloud');
        return at(resource, 'status', 'observedGeneration') === resource?.metadata.generation;
      });
      resume();
      await stage.until(
        'Keystone is back',
        () => at(child(stage, 'Keystone', 'keystone'), 'spec', 'release') === '2026.1',
      );
      await stage.ready(cloud);
    },
  }),
  asked('change', { memcached: { resources: { limits: { memory: '1Gi' } } }, placement: { replicas: 2 } }),
  asked('computes', { nova: { virtType: 'fake', computeReplicas: 2 } }),
  whole('networks', {
    // Who has not heard that the first network is gone tells Neutron of it once more, before the new one.
    isRestless: true,
    // A late apply names the other network once more, and the finished Job is cleared away for it. None may run for it.
    mayDiffer: {
      afterLateWrite: [
        'deleted Job/cloud/cloud-neutron-ovn-sync',
        'deleted a Pod of Job/cloud-neutron-ovn-sync',
        ...existence('Job/cloud-neutron-ovn-sync'),
      ],
    },
    before: async (stage) => {
      await stage.apply('OVNNetwork', 'shared');
      await risen(stage);
    },
    story: async (stage) => {
      await stage.patch(controlPlane, 'cloud', { spec: { ovnNetwork: null, neutron: { ovnRef: 'shared' } } });
      await stage.gone('OVNNetwork/cloud-ovn');
      await stage.ready(cloud);
      // Back again; meanwhile what has come after it is kept as it should be.
      const end = stage.behave('nb-db', { neverReady: true });
      const back = { ovnNetwork: {}, neutron: { ovnRef: null }, placement: { replicas: 2 } };
      await stage.patch(controlPlane, 'cloud', { spec: back });
      await stage.until(
        'Neutron uses it',
        () => at(child(stage, 'Neutron', 'neutron'), 'spec', 'ovnRef') === 'cloud-ovn',
      );
      await stage.until(
        'Placement has two',
        () => at(child(stage, 'Placement', 'placement'), 'spec', 'replicas') === 2,
      );
      end();
      await stage.ready(cloud);
    },
  }),
  deleted('deletion, Retain', {}),
  deleted('deletion, Delete', { deletionPolicy: 'Delete' }),
  whole('child deletion, Delete', {
    before: (stage) => risen(stage, { deletionPolicy: 'Delete' }),
    story: async (stage) => {
      const mariadb = () => child(stage, 'MariaDB', 'mariadb')?.metadata.uid;
      const volume = () => stage.find(Builtin.PersistentVolumeClaim, 'data-cloud-mariadb-0')?.metadata.uid;
      const [oldMariadb, oldVolume] = [mariadb(), volume()];
      await stage.remove(stage.typeOf('MariaDB'), 'cloud-mariadb');
      await stage.until('the MariaDB is recreated', () => ![undefined, oldMariadb].includes(mariadb()));
      await stage.ready('MariaDB/cloud-mariadb', cloud);
      stage.check('the MariaDB has its old volume', volume() === oldVolume);
    },
  }),
  whole('deletion, namespace', {
    before: (stage) => risen(stage, { deletionPolicy: 'Delete' }),
    story: async (stage) => {
      await stage.remove(Builtin.Namespace, 'cloud');
      await stage.gone(cloud);
      await stage.until('the namespace is gone', () => stage.find(Builtin.Namespace, 'cloud') === undefined);
    },
  }),
  whole('every status lost', {
    before: risen,
    story: async (stage) => {
      for (const kind of [...everyKind, controlPlane]) {
        const name = kind === controlPlane ? 'cloud' : `cloud-${kind === 'OVNNetwork' ? 'ovn' : kind.toLowerCase()}`;
        const found = stage.find(stage.typeOf(kind), name);
        if (found !== undefined)
          await stage.person.replace(stage.typeOf(kind), { ...found, status: {} }, { subresource: 'status' });
      }
      await stage.ready(cloud);
    },
  }),
  {
    // Two identity services on one MariaDB, at the same time.
    name: 'two clouds on one MariaDB',
    kinds: ['MariaDB', 'Memcached', 'Keystone', 'Placement'],
    before: async (stage) => {
      await stage.apply('MariaDB', 'mariadb');
      await stage.apply('Memcached', 'memcached');
      await stage.ready('MariaDB/mariadb', 'Memcached/memcached');
    },
    story: async (stage) => {
      for (const name of ['keystone', 'second']) {
        await stage.apply('Keystone', name);
        await stage.apply('Placement', `${name}-placement`, { keystoneRef: name });
      }
      await stage.ready(
        'Keystone/keystone',
        'Keystone/second',
        'Placement/keystone-placement',
        'Placement/second-placement',
      );
    },
  },
  {
    name: 'placement deletion on the way',
    kinds: placement.kinds,
    mayDiffer: {
      // The bring-up continues until the operator observes the deletion.
      inRandomRuns: [
        ...jobRuns(...placementJobs.map((id) => `placement-${id}`)),
        ...recreations('Deployment/placement-api', 'Service/placement-api'),
      ],
      // A create that arrives after the deletion has finished leaves a Secret, because data has no owner reference.
      afterLateWrite: [...recreations(...placementSecrets), ...existence(...placementSecrets)],
    },
    before: async (stage) => common(placement)[0]?.before?.(stage),
    story: async (stage) => {
      await stage.apply('Placement', 'placement', { deletionPolicy: 'Delete' });
      await stage.until(
        'its database is being made',
        () => stage.find(Builtin.Job, 'placement-db-create') !== undefined,
      );
      await stage.remove(stage.typeOf('Placement'), 'placement');
      await stage.gone('Placement/placement');
    },
  },
];

const nova = cloudCasts.find(({ kind }) => kind === 'Nova')!;

const betweenImages: Workload = {
  name: 'nova upgrade while data is migrated',
  kinds: nova.kinds,
  before: async (stage) => common(nova)[1]?.before?.(stage),
  story: async (stage) => {
    const image = (tag: string) => ({ spec: { image: `quay.io/openstack.kolla/nova-api:2026.1-${tag}` } });
    const end = stage.behave('online-migrations', { runMs: 60_000 });
    await stage.patch('Nova', 'nova', image('newer'));
    await stage.until('data is being migrated', () => isAtWork(stage, 'nova-online-migrations'));
    await stage.patch('Nova', 'nova', image('newest'));
    await stage.until('that has ended', () => !isAtWork(stage, 'nova-online-migrations'));
    end();
    await stage.ready('Nova/nova');
  },
};

/** It is taken away, and is back at any moment of being forgotten. */
const comesAndGoes: Workload = {
  name: 'nova compute that comes and goes',
  kinds: nova.kinds,
  before: async (stage) => {
    await common(nova)[1]?.before?.(stage);
    await stage.patch('Nova', 'nova', { spec: { computeReplicas: 2 } });
    await stage.ready('Nova/nova');
  },
  story: async (stage) => {
    for (const _ of ['first', 'again']) {
      await stage.patch('Nova', 'nova', { spec: { computeReplicas: 1 } });
      await stage.until('Nova is told', () => stage.find(Builtin.Job, 'nova-forget-hosts') !== undefined);
      await stage.patch('Nova', 'nova', { spec: { computeReplicas: 2 } });
      await stage.ready('Nova/nova');
    }
  },
};

export const clouds: readonly Workload[] = [...cloudCasts.flatMap(common), ...special, betweenImages, comesAndGoes];
