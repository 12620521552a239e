import {
  BackendTLSPolicy,
  Builtin,
  HTTPRoute,
  ofType,
  type Condition,
  type KubeObject,
} from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import { completedAs, type ManagedResource, unneeded } from '../../../engine/managed-resource.ts';
import { buildManagedObject, ownedObjectExists } from '../../../engine/ownership.ts';
import { getBySuffix, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { serverSideAppliedResource, type HealthResult } from '../../../resources/applied-resource.ts';
import { currentConditionsOfType } from '../../../resources/conditions.ts';
import { resourcePerName } from '../../../resources/for-each.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { shouldClientsUseTls } from '../../tls/api-tls.ts';
import { mergePemBundles } from '../../tls/ca-bundle.ts';
import { isBackendTlsEnabled, isOnTlsPort } from './clear-text.ts';
import { listAllExposureSlots, type ExposureSlot } from './exposure-slots.ts';
import { gatewayExposureMethod, ingressExposureMethod } from './exposure.ts';
import { filterExposedApis, type PublicApi } from './public-endpoints-spec.ts';
import { getCertificateStatus, getTlsSpec, type ControlPlaneTlsSpec } from './service-tls.ts';
import { ingressCASecretId } from './ingress-backend-tls.ts';
import { configSecret } from '../../config/config-secret.ts';

/**
 * Configures TLS between a Gateway and the APIs. A new control plane starts with only the TLS ports. A running one
 * switches in two stages.
 *
 * First, the HTTPRoute lists the TLS port with weight 0. A Gateway reports on a BackendTLSPolicy only if a route
 * references the port.
 *
 * Then traffic moves to the TLS port, once the Gateway has accepted the policy. A Gateway without support for the
 * policy would fail all requests.
 */

/** Returns the `[port, weight]` pairs for the backends of an API's HTTPRoute. */
export function routeBackendWeights(
  scope: RenderContext<ControlPlaneTlsSpec>,
  api: PublicApi,
): readonly (readonly [number, number])[] {
  const { port } = api;
  const live = getApiResource(scope, api);
  if (live === undefined || !shouldClientsUseTls(getTlsSpec(live))) return [[port, 1]];
  const shouldUseTlsPort =
    getTlsSpec(live).tls?.mode === 'Required' ||
    // A route stays on the TLS port once it has switched. If backend TLS is disabled, the route switches back after the
    // API is Ready and has reopened its HTTP port.
    (findTlsRoute(scope, api) !== undefined &&
      (isBackendTlsEnabled(scope, gatewayExposureMethod) || !isSettled(live))) ||
    (isBackendTlsEnabled(scope, gatewayExposureMethod) && isPolicyAccepted(scope, api));
  if (shouldUseTlsPort) return [[tlsPort(port), 1]];
  return [[port, 1], ...(isBackendTlsEnabled(scope, gatewayExposureMethod) ? [[tlsPort(port), 0] as const] : [])];
}

/** Returns true if a route leads to the API's TLS port, but the Gateway has not accepted the policy for that port. */
export function isAwaitingBackendTls(scope: RenderContext<ControlPlaneTlsSpec>, { api, live }: ExposureSlot): boolean {
  return usesTlsPort(live, api) && !isPolicyAccepted(scope, api);
}

/** Returns true if the custom resource of an API is yet to be created, as opposed to existing or being recreated. */
export function isNewApi(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): boolean {
  return getApiResource(scope, api) === undefined && scope.checkpoint.completed[api.componentId] === undefined;
}

/** Returns true if external traffic still reaches any API through its plain HTTP port. */
export function needsPlainHttpPorts(scope: RenderContext<ControlPlaneTlsSpec>, apis: readonly PublicApi[]): boolean {
  const slots = apis.flatMap((api) => listAllExposureSlots(scope, api));
  const usesTls = ({ live, api }: ExposureSlot): boolean => usesTlsPort(live, api) || isOnTlsPort(live);
  // An object from an earlier spec keeps its port, because the operator no longer updates it.
  if (slots.some((slot) => !(slot.isDesired ? isBackendTlsEnabled(scope, slot.method) : usesTls(slot)))) return true;
  if (apis.every((api) => isNewApi(scope, api))) return false;
  if (apis.some((api) => getTlsSpec(getApiResource(scope, api)).tls?.mode === 'Required')) return false;
  const isAccepted = ({ method, live }: ExposureSlot): boolean =>
    method !== gatewayExposureMethod ||
    (live !== undefined && acceptedConditions(live).some(({ status }) => status === 'True'));
  return slots.some((slot) => slot.isDesired && !(usesTls(slot) && isAccepted(slot)));
}

/** Declares the CA bundles that the Gateway and the ingress controller trust, and one BackendTLSPolicy per API. */
export function backendTlsResources(apis: readonly PublicApi[]): readonly ManagedResource<ControlPlaneTlsSpec>[] {
  const notNeededUnlessUsed = (scope: RenderContext<ControlPlaneTlsSpec>, candidates: readonly PublicApi[]) => {
    const isUsed = (api: PublicApi): boolean =>
      listRouteSlots(scope, api).some(({ live }) => usesTlsPort(live, api)) ||
      (isBackendTlsEnabled(scope, gatewayExposureMethod) &&
        filterExposedApis([api], scope.cr.spec).length > 0 &&
        shouldClientsUseTls(getTlsSpec(getApiResource(scope, api))));
    return candidates.some(isUsed)
      ? undefined
      : { ...unneeded, message: 'A BackendTLSPolicy is not needed, because no Gateway connects to the APIs over TLS' };
  };
  const caConfigMap = serverSideAppliedResource<ControlPlaneTlsSpec>({
    id: caBundleId,
    type: Builtin.ConfigMap,
    desired: (scope, self) => ({
      object: { ...buildManagedObject(scope, self, self.id), data: { 'ca.crt': mergeCABundles(scope, apis) } },
    }),
  });
  const caSecret = configSecret<ControlPlaneTlsSpec>({
    id: ingressCASecretId,
    files: (scope) => ({ 'ca.crt': [mergeCABundles(scope, apis)] }),
  });
  return [
    optionalResource(caSecret, (scope) =>
      (isBackendTlsEnabled(scope, ingressExposureMethod) && mergeCABundles(scope, apis) !== '') ||
      scope.lookup.listLabeled(Builtin.Ingress).some(isOnTlsPort)
        ? undefined
        : 'No Ingress connects to the APIs over TLS',
    ),
    optionalResource(caConfigMap, (scope) => notNeededUnlessUsed(scope, apis)),
    resourcePerName<ControlPlaneTlsSpec>({
      id: 'backend-tls',
      names: () => apis.map(({ id }) => id),
      resourceFor: (id, name) => {
        const matching = apis.filter((api) => api.id === name);
        return optionalResource(
          backendTlsPolicyResource(id, name, `${matching[0]?.componentId}-${matching[0]?.workload}`),
          (scope) => notNeededUnlessUsed(scope, matching),
        );
      },
    }),
  ];
}

const caBundleId = 'ca-bundle';

function mergeCABundles(scope: RenderContext<ControlPlaneTlsSpec>, apis: readonly PublicApi[]): string {
  const bundles = apis.flatMap((api) => {
    const live = getApiResource(scope, api);
    const { caBundle, nextCABundle } = getTlsSpec(live).tls ?? {};
    return [getCertificateStatus(live)?.caBundle, caBundle, nextCABundle];
  });
  return mergePemBundles(...bundles);
}

function backendTlsPolicyResource(id: string, api: string, service: string): ManagedResource<ControlPlaneTlsSpec> {
  return serverSideAppliedResource<ControlPlaneTlsSpec>({
    id,
    suffix: api,
    type: BackendTLSPolicy,
    desired: (scope, self) => {
      const configMapRef = { kind: 'ConfigMap', name: managedResourceName(scope, caBundleId) };
      // Never reference an unowned ConfigMap, because its author would control which CAs the Gateway trusts.
      if (
        !ownedObjectExists(scope, {
          id: caBundleId,
          type: Builtin.ConfigMap,
          retain: false,
          name: configMapRef.name,
        })
      )
        return {
          unknown: {
            reason: 'Waiting',
            message: `ConfigMap/${configMapRef.name} does not exist yet`,
            involvedObject: configMapRef,
          },
        };
      const name = managedResourceName(scope, service);
      const spec = {
        targetRefs: [{ group: '', kind: 'Service', name, sectionName: 'api-tls' }],
        validation: {
          hostname: `${name}.${scope.namespace}.svc`,
          caCertificateRefs: [{ group: '', ...configMapRef }],
        },
      };
      return { object: { ...buildManagedObject(scope, self, id), spec } };
    },
    withDefaults: (_, live) => live,
    assessHealth: (_, live) => assessPolicyHealth(live),
  });
}

function assessPolicyHealth(policy: KubeObject): HealthResult {
  const policyLabel = `BackendTLSPolicy/${policy.metadata.name}`;
  const conditions = acceptedConditions(policy);
  const rejection = conditions.find(({ status }) => status !== 'True');
  if (conditions.length > 0 && rejection === undefined) return completedAs('Ready', `${policyLabel} is accepted`);
  const detail =
    rejection === undefined
      ? 'no Gateway has accepted the BackendTLSPolicy yet'
      : `the Gateway did not accept the BackendTLSPolicy: ${rejection.reason}: ${rejection.message}`;
  return {
    health: 'progressing',
    completed: true,
    reason: 'PolicyNotAccepted',
    message: `${policyLabel}: ${detail}`,
    severity: rejection === undefined ? 'Planned' : 'Disrupted',
  };
}

/** Returns the current `Accepted` conditions that Gateways have reported for a route or a policy. */
function acceptedConditions(live: KubeObject): readonly Condition[] {
  const gateways = ofType(BackendTLSPolicy, live)?.status?.ancestors ?? ofType(HTTPRoute, live)?.status?.parents ?? [];
  return gateways.flatMap(({ conditions = [] }) => currentConditionsOfType(live, conditions, 'Accepted'));
}

/** Returns the HTTPRoute of the API if it has switched to the TLS port. */
function findTlsRoute(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): KubeObject | undefined {
  const route = listRouteSlots(scope, api).find(({ isDesired }) => isDesired)?.live;
  return usesTlsPort(route, api) ? route : undefined;
}

function listRouteSlots(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): readonly ExposureSlot[] {
  return listAllExposureSlots(scope, api).filter(({ method }) => method === gatewayExposureMethod);
}

function usesTlsPort(route: KubeObject | undefined, api: PublicApi): boolean {
  return ofType(HTTPRoute, route)?.spec?.rules?.[0]?.backendRefs?.[0]?.port === tlsPort(api.port);
}

function getApiResource(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): KubeObject | undefined {
  return getBySuffix(scope, api.kind.type, api.componentId);
}

function isPolicyAccepted(scope: RenderContext<ControlPlaneTlsSpec>, { id }: PublicApi): boolean {
  const policy = getBySuffix(scope, BackendTLSPolicy, id);
  return policy !== undefined && assessPolicyHealth(policy).health === 'ready';
}
