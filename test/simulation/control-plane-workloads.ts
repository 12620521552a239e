import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { isGate } from '../support/tier.ts';
import {
  checkpointFieldDiffIds,
  existenceDiffIds,
  fieldDiffIds,
  jobRunDiffIds,
  recreationDiffIds,
} from './may-differ.ts';
import { getPath } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { buildLifecycleWorkloads, isJobRunning, type KindFixture } from './service-workloads.ts';

/**
 * Test scenarios of the `clouds` simulation campaign. They cover whole control planes and every kind outside the
 * `services` campaign.
 */

const keystoneStack = ['MariaDB/mariadb', 'Memcached/memcached', 'Keystone/keystone'];
const brokerAndOvn = ['RabbitMQ/rabbitmq', 'OVNNetwork/ovn'];
const debugConfigPatch = (file: string) => ({
  spec: { extraConfig: [{ file, section: 'DEFAULT', key: 'debug', value: 'true' }] },
});

function defineFixture(
  kind: string,
  name: string,
  prerequisites: readonly string[],
  rest: Omit<KindFixture, 'kind' | 'kinds' | 'resources' | 'name'>,
): KindFixture {
  const kinds = [...prerequisites.map((resource) => resource.split('/')[0] ?? ''), kind];
  return {
    kind,
    kinds,
    name,
    resources: [`${kind}/${name}`],
    ...(prerequisites.length === 0 ? {} : { prerequisites }),
    ...rest,
  };
}

const placement = defineFixture('Placement', 'placement', keystoneStack, {
  change: debugConfigPatch('placement.conf'),
});

export const cloudFixtures: readonly KindFixture[] = [
  defineFixture('RabbitMQ', 'rabbitmq', [], { change: { spec: { resources: { limits: { memory: '1Gi' } } } } }),
  defineFixture('OVNNetwork', 'ovn', [], {
    newerImage: 'quay.io/openstack.kolla/ovn-nb-db-server:2026.1-newer',
    change: { spec: { northdReplicas: 2 } },
  }),
  defineFixture('Glance', 'glance', keystoneStack, { change: debugConfigPatch('glance-api.conf') }),
  placement,
  defineFixture('Neutron', 'neutron', [...keystoneStack, ...brokerAndOvn], {
    change: debugConfigPatch('ml2_conf.ini'),
  }),
  defineFixture(
    'Nova',
    'nova',
    [...keystoneStack, ...brokerAndOvn, 'Glance/glance', 'Placement/placement', 'Neutron/neutron'],
    {
      spec: { virtType: 'fake' },
      newerImage: 'quay.io/openstack.kolla/nova-api:2026.1-newer',
      change: { spec: { computeReplicas: 2 } },
    },
  ),
];

const controlPlane = 'OpenStackControlPlane';
const cloud = `${controlPlane}/cloud`;
/** To save time, the gate runs the monitor only in the first deployment. */
export const monitorOfTier = { enabled: !isGate };
const minimalSpec = { ovnNetwork: {}, nova: { virtType: 'fake' }, monitor: monitorOfTier };

