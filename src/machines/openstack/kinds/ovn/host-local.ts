/** Host-local provider networks: one gateway node is the router and the DNS server of the network, and applies NAT. */

import * as z from 'zod';
import { maskAddressRange } from '../../../../kube/ip-address.ts';
import { Builtin } from '../../../../kube/object.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { celValidations } from '../../../resources/field-validation.ts';
import { withPrecondition } from '../../../resources/refinement.ts';
import { allNodes } from '../../../resources/workloads/change-checks.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { findLabeledNodes } from '../../nodes/node-agent.ts';
import { getNodeGroup, listGroupsOfNode, type NodeGroupsSpec } from '../../nodes/node-groups.ts';

const cidrMessage = 'cidr must be a unicast IPv4 range with a prefix length from 8 to 29, such as 172.30.0.0/24';
const sizePattern = /^[0-9.]+[/]([89]|[12][0-9])$/;
/** Matches the unspecified, loopback, link-local, multicast and reserved ranges. */
const specialPattern = /^(0|127|169[.]254|22[4-9]|2[3-5][0-9])[.]/;

const isUsableRange = (cidr: string): boolean =>
  z.cidrv4().safeParse(cidr).success && sizePattern.test(cidr) && !specialPattern.test(cidr);

export const hostLocalField = z
  .strictObject({
    cidr: z
      .string()
      .max(18)
      .refine(isUsableRange, cidrMessage)
      .meta(
        celValidations({
          rule: `isCIDR(self) && self.matches(r'${sizePattern.source}') && !self.matches(r'${specialPattern.source}')`,
          message: cidrMessage,
        }),
      )
      .describe(
        'IPv4 range of the network, such as 172.30.0.0/24. The node gets its first address. The node refuses a range that overlaps one of its addresses, routes or name servers.',
      ),
  })
  .optional()
  .describe(
    'Connects the bridge to the node itself instead of an interface. The node is the router and the DNS server of the network, and applies NAT to outgoing traffic. The node group must be a gateway group with one node.',
  );

interface Group {
  readonly networkMappings?:
    readonly { readonly providerNetwork: string; readonly hostLocal?: z.output<typeof hostLocalField> }[] | undefined;
}
type Scope = RenderContext<NodeGroupsSpec<Group>>;

/** A node group has at most one host-local mapping. */
export function findHostLocalNetwork({ networkMappings = [] }: Group): { name: string; cidr: string } | undefined {
  const mapping = networkMappings.find(({ hostLocal }) => hostLocal !== undefined);
  return mapping?.hostLocal && { name: mapping.providerNetwork, cidr: maskAddressRange(mapping.hostLocal.cidr) };
}

/** Returns the address of the node on the first host-local network. The prefix length leaves room in the last byte. */
export function findHostLocalGateway(groups: readonly Group[]): string | undefined {
  const [network] = groups.flatMap((group) => findHostLocalNetwork(group) ?? []);
  return network?.cidr.replace(/\.(\d{1,3})\/\d{1,2}$/, (_, last: string) => `.${Number(last) + 1}`);
}

const hasHostLocalNetwork = (scope: Scope, group: string): boolean =>
  findHostLocalNetwork(getNodeGroup(scope.cr.spec, group)) !== undefined;

const findNodesOfGroup = (scope: Scope, group: string) =>
  findLabeledNodes(scope, 'network', scope.name)?.filter(({ metadata }) =>
    listGroupsOfNode(scope.cr.spec, metadata.labels).includes(group),
  );

/**
 * Returns the node selector that keeps the Pod of a group with a host-local network on its one node. Kubernetes would
 * otherwise start it on each node that joins the group, and Neutron would move routers to a network without their peers.
 */
export function hostLocalNodeSelector(scope: Scope, group: string): Record<string, string> {
  if (!hasHostLocalNetwork(scope, group)) return {};
  const label = 'kubernetes.io/hostname';
  return { [label]: findNodesOfGroup(scope, group)?.[0]?.metadata.labels?.[label] ?? '' };
}

/** Returns the cause and the remedy if the group would connect a second node to a host-local network. */
function explainSharedNetwork(scope: Scope, group: string): string | undefined {
  const { nodeGroups = [] } = scope.cr.spec;
  for (const owner of nodeGroups) {
    const network = findHostLocalNetwork(owner)?.name;
    const groups = nodeGroups
      .filter(({ networkMappings }) => networkMappings?.some(({ providerNetwork }) => providerNetwork === network))
      .map(({ name }) => name);
    if (!groups.includes(group)) continue;
    const rule = `The host-local network ${network} can have only one node`;
    if (groups.length > 1) return `${rule}, but the node groups ${groups.join(', ')} map it. Keep only one mapping`;
    const nodes = findNodesOfGroup(scope, group)?.map(({ metadata }) => metadata.name) ?? [];
    if (nodes.length > 1)
      return `${rule}, but the node group '${group}' has ${formatNodeList(nodes.toSorted())}. Move the mapping to a group that selects one node, or replace hostLocal with an interface`;
  }
  return undefined;
}

/** Wraps the ovn-controller DaemonSet of a node group, so that it is not changed while a host-local network is shared. */
export function withSingleHostLocalNode<Spec extends NodeGroupsSpec<Group>>(
  resource: ManagedResource<Spec>,
  group: string,
): ManagedResource<Spec> {
  const gated = withPrecondition(resource, 'host-local-network', (scope) => {
    const message = explainSharedNetwork(scope, group);
    if (message !== undefined) return { stalled: true, reason: 'HostLocalNetworkShared', message };
    if (!hasHostLocalNetwork(scope, group) || findNodesOfGroup(scope, group) !== undefined) return undefined;
    const live = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: resource.name(scope) });
    return {
      reason: 'NodesUnknown',
      message: `The operator needs the list of Nodes to select the node of the group '${group}'`,
      impact: { completed: live !== undefined },
    };
  });
  return {
    ...gated,
    watches: (scope) => [
      ...(resource.watches?.(scope) ?? []),
      ...(hasHostLocalNetwork(scope, group) ? [allNodes] : []),
    ],
  };
}
