import { maskAddressRange } from '../../../kube/ip-address.ts';
import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { serverSideAppliedResource } from '../applied-resource.ts';
import { nonBlockingResource } from '../optional-resource.ts';
import * as z from 'zod';
import { celValidations } from '../field-validation.ts';

/**
 * Declares the NetworkPolicy that admits only the expected clients to the Pods. NetworkPolicies are additive, so users
 * can admit their own Pods with another policy.
 */
export function ingressNetworkPolicy<Spec extends NetworkPolicySpec>(suffix = ''): ManagedResource<Spec> {
  const resource = serverSideAppliedResource<Spec>({
    id: 'network-policy',
    suffix,
    type: Builtin.NetworkPolicy,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, self.id),
        spec: { podSelector: ownPodsSelector(scope), policyTypes: ['Ingress'], ingress: ingressRulesFor(scope) },
      },
    }),
  });
  return nonBlockingResource(resource);
}

/** Returns the selector of all Pods of a custom resource. */
export function ownPodsSelector({ kind, name }: Pick<RenderContext<unknown>, 'kind' | 'name'>) {
  return { matchLabels: { [Label.name]: kind.toLowerCase(), [Label.instance]: name } };
}

function ingressRulesFor<Spec extends NetworkPolicySpec>(scope: RenderContext<Spec>): readonly object[] {
  const { publicPorts, publicUdpPorts, dependents, otherKinds = {}, nodes, dependentKinds } = scope.ingressRules;
  const { networkPolicy } = scope.cr.spec;
  // Without `spec.networkPolicy`, the addresses of the nodes are unknown, so their ports stay open to all clients.
  const ranges = networkPolicy && (networkPolicy.nodeCIDRs ?? []);
  return [
    { from: [{ podSelector: ownPodsSelector(scope) }] },
    ...ingressRule(dependents, dependentKinds.length === 0 ? [] : [peerForKinds(dependentKinds)]),
    ...Object.entries(otherKinds).flatMap(([kind, ports]) => ingressRule(ports, [peerForKinds([kind])])),
    ...ingressRule(
      nodes,
      // The API server rejects a range with host bits, which the CEL function `isCIDR` accepts.
      ranges?.map((range) => ({ ipBlock: { cidr: maskAddressRange(range) } })),
    ),
    ...ingressRule(scope.ingressRules.metrics, [{ namespaceSelector: { matchLabels: { metrics: 'enabled' } } }]),
    ...ingressRule(publicPorts),
    ...ingressRule(publicUdpPorts, undefined, 'UDP'),
  ];
}

function peerForKinds(kinds: readonly string[]): object {
  const values = kinds.map((kind) => kind.toLowerCase()).toSorted();
  return { podSelector: { matchExpressions: [{ key: Label.name, operator: 'In', values }] } };
}

/**
 * Returns an ingress rule for these ports. If `from` is omitted, the rule admits all sources. If `from` is empty, no
 * rule is returned, because Kubernetes would also interpret an empty list as all sources.
 */
function ingressRule(
  portNumbers: readonly number[] = [],
  from?: readonly object[],
  protocol = 'TCP',
): readonly object[] {
  if (portNumbers.length === 0 || from?.length === 0) return [];
  return [{ ...(from === undefined ? {} : { from }), ports: portNumbers.map((port) => ({ protocol, port })) }];
}

export const networkPolicyField = z
  .strictObject({
    nodeCIDRs: z
      .array(
        z
          .string()
          .max(43)
          .meta(
            celValidations({
              rule: 'isCIDR(self)',
              message: 'each entry of nodeCIDRs must be an IP address range in CIDR notation, such as 10.0.0.0/24',
            }),
          ),
      )
      .max(128)
      .optional()
      .describe(
        'IP address ranges of the Kubernetes nodes, such as 10.0.0.0/24. Pods that use the host network, such as nova-compute, can connect only from these ranges.',
      ),
  })
  .optional()
  .describe(
    'Settings of the NetworkPolicies, which allow incoming connections only from known clients. If set, the ports for nodes accept only the addresses in nodeCIDRs and the known clients. If omitted, these ports are open to all sources.',
  );

/** The spec of a kind that supports `spec.networkPolicy`. */
export interface NetworkPolicySpec {
  readonly networkPolicy?: z.output<typeof networkPolicyField>;
}
