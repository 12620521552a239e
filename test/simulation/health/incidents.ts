/** The events that the health campaign causes: each fault of the catalog with a target, and some mistakes of a user. */

import { Builtin, refOf, type ResourceType } from '../../../src/kube/object.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import { requestFaults, watchEventFaults } from '../../../src/tools/sandbox/faults/connection-faults.ts';
import type { RequestFaultName, WatchEventFaultName } from '../../../src/tools/sandbox/faults/connection-faults.ts';
import type { objectFaults } from '../../../src/tools/sandbox/faults/object-faults.ts';
import { faultCatalog } from '../../faults/catalog.ts';
import { createCephKeySecrets, testCeph } from '../../support/ceph.ts';
import { isReady, namespace } from '../../support/test-cluster.ts';
import { recordBackup } from '../../support/upgrade-backup.ts';
import { gateways, hypervisors, type Cloud } from './cloud.ts';
import { targetGlance } from './fault-target.ts';

type Repair = () => unknown;

export interface Incident {
  /** The name of the fault, and after a colon its target. */
  readonly name: string;
  readonly inject: (cloud: Cloud) => Repair | Promise<Repair>;
  /** Matches a text that names the cause. An incident without it is harmless, unless a capability is lost. */
  readonly cause?: RegExp;
  /** Incidents in different areas are unrelated. An incident without an area is in no pair. */
  readonly area?: string;
  /** A view may report a problem, but it does not have to, unless a capability is lost. */
  readonly isOptional?: true;
  /** The incident edits a spec, so the operator must run for it to have an effect, and a view may blame the edit. */
  readonly isEdit?: true;
  /** A user wants this state, so it needs neither an alert nor `Degraded`. */
  readonly isDeliberate?: true;
  /** No Pod shows the fault. */
  readonly needsMonitor?: true;
  /** Replaces `cause` if the incident consists of several faults. A view must name each of them once. */
  readonly parts?: readonly RegExp[];
}

type Traits = Omit<Incident, 'name' | 'inject'>;

function injectAll({ world }: Cloud, specs: readonly string[]): Repair {
  for (const spec of specs) world.faults.inject(spec);
  return () => specs.forEach((spec) => world.faults.clear(spec));
}

const sandboxFault = (name: string, traits: Traits = {}, specs = [name]): Incident => ({
  name,
  inject: (cloud) => injectAll(cloud, specs),
  ...traits,
});

/** Starts a fault that only affects new objects, and deletes the Pods of a workload. */
const withNewPods = (name: string, workload: string, traits: Traits, start?: Incident['inject']): Incident => ({
  name,
  inject: async (cloud) => {
    const repair = await (start?.(cloud) ?? injectAll(cloud, [name]));
    for (const pod of cloud.world.api.store.list(Builtin.Pod))
      if (pod.metadata.name.startsWith(`${workload}-`)) await cloud.admin.delete(Builtin.Pod, refOf(pod));
    return repair;
  },
  ...traits,
});

/** Edits the spec, usually to start the work that a fault affects. The repair applies `undo`, if it is given. */
const withEdit = (
  name: string,
  patch: object,
  traits: Traits,
  start?: Incident['inject'],
  undo?: object,
): Incident => ({
  name,
  inject: async (cloud) => {
    const repair = await start?.(cloud);
    await cloud.edit(patch);
    return async () => {
      await repair?.();
      if (undo !== undefined) await cloud.edit(undo);
    };
  },
  isEdit: true,
  ...traits,
});

const objectFault = (
  fault: keyof typeof objectFaults,
  type: ResourceType | string,
  name: string,
  traits: Traits = {},
): Incident => ({
  name: `${fault}:${name}`,
  inject: async ({ admin, typeOf, operator }) => {
    const resolved = typeof type === 'string' ? typeOf(type) : type;
    const target = { type: resolved, object: await admin.get(resolved, { namespace, name }) };
    if (fault !== 'object-restored') return faultCatalog[fault].inject(admin, target);
    operator.stop();
    await admin.delete(resolved, refOf(target.object));
    const repair = await faultCatalog[fault].inject(admin, target);
    await operator.start();
    return repair;
  },
  ...traits,
});

const glanceFault = (
  fault: 'name-taken' | 'owner-foreign' | 'reference-missing' | 'checkpoint-entry-lost' | 'checkpoint-stale',
  id: string,
  traits: Traits = {},
): Incident => ({
  name: `${fault}:${id}`,
  inject: async (cloud) => {
    const target = await targetGlance(cloud);
    const resource = target.kind.managedResources.find((each) => each.id === id)!;
    if (fault !== 'name-taken') return faultCatalog[fault].inject(target, resource);
    cloud.operator.stop();
    await cloud.admin.delete(resource.type, { namespace, name: target.name });
    const repair = await faultCatalog[fault].inject(target, resource);
    await cloud.operator.start();
    return repair;
  },
  ...traits,
});

