import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { isJobRunInvalidated } from '../../../engine/checkpoint.ts';
import { type ManagedResource, unneeded } from '../../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../../engine/ownership.ts';
import { getBySuffix, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { readStatusCheckpoint, type StoredResource } from '../../../engine/status/stored-status.ts';
import { isOpenStackService } from '../../service/service-descriptor.ts';
import { serverSideAppliedResource, type HealthResult } from '../../../resources/applied-resource.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { isAwaitingBackendTls, isNewApi, routeBackendWeights } from './backend-tls.ts';
import { isBackendTlsEnabled, isOnTlsPort, reportClearText } from './clear-text.ts';
import {
  exposureIdentity,
  isExposureSlotOwned,
  listAllExposureSlots,
  listExposureSlots,
  type ExposureSlot,
} from './exposure-slots.ts';
import {
  endpointUpdatePending,
  exposureMethods,
  gatewayExposureMethod,
  getIngressTlsSecretName,
  getServiceExternalAddress,
  ingressExposureMethod,
  serviceExposureMethod,
  type EndpointNotReady,
  type ExposureBackend,
} from './exposure.ts';
import { withCloudPodSettings } from './pod-settings.ts';
import {
  filterExposedApis,
  listApiHostnames,
  type PublicApi,
  type PublicEndpointsSpec,
} from './public-endpoints-spec.ts';
import { hasPublicCertificate, listServiceHosts, shouldServiceUseTls, withoutBrackets } from './service-backend-tls.ts';
import { getTlsSpec, type ControlPlaneTlsSpec } from './service-tls.ts';
import type { ControlPlaneSpec } from './spec.ts';
import { Annotation } from '../../operator.ts';
import { awaitIngressCA, ingressBackendTlsAnnotations } from './ingress-backend-tls.ts';
import { urlHost } from '../../../resources/network/ip-family.ts';
import type { PublicTlsSpec } from '../../tls/tls-spec.ts';
import { withGates } from '../../../engine/gate.ts';

/**
 * Exposes the APIs of a control plane outside the cluster. Every change of an endpoint follows the same order. First
 * the new HTTPRoute, Ingress or Service becomes ready. Then the Keystone catalog is updated to its URL. Finally the old
 * object or hostname is removed.
 */

const OPEN = 'Open';

/**
 * Declares the objects that expose the APIs, with one declaration per exposure method (Gateway, Ingress or Service).
 * Each declaration covers the desired objects of all APIs and those left from earlier specs.
 */
export function publicEndpointResources(apis: readonly PublicApi[]): readonly ManagedResource<ControlPlaneTlsSpec>[] {
  return exposureMethods.map((method) => ({
    ...serverSideAppliedResource<ControlPlaneTlsSpec>({
      id: method.id,
      type: method.type,
      desired: () => {
        throw new Error(
          `Report this bug in the operator: the public endpoints ('${method.id}') consist of several Kubernetes objects, but the operator tried to build a single object`,
        );
      },
    }),
    instances: (scope) =>
      apis
        .flatMap((api) => listExposureSlots(scope, method, api))
        .map((slot) => (slot.isDesired ? desiredEndpointResource(slot) : obsoleteEndpointResource(slot))),
  }));
}

function desiredEndpointResource(slot: ExposureSlot): ManagedResource<ControlPlaneTlsSpec> {
  const { id, suffix, method, api } = slot;
  const endpointResource = serverSideAppliedResource<ControlPlaneTlsSpec>({
    id,
    suffix,
    type: method.type,
    desired: (scope, self) => {
      const desired = desiredPublicEndpoints(scope);
      const object = buildManagedObject(scope, self, id, { [Annotation.exposure]: exposureIdentity(method, desired) });
      const resource = getApiResource(scope, api);
      const wait = awaitIngressCA(scope, slot, resource);
      if (wait !== undefined) return wait;
      const tlsAnnotations = ingressBackendTlsAnnotations(scope, slot, resource);
      const usesTls =
        method === serviceExposureMethod ? shouldServiceUseTls(scope, slot, resource) : tlsAnnotations !== undefined;
      const spec = method.spec(buildExposureBackend(scope, slot, usesTls), desired);
      const cloud = scope.cr.spec as ControlPlaneSpec;
      const { serviceLabels, serviceAnnotations } =
        method.type === Builtin.Service ? withCloudPodSettings(cloud, api.componentId, {}) : {};
      const annotations = method.annotations?.(desired, api.id);
      const extraAnnotations = (annotations ?? tlsAnnotations) && {
        ...serviceAnnotations,
        ...annotations,
        ...tlsAnnotations,
      };
      return { object: { ...object, spec }, extraLabels: serviceLabels, extraAnnotations };
    },
    // Accept the live spec as the defaulted one, because the Gateway, Ingress or load balancer controller may fill in
    // additional fields.
    withDefaults: (_, live) => live,
    assessHealth: (scope, live): HealthResult => {
      const objectName = `${live.kind}/${live.metadata.name}`;
      const problem = checkSlot(scope, slot);
      if (problem === undefined)
        return {
          health: 'ready',
          completed: true,
          reason: OPEN,
          message: `${objectName} is ready`,
          ...reportClearText(scope, method),
          checkpointPatch: { completed: { [id]: OPEN } },
        };
      const wasReady = scope.checkpoint.completed[id] === OPEN;
      // The backend is unavailable while the API opens the port that the route needs. If the API itself fails, its own
      // custom resource reports the fault.
      const isBackendChanging = problem.reason === 'BackendUnavailable';
      // A Gateway controller needs time to accept an updated route, and serves the previous version until then.
      const isRouteChanging = problem === endpointUpdatePending && live.metadata.deletionTimestamp === undefined;
      const isFault = wasReady && !isBackendChanging && !isRouteChanging;
      return {
        ...problem,
        health: 'progressing',
        completed: wasReady,
        severity: isFault ? 'Disrupted' : 'Planned',
        message: `${objectName}: ${problem.message}`,
      };
    },
  });
  return {
    ...endpointResource,
    watches: (scope) => {
      const name = requiredSecret(scope, slot);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
  };
}

/**
 * Declares an HTTPRoute, Ingress or Service that is left from an earlier spec. The object stays unchanged until its
 * replacement is in use, and is then deleted.
 */
function obsoleteEndpointResource(slot: ExposureSlot): ManagedResource<ControlPlaneTlsSpec> {
  const removed = optionalResource({ ...desiredEndpointResource(slot), watches: () => [] }, () => ({
    ...unneeded,
    message: 'This object is obsolete, because its public URL was removed from the Keystone catalog',
    checkpointPatch: { completed: { [slot.id]: undefined } },
  }));
  return withGates(removed, {
    name: 'new-endpoint',
    until: ({ scope }) => {
      if (!isExposureSlotOwned(scope, slot) || isReplaced(scope, slot.api)) return undefined;
      const message = `${removed.type.kind}/${removed.name(scope)} is kept until the new public endpoint is ready and registered in the Keystone catalog`;
      return { reason: 'Waiting', message, impact: { isUnneeded: false } };
    },
  });
}

/**
 * Returns true if an API's old HTTPRoutes, Ingresses and Services can be deleted. Their replacements must be ready, and
 * the Keystone catalog must have the desired URL.
 */
function isReplaced(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): boolean {
  const desired = listAllExposureSlots(scope, api).filter(({ isDesired }) => isDesired);
  if (desired.some((slot) => checkSlot(scope, slot) !== undefined)) return false;
  const resource = getApiResource(scope, api);
  // Keep the old endpoint while the API's custom resource is being recreated. That is the case if the resource is
  // missing but was Ready before.
  if (resource === undefined) return isNewApi(scope, api);
  const url = selectPublicUrl(scope, api);
  if (urlInSpec(resource, api) !== url) return false;
  // For the console proxy, check that Nova is Ready instead of checking the catalog. The console URL is stored in the
  // configuration of the compute Pods.
  if (api.field === 'consoleEndpoint') return isSettled(resource);
  if (isOpenStackService(api.kind) && api.kind.service.catalogType === undefined) return isSettled(resource);
  const checkpoint = readStatusCheckpoint(resource);
  const catalogInputs = lastCatalogJobInputs(resource);
  return (
    checkpoint !== undefined &&
    catalogInputs?.['public'] === url &&
    (catalogInputs === undefined || !isJobRunInvalidated(catalogInputs))
  );
}

/** Returns the inputs of the last successful Job that registered the resource in the Keystone catalog. */
function lastCatalogJobInputs(resource: KubeObject | undefined) {
  const jobs = (resource && readStatusCheckpoint(resource))?.jobs ?? {};
  return jobs['endpoint-create'] ?? jobs['bootstrap'];
}

/** Returns why an HTTPRoute, Ingress or Service (`slot`) cannot serve requests, or undefined if it can. */
function checkSlot(scope: RenderContext<ControlPlaneTlsSpec>, slot: ExposureSlot): EndpointNotReady | undefined {
  const { method, api, live } = slot;
  const desired = desiredPublicEndpoints(scope);
  if (live === undefined || live.metadata.deletionTimestamp !== undefined || !isExposureSlotOwned(scope, slot))
    return endpointUpdatePending;
  const [host = ''] = listApiHostnames(api.id, desired);
  if (method.field !== 'service' && !method.hosts(live).includes(host)) return endpointUpdatePending;
  return (
    method.check(live, desired) ??
    checkCertificate(scope, slot) ??
    checkTlsPort(scope, slot) ??
    checkPlainPort(scope, slot)
  );
}

/** Reports a Service with TLS as not ready until clients can verify the certificate of the API for its hosts. */
function checkTlsPort(scope: RenderContext<ControlPlaneTlsSpec>, slot: ExposureSlot): EndpointNotReady | undefined {
  const resource = getApiResource(scope, slot.api);
  if (slot.method !== serviceExposureMethod || !isOnTlsPort(slot.live) || resource === undefined) return undefined;
  // A certificate does not depend on the port, so a new port is published even while the API has a fault.
  const [published, next] = [urlInSpec(resource, slot.api), slotUrl(scope, slot)].map((url) => URL.parse(url ?? ''));
  const isPublished =
    getTlsSpec(resource).tls?.hosts !== undefined &&
    published?.protocol === next?.protocol &&
    published?.hostname === next?.hostname;
  if (isPublished || hasPublicCertificate(scope, slot, resource)) return undefined;
  const message = `waiting for ${resource.kind}/${resource.metadata.name} to serve a certificate for ${listServiceHosts(scope, slot).join(', ')}`;
  return { reason: 'BackendUnavailable', message };
}

function checkCertificate(scope: RenderContext<ControlPlaneTlsSpec>, slot: ExposureSlot): EndpointNotReady | undefined {
  const name = requiredSecret(scope, slot);
  if (name === undefined) return undefined;
  if (getIngressTlsSecretName(slot.live) !== name) return endpointUpdatePending;
  if (scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) !== undefined) return undefined;
  const message =
    `Secret/${name} does not exist. The Ingress reads its TLS certificate from this Secret. Create the Secret, or set ` +
    'spec.endpoints.public.ingress.waitForCertificate to false if the ingress controller provides the certificate';
  return { reason: 'IngressCertificateMissing', message };
}

/**
 * Reports an Ingress or Service as not ready while its backend, the API's plain HTTP port, is closed. The port is
 * closed if TLS is enabled and no exposure method has needed the port so far.
 */
function checkPlainPort(
  scope: RenderContext<ControlPlaneTlsSpec>,
  { method, api, live }: ExposureSlot,
): EndpointNotReady | undefined {
  const resource = getApiResource(scope, api);
  if (method === gatewayExposureMethod || isOnTlsPort(live) || resource === undefined) return undefined;
  const mode = getTlsSpec(resource).tls?.mode;
  const isReopening =
    mode === 'Preferred' &&
    !isSettled(resource) &&
    listAllExposureSlots(scope, api).some((slot) => slot.method === gatewayExposureMethod || isOnTlsPort(slot.live));
  if (mode !== 'Required' && !isReopening) return undefined;
  const message = `waiting for ${resource.kind}/${resource.metadata.name} to accept connections without TLS. An Ingress or a Service can expose the API only after that`;
  return { reason: 'BackendUnavailable', message };
}

function buildExposureBackend(
  scope: RenderContext<ControlPlaneTlsSpec>,
  slot: ExposureSlot,
  usesTls: boolean,
): ExposureBackend {
  const { method, api, live } = slot;
  const resource = { kind: api.kind.declaration.kind, name: managedResourceName(scope, api.componentId) };
  // Keep serving the hostname and scheme of the previous URL until the Keystone catalog has the new URL.
  const published = publishedUrls(scope, api);
  const routed = live === undefined ? [] : method.hosts(live);
  const keptHosts = published.map(({ hostname }) => hostname).filter((host) => routed.includes(host));
  const keptSecret = published.some(({ protocol }) => protocol === 'https:')
    ? getIngressTlsSecretName(live)
    : undefined;
  return {
    hosts: [...new Set([...listApiHostnames(api.id, desiredPublicEndpoints(scope)), ...keptHosts])],
    tlsSecret: desiredSecret(scope, api) ?? keptSecret,
    service: managedResourceName(resource, api.workload),
    port: api.port,
    usesTls,
    nodePort: desiredPublicEndpoints(scope).service?.nodePorts?.[api.id],
    backends: routeBackendWeights(scope, api),
    hasLongRequests: api.hasLongRequests,
    isConsoleProxy: api.field === 'consoleEndpoint',
    selector: selectorLabels(resource, api.workload),
  };
}

/** Returns the public URLs that clients may use for an API: the current Keystone catalog URL and the upcoming one. */
function publishedUrls(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): readonly URL[] {
  const resource = getApiResource(scope, api);
  const inCatalog = api.field === 'publicEndpoint' ? lastCatalogJobInputs(resource)?.['public'] : undefined;
  return [urlInSpec(resource, api), inCatalog].flatMap((url) => URL.parse(url ?? '') ?? []);
}

/** Returns the published URLs of the exposed APIs, and the same URLs with each other hostname that is routed. */
export function listPublicUrls(scope: RenderContext<ControlPlaneTlsSpec>, apis: readonly PublicApi[]): string[] {
  return apis.flatMap((api) => {
    const url = URL.parse(urlInSpec(getApiResource(scope, api), api) ?? '');
    if (url === null) return [];
    const routed = listAllExposureSlots(scope, api).flatMap(({ method, live }) =>
      live === undefined ? [] : [url.hostname, ...method.hosts(live)],
    );
    return routed.map((host) => url.origin.replace(`//${url.hostname}`, `//${host}`));
  });
}

function desiredSecret(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): string | undefined {
  const { scheme, ingress } = desiredPublicEndpoints(scope);
  return scheme === 'http' ? undefined : (ingress?.secretName ?? managedResourceName(scope, `${api.id}-tls`));
}

/** Returns the name of the TLS Secret that the API's Ingress requires, or undefined if it requires none. */
function requiredSecret(scope: RenderContext<ControlPlaneTlsSpec>, { method, api }: ExposureSlot): string | undefined {
  const isRequired =
    method === ingressExposureMethod && desiredPublicEndpoints(scope).ingress?.waitForCertificate !== false;
  return isRequired ? desiredSecret(scope, api) : undefined;
}

/** Returns the public URL fields (`publicEndpoint` and `consoleEndpoint`) for the spec of the given component. */
export function publicEndpointSpecFields(
  scope: RenderContext<ControlPlaneTlsSpec>,
  apis: readonly PublicApi[],
  section: string,
): object {
  const sectionApis = filterExposedApis(apis, scope.cr.spec).filter(({ componentId }) => componentId === section);
  const fields = sectionApis.map((api) => [api.field, selectPublicUrl(scope, api)]);
  return Object.fromEntries(fields.filter(([, url]) => url !== undefined));
}

/** Returns the fields of a component's `spec.tls` for the clients that reach it through a Service. */
export function publicTlsSpecFields(
  scope: RenderContext<ControlPlaneTlsSpec>,
  apis: readonly PublicApi[],
  section: string,
): PublicTlsSpec {
  const sectionApis = apis.filter(({ componentId }) => componentId === section);
  const hosts = [...new Set(sectionApis.flatMap((api) => listCertificateHosts(scope, api)))].toSorted();
  const passthrough = sectionApis.some((api) => api.field === 'publicEndpoint' && isPassthrough(scope, api));
  return { ...(hosts.length > 0 && { hosts }), ...(passthrough && { passthrough }) };
}

/** Returns the hosts of an API's Service with TLS. A previous host stays until the catalog has the new URL. */
function listCertificateHosts(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): readonly string[] {
  const { hosts: current = [] } = getTlsSpec(getApiResource(scope, api)).tls ?? {};
  const published = publishedUrls(scope, api).map(({ hostname }) => withoutBrackets(hostname));
  return listExposureSlots(scope, serviceExposureMethod, api).flatMap((slot) => [
    ...(slot.isDesired && isBackendTlsEnabled(scope, slot.method) ? listServiceHosts(scope, slot) : []),
    ...published.filter((host) => current.includes(host)),
  ]);
}

/** Returns true if the URL to publish for an API belongs to a Service with TLS. */
function isPassthrough(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): boolean {
  const url = selectPublicUrl(scope, api);
  if (url === undefined) return false;
  const slot = listAllExposureSlots(scope, api).find((each) => each.isDesired && slotUrl(scope, each) === url);
  return slot ? isServiceWithTls(scope, slot) : getTlsSpec(getApiResource(scope, api)).tls?.passthrough === true;
}

function isServiceWithTls(scope: RenderContext<ControlPlaneTlsSpec>, { method, live }: ExposureSlot): boolean {
  return method === serviceExposureMethod && (live ? isOnTlsPort(live) : isBackendTlsEnabled(scope, method));
}

/**
 * Returns the URL to publish for an API, such as `https://glance.cloud.example.org`. The current URL stays while any
 * enabled exposure method serves it. Adding a method therefore does not affect clients. A new URL is published only
 * after its endpoint is ready, unless the service is new and its Pods need the URL or its route is accepted.
 */
function selectPublicUrl(scope: RenderContext<ControlPlaneTlsSpec>, api: PublicApi): string | undefined {
  const slots = listAllExposureSlots(scope, api).filter(({ isDesired }) => isDesired);
  const [preferred] = slots;
  if (preferred === undefined) return undefined;
  // A route cannot be ready before its backend exists. Waiting for it would restart the new Pods, or repeat the Jobs.
  if (isNewApi(scope, api) && (isUrlReadByPods(api) || checkSlot(scope, preferred)?.reason === 'BackendUnavailable'))
    return slotUrl(scope, preferred);
  const published = urlInSpec(getApiResource(scope, api), api);
  const urlIfReady = (slot: ExposureSlot) =>
    checkSlot(scope, slot) === undefined && !isAwaitingBackendTls(scope, slot) ? slotUrl(scope, slot) : undefined;
  if (published !== undefined && slots.some((slot) => slotUrl(scope, slot) === published)) return published;
  return urlIfReady(preferred) ?? published;
}

function isUrlReadByPods({ field, kind }: PublicApi): boolean {
  return field === 'consoleEndpoint' || (isOpenStackService(kind) && kind.service.controlPlane.readsPublicUrl === true);
}

function slotUrl(scope: RenderContext<ControlPlaneTlsSpec>, slot: ExposureSlot): string | undefined {
  const { method, api, live } = slot;
  const desired = desiredPublicEndpoints(scope);
  const isService = method === serviceExposureMethod;
  const [host] = isService ? listServiceHosts(scope, slot) : listApiHostnames(api.id, desired);
  if (host === undefined) return undefined;
  const scheme = desired.scheme ?? (isService && !isServiceWithTls(scope, slot) ? 'http' : 'https');
  const servicePort = live ? getServiceExternalAddress(live).port : desired.service?.nodePorts?.[api.id];
  const url = new URL(`${scheme}://${urlHost(host)}`);
  url.port = String((isService ? servicePort : undefined) ?? desired.port ?? '');
  return url.origin;
}

function desiredPublicEndpoints(scope: RenderContext<ControlPlaneTlsSpec>): PublicEndpointsSpec {
  return scope.cr.spec.endpoints?.public ?? {};
}

function getApiResource(
  scope: RenderContext<ControlPlaneTlsSpec>,
  { kind, componentId }: PublicApi,
): KubeObject | undefined {
  return getBySuffix(scope, kind.type, componentId);
}

function urlInSpec(
  resource: StoredResource<Record<PublicApi['field'], string>> | undefined,
  { field }: PublicApi,
): string | undefined {
  return resource?.spec?.[field];
}
