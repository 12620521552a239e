import { Builtin, HTTPRoute, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { currentOf, type Said } from '../said.ts';
import type { PublicEndpoints, wayNames } from './public-spec.ts';

/** One of the ways into a cluster: an object for each API. */
export interface Way {
  /** The field of `endpoints.public` that asks for it. */
  readonly field: (typeof wayNames)[number];
  /** Of the child. */
  readonly id: string;
  readonly type: ResourceType;
  /** What the object is called behind the resource of the API. */
  readonly suffix?: string;
  readonly annotations?: (wanted: PublicEndpoints) => Readonly<Record<string, string>> | undefined;
  readonly spec: (api: Behind, wanted: PublicEndpoints) => object;
  /** Why nobody who calls this host comes in by it yet. */
  readonly closed: (live: KubeObject, host: string | undefined) => Closed | undefined;
}

export interface Closed {
  readonly reason: string;
  readonly message: string;
  readonly stalled?: true;
}

/** What the object leads to. */
interface Behind {
  /** What leads there is called so. */
  readonly name: string;
  readonly hosts: readonly string[];
  /** The Service inside. */
  readonly service: string;
  readonly port: number;
  /** For a gateway, which may call by TLS: ports, each with its weight. */
  readonly backends: readonly (readonly [number, number])[];
  readonly transfers: boolean;
  /** The Pods that answer. */
  readonly selector: Readonly<Record<string, string>>;
}

const changing: Closed = { reason: 'RouteNotAccepted', message: 'it is being changed' };

const byGateway: Way = {
  field: 'gateway',
  id: 'public-route',
  type: HTTPRoute,
  spec: (
    { hosts: hostnames, service: name, backends, transfers },
    { gateway: { backendTLS: _, ...gateway } = { name: '' } },
  ) => ({
    parentRefs: [{ group: HTTPRoute.group, kind: 'Gateway', ...gateway }],
    hostnames,
    rules: [
      {
        matches: [{ path: { type: 'PathPrefix', value: '/' } }],
        backendRefs: backends.map(([port, weight]) => ({ group: '', kind: 'Service', name, port, weight })),
        // An image takes as long as it takes.
        ...(transfers ? { timeouts: { request: '0s' } } : {}),
      },
    ],
  }),
  closed: (live, host) => {
    const { hostnames = [], parentRefs } = live['spec'] as RouteSpec;
    if (host === undefined || !hostnames.includes(host)) return changing;
    const [{ name, namespace = live.metadata.namespace } = { name: '' }] = parentRefs;
    const { parents = [] } = (live['status'] ?? {}) as RouteStatus;
    const said = parents
      .filter(({ parentRef: { name: of, namespace: at = live.metadata.namespace } }) => of === name && at === namespace)
      .flatMap(({ conditions = [] }) => conditions.filter(({ type }) => type === 'Accepted'));
    const current = currentOf(live, said, 'Accepted');
    if (current.some(({ status }) => status === 'True')) return undefined;
    const [no] = current;
    const gateway = `Gateway/${name} in ${namespace}`;
    if (no !== undefined)
      return { ...changing, message: `${gateway} does not take it: ${no.reason}: ${no.message}`, stalled: true };
    return said.length > 0 ? changing : { ...changing, message: `no controller has taken it for ${gateway}` };
  },
};

const byIngress: Way = {
  field: 'ingress',
  id: 'public-ingress',
  type: Builtin.Ingress,
  annotations: ({ ingress }) => ingress?.annotations,
  spec: ({ name, hosts, service, port }, wanted) => ({
    ...(wanted.ingress?.className === undefined ? {} : { ingressClassName: wanted.ingress.className }),
    ...(wanted.scheme === 'http' ? {} : { tls: [{ hosts, secretName: wanted.ingress?.secretName ?? `${name}-tls` }] }),
    rules: hosts.map((host) => ({
      host,
      http: {
        paths: [{ path: '/', pathType: 'Prefix', backend: { service: { name: service, port: { number: port } } } }],
      },
    })),
  }),
  // Not every controller says that it has taken one.
  closed: (live, host) => {
    const { rules = [] } = live['spec'] as { rules?: { host?: string }[] };
    return rules.some((rule) => rule.host === host) ? undefined : changing;
  },
};

const byService: Way = {
  field: 'service',
  id: 'public-service',
  type: Builtin.Service,
  suffix: 'public',
  annotations: ({ service }) => service?.annotations,
  spec: ({ selector, port }, { service, port: outside = port }) => {
    const isOnNodes = service?.type === 'NodePort';
    return {
      type: service?.type,
      ...(service?.loadBalancerClass === undefined ? {} : { loadBalancerClass: service.loadBalancerClass }),
      selector,
      ports: [{ name: 'api', port: isOnNodes ? port : outside, protocol: 'TCP', targetPort: port }],
    };
  },
  closed: (live) => {
    const { type, ports = [] } = live['spec'] as ServiceSpec;
    const isOpen = type === 'NodePort' ? ports[0]?.nodePort !== undefined : addressOf(live) !== undefined;
    return isOpen ? undefined : { reason: 'AddressPending', message: 'nobody has given it an address yet' };
  },
};

export const ways: readonly Way[] = [byGateway, byIngress, byService];

/** Where users reach what is behind a Service: the port, and the address if it has one of its own. */
export function outsideOf(live: KubeObject): {
  readonly address?: string | undefined;
  readonly port?: number | undefined;
} {
  const { type, ports: [port] = [] } = live['spec'] as ServiceSpec;
  return { address: addressOf(live), port: type === 'NodePort' ? port?.nodePort : port?.port };
}

function addressOf(live: KubeObject): string | undefined {
  const { loadBalancer } = (live['status'] ?? {}) as {
    loadBalancer?: { ingress?: { ip?: string; hostname?: string }[] };
  };
  const [{ ip, hostname } = {}] = loadBalancer?.ingress ?? [];
  return hostname ?? (ip?.includes(':') === true ? `[${ip}]` : ip);
}

interface ServiceSpec {
  readonly type?: string;
  readonly ports?: readonly { readonly port?: number; readonly nodePort?: number }[];
}

interface RouteSpec {
  readonly hostnames?: readonly string[];
  readonly parentRefs: readonly { readonly name: string; readonly namespace?: string }[];
}

interface RouteStatus {
  readonly parents?: readonly {
    readonly parentRef: { readonly name: string; readonly namespace?: string };
    readonly conditions?: readonly Said[];
  }[];
}
