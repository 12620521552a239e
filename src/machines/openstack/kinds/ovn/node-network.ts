/** The connection of OVN to the physical network: gateway chassis, provider bridges and the tunnel interface. */

import * as z from 'zod';
import type { CelValidationRule, ConditionInput } from '../../../engine/kind.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import { findNodesWithoutAgent, findNodesWithoutPod, type UnusableNodes } from '../../nodes/node-availability.ts';
import { findMisconfiguredNodes, findNodesWithLinkFault } from '../../nodes/node-network-diagnosis.ts';
import {
  availabilityZoneField,
  getNodeGroup,
  nodeGroupOf,
  nodeGroupsField,
  type NodeGroupsSpec,
} from '../../nodes/node-groups.ts';
import { mtuField, providerNetworkNameField } from '../../nodes/ovn-client.ts';
import { celValidations, patternStringField, schedulingFields } from '../../config/spec-fields.ts';
import { isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';
import { nodeNamesOf, isPodReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { hostLocalField } from './host-local.ts';

const interfaceNameField = patternStringField(
  15,
  /^[A-Za-z0-9][-A-Za-z0-9_.]*$/,
  'an interface name must contain only letters, digits, hyphens, underscores and dots, such as eth1 or bond0.100',
);

const bridgePattern = /^br-[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;
const bridgeMessage = 'bridge must start with br- and contain only a-z, 0-9 and hyphens, such as br-ex';

const networkMappingSchema = z.strictObject({
  providerNetwork: providerNetworkNameField.describe(
    'Name of the provider network, as listed in providerNetworks of Neutron.',
  ),
  // The required prefix `br-` prevents a clash with node interfaces such as cni0. The second rule rejects the bridge
  // names that OVN, the operator and Docker use.
  bridge: patternStringField(15, bridgePattern, bridgeMessage)
    .meta(
      celValidations(
        { rule: `self.matches(r'${bridgePattern.source}')`, message: bridgeMessage },
        {
          rule: "!self.matches('^br-(int|tun|[0-9a-f]{12})$')",
          message:
            'bridge must not be br-int, br-tun or br- followed by 12 hexadecimal digits, because other software on the node uses these names. Use a name such as br-ex',
        },
      ),
    )
    .describe(
      'Name of the Open vSwitch bridge, such as br-ex. Must start with br-. The operator creates the bridge if interface or hostLocal is set.',
    ),
  interface: interfaceNameField
    .optional()
    .describe(
      'Network interface that connects the bridge to the physical network. The operator refuses an interface that has an IP address or a route, so that the node cannot lose its connection. Without interface and hostLocal, the bridge must already exist, and the operator never reconfigures or deletes it.',
    ),
  hostLocal: hostLocalField,
});

/** The fields of a node group that configure OVN. The control plane has the same fields. */
export const nodeNetworkFields = {
  networkMappings: z
    .array(networkMappingSchema)
    .max(8)
    .meta({
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['providerNetwork'],
      ...celValidations(
        {
          rule: 'self.all(a, self.all(b, a.providerNetwork == b.providerNetwork || a.bridge != b.bridge && (!has(a.interface) || !has(b.interface) || a.interface != b.interface)))',
          message: 'each network mapping must have its own bridge and its own interface',
        },
        {
          rule: 'self.all(a, !has(a.hostLocal) || !has(a.interface))',
          message: 'a network mapping must not have both interface and hostLocal',
        },
        {
          rule: 'self.all(a, !has(a.hostLocal) || self.all(b, !has(b.hostLocal) || a.bridge == b.bridge))',
          message: 'hostLocal must be set in at most one network mapping',
        },
      ),
    })
    .optional()
    .describe(
      'Provider networks that the nodes are connected to. Gateway nodes need a mapping for each external network. Compute nodes need one only if instances attach directly to the provider network.',
    ),
  tunnelInterface: interfaceNameField
    .optional()
    .describe(
      'Network interface whose IP address is the endpoint of the Geneve tunnels between nodes. Defaults to the primary IP address of the node.',
    ),
};

/**
 * Returns the CEL rules that relate `networkMappings` to the gateway role. `isGateway` is a CEL expression that is true
 * for a gateway node group.
 */
export const gatewayMappingRules = (isGateway: string): CelValidationRule[] => [
  {
    rule: `!(${isGateway}) || has(self.networkMappings) && size(self.networkMappings) > 0`,
    message:
      'networkMappings must not be empty in a group of gateway nodes, because a gateway needs an external network',
  },
  {
    rule: `${isGateway} || !has(self.networkMappings) || self.networkMappings.all(a, !has(a.hostLocal))`,
    message: 'hostLocal must be set only in a group of gateway nodes',
  },
];

const groupFields = {
  gateway: z
    .boolean()
    .optional()
    .describe(
      'Whether the nodes are gateway chassis, which carry the external traffic of routers and floating IPs. Defaults to false.',
    ),
  ...nodeNetworkFields,
  availabilityZone: availabilityZoneField.describe(
    'Neutron availability zone of the nodes. A router with an availability zone hint uses only the gateways in that zone.',
  ),
  resources: schedulingFields.resources.describe('CPU and memory requests and limits of ovn-controller.'),
};

export const ovnNodeGroupsField = nodeGroupsField(
  groupFields,
  ...gatewayMappingRules('has(self.gateway) && self.gateway'),
).describe('Settings for groups of network nodes. By default, no node is a gateway or has a provider network.');

/** The MTUs that the nodes check. A control plane copies them from its Neutron section. */
export const requiredMtuField = z
  .strictObject({
    tunnelMTU: mtuField(1280).optional().describe('Minimum MTU in bytes of the interface that carries the tunnels.'),
    providerNetworks: z
      .array(
        z.strictObject({
          name: providerNetworkNameField.describe('Name of the provider network.'),
          mtu: mtuField(1280).describe('Minimum MTU in bytes of its uplink interfaces.'),
        }),
      )
      .max(64)
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] })
      .optional()
      .describe('Minimum MTU for each provider network.'),
  })
  .optional()
  .describe(
    'MTUs that the interfaces of the nodes must support. A node with a smaller MTU is not ready. Set them to tunnelMTU and providerNetworks of Neutron, as a control plane does. An omitted MTU is not checked.',
  );

