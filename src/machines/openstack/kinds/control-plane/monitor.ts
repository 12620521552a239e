/** The monitor, which uses the cloud as a project member and writes its result to a ConfigMap (ADR 24). */

import { Builtin, type ResourceType } from '../../../../kube/object.ts';
import { durationToSeconds } from '../../../../kube/time.ts';
import { isImageAllowed } from '../../../engine/images.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { buildManagedObject } from '../../../engine/ownership.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { dependencyUnavailable } from '../../../engine/status/dependencies.ts';
import { readStatusCheckpoint } from '../../../engine/status/stored-status.ts';
import { defineAccounts, listServers, type KeystoneResource } from '../../credentials/accounts.ts';
import { readinessPath } from '../../database/database-readiness.ts';
import { findPausingRestore } from '../../restore-state.ts';
import { monitorArguments } from '../../monitor/program.ts';
import {
  monitorAccountName as accountName,
  monitorFailureSeconds,
  monitorId,
  monitorResultId,
  monitorSettingsKey,
  readMonitorResult,
} from '../../monitor/result.ts';
import { identityCatalogType, keystoneUid } from '../../clients/identity.ts';
import { rabbitmqMetricsPort } from '../../clients/messaging.ts';
import { listCatalogApis } from '../../service/registration.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { serverSideAppliedResource } from '../../../resources/applied-resource.ts';
import { ingressNetworkPolicy } from '../../../resources/network/network-policy.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { minimalResourceRequests, restrictedPodSpec, type ContainerMount } from '../../../resources/pods/pod-spec.ts';
import { findUnsettled } from '../../../resources/unsettled.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { keystone } from '../keystone/index.ts';
import { rabbitmq } from '../rabbitmq/index.ts';
import { hasBeenDeployed } from './component-resource.ts';
import { getComponent } from './components.ts';
import { roundEntry } from './monitor-findings.ts';
import { sectionOf, type ControlPlaneSpec } from './spec.ts';
import { getCABundle } from '../../clients/site-cas.ts';
import { waitingFor, withGates } from '../../../engine/gate.ts';
import { unrecordedResource } from '../../../resources/unrecorded-resource.ts';
import { withReport } from '../../../resources/refinement.ts';

type Spec = ControlPlaneSpec;
type Scope = RenderContext<Spec>;

const metricsPort = 9180;

/** The open ports of the control plane's own Pods. */
export const monitorIngressRules = { metrics: [metricsPort] };

export const isMonitorEnabled = (spec: Pick<Spec, 'monitor'>): boolean => spec.monitor?.enabled !== false;

/** Returns the Keystone, and the image that its API has rolled out. The monitor thus follows an upgrade at its end. */
const getIdentity = cachedPerContext((scope: Scope) => {
  const live: KeystoneResource | undefined = scope.getCustomResource(
    keystone.type.kind,
    managedResourceName(scope, 'keystone'),
  );
  const [image] = live === undefined ? [] : scope.deployedImages(live);
  return live && image && isImageAllowed(image, scope.settings) ? { keystone: live, image } : undefined;
});

/** Reruns the Job when the monitor reports a damaged account. The input stays after the repair, so the Job runs once. */
const getRepairInput = cachedPerContext((scope: Scope) => {
  const drift = readMonitorResult(scope)?.drift.find(
    ({ service, reason }) => service === monitorId && reason !== 'Disabled',
  );
  return { repair: drift?.since ?? scope.checkpoint.jobs[`${monitorId}-account`]?.['repair'] ?? '' };
});

