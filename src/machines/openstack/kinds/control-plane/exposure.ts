import { Builtin, HTTPRoute, type KubeObject, type ResourceType, ofType } from '../../../../kube/object.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import { currentConditionsOfType } from '../../../resources/conditions.ts';
import { getLoadBalancerAddress } from '../../../resources/network/service.ts';
import type { exposureMethodFieldNames, PublicEndpointsSpec } from './public-endpoints-spec.ts';

/**
 * A way to expose the APIs outside the cluster: Gateway, Ingress or Service. Each method creates one Kubernetes object
 * per API.
 */
export interface ExposureMethod {
  /** The field of `spec.endpoints.public` that enables this method. */
  readonly field: (typeof exposureMethodFieldNames)[number];
  /** The prefix of the IDs of this method's managed resources. */
  readonly id: string;
  readonly type: ResourceType;
  /** The suffix of the names of this method's objects. */
  readonly suffix?: string;
  /**
   * Returns the endpoint settings that are fixed for an object's lifetime, because editing them would interrupt
   * clients. For new settings, the operator creates a replacement next to the old object.
   */
  readonly identity: (desired: PublicEndpointsSpec) => readonly unknown[];
  readonly annotations?: (desired: PublicEndpointsSpec, api: string) => Readonly<Record<string, string>> | undefined;
  readonly spec: (backend: ExposureBackend, desired: PublicEndpointsSpec) => object;
  /** Returns the hostnames for which a live object routes traffic. */
  readonly hosts: (live: KubeObject) => readonly string[];
  /** Returns why a live object does not accept traffic yet, or undefined if it does. */
  readonly check: (live: KubeObject, desired: PublicEndpointsSpec) => EndpointNotReady | undefined;
}

/** The reason why a public endpoint cannot serve requests. `stalled` is set if an administrator must intervene. */
export interface EndpointNotReady {
  readonly reason: string;
  readonly message: string;
  readonly stalled?: true;
}

/** The API that an HTTPRoute, Ingress or Service routes to. */
export interface ExposureBackend {
  readonly hosts: readonly string[];
  /** The Secret with which an Ingress terminates TLS. Undefined for plain HTTP. */
  readonly tlsSecret: string | undefined;
  /** The cluster-internal Service. */
  readonly service: string;
  /** The HTTP port of the API. */
  readonly port: number;
  /** True if an Ingress or a Service leads to the TLS port instead. */
  readonly usesTls: boolean;
  /** The fixed node port of a Service. */
  readonly nodePort: number | undefined;
  /** Port and weight of each backend of an HTTPRoute, which may connect over TLS. */
  readonly backends: readonly (readonly [number, number])[];
  /** True if requests must not time out, as for image uploads. */
  readonly hasLongRequests: boolean;
  readonly isConsoleProxy: boolean;
  /** The labels of the API Pods. */
  readonly selector: Readonly<Record<string, string>>;
}

export const endpointUpdatePending: EndpointNotReady = {
  reason: 'RouteNotAccepted',
  message: 'the HTTPRoute, Ingress or Service of this API is still being updated',
};

/**
 * An HTTPRoute filter that removes the X-Forwarded-Proto header. Nova's console proxy compares that header with the
 * scheme of the console URL, and rejects the value `wss` that Traefik sets for WebSockets. Without the header, the
 * proxy checks the scheme in the Origin header instead.
 */
const removeForwardedProtoFilter = {
  type: 'RequestHeaderModifier',
  requestHeaderModifier: { remove: ['X-Forwarded-Proto'] },
};

export const gatewayExposureMethod: ExposureMethod = {
  field: 'gateway',
  id: 'public-route',
  type: HTTPRoute,
  identity: ({ gateway }) => [gateway?.namespace, gateway?.name, gateway?.sectionName],
  spec: (
    { hosts: hostnames, service: name, backends, hasLongRequests, isConsoleProxy },
    { gateway: { backendTLS: _, ...gateway } = { name: '' } },
  ) => ({
    parentRefs: [{ group: HTTPRoute.group, kind: 'Gateway', ...gateway }],
    hostnames,
    rules: [
      {
        matches: [{ path: { type: 'PathPrefix', value: '/' } }],
        ...(isConsoleProxy ? { filters: [removeForwardedProtoFilter] } : {}),
        backendRefs: backends.map(([port, weight]) => ({ group: '', kind: 'Service', name, port, weight })),
        // Without a timeout, Envoy ends a request after 15 seconds, although the API continues to process it.
        timeouts: { request: hasLongRequests ? '0s' : '10m' },
      },
    ],
  }),
  hosts: (live) => ofType(HTTPRoute, live)?.spec?.hostnames ?? [],
  check: (live, { gateway: { name, namespace = live.metadata.namespace } = { name: '' } }) => {
    const { parents = [] } = ofType(HTTPRoute, live)?.status ?? {};
    const conditions = parents
      .filter(
        ({ parentRef }) => parentRef.name === name && (parentRef.namespace ?? live.metadata.namespace) === namespace,
      )
      .flatMap((parent) => parent.conditions ?? []);
    const gateway = `Gateway/${name} in namespace ${namespace}`;
    const accepted = currentConditionsOfType(live, conditions, 'Accepted');
    const [first] = accepted;
    if (first === undefined)
      return conditions.length > 0
        ? endpointUpdatePending
        : {
            reason: 'RouteNotAccepted',
            message: `no Gateway controller has accepted the route yet. Check that ${gateway} exists and that its controller is running`,
          };
    if (accepted.every(({ status }) => status !== 'True')) {
      const message = `${gateway} rejected the route: ${first.reason}: ${first.message}`;
      return { reason: 'RouteNotAccepted', message, stalled: true };
    }
    // Check `ResolvedRefs` in addition to `Accepted`. A Gateway accepts a route even if it cannot resolve the backends,
    // and then fails its requests with status 500.
    const unresolved = currentConditionsOfType(live, conditions, 'ResolvedRefs').find(
      ({ status }) => status === 'False',
    );
    if (unresolved === undefined) return undefined;
    const message = `${gateway} cannot resolve the backend of the route: ${unresolved.reason}: ${unresolved.message}`;
    return { reason: 'BackendUnavailable', message };
  },
};

