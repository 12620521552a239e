import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { defineKind, type KindDefinition, type ReconcileStep, type ConditionInput } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { readStoredStatus } from '../../engine/status/stored-status.ts';
import { glance } from '../glance/index.ts';
import { keystone, immutableRegionRule } from '../keystone/index.ts';
import { mariadb } from '../mariadb/index.ts';
import { memcached } from '../memcached.ts';
import { neutron } from '../neutron/index.ts';
import { nova } from '../nova/index.ts';
import { ovnNetwork } from '../ovn/index.ts';
import { haSpecOverrides, clusterEnabledFields } from '../../openstack/availability.ts';
import { leastPrivilegeField } from '../../openstack/credentials/least-privilege.ts';
import { backendTlsResources, needsPlainHttpPorts } from './backend-tls.ts';
import { controlPlaneCASecret, controlPlaneTlsField, buildServiceTlsSpec } from './tls-migration.ts';
import { controlPlaneValidationRules } from './validation-rules.ts';
import type { MessagingSpec } from '../../openstack/messaging.ts';
import { publicEndpointSpecFields, publicEndpointResources } from './public-endpoints.ts';
import { listPublicApis, publicEndpointsSchema } from './public-endpoints-spec.ts';
import { upgradeStatus, upgradeGate, type UpgradeHold } from './upgrade-gate.ts';
import { releaseForNewResources, defaultRelease, type ImageSpec } from '../../openstack/releases.ts';
import {
  embeddedSpecSchema,
  currentComponentRelease,
  componentResource,
  withEmbeddedSpecRules,
  componentStatusSchema,
  getComponentStatus,
  type ControlPlaneComponent,
} from './component-resource.ts';
import { deletionPolicyField, dependencyRefField, releaseField } from '../../openstack/spec-fields.ts';
import { placement } from '../placement.ts';
import { rabbitmq } from '../rabbitmq/index.ts';
import { networkPolicyField } from '../../resources/network-policy.ts';

/**
 * Spec fields that the control plane sets on its components. They are omitted from the component sections of its own
 * spec.
 */