/** Declares the objects of the monitor. None of them affects the health of the control plane, or delays a change. */
export function monitorResources(kinds: readonly OpenStackServiceKind[]): ManagedResource<Spec>[] {
  const services = kinds.map(({ service }) => service);
  const accessRules = services.flatMap(({ catalogType: service = '', checks }) =>
    (checks?.adminPaths ?? []).map((path) => ({ service, method: 'GET', path })),
  );
  const accounts = defineAccounts<Spec>({
    id: monitorId,
    accounts: {
      member: { user: accountName, project: accountName, roles: ['member', accountName] },
      // With a weaker role, Neutron and Cinder return empty lists instead of errors.
      metrics: { user: `${accountName}-metrics`, project: accountName, roles: ['admin'], accessRules },
    },
    identity: getIdentity,
    inputs: getRepairInput,
  });
  const prerequisites = [
    ingressNetworkPolicy<Spec>(monitorId),
    ...resultResources(kinds),
    accounts.passwords,
    accounts.config,
    accounts.job,
  ];
  const deployment: ManagedResource<Spec> = deploymentResource<Spec>({
    id: monitorId,
    replicas: () => 1,
    // Two Pods would overwrite each other's result.
    strategy: 'Recreate',
    isAuxiliary: true,
    blockedBy: (scope) => {
      const involvedObject = { kind: 'Deployment', name: deployment.name(scope) };
      const message = `Deployment/${involvedObject.name} is waiting for Keystone`;
      return getIdentity(scope) ? undefined : { unknown: { reason: 'Waiting', message, involvedObject } };
    },
    image: (scope) => getIdentity(scope)?.image ?? '',
    config: accounts.digest,
    pod: (scope) => buildPodSpec(scope, accounts.mount(scope), monitorArguments(services)),
  });
  const gate = waitingFor<Spec>('monitor-inputs', ({ scope, action }) => {
    const awaited =
      findUnsettled(scope, prerequisites) ?? (action.verb === 'create' ? findStartingService(scope, kinds) : undefined);
    return awaited && `${awaited.kind}/${awaited.name}`;
  });
  const workload = optionalResource(withGates(unrecordedResource(deployment), gate), (scope) => {
    const live = getComponent(scope, keystone, 'keystone');
    return live && findPausingRestore(scope, live) ? 'A restore is in progress' : undefined;
  });
  return [...prerequisites, workload].map(withoutEffectOnControlPlane);
}

function withoutEffectOnControlPlane(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  const optional = optionalResource(resource, ({ cr }) =>
    isMonitorEnabled(cr.spec) ? undefined : 'spec.monitor.enabled is false',
  );
  const impact = { nonBlocking: true, isUnneeded: true, refusesSpec: false };
  return withReport(optional, () => ({ stalled: false, impact }));
}

/** Returns a required service that is not available yet, after the first deployment or a restore. */
function findStartingService(scope: Scope, kinds: readonly OpenStackServiceKind[]) {
  return kinds
    .filter(({ service }) => service.controlPlane.isRequired)
    .map(({ type, service: { name } }) => ({
      kind: type.kind,
      name: managedResourceName(scope, name),
      object: getComponent(scope, { type }, name),
    }))
    .find((each) => each.object === undefined || !hasBeenDeployed(each.object) || dependencyUnavailable(each));
}

/** Declares the ConfigMap for the result, and a ServiceAccount that can access nothing else. */
function resultResources(kinds: readonly OpenStackServiceKind[]): ManagedResource<Spec>[] {
  const declare = (id: string, type: ResourceType, fields: (scope: Scope, name: string) => object) =>
    serverSideAppliedResource<Spec>({
      id,
      suffix: monitorResultId,
      type,
      desired: (scope, self) => ({
        object: { ...buildManagedObject(scope, self, id), ...fields(scope, self.name(scope)) },
      }),
    });
  const role = declare('monitor-role', Builtin.Role, (_, name) => ({
    rules: [{ apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['get', 'patch'] }],
  }));
  const binding = declare('monitor-role-binding', Builtin.RoleBinding, ({ namespace }, name) => ({
    roleRef: { apiGroup: Builtin.Role.group, kind: Builtin.Role.kind, name },
    subjects: [{ kind: Builtin.ServiceAccount.kind, name, namespace }],
  }));
  return [
    withGates(
      declare(monitorResultId, Builtin.ConfigMap, (scope) => ({
        data: { [monitorSettingsKey]: JSON.stringify(buildSettings(scope, kinds)) },
      })),
      // The settings would omit a service that has lost its status.
      waitingFor('monitor-inputs', ({ scope }) => {
        const services = kinds.map((kind) => getComponent(scope, kind, kind.service.name));
        return services.some((live) => live && !readStatusCheckpoint(live)) ? 'the status of each service' : undefined;
      }),
    ),
    declare('monitor-service-account', Builtin.ServiceAccount, () => ({ automountServiceAccountToken: false })),
    role,
    // The API server rejects a binding to a Role that does not exist.
    withGates(
      binding,
      waitingFor('monitor-role', ({ scope }) => findUnsettled(scope, [role]) && 'its Role'),
    ),
  ];
}

