/**
 * The OpenStackControlPlane kind: its components, their public endpoints, and the order of HA, TLS and release changes.
 */

import * as z from 'zod';
import { lazy } from '../../../../kube/memoize.ts';
import type { KubeObject } from '../../../../kube/object.ts';
import { isProvisioned } from '../../../engine/checkpoint.ts';
import type { ConditionInput, KindDefinition, ReconcileStep } from '../../../engine/kind.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { checksStatusSchema } from '../../../engine/status/checks.ts';
import { isPrivilegeMissing } from '../../../engine/status/nodes.ts';
import { warning, readProblems, type Finding } from '../../../engine/status/problem.ts';
import { readStoredStatus } from '../../../engine/status/stored-status.ts';
import { findRestoreOfData } from '../../restore-state.ts';
import { auditConditionType } from '../../service/audit.ts';
import { patchesConditionType } from '../../service/patch-check.ts';
import { extraConfigConditionType } from '../../service/config-check.ts';
import { housekeepingConditionType } from '../../service/housekeeping.ts';
import { identityCatalogType, keystoneAdminPasswordRef, type KeystoneSpec } from '../../clients/identity.ts';
import { isOpenStackService, type OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { keystone } from '../keystone/index.ts';
import { mariadb } from '../mariadb/index.ts';
import { nova } from '../nova/index.ts';
import { networkNodes } from '../ovn/capabilities.ts';
import { ovnNetwork } from '../ovn/index.ts';
import { backendTlsResources } from './backend-tls.ts';
import { defineCapabilities } from './capabilities.ts';
import { describeChange } from './change-progress.ts';
import { defineChange } from './change.ts';
import { componentStatusSchema, getComponentStatus, type ControlPlaneComponent } from './component-resource.ts';
import {
  defineComponents,
  getComponent,
  haRolloutFor,
  infrastructureComponents,
  listComponentSections,
  oldestRelease,
  targetRelease,
  tlsWorkflowsFor,
  upgradeFor,
} from './components.ts';
import { infrastructureCurrentCondition } from './infrastructure-versions.ts';
import { buildChecksStatus, defineMonitorStatus } from './monitor-status.ts';
import { monitorIngressRules, monitorResources } from './monitor.ts';
import { listPublicApis, optionalApiHostnameRule } from './public-endpoints-spec.ts';
import { publicEndpointResources } from './public-endpoints.ts';
import { controlPlaneSpecSchema, joinWithAnd, sectionOf, type ControlPlaneSpec } from './spec.ts';
import { controlPlaneCASecret } from './service-tls.ts';
import { cephValidationRules, controlPlaneValidationRules, remainHighlyAvailableRule } from './validation-rules.ts';
import { openStackOperator } from '../../operator.ts';
import { extraConfigSecureConditionType } from '../../config/insecure-options.ts';
import { defineKindWithOverrides, overridesConditionType } from '../../../resources/pods/override-check.ts';
import { controlPlaneOverrides } from './override-targets.ts';
import { optionalTextField } from '../../../resources/field-validation.ts';
import { defineCorrections, listKeptReleases } from './corrections.ts';

type Spec = ControlPlaneSpec;

const statusSchema = z.object({
  phase: z
    .enum(['Infrastructure', 'Identity', 'CoreServices', 'Ready'])
    .optional()
    .describe(
      'Progress of the initial deployment. The phases, in order, are Infrastructure (databases and messaging), Identity (Keystone), CoreServices (the other services) and Ready. The phase stays Ready even if a component fails later. To check current health, use the Ready condition.',
    ),
  availability: z
    .enum(['Single', 'HA'])
    .optional()
    .describe(
      'Value of spec.availability that the operator has accepted. While it is Single, you can revert a change to HA.',
    ),
  publicEndpoint: optionalTextField(300, 'URL of the Keystone API for clients outside the cluster.'),
  release: optionalTextField(
    40,
    'OpenStack release that the services run. During an upgrade, the format is OLD → NEW.',
  ),
  rollback: optionalTextField(
    200,
    'Message that explains whether and how the current OpenStack upgrade can be rolled back. Set only during an upgrade.',
  ),
  progress: optionalTextField(8, 'Number of Ready components and total number of components, such as 7/9.'),
  computes: optionalTextField(16, 'Number of ready compute nodes and total number of compute nodes, such as 2/3.'),
  checks: checksStatusSchema
    .optional()
    .describe('Results of the checks of the monitor. Omitted if it has no current result.'),
  services: z
    .array(componentStatusSchema)
    .max(16)
    .optional()
    .describe('Status of each component of the control plane.'),
});

/**
 * Returns the provisioning step for one deployment phase: Infrastructure, Identity or CoreServices. After the step
 * creates a component, it keeps reconciling that component in every phase.
 */
function phaseStep(
  actor: string,
  completeWhen: string,
  description: string,
  components: readonly ManagedResource<Spec>[],
  ...extraResources: readonly ManagedResource<Spec>[]
): ReconcileStep<Spec, never> {
  return {
    actor,
    description,
    completeWhen,
    order: 'sticky',
    resources: [...extraResources, ...components],
  };
}

/** Returns a component's condition of the given type, or an empty array if the component does not report it. */
function copyCondition(live: KubeObject | undefined, conditionType: string): ConditionInput[] {
  const { conditions = [] } = (live === undefined ? undefined : readStoredStatus(live)) ?? {};
  return conditions.flatMap(({ type, status, reason, message }) =>
    type === conditionType ? [{ type, status, reason, message }] : [],
  );
}

/** Returns the condition with the worst status (False, then Unknown, then True) as a list of at most one element. */
function worstCondition(conditions: readonly ConditionInput[]): ConditionInput[] {
  return ['False', 'Unknown', 'True']
    .flatMap((worst) => conditions.filter(({ status }) => status === worst))
    .slice(0, 1);
}

function phaseOf({ kind }: ControlPlaneComponent<Spec>) {
  if (!isOpenStackService(kind)) return 'Infrastructure';
  return kind.service.catalogType === identityCatalogType ? 'Identity' : 'CoreServices';
}

/**
 * Defines the OpenStackControlPlane kind, which deploys a complete cloud. It creates one custom resource per component,
 * in dependency order. `services` must be sorted with `sortByUpgradeOrder`.
 */
export function defineControlPlane(services: readonly OpenStackServiceKind[]): KindDefinition {
  const sections = listComponentSections(services);
  const apis = listPublicApis(services);
  const haRollout = haRolloutFor(services);
  const upgrade = upgradeFor(services);
  const tls = tlsWorkflowsFor(services, apis);
  const components = defineComponents(services, apis, haRollout, tls, upgrade);
  const change = defineChange(components, haRollout, upgrade);
  const corrections = defineCorrections(sections, components);
  const monitor = defineMonitorStatus(monitorResources(services), components);
  const inPhase = (phase: ReturnType<typeof phaseOf>) =>
    change.resources.filter(({ id }) =>
      components.some((component) => component.id === id && phaseOf(component) === phase),
    );
  const optionalNames = services.flatMap(({ service }) => (service.controlPlane.isRequired ? [] : [service.name]));
  const requiredCoreKinds = inPhase('CoreServices').flatMap(({ id, type }) =>
    optionalNames.includes(id) ? [] : [type.kind],
  );
  const getSpec = lazy(() => controlPlaneSpecSchema(sections));
  return defineKindWithOverrides(
    {
      operator: openStackOperator,
      kind: 'OpenStackControlPlane',
      plural: 'openstackcontrolplanes',
      shortNames: ['oscp'],
      description:
        'OpenStackControlPlane deploys a complete OpenStack cloud. It creates a custom resource for each component in dependency order: first MariaDB, RabbitMQ, Memcached and OVN, then Keystone, and then the other OpenStack services.',
      get spec() {
        return getSpec();
      },
      minimalSpec: { ovnNetwork: {} } as {},
      maxNameLength: 20,
      status: statusSchema,
      aggregatedStatusFields: [
        'publicEndpoint',
        'release',
        'rollback',
        'progress',
        'computes',
        'checks',
        'services',
        'capabilities',
      ],
      columns: [
        { name: 'Release', jsonPath: '.status.release' },
        { name: 'Services', jsonPath: '.status.progress' },
        { name: 'Compute-Nodes', jsonPath: '.status.computes' },
        { name: 'Problem', jsonPath: '.status.problems[0].reason' },
      ],
      objectRules: [remainHighlyAvailableRule],
      rules: [
        ...controlPlaneValidationRules,
        ...cephValidationRules(services),
        ...optionalNames.map(optionalApiHostnameRule),
      ],
    },
    {
      version: 1,
      // The Job that creates the accounts of the monitor logs in as `admin`.
      readsSecrets: (name, spec) => [
        keystoneAdminPasswordRef(
          managedResourceName({ name }, 'keystone'),
          (sectionOf(spec, 'keystone') ?? {}) as KeystoneSpec,
        ).secret,
      ],
      workflows: [
        upgrade.workflow,
        haRollout.workflow,
        tls.migration.workflow,
        tls.caRollover.workflow,
        change.workflow,
      ],
      steps: {
        InfrastructureReady: phaseStep(
          'deployInfrastructure',
          'infrastructure deployed',
          'MariaDB, RabbitMQ, Memcached and OVN have each become Ready at least once.',
          inPhase('Infrastructure'),
          upgrade.recordSettledRelease(haRollout.withStartCheck<Spec>(controlPlaneCASecret)),
        ),
        IdentityReady: phaseStep(
          'deployIdentity',
          'Keystone deployed',
          'Keystone has become Ready at least once.',
          inPhase('Identity'),
        ),
        CoreServicesReady: {
          ...phaseStep(
            'deployCoreServices',
            'core services deployed',
            `${joinWithAnd(requiredCoreKinds)} have each become Ready at least once.`,
            [...inPhase('CoreServices'), ...monitor.resources],
          ),
          startsEarly: isWaitingForRestore,
        },
        PublicEndpointsReady: {
          actor: 'exposeEndpoints',
          description:
            'The OpenStack APIs are exposed outside the cluster as configured in spec.endpoints.public. If that field is omitted, nothing is exposed.',
          completeWhen: 'APIs exposed',
          order: 'parallel',
          resources: [...publicEndpointResources(apis), ...backendTlsResources(apis)],
        },
      },
      gates: [haRollout.creationGate],
      protectedFields: corrections.protectedFields,
      allowFrom: monitorIngressRules,
      ...defineCapabilities(components, apis),
      problems: (scope) => [
        ...monitor.problems(scope),
        ...warnAboutMissingChassis(scope),
        ...listKeptReleases(scope, infrastructureComponents, targetRelease(scope, services)),
      ],
      conditions: (scope) => [
        ...copyCondition(getComponent(scope, nova, 'nova'), 'ComputesAvailable'),
        ...copyCondition(getComponent(scope, nova, 'nova'), 'NodesDrainable'),
        ...copyCondition(getComponent(scope, nova, 'nova'), 'InstancesRecovered'),
        ...copyCondition(getComponent(scope, nova, 'nova'), 'ZonesAssigned'),
        ...copyCondition(getComponent(scope, nova, 'nova'), 'DirectSnapshotsConfigured'),
        // Instances of the fake driver have no network traffic, so they do not need the privileged node agents.
        ...copyCondition(getComponent(scope, ovnNetwork, 'ovn'), 'ChassisAvailable').filter(
          (condition) => !(isPrivilegeMissing(condition) && usesFakeDriver(scope)),
        ),
        ...copyCondition(getComponent(scope, ovnNetwork, 'ovn'), 'GatewayAvailable'),
        ...copyCondition(getComponent(scope, mariadb, 'mariadb'), 'BackedUp'),
        ...infrastructureCurrentCondition(scope, oldestRelease(scope, services)),
        ...copyCondition(getComponent(scope, keystone, 'keystone'), 'LDAPAvailable'),
        ...copyCondition(getComponent(scope, keystone, 'keystone'), 'OIDCAvailable'),
        ...copyCondition(getComponent(scope, keystone, 'keystone'), 'ObjectStoreAvailable'),
        ...components
          .flatMap((component) => copyCondition(getComponent(scope, component.kind, component.id), 'SchemaConsistent'))
          .slice(0, 1),
        ...[
          housekeepingConditionType,
          auditConditionType,
          extraConfigConditionType,
          extraConfigSecureConditionType,
          overridesConditionType,
          patchesConditionType,
        ].flatMap((type) =>
          worstCondition(components.flatMap(({ kind, id }) => copyCondition(getComponent(scope, kind, id), type))),
        ),
        ...monitor.conditions(scope),
      ],
      status: (scope) => ({
        ...buildStatus(
          scope,
          components.filter((component) => component.isEnabled(scope.cr.spec)),
        ),
        ...buildChecksStatus(scope),
        ...upgrade.status(scope),
        ...corrections.status(scope),
        availability: haRollout.acceptedAvailability(scope),
      }),
    },
    controlPlaneOverrides(sections, components),
  );
}

/**
 * Returns true if only a restore can make Keystone Ready. That restore needs the resources of all services, so a
 * recreated control plane must create them first. They do not use their databases until the restore has finished.
 */
function isWaitingForRestore(scope: RenderContext<Spec>): boolean {
  const database = getComponent(scope, mariadb, 'mariadb');
  if (database === undefined || getComponent(scope, keystone, 'keystone') === undefined) return false;
  return findRestoreOfData(scope, database.metadata.name) !== undefined;
}

function buildStatus(scope: RenderContext<Spec>, enabled: readonly ControlPlaneComponent<Spec>[]) {
  const { computes } = getComponent(scope, nova, 'nova')?.status ?? {};
  const { publicEndpoint } = getComponent(scope, keystone, 'keystone')?.status ?? {};
  const services = enabled.map((component) =>
    getComponentStatus(
      scope,
      component,
      describeChange(scope, component.id, getComponent(scope, component.kind, component.id)),
    ),
  );
  const firstPending = enabled.find(({ id }) => scope.checkpoint.completed[id] !== 'Ready');
  return {
    phase: firstPending === undefined ? 'Ready' : phaseOf(firstPending),
    ...(computes === undefined ? {} : { computes }),
    ...(publicEndpoint === undefined ? {} : { publicEndpoint }),
    progress: `${services.filter(({ ready }) => ready).length}/${services.length}`,
    services,
  };
}

/** Warns about an OVNNetwork without any node, unless the cloud uses the fake driver. */
function warnAboutMissingChassis(scope: RenderContext<Spec>): Finding[] {
  const ovn = getComponent(scope, ovnNetwork, 'ovn');
  const hasNodes = ovn?.status?.capabilities?.some(({ name }) => name === networkNodes) === true;
  if (ovn === undefined || hasNodes || !isProvisioned(scope.checkpoint, scope.cr) || usesFakeDriver(scope)) return [];
  if (readProblems(ovn).some(({ capability }) => capability === networkNodes)) return [];
  const subject = { kind: ovn.kind, name: ovn.metadata.name };
  return copyCondition(ovn, 'ChassisAvailable').flatMap(({ type: id, status, reason, message }) =>
    status === 'False' ? { id, reason, message, subject, ...warning } : [],
  );
}

function usesFakeDriver(scope: RenderContext<ControlPlaneSpec>): boolean {
  const spec: { readonly virtType?: unknown } | undefined = getComponent(scope, nova, 'nova')?.spec;
  return spec?.virtType === 'fake';
}
