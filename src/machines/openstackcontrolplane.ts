import { z } from 'zod';
import type { KubeObject } from '../kube/object.ts';
import type { Child } from './engine/child.ts';
import { defineKind, type Kind, type Step, type Told } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { storedStatus } from './engine/status/stored.ts';
import { glance } from './glance.ts';
import { keystone, regionRule } from './keystone.ts';
import { mariadb } from './mariadb.ts';
import { memcached } from './memcached.ts';
import { neutron } from './neutron.ts';
import { nova } from './nova.ts';
import { ovnNetwork } from './ovnnetwork.ts';
import { highlyAvailable, ofClusters } from './parts/availability.ts';
import { leastPrivilege } from './parts/access/least-privilege.ts';
import { backendChildren, needsPlain } from './parts/tls/backend-tls.ts';
import { authority, cloudTLS, securedBy } from './parts/tls/cloud-tls.ts';
import { controlPlaneRules } from './parts/openstack/control-plane-rules.ts';
import type { MessagingSpec } from './parts/openstack/messaging.ts';
import { endpointsOf, publicChildren } from './parts/openstack/public-endpoints.ts';
import { publicApis, publicEndpoints } from './parts/openstack/public-spec.ts';
import { between, inTurn, type Held } from './parts/data/in-turn.ts';
import { newRelease, standardRelease, type Imaged } from './parts/data/releases.ts';
import { blockOf, currentRelease, resource, ruled, standing, standingOf, type ResourcePart } from './parts/resource.ts';
import { deletionPolicy, networkPolicy, ref, release } from './parts/spec.ts';
import { placement } from './placement.ts';
import { rabbitmq } from './rabbitmq.ts';

/** What the control plane says of a service, so that its block does not. */
const ofTheWhole = [
  'mariadbRef',
  'rabbitmqRef',
  'memcachedRef',
  'keystoneRef',
  'placementRef',
  'glanceRef',
  'neutronRef',
  'ovnRef',
  'publicEndpoint',
  'consoleEndpoint',
  'networkPolicy',
  'leastPrivilege',
  'availability',
  'tls',
];
const decided: Readonly<Record<string, readonly string[]>> = {
  Keystone: [...ofTheWhole, 'region'],
  Glance: [...ofTheWhole, 'storageType', 'cephPoolName'],
  Neutron: [...ofTheWhole, 'mechanism', 'novaMetadataHost'],
  Nova: [...ofTheWhole, 'ephemeralStorage'],
};

/** Those with an API, by their block. */
const services = { keystone, glance, placement, neutron, nova };
const apis = publicApis(services);

/** Fields that stored blocks have, and of which `availability` decides: no rule speaks of them here. */
const clusterFlags = Object.values(ofClusters);

function block(kind: Kind, more: z.ZodRawShape = {}) {
  const without = decided[kind.declaration.kind] ?? ofTheWhole;
  const fields = blockOf(kind, without).extend(more);
  return ruled(fields.default(fields.parse({})), kind, [...without, ...clusterFlags]);
}

function optionalBlock(kind: Kind) {
  return ruled(blockOf(kind, ofTheWhole).optional(), kind, [...ofTheWhole, ...clusterFlags]);
}