/** Returns the settings that `monitor.py` describes. They list the services that have been Ready once. */
function buildSettings(scope: Scope, kinds: readonly OpenStackServiceKind[]) {
  const { interval = '1m', instance } = scope.cr.spec.monitor ?? {};
  const broker = getComponent(scope, rabbitmq, 'rabbitmq')?.metadata.name;
  return {
    interval: durationToSeconds(interval),
    failureSeconds: monitorFailureSeconds,
    instance: instance && { ...instance, interval: durationToSeconds(instance.interval) },
    readinessPath,
    broker: broker && { host: `${broker}.${scope.namespace}.svc`, port: rabbitmqMetricsPort },
    services: kinds.flatMap((kind) => describeService(scope, kind) ?? []),
    round: roundEntry.read(scope.checkpoint)?.id,
  };
}

function describeService(scope: Scope, kind: OpenStackServiceKind) {
  const { name, catalogType: type, registration, usesMessaging } = kind.service;
  const live = getComponent(scope, kind, name);
  if (live === undefined || sectionOf(scope.cr.spec, name) === undefined || !hasBeenDeployed(live)) return undefined;
  if (registration === undefined) return { name, url: live.status?.['apiEndpoint'] };
  // Expect what the last Job has registered. The status already has the URL that the next Job will register.
  const isKeystone = type === identityCatalogType;
  const { url, public: origin } = readStatusCheckpoint(live)?.jobs[isKeystone ? 'bootstrap' : 'endpoint-create'] ?? {};
  // Another client can have damaged that record, and a paused service does not repair it.
  const apis = url === undefined || !URL.canParse(url) ? [] : listCatalogApis(registration, url, origin);
  return { name, type, usesMessaging, apis, roles: isKeystone ? undefined : registration.roles };
}

function buildPodSpec(scope: Scope, config: ContainerMount, args: readonly string[]) {
  const probe = (path: string) => ({ httpGet: { path, port: metricsPort, scheme: 'HTTP' }, timeoutSeconds: 5 });
  const [identity, result] = [getIdentity(scope), managedResourceName(scope, monitorResultId)];
  // Keystone has accepted these settings. A selector of the control plane may still be held.
  const { nodeSelector, tolerations } = identity?.keystone.spec ?? {};
  const pod = restrictedPodSpec(scope, {
    name: monitorId,
    image: identity?.image ?? '',
    user: keystoneUid,
    servers: identity ? listServers(identity.keystone) : [],
    command: [kollaVenvBinary('python3'), '-u', '-Wignore', ...args],
    env: { RESULT_CONFIG_MAP: result, METRICS_PORT: String(metricsPort) },
    caBundle: identity && getCABundle(scope, identity.keystone),
    mounts: [config, { path: '/tmp', empty: true }],
    ports: { metrics: metricsPort },
    // The probes report whether the result is current. They do not depend on its content.
    readiness: { ...probe('/readyz'), periodSeconds: 10, failureThreshold: 3 },
    liveness: { ...probe('/healthz'), periodSeconds: 60, failureThreshold: 5 },
    gracePeriodSeconds: 5,
    requests: minimalResourceRequests,
    scheduling: { nodeSelector, tolerations },
  });
  return { ...pod, serviceAccountName: result, serviceAccount: result, automountServiceAccountToken: true };
}
