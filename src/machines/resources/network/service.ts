import { Builtin, ofType, type KubeObject, type Service } from '../../../kube/object.ts';
import { completedAs, type ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { urlHost, usesIPv6 } from './ip-family.ts';

interface ServiceMetadataSpec {
  readonly serviceLabels?: Readonly<Record<string, string>>;
  readonly serviceAnnotations?: Readonly<Record<string, string>>;
}

interface LoadBalancerSettings {
  readonly className?: string | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
}

/**
 * Declares a Service for one workload. A headless Service gives each Pod a DNS name, by default even if the Pod is not
 * ready.
 */
export function serviceResource<Spec>(options: {
  readonly id: string;
  readonly suffix?: string;
  /** The ID of the workload that the Service selects. */
  readonly workloadId: string | ((scope: RenderContext<Spec>) => string);
  readonly ports: Readonly<Record<string, number>> | ((scope: RenderContext<Spec>) => Readonly<Record<string, number>>);
  /** Set this to route all ports to a single container port. */
  readonly targetPort?: number;
  /** Set this if a server speaks first or the protocol is unusual, so that a proxy does not try to detect it. */
  readonly appProtocol?: 'tcp';
  /** Set this to also expose each port for UDP. */
  readonly hasUdp?: true;
  /** Set this for the type LoadBalancer. `field` is the path of the settings, for the status message. */
  readonly loadBalancer?: { readonly field: string; readonly settings: (spec: Spec) => LoadBalancerSettings };
  readonly headless?: boolean;
  /** Set this if a cluster whose primary family is IPv6 should also publish the IPv4 addresses that the Pods have. */
  readonly includesIPv4?: true;
  /** Selects only the StatefulSet Pod with this ordinal, which gives that Pod a stable address. */
  readonly podIndex?: string;
  /** Set this to also route traffic to Pods that are not ready. */
  readonly publishNotReadyAddresses?: boolean;
  /** Returns true if a headless Service should publish only ready Pods. */
  readonly publishesOnlyReady?: (scope: RenderContext<Spec>) => boolean;
}): ManagedResource<Spec> {
  const resolveWorkloadId = (scope: RenderContext<Spec>): string =>
    typeof options.workloadId === 'string' ? options.workloadId : options.workloadId(scope);
  const protocolSuffixes = Object.entries({ TCP: '', ...(options.hasUdp && { UDP: '-udp' }) });
  const loadBalancerFields = (spec: Spec) => {
    const { className } = options.loadBalancer?.settings(spec) ?? {};
    return options.loadBalancer && { type: 'LoadBalancer', ...(className && { loadBalancerClass: className }) };
  };
  const annotationsFor = (spec: Spec) => {
    const { serviceAnnotations } = spec as ServiceMetadataSpec;
    const { annotations } = options.loadBalancer?.settings(spec) ?? {};
    return annotations === undefined ? serviceAnnotations : { ...serviceAnnotations, ...annotations };
  };
  return serverSideAppliedResource<Spec, Service>({
    id: options.id,
    ...(options.suffix === undefined ? {} : { suffix: options.suffix }),
    type: Builtin.Service,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, options.podIndex === undefined ? resolveWorkloadId(scope) : self.id),
        spec: {
          ...loadBalancerFields(scope.cr.spec),
          ...(options.headless === true ? { clusterIP: 'None' } : {}),
          ...(options.includesIPv4 && usesIPv6(scope) && { ipFamilyPolicy: 'PreferDualStack' }),
          ...((options.headless === true && options.publishesOnlyReady?.(scope) !== true) ||
          options.publishNotReadyAddresses === true
            ? { publishNotReadyAddresses: true }
            : {}),
          selector: {
            ...selectorLabels(scope, resolveWorkloadId(scope)),
            ...(options.podIndex === undefined ? {} : { 'apps.kubernetes.io/pod-index': options.podIndex }),
          },
          ports: Object.entries(typeof options.ports === 'function' ? options.ports(scope) : options.ports).flatMap(
            ([name, port]) =>
              protocolSuffixes.map(([protocol, suffix]) => ({
                name: name + suffix,
                port,
                protocol,
                ...(options.appProtocol && { appProtocol: options.appProtocol }),
                targetPort: options.targetPort ?? port,
              })),
          ),
        },
      },
      extraLabels: (scope.cr.spec as ServiceMetadataSpec).serviceLabels,
      extraAnnotations: annotationsFor(scope.cr.spec),
    }),
    // Kubernetes and the load balancer controller fill in further fields, such as the node ports.
    ...(options.loadBalancer && { withDefaults: (_: unknown, live: unknown) => live }),
    assessHealth: (scope, live) => {
      const { name } = live.metadata;
      if (options.loadBalancer && getLoadBalancerAddress(live) === undefined) {
        const message = `No load balancer has assigned an address to Service/${name}. Check ${options.loadBalancer.field}, and that the cluster has a load balancer implementation`;
        // The workloads do not need the address, so later steps continue.
        return { health: 'progressing', completed: true, reason: 'AddressPending', message };
      }
      // An operator outside the cluster cannot detect the family. The only other symptom would be failing probes.
      if (live.spec?.ipFamilies?.[0] !== 'IPv6' || usesIPv6(scope))
        return completedAs('Exists', `Service/${name} exists`);
      const message = `Service/${name} uses IPv6, but the operator configures the servers for IPv4. Start the operator with --ip-family=IPv6`;
      return { health: 'failed', completed: false, stalled: true, reason: 'IPFamilyMismatch', message };
    },
  });
}

/** Returns the first address in the status of a Service or an Ingress, as the host part of a URL. */
export function getLoadBalancerAddress(live: KubeObject): string | undefined {
  const { loadBalancer } = (ofType(Builtin.Service, live) ?? ofType(Builtin.Ingress, live))?.status ?? {};
  const [{ ip, hostname } = {}] = loadBalancer?.ingress ?? [];
  return hostname ?? (ip && urlHost(ip));
}