const inheritedFields = [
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
const inheritedFieldsByKind: Readonly<Record<string, readonly string[]>> = {
  Keystone: [...inheritedFields, 'region'],
  Glance: [...inheritedFields, 'storageType', 'cephPoolName'],
  Neutron: [...inheritedFields, 'mechanism', 'novaMetadataHost'],
  Nova: [...inheritedFields, 'ephemeralStorage'],
};

/** The services that have an API, keyed by their section in the spec. The order is the upgrade order. */
const apiServices = { keystone, glance, placement, neutron, nova };
const apis = listPublicApis(apiServices);

/**
 * Clustering flags that stored sections contain but that `availability` overrides. Validation rules that mention them
 * are dropped from the control plane's CRD.
 */
const clusterFlags = Object.values(clusterEnabledFields);

function componentSection(kind: KindDefinition, extraFields: z.ZodRawShape = {}) {
  const omittedFields = inheritedFieldsByKind[kind.declaration.kind] ?? inheritedFields;
  const fields = embeddedSpecSchema(kind, omittedFields).extend(extraFields);
  return withEmbeddedSpecRules(fields.default(fields.parse({})), kind, [...omittedFields, ...clusterFlags]);
}

function optionalComponentSection(kind: KindDefinition) {
  return withEmbeddedSpecRules(embeddedSpecSchema(kind, inheritedFields).optional(), kind, [
    ...inheritedFields,
    ...clusterFlags,
  ]);
}

const spec = z.strictObject({
  region: keystone.declaration.spec.shape['region'] as z.ZodDefault<z.ZodString>,
  release: releaseField.describe(
    `OpenStack release of all services. To upgrade OpenStack, set this field to a newer release. If omitted, an existing control plane keeps its current release, and a new one uses the operator's default release (${defaultRelease} unless the operator runs with the --release flag).`,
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
    .strictObject({ public: publicEndpointsSchema(Object.keys(apiServices)).optional() })
    .optional()
    .describe('Settings that expose the OpenStack APIs outside the cluster.'),
  tls: controlPlaneTlsField,
  networkPolicy: networkPolicyField.describe(
    'If set, the operator creates NetworkPolicies, so that each component accepts connections only from the clients that need that component. If omitted, any Pod in the cluster can connect.',
  ),
  leastPrivilege: leastPrivilegeField,
  mariadb: componentSection(mariadb),
  rabbitmq: componentSection(rabbitmq),
  memcached: componentSection(memcached),
  ovnNetwork: optionalComponentSection(ovnNetwork),
  keystone: componentSection(keystone),
  glance: componentSection(glance),
  placement: componentSection(placement),
  neutron: componentSection(neutron, {
    ovnRef: dependencyRefField('OVNNetwork', 'ovn')
      .unwrap()
      .optional()
      .describe(
        'Name of an OVNNetwork resource that you created separately in the same namespace. Neutron uses that OVN deployment. Set either this field or spec.ovnNetwork, but not both.',
      ),
  }),
  nova: componentSection(nova),
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;
type ComponentField =
  'mariadb' | 'rabbitmq' | 'memcached' | 'ovnNetwork' | 'keystone' | 'glance' | 'placement' | 'neutron' | 'nova';

const infrastructureKinds: readonly KindDefinition[] = [mariadb, rabbitmq, memcached, ovnNetwork];

function getComponent(scope: RenderContext<Spec>, { type }: KindDefinition, id: string): KubeObject | undefined {
  return scope.lookup.get(type, { namespace: scope.namespace, name: managedResourceName(scope, id) });
}

/** Returns the OpenStack release that all services must eventually run. */
function targetRelease(scope: RenderContext<Spec>): string {
  const { spec } = scope.cr;
  return (
    spec.release ??
    (spec.keystone as ImageSpec).release ??
    currentComponentRelease(scope, { kind: keystone, id: 'keystone' }) ??
    currentComponentRelease(scope, { kind: mariadb, id: 'mariadb' }) ??
    releaseForNewResources(scope)
  );
}

/** Returns the reason why a service must not move to the target release yet, or undefined if nothing blocks it. */
function findUpgradeHold(scope: RenderContext<Spec>, kind: KindDefinition, id: string): UpgradeHold | undefined {
  const component = getComponent(scope, kind, id);
  const order = Object.entries(apiServices);
  const position = order.findIndex(([name]) => name === id);
  if (component === undefined || position < 0 || hasReleaseOverride(scope, id)) return undefined;
  const existingComponents = (entries: typeof order): KubeObject[] =>
    entries.flatMap(([name, serviceKind]) =>
      hasReleaseOverride(scope, name) ? [] : (getComponent(scope, serviceKind, name) ?? []),
    );
  return upgradeGate(targetRelease(scope), component, () => ({
    before: existingComponents(order.slice(0, position)),
    after: existingComponents(order.slice(position + 1)),
  }));
}

/** Returns true if the component's section of the spec sets its own `release` or `image`. */
function hasReleaseOverride({ cr }: RenderContext<Spec>, id: string): boolean {
  const { release, image } = cr.spec[id as ComponentField] as ImageSpec;
  return release !== undefined || image !== undefined;
}

/**
 * Returns the `release` field for a component's spec. Infrastructure components (MariaDB, RabbitMQ, Memcached and OVN)
 * stay at the release that they were created with, even when the services are upgraded.
 */
function componentReleaseFields(scope: RenderContext<Spec>, kind: KindDefinition, id: string): ImageSpec {
  const release = currentComponentRelease(scope, { kind, id });
  const exists = getComponent(scope, kind, id) !== undefined;
  // A recreated component starts at the release that its existing data belongs to.
  if (!exists) return { release: release ?? targetRelease(scope) };
  if (!infrastructureKinds.includes(kind))
    return { release: findUpgradeHold(scope, kind, id)?.currentRelease ?? targetRelease(scope) };
  return release === undefined ? {} : { release };
}

function componentAvailabilityFields(scope: RenderContext<Spec>, kind: KindDefinition, field: ComponentField): object {
  const { availability, [field]: section = {} } = scope.cr.spec;
  if (availability !== 'HA') return {};
  return haSpecOverrides(kind.declaration.kind, section, (name) => {
    const other = Object.values(phases)
      .flat()
      .find((component) => component.kind.declaration.kind === name);
    return other && getComponent(scope, other.kind, other.id);
  });
}

/**
 * Defines one component of the control plane. The component's spec combines its section of the control plane spec with
 * the fields that the control plane sets.
 */
function defineComponent(
  field: ComponentField,
  kind: KindDefinition,
  additionalFields: (scope: RenderContext<Spec>) => object = () => ({}),
  id: string = field,
): ControlPlaneComponent<Spec> {
  return {
    id,
    kind,
    holdReason: (scope) => findUpgradeHold(scope, kind, id)?.message,
    spec: (scope) => {
      const section = scope.cr.spec[field];
      if (section === undefined) return undefined;
      const { deletionPolicy, networkPolicy, leastPrivilege } = scope.cr.spec;
      const privilegeFields =
        leastPrivilege === true && 'leastPrivilege' in kind.declaration.spec.shape ? { leastPrivilege } : {};
      const networkPolicyFields = networkPolicy === undefined ? {} : { networkPolicy };
      const getApiComponent = (api: keyof typeof apiServices) => getComponent(scope, apiServices[api], api);
      const tlsFields =
        kind.plan.api === undefined
          ? {}
          : buildServiceTlsSpec(scope, id, getApiComponent, () => needsPlainHttpPorts(scope, apis));
      return {
        deletionPolicy,
        ...networkPolicyFields,
        ...privilegeFields,
        ...tlsFields,
        ...componentReleaseFields(scope, kind, id),
        ...section,
        ...componentAvailabilityFields(scope, kind, field),
        ...publicEndpointSpecFields(scope, apis, id),
        ...additionalFields(scope),
      };
    },
  };
}

const dataStoreRefs = (scope: RenderContext<Spec>) => ({
  mariadbRef: managedResourceName(scope, 'mariadb'),
  memcachedRef: managedResourceName(scope, 'memcached'),
});
const serviceRefs = (scope: RenderContext<Spec>) => ({
  ...dataStoreRefs(scope),
  keystoneRef: managedResourceName(scope, 'keystone'),
});

const rabbitmqComponent = defineComponent('rabbitmq', rabbitmq);

/** Returns true if both Neutron and Nova use an external message queue. The control plane then creates no RabbitMQ. */
function usesOnlyExternalQueues({ neutron, nova }: Spec): boolean {
  return [neutron, nova].every(
    (section) => (section as unknown as MessagingSpec).messageQueue.secretName !== undefined,
  );
}

const phases = {
  Infrastructure: [
    defineComponent('mariadb', mariadb),
    {
      ...rabbitmqComponent,
      spec: (scope) => (usesOnlyExternalQueues(scope.cr.spec) ? undefined : rabbitmqComponent.spec(scope)),
    },
    defineComponent('memcached', memcached),
    defineComponent('ovnNetwork', ovnNetwork, () => ({}), 'ovn'),
  ],
  Identity: [
    defineComponent('keystone', keystone, (scope) => ({ ...dataStoreRefs(scope), region: scope.cr.spec.region })),
  ],
  CoreServices: [
    defineComponent('glance', glance, (scope) => ({ ...serviceRefs(scope), storageType: 'pvc' })),
    defineComponent('placement', placement, serviceRefs),
    defineComponent('neutron', neutron, (scope) => ({
      ...serviceRefs(scope),
      rabbitmqRef: managedResourceName(scope, 'rabbitmq'),
      ovnRef: (scope.cr.spec.neutron as { ovnRef?: string }).ovnRef ?? managedResourceName(scope, 'ovn'),
      mechanism: scope.cr.spec.networkBackend,
      novaMetadataHost: `${managedResourceName(scope, 'nova-metadata')}.${scope.namespace}.svc`,
    })),
    defineComponent('nova', nova, (scope) => ({
      ...serviceRefs(scope),
      rabbitmqRef: managedResourceName(scope, 'rabbitmq'),
      placementRef: managedResourceName(scope, 'placement'),
      glanceRef: managedResourceName(scope, 'glance'),
      neutronRef: managedResourceName(scope, 'neutron'),
    })),
  ],
} satisfies Record<string, readonly ControlPlaneComponent<Spec>[]>;

/**
 * Returns the step for one deployment phase. After a component has been created, the step keeps reconciling it in all
 * later phases, and also while an earlier phase is incomplete.
 */
function phaseStep(
  description: string,
  components: readonly ControlPlaneComponent<Spec>[],
  ...extraResources: readonly ManagedResource<Spec>[]
): ReconcileStep<Spec, never> {
  return {
    description,
    order: 'sticky',
    resources: [...extraResources, ...components.map((component) => componentResource<Spec>(component))],
  };
}

/** Returns a component's condition of the given type, or an empty array if the component does not report it. */
function copyCondition(live: KubeObject | undefined, conditionType: string): ConditionInput[] {
  const { conditions = [] } = (live === undefined ? undefined : readStoredStatus(live)) ?? {};
  return conditions.flatMap(({ type, status, reason, message }) =>
    type === conditionType ? [{ type, status, reason, message }] : [],
  );
}

/**
 * The OpenStackControlPlane kind, which deploys a complete cloud. It creates one custom resource per component, in
 * dependency order.
 */
export const openStackControlPlane = defineKind(
  {
    kind: 'OpenStackControlPlane',
    plural: 'openstackcontrolplanes',
    shortNames: ['oscp'],
    description:
      'OpenStackControlPlane deploys a complete OpenStack cloud. It creates a custom resource for each component in dependency order: infrastructure, Keystone, and then the other services.',
    spec,
    minimalSpec: { ovnNetwork: {} },
    maxNameLength: 20,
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
      services: z
        .array(componentStatusSchema)
        .max(16)
        .optional()
        .describe('Status of each component of the control plane.'),
    }),
    aggregatedStatusFields: ['publicEndpoint', 'release', 'rollback', 'progress', 'computes', 'services'],
    columns: [
      { name: 'Release', jsonPath: '.status.release' },
      { name: 'Services', jsonPath: '.status.progress' },
      { name: 'Compute-Nodes', jsonPath: '.status.computes' },
    ],
    rules: [immutableRegionRule, ...controlPlaneValidationRules],
  },
  {
    version: 1,
    steps: {
      InfrastructureReady: phaseStep(
        'MariaDB, RabbitMQ, Memcached and OVN have each become Ready at least once.',
        phases.Infrastructure,
        controlPlaneCASecret,
      ),
      IdentityReady: phaseStep('Keystone has become Ready at least once.', phases.Identity),
      CoreServicesReady: phaseStep(
        'Glance, Placement, Neutron and Nova have each become Ready at least once.',
        phases.CoreServices,
      ),
      PublicEndpointsReady: {
        description: 'The APIs are exposed outside the cluster, if spec.endpoints.public is set.',
        order: 'parallel',
        resources: [...publicEndpointResources(apis), ...backendTlsResources(apis)],
      },
    },
    conditions: (scope) => [
      ...copyCondition(getComponent(scope, nova, 'nova'), 'ComputesAvailable'),
      ...copyCondition(getComponent(scope, ovnNetwork, 'ovn'), 'ChassisAvailable'),
      ...copyCondition(getComponent(scope, mariadb, 'mariadb'), 'BackedUp'),
      ...Object.values(phases)
        .flat()
        .flatMap((component) => copyCondition(getComponent(scope, component.kind, component.id), 'SchemaConsistent'))
        .slice(0, 1),
    ],
    status: (scope) => {
      const { computes } = (getComponent(scope, nova, 'nova')?.['status'] ?? {}) as { computes?: string };
      const enabledComponents = Object.entries(phases).flatMap(([name, components]) =>
        components
          .filter((component) => component.spec(scope) !== undefined)
          .map((component) => ({ phase: name, part: component })),
      );
      const { publicEndpoint } = (getComponent(scope, keystone, 'keystone')?.['status'] ?? {}) as {
        publicEndpoint?: string;
      };
      const services = enabledComponents.map(({ part: component }) => getComponentStatus(scope, component));
      const firstPending = enabledComponents.find(
        ({ part: component }) => scope.checkpoint.completed[component.id] !== 'Ready',
      );
      return {
        phase: firstPending?.phase ?? 'Ready',
        ...upgradeStatus(targetRelease(scope), services),
        ...(computes === undefined ? {} : { computes }),
        ...(publicEndpoint === undefined ? {} : { publicEndpoint }),
        progress: `${services.filter(({ ready }) => ready).length}/${services.length}`,
        services,
      };
    },
  },
);