export type RequiredMtu = z.output<typeof requiredMtuField>;
export type OvnNodeGroup = z.output<z.ZodObject<typeof groupFields>>;
export type NodeNetworkSpec = NodeGroupsSpec<OvnNodeGroup>;

/** The component name of the ovn-controller Pods. */
export const ovnControllerId = 'controller';

/** The component name of the Open vSwitch Pods, and their name in messages. */
export const openVSwitchAgent = { id: 'ovs', displayName: 'Open vSwitch' };

/**
 * The number of gateway nodes that reliable failover needs. A standby gateway takes over from a failed one only while
 * it has a BFD session with a third node. OVN opens such sessions only to other gateways and to nodes with an instance
 * behind the router. Source: `ha_chassis_group_is_active` in OVN's `controller/ha-chassis.c`.
 */
const minGatewaysForFailover = 3;

/** Returns the ovn-controller Pods of the gateway nodes. */
export function listGatewayPods(scope: RenderContext<NodeNetworkSpec>) {
  return listComponentPods(scope, ovnControllerId).filter(
    (pod) => getNodeGroup(scope.cr.spec, nodeGroupOf(pod)).gateway === true,
  );
}

/** Returns the reachable network nodes that must not count as ready, by cause. */
export function listUnusableChassis<Spec>(scope: RenderContext<Spec>): UnusableNodes[] {
  return [
    findMisconfiguredNodes(scope, ovnControllerId),
    findNodesWithLinkFault(scope, ovnControllerId),
    findNodesWithoutAgent(scope, listComponentPods(scope, ovnControllerId), openVSwitchAgent),
    findNodesWithoutPod(scope, listLabeledNodes(scope, 'network'), {
      id: ovnControllerId,
      displayName: 'ovn-controller',
    }),
  ].filter((problem) => problem !== undefined);
}

/** Returns the `GatewayAvailable` condition, or an empty list if no ovn-controller Pod exists. */
export function gatewayConditions(scope: RenderContext<NodeNetworkSpec>): ConditionInput[] {
  if (listComponentPods(scope, ovnControllerId).length === 0) return [];
  const type = 'GatewayAvailable';
  const gateways = listGatewayPods(scope);
  const total = nodeNamesOf(gateways).length;
  const impact = 'Routers and floating IPs carry no external traffic';
  if (total === 0) {
    const hasGroup = scope.cr.spec.nodeGroups?.some(({ gateway }) => gateway === true) === true;
    const advice = hasGroup
      ? 'Check that a network node matches a gateway group in'
      : 'Add a group of gateway nodes to';
    const message = `${impact}, because no node is a gateway. ${advice} spec.nodeGroups`;
    return [{ type, status: 'False', reason: 'NoGatewayNodes', message }];
  }
  const withController = nodeNamesOf(gateways.filter((pod) => isPodReady(pod) && !isPodNodeDown(scope, pod)));
  const ready = withController.length - (findNodesWithoutAgent(scope, gateways, openVSwitchAgent)?.nodes.length ?? 0);
  const summary = `${ready} of ${total} gateway nodes ready`;
  if (ready === 0)
    return [{ type, status: 'False', reason: 'NotReady', message: `${summary}. ${impact} if this persists` }];
  const caveat = ready < minGatewaysForFailover ? `; reliable failover requires ${minGatewaysForFailover}` : '';
  return [{ type, status: 'True', reason: 'Available', message: summary + caveat }];
}
