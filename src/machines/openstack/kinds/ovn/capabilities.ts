/** The network nodes and gateways that an OVNNetwork offers (ADR 9). */

import { matchAddressRanges } from '../../../../kube/ip-address.ts';
import { Builtin } from '../../../../kube/object.ts';
import type { CachedPod, RenderContext } from '../../../engine/render-context.ts';
import { buildCapability, type Capability } from '../../../engine/status/capability.ts';
import type { NetworkPolicySpec } from '../../../resources/network/network-policy.ts';
import { nodeNamesOf, isStablyReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';
import { findLabeledNodes } from '../../nodes/node-agent.ts';
import { getNodeGroup, listGroupsOfNode, nodeGroupOf } from '../../nodes/node-groups.ts';
import { listUnusableChassis, ovnControllerId, type NodeNetworkSpec } from './node-network.ts';

type Spec = NodeNetworkSpec & NetworkPolicySpec;

export const networkNodes = 'Network nodes';
export const gatewaysOf = (providerNetwork: string): string => `Gateways of ${providerNetwork}`;

/** Returns the capabilities that work now. The list is empty without network nodes. */
export function listOvnCapabilities(scope: RenderContext<Spec>): Capability[] {
  const { spec } = scope.cr;
  const pods = listComponentPods(scope, ovnControllerId);
  if (pods.length === 0) return [];
  const unusable = new Set<string | undefined>(listUnusableChassis(scope).flatMap(({ nodes }) => nodes));
  const usable = pods.filter(
    (pod) => isStablyReady(scope, pod) && !isPodNodeDown(scope, pod) && !unusable.has(pod.nodeName),
  );
  return [
    buildCapability(networkNodes, 'Nodes', nodeNamesOf(usable).length),
    ...countProviderNodes(
      spec,
      usable.map((pod) => [nodeGroupOf(pod)]),
    ),
    countAdmittedNodes(spec, usable),
  ];
}

/** Returns the capabilities of the OVNNetwork `name` after it has applied `spec`. Node groups need the list of Nodes. */
export function predictOvnCapabilities(scope: RenderContext<unknown>, name: string, spec: Spec): Capability[] {
  const groups = findLabeledNodes(scope, 'network', name)?.map(({ metadata }) =>
    listGroupsOfNode(spec, metadata.labels),
  );
  const pods = scope.lookup.listLabeled(Builtin.Pod, { kind: 'OVNNetwork', name });
  return [...(groups === undefined ? [] : countProviderNodes(spec, groups)), countAdmittedNodes(spec, pods)];
}

/** Counts the gateways and all connected nodes of each provider network. `nodes` has the group names of each node. */
function countProviderNodes(spec: Spec, nodes: readonly (readonly string[])[]): Capability[] {
  const capabilitiesOf = (group: string): string[] => {
    const { gateway, networkMappings = [] } = getNodeGroup(spec, group);
    return networkMappings.flatMap(({ providerNetwork }) => [
      ...(gateway === true ? [gatewaysOf(providerNetwork)] : []),
      `Nodes on ${providerNetwork}`,
    ]);
  };
  const offered = nodes.map((groups) => groups.flatMap(capabilitiesOf));
  return Array.from(new Set(spec.nodeGroups?.flatMap(({ name }) => capabilitiesOf(name))), (name) =>
    buildCapability(name, 'Nodes', offered.filter((each) => each.includes(name)).length),
  );
}

/** Only the Pods on the host network have a cached `hostIP`. They connect from that address. */
function countAdmittedNodes({ networkPolicy }: Spec, pods: readonly CachedPod[]): Capability {
  const agents = pods.filter(({ status }) => status?.hostIP !== undefined);
  const isAdmitted = matchAddressRanges(networkPolicy?.nodeCIDRs ?? []);
  const admitted = agents.filter(({ status }) => networkPolicy === undefined || isAdmitted(status?.hostIP ?? ''));
  return buildCapability('Nodes that the network policy admits', 'Nodes', nodeNamesOf(admitted).length);
}
