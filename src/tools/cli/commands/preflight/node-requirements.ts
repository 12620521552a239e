/** Selects the nodes to inspect, and reads their requirements from the custom resources of a cloud. */
import type { KubeObject, Pod } from '../../../../kube/object.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import { nodeRoleLabel, type NodeRole } from '../../../../machines/openstack/nodes/node-agent.ts';
import { defaultGroupName, type NodeGroup } from '../../../../machines/openstack/nodes/node-groups.ts';
import { isPodReady } from '../../../../machines/resources/pods/pods.ts';
import { CommandError } from '../../command.ts';
import type { NodeRequirements } from './node-checks.ts';
import { matchesLabelSelector } from './objects.ts';
import { toTerm, matchesTerm } from '../../../../kube/node-selector-terms.ts';
import type { Node } from '../../../../kube/node-fit.ts';

/** The fields of OVNNetwork, Neutron and Nova that place requirements on a node. */
interface Resource extends KubeObject {
  spec?: {
    virtType?: 'kvm' | 'qemu' | 'fake';
    tunnelMTU?: number;
    providerNetworks?: { name: string; mtu?: number }[];
    nodeGroups?: (NodeGroup & {
      tunnelInterface?: string;
      migrationCIDR?: string;
      networkMappings?: { providerNetwork: string; bridge: string; interface?: string; hostLocal?: object }[];
    })[];
  };
}

export interface NodeTarget {
  readonly node: Node;
  readonly requirements: NodeRequirements;
  /** True if no node has a label of the cloud yet, so that this node may never get a role. */
  readonly isCandidate: boolean;
}

const ethernetMtu = 1500;

/** Returns the nodes that have a label of the cloud, or all nodes if none has. `pods` are the live Pods of the cloud. */
export function selectNodeTargets(
  objects: readonly KubeObject[],
  nodes: readonly Node[],
  pods: readonly Pod[],
): NodeTarget[] {
  const [ovn, neutron, nova] = ['OVNNetwork', 'Neutron', 'Nova'].map((kind): Resource | undefined => {
    const [resource, other] = objects.filter((object) => object.kind === kind);
    if (other !== undefined)
      throw new CommandError(`--nodes supports one ${kind} resource. Check each cloud separately.`);
    return resource;
  });
  const { tunnelMTU = ethernetMtu, providerNetworks = [] } = neutron?.spec ?? {};
  const virtType = nova?.spec?.virtType;
  const members = nodes.filter((node) => hasRole(node, 'network', ovn) || hasRole(node, 'compute', nova));
  const isCandidate = members.length === 0;
  const selected = isCandidate ? nodes : members;
  return selected.map((node) => {
    const { name } = node.metadata;
    const group = findNodeGroup(node, ovn);
    const requirements: NodeRequirements = {
      virtType: virtType !== 'fake' && (isCandidate || hasRole(node, 'compute', nova)) ? virtType : undefined,
      tunnelInterface: group?.tunnelInterface,
      migrationCIDR: findNodeGroup(node, nova)?.migrationCIDR,
      tunnelMTU,
      hasPeers: selected.length > 1,
      // The node agent creates the uplink of a host-local network.
      uplinks: (group?.networkMappings ?? [])
        .filter(({ hostLocal }) => hostLocal === undefined)
        .map(({ providerNetwork, bridge, interface: uplink }) => ({
          providerNetwork,
          interface: uplink ?? bridge,
          isExistingBridge: uplink === undefined,
          mtu: providerNetworks.find((network) => network.name === providerNetwork)?.mtu ?? ethernetMtu,
        })),
      runningAgents: pods
        .filter((pod) => pod.spec?.nodeName === name && isPodReady(pod))
        .flatMap(({ metadata }) => metadata.labels?.[Label.component] ?? []),
    };
    return { node, requirements, isCandidate };
  });
}

function findNodeGroup({ metadata: { labels } }: Node, resource: Resource | undefined) {
  const { nodeGroups = [] } = resource?.spec ?? {};
  const selected = nodeGroups.find(({ selector }) => selector && matchesTerm(toTerm(selector), labels));
  return selected ?? nodeGroups.find(({ name }) => name === defaultGroupName);
}

function hasRole(node: Node, role: NodeRole, resource: Resource | undefined): boolean {
  if (resource === undefined) return false;
  const { namespace = '', name } = resource.metadata;
  return matchesLabelSelector({ matchLabels: nodeRoleLabel(role, namespace, name) }, node.metadata.labels);
}

/** Returns true if the cloud runs instances on compute nodes, and false if it uses the fake driver or has no Nova. */
export function isHypervisorRequired(objects: readonly Resource[]): boolean {
  return objects.some(({ kind, spec }) => kind === 'Nova' && spec?.virtType !== 'fake');
}
