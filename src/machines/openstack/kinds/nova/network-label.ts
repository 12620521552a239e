import type { OvnClientSpec } from '../../nodes/ovn-client.ts';
import { Builtin } from '../../../../kube/object.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../../engine/render-context.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { findLabeledNodes } from '../../nodes/node-agent.ts';
import type { UnusableNodes } from '../../nodes/node-availability.ts';
import { metadataAgentId } from '../neutron/metadata-agent.ts';
import { API_GROUP } from '../../operator.ts';
import { allNodes } from './drain-tools.ts';
import { listReadyComputeHosts } from './compute-hosts.ts';

const networkLabel = `${API_GROUP}/network`;

/** Returns true if a host has no Node with a network label. Returns false unless the Nodes are watched. */
export function hasLeftNetwork<Spec>({ lookup }: RenderContext<Spec>, host: string): boolean {
  return (
    lookup.query(allNodes)?.some(({ metadata }) => metadata.name === host && metadata.labels?.[networkLabel]) === false
  );
}

/**
 * Returns the ready compute hosts that are not also network nodes. Neutron cannot bind a port on such a host.
 *
 * A network node has the label or a Pod of Neutron's metadata agent. Returns undefined while the agent is disabled, or
 * while one of its Pods is missing and the Nodes are not watched. Nova is reconciled again when Neutron's `status.nodes`
 * changes.
 */
export function findComputesWithoutNetwork<Spec>(scope: RenderContext<Spec>): UnusableNodes | undefined {
  const { namespace, lookup } = scope;
  const neutron: ResolvedDependency<OvnClientSpec> = scope.dependency('network');
  const agent = lookup.get(Builtin.DaemonSet, { namespace, name: managedResourceName(neutron, metadataAgentId) });
  const status = agent?.status;
  if (status?.observedGeneration === undefined) return undefined;
  const { ovnRef = 'ovn' } = neutron.object?.spec ?? {};
  const labeled = findLabeledNodes(scope, 'network', ovnRef)?.map(({ metadata }) => metadata.name);
  const running = lookup.nodesRunning(neutron, metadataAgentId);
  if (labeled === undefined && running.length < (status.desiredNumberScheduled ?? 0)) return undefined;

  const networkNodes = new Set([...running, ...(labeled ?? [])]);
  const nodes = listReadyComputeHosts(scope).filter((node) => !networkNodes.has(node));
  if (nodes.length === 0) return undefined;
  const message =
    `instances on ${formatNodeList(nodes)} cannot get a network port, because these nodes do not run the OVN and Neutron DaemonSets. ` +
    `Add the label ${networkLabel}=${namespace}.${ovnRef} to these nodes`;
  return { nodes, reason: 'NetworkLabelMissing', message };
}