const spec = z.strictObject({
  region: keystone.declaration.spec.shape['region'] as z.ZodDefault<z.ZodString>,
  release: release.describe(
    `OpenStack release of all services. To upgrade OpenStack, set this field to a newer release. If omitted, an existing control plane keeps its current release, and a new one uses the operator's default release (${standardRelease} unless the operator runs with the --release flag).`,
  ),
  availability: z
    .enum(['Single', 'HA'])
    .optional()
    .describe(
      'Whether the control plane is highly available. By default, Single runs 1 replica of each component. HA runs 3 replicas of MariaDB, RabbitMQ, the OVN databases and Keystone, 2 replicas of Placement, Neutron and Nova, and 1 replica of Glance and Memcached. You cannot change HA back to Single. Defaults to Single.',
    ),
  storageBackend: z
    .enum(['pvc', 'ceph', 'lvm'])
    .default('pvc')
    .describe('Storage backend for images and disks. Only pvc (PersistentVolumeClaims) is supported. Defaults to pvc.'),
  networkBackend: z
    .enum(['ovn', 'ovs'])
    .default('ovn')
    .describe('Network backend of Neutron. Only ovn is supported. Defaults to ovn.'),
  endpoints: z
    .strictObject({ public: publicEndpoints(Object.keys(services)).optional() })
    .optional()
    .describe('Settings that expose the OpenStack APIs outside the cluster.'),
  tls: cloudTLS,
  networkPolicy: networkPolicy.describe(
    'If set, the operator creates NetworkPolicies, so that each component accepts connections only from the clients that need that component. If omitted, any Pod in the cluster can connect.',
  ),
  leastPrivilege,
  mariadb: block(mariadb),
  rabbitmq: block(rabbitmq),
  memcached: block(memcached),
  ovnNetwork: optionalBlock(ovnNetwork),
  keystone: block(keystone),
  glance: block(glance),
  placement: block(placement),
  neutron: block(neutron, {
    ovnRef: ref('OVNNetwork', 'ovn')
      .unwrap()
      .optional()
      .describe(
        'Name of an OVNNetwork resource that you created separately in the same namespace. Neutron uses that OVN deployment. Set either this field or spec.ovnNetwork, but not both.',
      ),
  }),
  nova: block(nova),
  deletionPolicy,
});

type Spec = z.output<typeof spec>;
type Field =
  'mariadb' | 'rabbitmq' | 'memcached' | 'ovnNetwork' | 'keystone' | 'glance' | 'placement' | 'neutron' | 'nova';

const infrastructure: readonly Kind[] = [mariadb, rabbitmq, memcached, ovnNetwork];

function made(scope: Scope<Spec>, { type }: Kind, id: string): KubeObject | undefined {
  return scope.lookup.get(type, { namespace: scope.namespace, name: childName(scope, id) });
}

/** Of what all services are to be in the end. */
function releaseOfAll(scope: Scope<Spec>): string {
  const { spec } = scope.cr;
  return (
    spec.release ??
    (spec.keystone as Imaged).release ??
    currentRelease(scope, { kind: keystone, id: 'keystone' }) ??
    currentRelease(scope, { kind: mariadb, id: 'mariadb' }) ??
    newRelease(scope)
  );
}

/** Why a service is not of the release of all yet. */
function heldIn(scope: Scope<Spec>, kind: Kind, id: string): Held | undefined {
  const own = made(scope, kind, id);
  const order = Object.entries(services);
  const at = order.findIndex(([name]) => name === id);
  if (own === undefined || at < 0 || isOfItsOwn(scope, id)) return undefined;
  const there = (some: typeof order): KubeObject[] =>
    some.flatMap(([name, one]) => (isOfItsOwn(scope, name) ? [] : (made(scope, one, name) ?? [])));
  return inTurn(releaseOfAll(scope), own, () => ({
    before: there(order.slice(0, at)),
    after: there(order.slice(at + 1)),
  }));
}

/** Its block names a release or an image. */
function isOfItsOwn({ cr }: Scope<Spec>, id: string): boolean {
  const { release, image } = cr.spec[id as Field] as Imaged;
  return release !== undefined || image !== undefined;
}

/** What holds data below the services stays at the release it was made of: no release of theirs moves it. */
function releaseIn(scope: Scope<Spec>, kind: Kind, id: string): Imaged {
  const release = currentRelease(scope, { kind, id });
  const exists = made(scope, kind, id) !== undefined;
  // A recreated child starts at the release of its data.
  if (!exists) return { release: release ?? releaseOfAll(scope) };
  if (!infrastructure.includes(kind)) return { release: heldIn(scope, kind, id)?.at ?? releaseOfAll(scope) };
  return release === undefined ? {} : { release };
}

function availabilityIn(scope: Scope<Spec>, kind: Kind, field: Field): object {
  const { availability, [field]: own = {} } = scope.cr.spec;
  if (availability !== 'HA') return {};
  return highlyAvailable(kind.declaration.kind, own, (name) => {
    const other = Object.values(phases)
      .flat()
      .find((one) => one.kind.declaration.kind === name);
    return other && made(scope, other.kind, other.id);
  });
}