/** The kinds that an OpenStackControlPlane creates. */
export const componentKindNames = [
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

/** Creates the control plane `cloud` with a minimal spec plus `spec`, and waits until it is Ready. */
export async function deployControlPlane(ctx: ScenarioContext, spec: object = {}): Promise<void> {
  await ctx.apply(controlPlane, 'cloud', { ...minimalSpec, ...spec });
  await ctx.waitForReady(cloud);
}

/** Returns a test scenario that deploys a control plane without faults and then patches its spec. */
function specChangeWorkload(
  name: string,
  patch: object,
  waitForStep?: (ctx: ScenarioContext) => Promise<void>,
): SimulationWorkload {
  return controlPlaneWorkload(name, {
    setup: deployControlPlane,
    run: async (ctx) => {
      await ctx.patch(controlPlane, 'cloud', { spec: patch });
      await waitForStep?.(ctx);
      await ctx.waitForReady(cloud);
    },
  });
}

function controlPlaneWorkload(name: string, rest: Omit<SimulationWorkload, 'name' | 'kinds'>): SimulationWorkload {
  return { name: `control plane ${name}`, kinds: [...componentKindNames, controlPlane], ...rest };
}

function deletionWorkload(name: string, spec: object): SimulationWorkload {
  return controlPlaneWorkload(name, {
    setup: (ctx) => deployControlPlane(ctx, spec),
    run: async (ctx) => {
      await ctx.remove(ctx.typeOf(controlPlane), 'cloud');
      await ctx.waitForDeletion(cloud);
    },
  });
}

const findComponent = (ctx: ScenarioContext, kind: string, name: string): KubeObject | undefined =>
  ctx.find(ctx.typeOf(kind), `cloud-${name}`);

const readStatusField = (ctx: ScenarioContext, field: string): unknown =>
  getPath(ctx.find(ctx.typeOf(controlPlane), 'cloud'), 'status', field);

const placementJobs = [
  'db-create',
  'db-sync',
  'endpoint-create',
  'endpoint-remove',
  'app-credential-grant',
  'app-credential-revoke',
];
const placementSecrets = [
  'Secret/placement-db-password',
  'Secret/placement-service-password',
  'Secret/placement-app-credential',
];

const specialWorkloads: readonly SimulationWorkload[] = [
  controlPlaneWorkload('bring-up', {
    run: async (ctx) => {
      await deployControlPlane(ctx, { monitor: {} });
      ctx.check('the phase is Ready', readStatusField(ctx, 'phase') === 'Ready');
    },
  }),
  specChangeWorkload('upgrade', { keystone: { image: 'quay.io/openstack.kolla/keystone:2026.1-newer' } }),
  specChangeWorkload('release upgrade', { release: '2026.2' }),
  controlPlaneWorkload('release upgrade and rollback', {
    // Generations are not compared between runs. The rollback can overlap with the upgrade, so the number of spec
    // changes varies.
    ignoreGenerations: true,
    // Placement's schema migration may differ from the fault-free run. The rollback starts when the upgrade reaches
    // Placement, so the migration may or may not have run.
    mayDiffer: {
      always: [
        ...jobRunDiffIds('cloud-placement-db-sync'),
        ...existenceDiffIds('Job/cloud-placement-db-sync'),
        ...checkpointFieldDiffIds(
          'Placement',
          'cloud-placement',
          'entries.data/target-release',
          'jobs.db-sync',
          'release',
        ),
        ...fieldDiffIds(
          'Placement/cloud-placement',
          'status.conditions.DBSynced.message',
          'status.conditions.SchemaConsistent',
        ),
        ...fieldDiffIds(`${controlPlane}/cloud`, 'status.conditions.SchemaConsistent'),
      ],
    },
    setup: deployControlPlane,
    run: async (ctx) => {
      await ctx.patch(controlPlane, 'cloud', { spec: { release: '2026.2' } });
      await ctx.waitFor(
        'the upgrade has reached Placement',
        () => getPath(findComponent(ctx, 'Placement', 'placement'), 'spec', 'release') === '2026.2',
      );
      // Blocks the db-sync Jobs until the operator has observed the rollback. Without this, a delayed watch could let
      // the upgrade reach Nova, whose schema cannot be rolled back.
      const resume = ctx.injectPodFault('db-sync', 'job-hang');
      await ctx.patch(controlPlane, 'cloud', { spec: { release: '2026.1' } });
      await ctx.waitFor('the operator has observed the rollback', () => {
        const resource = ctx.find(ctx.typeOf(controlPlane), 'cloud');
        return getPath(resource, 'status', 'observedGeneration') === resource?.metadata.generation;
      });
      resume();
      await ctx.waitFor(
        'Keystone is rolled back',
        () => getPath(findComponent(ctx, 'Keystone', 'keystone'), 'spec', 'release') === '2026.1',
      );
      await ctx.waitForReady(cloud);
    },
  }),
  specChangeWorkload('change', { memcached: { resources: { limits: { memory: '1Gi' } } }, placement: { replicas: 2 } }),
  specChangeWorkload('compute scale-up', { nova: { virtType: 'fake', computeReplicas: 2 } }),
  controlPlaneWorkload('network switch', {
    // Generations are not compared between runs, because the number of Neutron updates varies. A stale cache can make
    // the operator rewrite Neutron's old `ovnRef` first.
    ignoreGenerations: true,
    // Allows the finished ovn-sync Job to be deleted, but not to run again. A delayed write can restore Neutron's
    // previous `ovnRef`, which makes the operator delete that Job.
    mayDiffer: {
      afterLateWrite: [
        'deleted Job/cloud/cloud-neutron-ovn-sync',
        'deleted a Pod of Job/cloud-neutron-ovn-sync',
        ...existenceDiffIds('Job/cloud-neutron-ovn-sync'),
      ],
    },
    setup: async (ctx) => {
      await ctx.apply('OVNNetwork', 'shared');
      await deployControlPlane(ctx);
    },
    run: async (ctx) => {
      await ctx.patch(controlPlane, 'cloud', { spec: { ovnNetwork: null, neutron: { ovnRef: 'shared' } } });
      await ctx.waitForDeletion('OVNNetwork/cloud-ovn');
      await ctx.waitForReady(cloud);
      ctx.check('the progress omits the shared OVNNetwork', readStatusField(ctx, 'progress') === '8/8');
      // Switches back to the control plane's own OVNNetwork and keeps it unready. Neutron and Placement are deployed
      // after the OVNNetwork, but the operator must update them anyway.
      const restorePods = ctx.injectPodFault('nb-db', 'pod-not-ready');
      const revertedSpec = { ovnNetwork: {}, neutron: { ovnRef: null }, placement: { replicas: 2 } };
      await ctx.patch(controlPlane, 'cloud', { spec: revertedSpec });
      await ctx.waitFor(
        'Neutron refers to the managed OVNNetwork',
        () => getPath(findComponent(ctx, 'Neutron', 'neutron'), 'spec', 'ovnRef') === 'cloud-ovn',
      );
      await ctx.waitFor(
        'Placement has two replicas',
        () => getPath(findComponent(ctx, 'Placement', 'placement'), 'spec', 'replicas') === 2,
      );
      restorePods();
      await ctx.waitForReady(cloud);
    },
  }),
  deletionWorkload('deletion, Retain', {}),
  deletionWorkload('deletion, Delete', { deletionPolicy: 'Delete' }),
  controlPlaneWorkload('child deletion, Delete', {
    setup: (ctx) => deployControlPlane(ctx, { deletionPolicy: 'Delete' }),
    run: async (ctx) => {
      const mariadb = () => findComponent(ctx, 'MariaDB', 'mariadb')?.metadata.uid;
      const volume = () => ctx.find(Builtin.PersistentVolumeClaim, 'data-cloud-mariadb-0')?.metadata.uid;
      const [oldMariadb, oldVolume] = [mariadb(), volume()];
      await ctx.remove(ctx.typeOf('MariaDB'), 'cloud-mariadb');
      await ctx.waitFor('the MariaDB is recreated', () => ![undefined, oldMariadb].includes(mariadb()));
      await ctx.waitForReady('MariaDB/cloud-mariadb', cloud);
      ctx.check('the MariaDB has its old volume', volume() === oldVolume);
    },
  }),
  controlPlaneWorkload('deletion, namespace', {
    setup: (ctx) => deployControlPlane(ctx, { deletionPolicy: 'Delete' }),
    run: async (ctx) => {
      await ctx.remove(Builtin.Namespace, 'cloud');
      await ctx.waitForDeletion(cloud);
      await ctx.waitFor('the namespace is deleted', () => ctx.find(Builtin.Namespace, 'cloud') === undefined);
    },
  }),
  controlPlaneWorkload('every status lost', {
    setup: deployControlPlane,
    run: async (ctx) => {
      for (const kind of [...componentKindNames, controlPlane]) {
        const name = kind === controlPlane ? 'cloud' : `cloud-${kind === 'OVNNetwork' ? 'ovn' : kind.toLowerCase()}`;
        const found = ctx.find(ctx.typeOf(kind), name);
        if (found !== undefined)
          await ctx.userClient.replace(ctx.typeOf(kind), { ...found, status: {} }, { subresource: 'status' });
      }
      await ctx.waitForReady(cloud);
    },
  }),
  {
    // Two Keystone resources are deployed concurrently on one MariaDB.
    name: 'two clouds on one MariaDB',
    kinds: ['MariaDB', 'Memcached', 'Keystone', 'Placement'],
    setup: async (ctx) => {
      await ctx.apply('MariaDB', 'mariadb');
      await ctx.apply('Memcached', 'memcached');
      await ctx.waitForReady('MariaDB/mariadb', 'Memcached/memcached');
    },
    run: async (ctx) => {
      for (const name of ['keystone', 'second']) {
        await ctx.apply('Keystone', name);
        await ctx.apply('Placement', `${name}-placement`, { keystoneRef: name });
      }
      await ctx.waitForReady(
        'Keystone/keystone',
        'Keystone/second',
        'Placement/keystone-placement',
        'Placement/second-placement',
      );
    },
  },
  {
    name: 'placement deletion during bring-up',
    kinds: placement.kinds,
    mayDiffer: {
      // Placement's Jobs, Deployment and Service may be created a varying number of times. The operator keeps deploying
      // until it observes the deletion.
      inRandomRuns: [
        ...jobRunDiffIds(...placementJobs.map((id) => `placement-${id}`)),
        ...recreationDiffIds('Deployment/placement-api', 'Service/placement-api'),
      ],
      // A delayed create request can leave a Secret behind after the deletion has finished. Generated Secrets have no
      // owner reference, so the garbage collector does not remove it.
      afterLateWrite: [...recreationDiffIds(...placementSecrets), ...existenceDiffIds(...placementSecrets)],
    },
    setup: async (ctx) => buildLifecycleWorkloads(placement)[0]?.setup?.(ctx),
    run: async (ctx) => {
      await ctx.apply('Placement', 'placement', { deletionPolicy: 'Delete' });
      await ctx.waitFor('the db-create Job exists', () => ctx.find(Builtin.Job, 'placement-db-create') !== undefined);
      await ctx.remove(ctx.typeOf('Placement'), 'placement');
      await ctx.waitForDeletion('Placement/placement');
    },
  },
];

const nova = cloudFixtures.find(({ kind }) => kind === 'Nova')!;

const upgradeDuringMigration: SimulationWorkload = {
  name: 'nova upgrade while data is migrated',
  kinds: nova.kinds,
  setup: async (ctx) => buildLifecycleWorkloads(nova)[1]?.setup?.(ctx),
  run: async (ctx) => {
    const image = (tag: string) => ({ spec: { image: `quay.io/openstack.kolla/nova-api:2026.1-${tag}` } });
    const restorePods = ctx.injectPodFault('online-migrations', 'pod-slow', { runMs: 60_000 });
    await ctx.patch('Nova', 'nova', image('newer'));
    await ctx.waitFor('data is being migrated', () => isJobRunning(ctx, 'nova-online-migrations'));
    await ctx.patch('Nova', 'nova', image('newest'));
    await ctx.waitFor('the migration has finished', () => !isJobRunning(ctx, 'nova-online-migrations'));
    restorePods();
    await ctx.waitForReady('Nova/nova');
  },
};

/** Removes a compute node and adds it again. The node can return at any stage of its deregistration Job. */
const computeRemovedAndReadded: SimulationWorkload = {
  name: 'nova compute removed and re-added',
  kinds: nova.kinds,
  setup: async (ctx) => {
    await buildLifecycleWorkloads(nova)[1]?.setup?.(ctx);
    await ctx.patch('Nova', 'nova', { spec: { computeReplicas: 2 } });
    await ctx.waitForReady('Nova/nova');
  },
  run: async (ctx) => {
    for (const _ of ['first', 'again']) {
      await ctx.patch('Nova', 'nova', { spec: { computeReplicas: 1 } });
      await ctx.waitFor(
        'the deregister-hosts Job exists',
        () => ctx.find(Builtin.Job, 'nova-deregister-hosts') !== undefined,
      );
      await ctx.patch('Nova', 'nova', { spec: { computeReplicas: 2 } });
      await ctx.waitForReady('Nova/nova');
    }
  },
};

export const cloudWorkloads: readonly SimulationWorkload[] = [
  ...cloudFixtures.flatMap(buildLifecycleWorkloads),
  ...specialWorkloads,
  upgradeDuringMigration,
  computeRemovedAndReadded,
];
