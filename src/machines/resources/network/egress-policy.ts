import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { nonBlockingResource } from '../optional-resource.ts';
import { ownPodsSelector } from './network-policy.ts';
import { httpProxyEgressRule, httpProxyOf, type HttpProxy } from './http-proxy.ts';
import { isSemanticallyEqual } from '../../../kube/difference.ts';
import { usesIPv6 } from './ip-family.ts';

/** The ranges of RFC 6890 in which clusters place their nodes, Pods, Services and metadata servers. */
const internalRanges = [
  '10.0.0.0/8',
  '100.64.0.0/10',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '240.0.0.0/4',
];

/** The global unicast range of RFC 4291. It excludes unique local, link-local and translated IPv4 addresses. */
const publicIPv6Range = '2000::/3';

const tcp = (port: number) => ({ protocol: 'TCP', port });
/** OpenShift's DNS Pods listen on port 5353. */
const dnsPorts = [53, 5353];

/** The external stores of a service. */
export interface StoreAccess<Spec> {
  readonly rules: (spec: Spec) => readonly object[];
  /** Returns true while Pods can still use the stores of an earlier spec. The policy then keeps its existing rules. */
  readonly hasOutdatedPods: (scope: RenderContext<Spec>) => boolean;
}

interface EgressOptions<Spec> {
  /** Returns the names of Secrets with a `transport_url`. The Pods may reach its ports at any address. */
  readonly brokerSecrets?: (scope: RenderContext<Spec>) => readonly string[];
  /** The components whose Pods the policy does not select. */
  readonly exemptComponents?: readonly string[];
  readonly stores?: StoreAccess<Spec> | undefined;
  /** Returns the proxy that the Pods use. Defaults to `spec.httpProxy`. */
  readonly proxy?: (scope: RenderContext<Spec>) => HttpProxy | undefined;
}

/**
 * Declares the NetworkPolicy `-egress` of a service that fetches user-supplied URLs. Its Pods can reach only
 * DNS, the operator's Pods in the namespace, `spec.httpProxy`, and web servers with a public address.
 */
export function egressNetworkPolicy<Spec>(options: EgressOptions<Spec> = {}): ManagedResource<Spec> {
  const { brokerSecrets = () => [], exemptComponents: values, stores } = options;
  const exemption = values && { matchExpressions: [{ key: Label.component, operator: 'NotIn', values }] };
  const resource = serverSideAppliedResource<Spec>({
    id: 'egress',
    type: Builtin.NetworkPolicy,
    desired: (scope, self) => {
      const proxy = options.proxy?.(scope) ?? httpProxyOf(scope.cr);
      const brokerPorts = brokerSecrets(scope).flatMap(
        (name) =>
          scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name })?.transportPorts ??
          // The Pods keep their configuration while the URL is missing, invalid or held, so they still need their ports.
          listOpenPorts(scope, self.name(scope)),
      );
      const openPorts = new Set([...dnsPorts, ...(scope.podDefaults().externalPorts ?? []), ...brokerPorts]);
      const publicPeers = [
        { ipBlock: { cidr: '0.0.0.0/0', except: internalRanges } },
        ...(usesIPv6(scope) ? [{ ipBlock: { cidr: publicIPv6Range } }] : []),
      ];
      const rules = [
        { to: [{ podSelector: { matchLabels: { [Label.managedBy]: scope.operator.name } } }] },
        // A DNS cache can run on the node, so the address is not restricted.
        { ports: dnsPorts.map((port) => ({ protocol: 'UDP', port })) },
        { ports: [...openPorts].toSorted((a, b) => a - b).map(tcp) },
        { to: publicPeers, ports: [80, 443].map(tcp) },
        ...(proxy ? [httpProxyEgressRule(proxy)] : []),
        ...(stores?.rules(scope.cr.spec) ?? []),
      ];
      const isObsolete = (live: object) => !rules.some((rule) => isSemanticallyEqual(rule, live));
      const obsolete = stores ? listLiveRules(scope, self.name(scope)).filter(isObsolete) : [];
      const egress = obsolete.length > 0 && stores?.hasOutdatedPods(scope) ? [...rules, ...obsolete] : rules;
      const spec = { podSelector: { ...ownPodsSelector(scope), ...exemption }, policyTypes: ['Egress'], egress };
      return { object: { ...buildManagedObject(scope, self, self.id), spec } };
    },
  });
  return nonBlockingResource(resource);
}

function listLiveRules({ lookup, namespace }: RenderContext<unknown>, name: string) {
  return lookup.get(Builtin.NetworkPolicy, { namespace, name })?.spec?.egress ?? [];
}

/** Returns the ports that an existing egress policy opens for any address. */
function listOpenPorts(scope: RenderContext<unknown>, name: string): number[] {
  return listLiveRules(scope, name)
    .flatMap(({ to, ports = [] }) => (to === undefined ? ports : []))
    .flatMap(({ port }) => (typeof port === 'number' ? port : []));
}
