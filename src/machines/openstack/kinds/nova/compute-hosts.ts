import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import { nodeNamesOf, listComponentPods, nodesWithReadyPods } from '../../../resources/pods/pods.ts';
import { isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';

/** The component name of the nova-compute Pods on real hypervisors. */
export const computeNodeId = 'compute-node';

/** Returns the reachable nodes whose compute Pod is ready. Nova uses the node name as the host name. */
export const listReadyComputeHosts = cachedPerContext((scope: RenderContext<unknown>): readonly string[] =>
  nodesWithReadyPods(listComponentPods(scope, computeNodeId).filter((pod) => !isPodNodeDown(scope, pod))),
);

/** Returns the nodes that have a compute Pod in any state. */
export function listNodesWithComputePod<Spec>(scope: RenderContext<Spec>): string[] {
  return nodeNamesOf(listComponentPods(scope, computeNodeId));
}

/** Returns the nodes that belong to the cloud: those with its compute label, and those that still have a compute Pod. */
export function listMemberHosts<Spec>(scope: RenderContext<Spec>): string[] {
  return [
    ...listLabeledNodes(scope, 'compute').map(({ metadata }) => metadata.name),
    ...listNodesWithComputePod(scope),
  ];
}