/** Disrupts the next three requests or watch events to which the fault applies, during an edit. */
function connectionFault(name: RequestFaultName | WatchEventFaultName): Incident {
  const fault = faultCatalog[name];
  return withEdit(name, { neutron: { replicas: 2 } }, {}, async ({ operator, clock }) => {
    const { network } = operator;
    const strike = <Name>(applies: boolean, value: Name): Name | undefined => {
      if (applies && network.faults.length === 2) network.areFaultsEnabled = false;
      return applies ? value : undefined;
    };
    network.faultProfile = {
      request: ({ verb }) => {
        const type = verb === 'get' || verb === 'list' || verb === 'watch' ? verb : 'write';
        return strike(fault.appliesTo === 'request' && fault.requests.includes(type), name as RequestFaultName);
      },
      event: () => strike(fault.appliesTo === 'watch event', name as WatchEventFaultName),
      latencyMs: () => 1,
      lagMs: () => 0,
    };
    network.areFaultsEnabled = true;
    clock.after(120_000, () => (network.areFaultsEnabled = false));
    // Only a new process sends a list request.
    if (name === 'api-expired') operator.stop();
    await operator.start();
    return () => {
      if (network.faults.length === 0) throw new Error(`${name} has affected nothing`);
    };
  });
}

const loseNodes = (target: string, nodes: readonly string[], cause: RegExp, area?: string): Incident =>
  sandboxFault(
    `node-lost:${target}`,
    { cause, parts: nodes.map((node) => new RegExp(`${node} is unreachable`)), ...(area !== undefined && { area }) },
    nodes.map((node) => `node-lost:${node}`),
  );

const scaleToZero = (service: string): Incident =>
  withEdit(
    `scaled-to-zero:${service}`,
    { [service]: { replicas: 0 } },
    { cause: /ScaledToZero|scaled (down )?to (zero|0)|\b(0|zero|no) replicas|replicas\W+(is )?0/i, isDeliberate: true },
    undefined,
    { [service]: { replicas: 1 } },
  );

const wrongEdit = (name: string, cause: RegExp, inject: Incident['inject']): Incident => ({
  name,
  inject,
  cause,
  isEdit: true,
});

