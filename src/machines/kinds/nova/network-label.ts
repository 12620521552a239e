import type { OvnClientSpec } from '../../openstack/nodes/ovn-client.ts';
import { Builtin } from '../../../kube/object.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../engine/render-context.ts';
import { formatNodeList } from '../../resources/workloads/daemon-set-rollout.ts';
import type { UnusableNodes } from '../../openstack/nodes/node-availability.ts';
import { metadataAgentId } from '../neutron/metadata-agent.ts';
import { API_GROUP } from '../../openstack/operator.ts';
import { listReadyComputeHosts } from './compute-hosts.ts';

/**
 * Returns the ready compute hosts that are not also network nodes. Neutron cannot bind a port on such a host.
 *
 * Network nodes are identified by the Pods of Neutron's metadata agent, which runs on each of them. Returns undefined
 * while the agent is disabled or one of its Pods is missing. Nova is reconciled again when Neutron's `status.nodes`
 * changes.
 */
export function findComputesWithoutNetwork<Spec>(scope: RenderContext<Spec>): UnusableNodes | undefined {
  const { namespace, lookup } = scope;
  const neutron: ResolvedDependency<OvnClientSpec> = scope.dependency('network');
  const agent = lookup.get(Builtin.DaemonSet, { namespace, name: managedResourceName(neutron, metadataAgentId) });
  const status = agent?.status;
  const networkNodes = new Set(lookup.nodesRunning(neutron, metadataAgentId));
  if (status?.observedGeneration === undefined || networkNodes.size < (status.desiredNumberScheduled ?? 0))
    return undefined;

  const nodes = listReadyComputeHosts(scope).filter((node) => !networkNodes.has(node));
  if (nodes.length === 0) return undefined;
  const { ovnRef = 'ovn' } = neutron.object?.spec ?? {};
  const message =
    `instances on ${formatNodeList(nodes)} cannot get a network port, because these nodes do not run the OVN and Neutron DaemonSets. ` +
    `Add the label ${API_GROUP}/network=${namespace}.${ovnRef} to these nodes, and check that the Neutron and OVN Pods tolerate any taints on them`;
  return { nodes, reason: 'NetworkLabelMissing', message };
}