/** One service of the control plane: its block in the spec, and what the control plane adds to it. */
function part(
  field: Field,
  kind: Kind,
  adds: (scope: Scope<Spec>) => object = () => ({}),
  id: string = field,
): ResourcePart<Spec> {
  return {
    id,
    kind,
    held: (scope) => heldIn(scope, kind, id)?.message,
    spec: (scope) => {
      const own = scope.cr.spec[field];
      if (own === undefined) return undefined;
      const { deletionPolicy, networkPolicy, leastPrivilege } = scope.cr.spec;
      const least =
        leastPrivilege === true && 'leastPrivilege' in kind.declaration.spec.shape ? { leastPrivilege } : {};
      const walled = networkPolicy === undefined ? {} : { networkPolicy };
      const madeApi = (api: keyof typeof services) => made(scope, services[api], api);
      const secured = kind.plan.api === undefined ? {} : securedBy(scope, id, madeApi, () => needsPlain(scope, apis));
      return {
        deletionPolicy,
        ...walled,
        ...least,
        ...secured,
        ...releaseIn(scope, kind, id),
        ...own,
        ...availabilityIn(scope, kind, field),
        ...endpointsOf(scope, apis, id),
        ...adds(scope),
      };
    },
  };
}

const data = (scope: Scope<Spec>) => ({
  mariadbRef: childName(scope, 'mariadb'),
  memcachedRef: childName(scope, 'memcached'),
});
const service = (scope: Scope<Spec>) => ({ ...data(scope), keystoneRef: childName(scope, 'keystone') });

const queue = part('rabbitmq', rabbitmq);

/** All that would use the RabbitMQ has a message queue of its own, so that none is made. */
function hasOwnQueues({ neutron, nova }: Spec): boolean {
  return [neutron, nova].every((block) => (block as unknown as MessagingSpec).messageQueue.secretName !== undefined);
}

const phases = {
  Infrastructure: [
    part('mariadb', mariadb),
    { ...queue, spec: (scope) => (hasOwnQueues(scope.cr.spec) ? undefined : queue.spec(scope)) },
    part('memcached', memcached),
    part('ovnNetwork', ovnNetwork, () => ({}), 'ovn'),
  ],
  Identity: [part('keystone', keystone, (scope) => ({ ...data(scope), region: scope.cr.spec.region }))],
  CoreServices: [
    part('glance', glance, (scope) => ({ ...service(scope), storageType: 'pvc' })),
    part('placement', placement, service),
    part('neutron', neutron, (scope) => ({
      ...service(scope),
      rabbitmqRef: childName(scope, 'rabbitmq'),
      ovnRef: (scope.cr.spec.neutron as { ovnRef?: string }).ovnRef ?? childName(scope, 'ovn'),
      mechanism: scope.cr.spec.networkBackend,
      novaMetadataHost: `${childName(scope, 'nova-metadata')}.${scope.namespace}.svc`,
    })),
    part('nova', nova, (scope) => ({
      ...service(scope),
      rabbitmqRef: childName(scope, 'rabbitmq'),
      placementRef: childName(scope, 'placement'),
      glanceRef: childName(scope, 'glance'),
      neutronRef: childName(scope, 'neutron'),
    })),
  ],
} satisfies Record<string, readonly ResourcePart<Spec>[]>;

/** What is made in a phase stays as its block says in every later one, and while an earlier one is not done. */
function phase(
  about: string,
  parts: readonly ResourcePart<Spec>[],
  ...more: readonly Child<Spec>[]
): Step<Spec, never> {
  return { about, when: 'kept', apply: [...more, ...parts.map((one) => resource<Spec>(one))] };
}

/** The condition of this type that a resource has. */
function saidBy(live: KubeObject | undefined, wanted: string): Told[] {
  const { conditions = [] } = (live === undefined ? undefined : storedStatus(live)) ?? {};
  return conditions.flatMap(({ type, status, reason, message }) =>
    type === wanted ? [{ type, status, reason, message }] : [],
  );
}