const glance = { cause: /glance-api/, area: 'glance' };
const monitored = (cause: RegExp, area: string): Traits => ({ cause, area, needsMonitor: true });
const debugOption = {
  glance: { extraConfig: [{ file: 'glance-api.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] },
};

export const incidents: readonly Incident[] = [
  { name: 'none', inject: () => () => {} },

  sandboxFault('pod-crash:cloud-glance-api', glance),
  sandboxFault('pod-crash:cloud-keystone-api', { cause: /keystone-api/, area: 'keystone' }),
  sandboxFault('pod-crash:cloud-nova-scheduler', { cause: /nova-scheduler/, area: 'nova' }),
  sandboxFault('pod-crash:cloud-nova-compute-node', { cause: /nova-compute/, area: 'nova' }),
  sandboxFault('pod-oom:cloud-mariadb-server', { cause: /mariadb-0/, area: 'database' }),
  sandboxFault('pod-not-ready:cloud-neutron-server', { cause: /neutron-server/, area: 'neutron' }),
  sandboxFault('pod-evicted:cloud-glance-api', { cause: /glance-api|control-1/ }),
  withNewPods('image-missing:cloud-glance-api', 'cloud-glance-api', glance),
  withNewPods('pod-slow:cloud-glance-api', 'cloud-glance-api', {}, ({ world }) =>
    faultCatalog['pod-slow'].inject(world, {
      matches: ({ metadata }) => metadata.name.startsWith('cloud-glance-api-'),
      details: { readyAfterMs: 200_000 },
    }),
  ),
  withEdit('job-fail:config-check', debugOption, { cause: /config-check/ }, (cloud) =>
    injectAll(cloud, ['job-fail:config-check']),
  ),
  withEdit('job-hang:config-check', debugOption, { cause: /config-check/, isOptional: true }, (cloud) =>
    injectAll(cloud, ['job-hang:config-check']),
  ),

  loseNodes('one-hypervisor', ['hypervisor-1'], /hypervisor-1/, 'nova'),
  loseNodes('all-hypervisors', hypervisors, /hypervisor-\d/, 'nova'),
  loseNodes('one-gateway', ['gateway-1'], /gateway-1/, 'gateways'),
  loseNodes('all-gateways', gateways, /gateway-\d/, 'gateways'),
  loseNodes('control', ['control-1'], /control-1/),
  ...['control-1', 'hypervisor-1'].map((node): Incident => ({
    name: `node-reboot:${node}`,
    inject: ({ world }) => faultCatalog['node-reboot'].inject(world, node),
  })),
  {
    name: 'nodes-removed:all-gateways',
    inject: async ({ admin }) => {
      for (const name of gateways) await admin.delete(Builtin.Node, { name });
      return () => {};
    },
  },
  withNewPods('nodes-cordoned', 'cloud-glance-api', { cause: /unschedulable|cordon/i }, ({ world }) =>
    faultCatalog['nodes-cordoned'].inject(world),
  ),
  sandboxFault('volume-lost:data-cloud-mariadb-0', { cause: /data-cloud-mariadb-0/ }),
  withNewPods('quota-exceeded', 'cloud-glance-api', { cause: /quota/i }),
  withNewPods('webhook-dead', 'cloud-glance-api', { cause: /webhook/i }),
  withEdit('slow', { neutron: { replicas: 2 } }, {}, (cloud) => injectAll(cloud, ['slow'])),
  sandboxFault('api-410'),

  withEdit('ceph-fail:unreachable', { ceph: testCeph, cinder: {} }, { cause: /ceph/i }, async (cloud) => {
    await createCephKeySecrets(cloud.admin, namespace);
    return injectAll(cloud, ['ceph-fail:unreachable']);
  }),
  sandboxFault('database-read-only', monitored(/read-?only/i, 'database')),
  sandboxFault('broker-alarm', monitored(/memory alarm|BrokerAlarm/, 'broker')),
  sandboxFault('service-errors:glance', monitored(/HTTP 500|ServerError/, 'glance')),
  sandboxFault('account-disabled:neutron', monitored(/is disabled|AccountDisabled/, 'neutron')),
  sandboxFault('endpoint-deleted:glance', { cause: /public endpoint|EndpointMissing/, isOptional: true }),

  objectFault('object-deleted', Builtin.Deployment, 'cloud-glance-api', { cause: /glance-api/, isOptional: true }),
  objectFault('object-lost', Builtin.Secret, 'cloud-keystone-credential-keys', { cause: /credential-keys/ }),
  objectFault('finalizer-added', Builtin.Service, 'cloud-glance-api'),
  objectFault('object-terminating', Builtin.NetworkPolicy, 'cloud-glance', {
    cause: /NetworkPolicy/,
    isOptional: true,
  }),
  objectFault('object-restored', Builtin.NetworkPolicy, 'cloud-glance'),
  objectFault('status-lost', 'Glance', 'cloud-glance'),

  glanceFault('name-taken', 'network-policy', { cause: /NetworkPolicy/ }),
  glanceFault('owner-foreign', 'network-policy', { cause: /NetworkPolicy/ }),
  // The control plane must revert this edit of its child. `password-missing` is the same mistake in the control plane.
  glanceFault('reference-missing', 'database-secret', { isEdit: true }),
  glanceFault('checkpoint-entry-lost', 'endpoint-create', { isOptional: true }),
  glanceFault('checkpoint-stale', 'endpoint-create', { isOptional: true }),
  {
    name: 'state-restored:DBCreated',
    inject: async (cloud) => faultCatalog['state-restored'].inject(await targetGlance(cloud), 'DBCreated'),
  },
  {
    // The catalog's own referrer is a kind of the model tests. Here, a second Keystone blocks the deletion of its database.
    name: 'referrer-added:spare',
    inject: async ({ admin, apply, get, operator, typeOf, waitFor }) => {
      await operator.start();
      await apply('MariaDB', 'spare', {});
      await apply('Keystone', 'second', { mariadbRef: 'spare', memcachedRef: 'cloud-memcached' });
      await waitFor(() => isReady(get(typeOf('Keystone'), 'second')));
      await admin.delete(typeOf('MariaDB'), { namespace, name: 'spare' });
      return () => admin.delete(typeOf('Keystone'), { namespace, name: 'second' });
    },
    cause: /Keystone\/second/,
    isEdit: true,
  },

  wrongEdit('selector-unmatched:glance', /contrl|selector|unschedulable/i, (cloud) =>
    faultCatalog['selector-unmatched'].inject(cloud, 'glance'),
  ),
  wrongEdit('password-missing:glance', /Secret.missing/, (cloud) =>
    faultCatalog['password-missing'].inject(cloud, 'glance'),
  ),
  wrongEdit('option-rejected:keystone', /not a boolean/, (cloud) =>
    faultCatalog['option-rejected'].inject(cloud, 'keystone'),
  ),
  wrongEdit('image-unknown:glance', /glance-api:typo|ImagePull|ErrImage/, (cloud) =>
    faultCatalog['image-unknown'].inject(cloud, { section: 'glance', image: 'glance-api:typo', release: '2026.1' }),
  ),
  wrongEdit('node-groups-invalid', /nodeGroups|node groups/i, (cloud) =>
    faultCatalog['node-groups-invalid'].inject(cloud),
  ),
  withEdit('compute-outdated', { release: '2026.2' }, { cause: /hypervisor-1|compute-versions/ }, ({ world }) =>
    faultCatalog['compute-outdated'].inject(world, 'hypervisor-1'),
  ),

  scaleToZero('keystone'),
  scaleToZero('glance'),
  {
    name: 'backup-expired',
    inject: async ({ patch, clock, world }) => {
      const annotations = { [Annotation.backedUpAt]: new Date(clock.now() - 49 * 3_600_000).toISOString() };
      await patch('MariaDB', 'cloud-mariadb', { metadata: { annotations } });
      return () => recordBackup(world);
    },
    cause: /BackupExpired|backup[^.]*(expired|more than 48h ago)|no recent backup|expired backup/i,
    area: 'backup',
    isDeliberate: true,
  },

  ...(Object.keys({ ...requestFaults, ...watchEventFaults }) as (RequestFaultName | WatchEventFaultName)[]).map(
    connectionFault,
  ),
];
