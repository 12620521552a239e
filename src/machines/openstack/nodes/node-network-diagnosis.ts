/** Reports the nodes that reject the network settings of their node group, or cannot forward traffic. */

import * as z from 'zod';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { nodeNamesOf, isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { formatNodeList } from '../../resources/workloads/daemon-set-rollout.ts';
import { isPodNodeDown } from '../../resources/workloads/daemon-set.ts';
import type { UnusableNodes } from './node-availability.ts';
import { nodeGroupOf } from './node-groups.ts';
import { withReport } from '../../resources/refinement.ts';
import { defineResult, failureResult } from '../../resources/pods/result.ts';

/** The name of the container or init container with which a node agent applies its network settings. */
export const nodeNetworkContainerName = 'node-network';

/** The name of the container that is unready while a link of the node has a fault. It exits with 0 to report the cause. */
export const linkStatusContainerName = 'link-status';

/** The fault of a link. The network is `-` for the tunnel interface. Without the MTUs, the interface has no carrier. */
export const linkFaultResult = defineResult({
  interface: z.string().regex(/^[-\w.]{1,15}$/),
  network: z.string().regex(/^[-\w]{1,32}$/),
  mtu: z.int().optional(),
  requiredMtu: z.int().optional(),
});

/** A problem that an unready container reports. */
interface NodeProblem {
  readonly findCause: (pod: CachedPod) => string | undefined;
  readonly reason: string;
  /** Returns the words between the name of the node and the cause. */
  readonly describe: (group: string) => string;
  /** The words before the names of the other affected nodes. */
  readonly others: string;
}

function findRejectedSetting(pod: CachedPod): string | undefined {
  const result = failureResult.ofContainer(pod, nodeNetworkContainerName);
  return result?.code === 'badNetwork' && !result.container.isReady ? result.message : undefined;
}

function findLinkFault(pod: CachedPod): string | undefined {
  const result = linkFaultResult.ofContainer(pod, linkStatusContainerName);
  if (result === undefined || result.container.isReady) return undefined;
  const { interface: name, network, mtu, requiredMtu: required } = result.params;
  const link =
    network === '-'
      ? `the tunnel interface ${name}`
      : `the uplink interface ${name} of the provider network ${network}`;
  return mtu === undefined ? `${link} has no carrier` : `${link} has the MTU ${mtu}, but needs ${required}`;
}

/**
 * Returns a function that finds the nodes on which the Pod of `component` reports the problem. If `group` is given, only
 * the nodes of that node group are checked.
 */
const findNodesWith =
  (problem: NodeProblem) =>
  <Spec>(scope: RenderContext<Spec>, component: string, group?: string): UnusableNodes | undefined => {
    const pods = listComponentPods(scope, component)
      .filter((pod) => problem.findCause(pod) !== undefined && !isPodTerminating(pod) && !isPodNodeDown(scope, pod))
      .filter((pod) => group === undefined || nodeGroupOf(pod) === group);
    const nodes = nodeNamesOf(pods);
    const first = pods.find(({ nodeName }) => nodeName === nodes[0]);
    if (first === undefined) return undefined;
    const others = nodes.length === 1 ? '' : `. ${problem.others} ${formatNodeList(nodes.slice(1))}`;
    const message = `Node/${nodes[0]} ${problem.describe(nodeGroupOf(first))}, because ${problem.findCause(first)}${others}`;
    return { nodes, reason: problem.reason, message };
  };

/** Returns the nodes that could not apply their network settings, or undefined if there are none. */
export const findMisconfiguredNodes = findNodesWith({
  findCause: findRejectedSetting,
  reason: 'NodeNetworkInvalid',
  describe: (group) => `cannot apply the network settings of the node group '${group}'`,
  others: 'The settings also failed on',
});

/** Returns the nodes on which an interface has no carrier or too small an MTU, or undefined if there are none. */
export const findNodesWithLinkFault = findNodesWith({
  findCause: findLinkFault,
  reason: 'NodeLinkFault',
  describe: () => 'cannot forward traffic',
  others: 'A link also has a fault on',
});

/**
 * Wraps the DaemonSet of a node group. If a node cannot apply its network settings or has a link fault, the status
 * reports the cause instead of a generic container failure.
 */
export function withNodeNetworkDiagnosis<Spec>(
  resource: ManagedResource<Spec>,
  component: string,
  group: string,
): ManagedResource<Spec> {
  return withReport(resource, (scope, { health, action }) => {
    if (health !== 'progressing' || action !== undefined) return undefined;
    const problem = findMisconfiguredNodes(scope, component, group) ?? findNodesWithLinkFault(scope, component, group);
    return problem && { reason: problem.reason, message: problem.message, stalled: true };
  });
}
