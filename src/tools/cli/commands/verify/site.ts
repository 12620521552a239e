/** The settings and the node agents on which the advice of `verify` depends. */

import type { KubeClient } from '../../../../kube/client.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, type KubeObject, type Pod } from '../../../../kube/object.ts';
import { selectorLabels } from '../../../../machines/engine/ownership.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { nodeRoleLabel, type NodeRole } from '../../../../machines/openstack/nodes/node-agent.ts';
import {
  listGroupsOfNode,
  nodeGroupOf,
  type NodeGroupsSpec,
} from '../../../../machines/openstack/nodes/node-groups.ts';
import { isServing } from '../../../../machines/resources/pods/pods.ts';
import { isControlledBy } from '../../../diagnosis/owned.ts';
import type { ResourceEntry } from '../../resource-entries.ts';

export interface Site {
  readonly namespace: string;
  /** The resource whose `spec.nodeGroups` the user edits, as KIND/NAME. */
  readonly groupOwner: string;
  /** The setting that makes a group of that resource a gateway. */
  readonly gatewaySetting: string;
  readonly groups: readonly NodeGroup[];
  /** False if the OVNNetwork does not have the gateways of `groups` yet. */
  readonly hasAppliedGroups: boolean;
  readonly tunnelMtu: number | undefined;
  /** The MTU without which a node is not ready. */
  readonly checkedMtu: number | undefined;
  readonly compute: Agent;
  readonly controller: Agent;
  readonly metadata: Agent;
  readonly inventories: readonly StoredResource<InventorySpec>[];
}

export type NodeGroup = NonNullable<NodeGroupsSpec<GroupNetwork>['nodeGroups']>[number];

interface GroupNetwork {
  readonly gateway?: boolean | undefined;
  readonly networkMappings?: readonly {
    readonly providerNetwork: string;
    readonly bridge: string;
    readonly interface?: string;
    readonly hostLocal?: { readonly cidr: string } | undefined;
  }[];
}

/** A program that runs on each node with a label. */
export interface Agent {
  readonly name: string;
  readonly component: string;
  /** The label, as KEY=VALUE. */
  readonly label: string;
  /** Undefined if the user may not list Nodes. */
  readonly labeledNodes: readonly { readonly name: string; readonly groups: readonly string[] }[] | undefined;
  readonly pods: readonly { readonly node: string; readonly group: string; readonly isReady: boolean }[];
}

interface InventorySpec {
  readonly controlPlaneRef?: string;
  readonly images?: readonly { readonly name: string; readonly visibility?: string }[];
  readonly networks?: readonly {
    readonly name: string;
    readonly routerExternal?: boolean;
    readonly subnets?: readonly unknown[];
  }[];
}

/** The fields of Nova, Neutron, OVNNetwork and the control plane that the advice reads. */
type Resource = StoredResource<{
  readonly keystoneRef?: string;
  readonly ovnRef?: string;
  readonly tunnelMTU?: number;
  readonly requiredMTU?: { readonly tunnelMTU?: number };
  readonly nodeGroups?: readonly (NodeGroup & { readonly roles?: readonly string[] })[];
}>;

/** Reads the site of a Keystone. Returns undefined if it has no Neutron with an OVNNetwork. */
export async function readSite(
  client: KubeClient,
  entries: readonly ResourceEntry[],
  keystone: KubeObject,
): Promise<Site | undefined> {
  const { namespace = '', name: keystoneName } = keystone.metadata;
  const resources: readonly Resource[] = entries.map(({ cr }) => cr);
  const findService = (wanted: string): Resource | undefined =>
    resources.find(({ kind, spec }) => kind === wanted && spec?.keystoneRef === keystoneName);
  const [neutron, nova] = ['Neutron', 'Nova'].map(findService);
  const ovn = resources.find(({ kind, metadata }) => kind === 'OVNNetwork' && metadata.name === neutron?.spec?.ovnRef);
  if (neutron === undefined || ovn === undefined) return undefined;
  const owner = resources.find((each) => isControlledBy(ovn, each)) ?? ovn;
  const groups = listGroups(owner);

  const readAgent = async (
    name: string,
    component: string,
    of: Resource | undefined,
    role: NodeRole,
  ): Promise<Agent> => {
    const labelOwner = role === 'network' ? ovn : of;
    const label = toSelector(nodeRoleLabel(role, namespace, labelOwner?.metadata.name ?? ''));
    if (of === undefined) return { name, component, label, labeledNodes: undefined, pods: [] };
    const labelSelector = toSelector(selectorLabels({ kind: of.kind, name: of.metadata.name }, component));
    const pods = await client.list(Builtin.Pod, { namespace, labelSelector });
    const nodes = await ignoreApiError(client.list(Builtin.Node, { labelSelector: label }), 'Forbidden');
    const labeledNodes = nodes?.items.map(({ metadata }) => ({
      name: metadata.name,
      groups: listGroupsOfNode({ nodeGroups: groups }, metadata.labels),
    }));
    return { name, component, label, labeledNodes, pods: pods.items.flatMap(summarizePod) };
  };

  const cloud = resources.find((each) => isControlledBy(keystone, each))?.metadata.name;
  const inventories: Site['inventories'] = entries
    .map(({ cr }) => cr)
    .filter(({ kind }) => kind === 'OpenStackInventory');
  return {
    namespace,
    groupOwner: `${owner.kind}/${owner.metadata.name}`,
    gatewaySetting: owner === ovn ? 'the field gateway: true' : 'the role gateway',
    groups,
    hasAppliedGroups: new Set(listGateways(groups)).isSubsetOf(new Set(listGateways(listGroups(ovn)))),
    tunnelMtu: neutron.spec?.tunnelMTU,
    checkedMtu: ovn.spec?.requiredMTU?.tunnelMTU,
    compute: await readAgent('nova-compute', 'compute-node', nova, 'compute'),
    controller: await readAgent('ovn-controller', 'controller', ovn, 'network'),
    metadata: await readAgent('metadata agent', 'metadata-agent', neutron, 'network'),
    inventories: inventories.filter(({ spec }) => spec?.controlPlaneRef === cloud),
  };
}

function listGroups({ spec }: Resource): NodeGroup[] {
  return (spec?.nodeGroups ?? []).map((group) => ({
    ...group,
    gateway: group.roles?.includes('gateway') ?? group.gateway,
  }));
}

function listGateways(groups: readonly NodeGroup[]): string[] {
  return groups.flatMap(({ name, gateway, networkMappings = [] }) =>
    gateway === true ? networkMappings.map(({ providerNetwork }) => `${name}/${providerNetwork}`) : [],
  );
}

function summarizePod(pod: Pod): Agent['pods'] {
  const node = pod.spec?.nodeName;
  return node === undefined ? [] : [{ node, group: nodeGroupOf(pod), isReady: isServing(pod) }];
}

function toSelector(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
