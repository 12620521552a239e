/** The problems of the network nodes and the gateways of an OVNNetwork. */

import type { ConditionInput } from '../../../engine/kind.ts';
import { getControllerRef } from '../../../engine/ownership.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { isPrivilegeMissing } from '../../../engine/status/nodes.ts';
import type { Finding } from '../../../engine/status/problem.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { findLabeledNodes } from '../../nodes/node-agent.ts';
import { defaultGroupName, nameForGroup, nodeGroupOf } from '../../nodes/node-groups.ts';
import { listNodeProblems } from '../../nodes/node-problems.ts';
import { gatewaysOf, listOvnCapabilities, networkNodes, predictOvnCapabilities } from './capabilities.ts';
import { gatewayConditions, openVSwitchAgent, ovnControllerId, type NodeNetworkSpec } from './node-network.ts';

const agentsOf = (groups: readonly string[]): string[] =>
  groups.flatMap((group) => [openVSwitchAgent.id, ovnControllerId].map((id) => nameForGroup(id, group)));

/** `chassis` is the condition `ChassisAvailable`. */
export function listOvnProblems(scope: RenderContext<NodeNetworkSpec>, chassis: ConditionInput): Finding[] {
  const { nodeGroups = [] } = scope.cr.spec;
  const pods = listComponentPods(scope, ovnControllerId);
  // Only the control plane knows whether its cloud needs a chassis, so it reports that there is none.
  const isLeftToOwner = pods.length === 0 && getControllerRef(scope.cr)?.kind === 'OpenStackControlPlane';
  const current = listOvnCapabilities(scope);
  const countOf = (name: string, list = current) => list.find((each) => each.name === name)?.count;
  const ofChassis = listNodeProblems(scope, {
    capability: networkNodes,
    usable: countOf(networkNodes) ?? 0,
    selected: findLabeledNodes(scope, 'network', scope.name)?.length,
    pods,
    agents: agentsOf([defaultGroupName, ...nodeGroups.map(({ name }) => name)]),
    condition: chassis,
  }).filter(({ severity }) => !isLeftToOwner || severity !== 'Warning');

  const [gateway] = gatewayConditions(scope);
  if (isPrivilegeMissing(chassis)) return ofChassis;
  const mappings = nodeGroups.flatMap(({ name, gateway: isGateway, networkMappings = [] }) =>
    isGateway === true ? networkMappings.map(({ providerNetwork }) => ({ name, providerNetwork })) : [],
  );
  const predicted = predictOvnCapabilities(scope, scope.name, scope.cr.spec);
  const ofGateways = [...Map.groupBy(mappings, (each) => each.providerNetwork)].flatMap(([network, members]) => {
    const [capability, groups] = [gatewaysOf(network), members.map(({ name }) => name)];
    const usable = countOf(capability) ?? 0;
    const message = `Routers and floating IPs carry no external traffic, because no gateway node of ${network} is ready`;
    const own = pods.filter((pod) => groups.includes(nodeGroupOf(pod)));
    const problems = listNodeProblems(scope, {
      capability,
      usable,
      selected: countOf(capability, predicted),
      pods: own,
      agents: agentsOf(groups),
      condition: { reason: own.length === 0 ? 'NoGatewayNodes' : 'NodeAgentNotReady', message },
    });
    // The warnings about the chassis cover the state of each node.
    const lacksNodes = own.length === 0 && gateway !== undefined;
    return problems.filter(({ severity }) => severity !== 'Warning' || lacksNodes);
  });
  if (gateway === undefined || mappings.length > 0) return [...ofChassis, ...ofGateways];
  return [...ofChassis, { id: gateway.type, reason: gateway.reason, message: gateway.message, severity: 'Warning' }];
}