export const ingressExposureMethod: ExposureMethod = {
  field: 'ingress',
  id: 'public-ingress',
  type: Builtin.Ingress,
  identity: ({ ingress }) => [ingress?.className, ingress?.annotations?.['kubernetes.io/ingress.class']],
  annotations: ({ ingress }) => ingress?.annotations,
  spec: ({ hosts, tlsSecret, service, port, usesTls }, { ingress }) => ({
    ...(ingress?.className === undefined ? {} : { ingressClassName: ingress.className }),
    ...(tlsSecret === undefined ? {} : { tls: [{ hosts, secretName: tlsSecret }] }),
    rules: hosts.map((host) => ({
      host,
      http: {
        paths: [
          {
            path: '/',
            pathType: 'Prefix',
            backend: { service: { name: service, port: { number: usesTls ? tlsPort(port) : port } } },
          },
        ],
      },
    })),
  }),
  hosts: (live) => (ofType(Builtin.Ingress, live)?.spec?.rules ?? []).flatMap(({ host }) => host ?? []),
  // Treats an Ingress as ready once it has an address, which is the only sign that a controller has admitted it.
  // `waitForAddress: false` skips this check.
  check: (live, { ingress }) => {
    if (ingress?.waitForAddress === false || getLoadBalancerAddress(live) !== undefined) return undefined;
    const message =
      'no ingress controller has published an address for this Ingress. Check spec.endpoints.public.ingress.className, ' +
      'or set spec.endpoints.public.ingress.waitForAddress to false if the controller does not publish addresses';
    return { reason: 'AddressPending', message };
  },
};

/** The name of a public Service's port while it leads to the TLS port of the API. */
export const tlsPortName = 'api-tls';

export const serviceExposureMethod: ExposureMethod = {
  field: 'service',
  id: 'public-service',
  type: Builtin.Service,
  suffix: 'public',
  identity: ({ service, port }) => [
    service?.type,
    service?.loadBalancerClass,
    service?.type === 'NodePort' ? undefined : port,
  ],
  annotations: ({ service }, api) => ({ ...service?.annotations, ...service?.apiAnnotations?.[api] }),
  spec: ({ selector, port, usesTls, nodePort, isConsoleProxy }, { service, port: publicPort = port }) => ({
    type: service?.type,
    ...(service?.loadBalancerClass === undefined ? {} : { loadBalancerClass: service.loadBalancerClass }),
    selector,
    ports: [
      {
        name: usesTls ? tlsPortName : 'api',
        port: service?.type === 'NodePort' ? port : publicPort,
        protocol: 'TCP',
        // The console proxy serves both protocols on one port.
        targetPort: usesTls && !isConsoleProxy ? tlsPort(port) : port,
        ...(nodePort === undefined ? {} : { nodePort }),
      },
    ],
  }),
  hosts: () => [],
  check: (live) => {
    const { type, ports = [] } = ofType(Builtin.Service, live)?.spec ?? {};
    const isAllocated =
      type === 'NodePort' ? ports[0]?.nodePort !== undefined : getLoadBalancerAddress(live) !== undefined;
    return isAllocated
      ? undefined
      : { reason: 'AddressPending', message: 'no load balancer has assigned an address to this Service' };
  },
};

/** All exposure methods. If several are enabled, the first one in this list provides the catalog URL. */
export const exposureMethods: readonly ExposureMethod[] = [
  gatewayExposureMethod,
  ingressExposureMethod,
  serviceExposureMethod,
];

/** Returns the external port of a Service, and its address if it has a load balancer. */
export function getServiceExternalAddress(live: KubeObject): {
  readonly address?: string | undefined;
  readonly port?: number | undefined;
} {
  const { type, ports: [port] = [] } = ofType(Builtin.Service, live)?.spec ?? {};
  return { address: getLoadBalancerAddress(live), port: type === 'NodePort' ? port?.nodePort : port?.port };
}

export function getIngressTlsSecretName(live: KubeObject | undefined): string | undefined {
  return ofType(Builtin.Ingress, live)?.spec?.tls?.[0]?.secretName;
}