/** A whole cloud: every service as a resource of its own, brought up in order. */
export const openStackControlPlane = defineKind(
  {
    kind: 'OpenStackControlPlane',
    plural: 'openstackcontrolplanes',
    shortNames: ['oscp'],
    about:
      'OpenStackControlPlane deploys a complete OpenStack cloud. It creates a custom resource for each component in dependency order: infrastructure, Keystone, and then the other services.',
    spec,
    minimal: { ovnNetwork: {} },
    longestName: 20,
    status: z.object({
      phase: z
        .enum(['Infrastructure', 'Identity', 'CoreServices', 'Ready'])
        .optional()
        .describe(
          'Progress of the initial deployment: Infrastructure (databases and messaging), Identity (Keystone), CoreServices (the other services), then Ready. The phase stays Ready even if a component fails later. To check current health, use the Ready condition.',
        ),
      publicEndpoint: z
        .string()
        .max(300)
        .optional()
        .describe('URL of the Keystone API for clients outside the cluster.'),
      release: z
        .string()
        .max(40)
        .optional()
        .describe('OpenStack release that the services run. Lists both releases during an upgrade.'),
      rollback: z
        .string()
        .max(200)
        .optional()
        .describe(
          'Message that explains whether and how the current OpenStack upgrade can be rolled back. Set only during an upgrade.',
        ),
      progress: z
        .string()
        .max(8)
        .optional()
        .describe('Number of Ready components and total number of components, such as 7/9.'),
      computes: z
        .string()
        .max(16)
        .optional()
        .describe('Number of ready compute nodes and total number of compute nodes, such as 2/3.'),
      services: z.array(standing).max(16).optional().describe('Status of each component of the control plane.'),
    }),
    mirrors: ['publicEndpoint', 'release', 'rollback', 'progress', 'computes', 'services'],
    columns: [
      { name: 'Release', jsonPath: '.status.release' },
      { name: 'Services', jsonPath: '.status.progress' },
      { name: 'Compute-Nodes', jsonPath: '.status.computes' },
    ],
    rules: [regionRule, ...controlPlaneRules],
  },
  {
    version: 1,
    steps: {
      InfrastructureReady: phase(
        'MariaDB, RabbitMQ, Memcached and OVN have each become Ready at least once.',
        phases.Infrastructure,
        authority,
      ),
      IdentityReady: phase('Keystone has become Ready at least once.', phases.Identity),
      CoreServicesReady: phase(
        'Glance, Placement, Neutron and Nova have each become Ready at least once.',
        phases.CoreServices,
      ),
      PublicEndpointsReady: {
        about: 'The APIs are exposed outside the cluster, if spec.endpoints.public is set.',
        when: 'at once',
        apply: [...publicChildren(apis), ...backendChildren(apis)],
      },
    },
    conditions: (scope) => [
      ...saidBy(made(scope, nova, 'nova'), 'ComputesAvailable'),
      ...saidBy(made(scope, ovnNetwork, 'ovn'), 'ChassisAvailable'),
      ...saidBy(made(scope, mariadb, 'mariadb'), 'BackedUp'),
      ...Object.values(phases)
        .flat()
        .flatMap((one) => saidBy(made(scope, one.kind, one.id), 'SchemaConsistent'))
        .slice(0, 1),
    ],
    status: (scope) => {
      const { computes } = (made(scope, nova, 'nova')?.['status'] ?? {}) as { computes?: string };
      const wanted = Object.entries(phases).flatMap(([name, parts]) =>
        parts.filter((one) => one.spec(scope) !== undefined).map((one) => ({ phase: name, part: one })),
      );
      const { publicEndpoint } = (made(scope, keystone, 'keystone')?.['status'] ?? {}) as { publicEndpoint?: string };
      const services = wanted.map(({ part: one }) => standingOf(scope, one));
      const open = wanted.find(({ part: one }) => scope.record.completed[one.id] !== 'Ready');
      return {
        phase: open?.phase ?? 'Ready',
        ...between(releaseOfAll(scope), services),
        ...(computes === undefined ? {} : { computes }),
        ...(publicEndpoint === undefined ? {} : { publicEndpoint }),
        progress: `${services.filter(({ ready }) => ready).length}/${services.length}`,
        services,
      };
    },
  },
);
