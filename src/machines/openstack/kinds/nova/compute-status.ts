/** The availability of the compute hosts, as Nova's status reports it. */

import type { RenderContext } from '../../../engine/render-context.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import {
  countReadyNodes,
  findNodesWithoutAgent,
  findNodesWithoutPod,
  nodeAvailabilityCondition,
  toNodesStatus,
} from '../../nodes/node-availability.ts';
import { getNodeGroup, listGroupsOfNode } from '../../nodes/node-groups.ts';
import { findMisconfiguredNodes } from '../../nodes/node-network-diagnosis.ts';
import { computeNodeId } from './compute-hosts.ts';
import { selectComputes, usesFakeDriver } from './computes.ts';
import { listRegisteredHosts } from './host-jobs.ts';
import { libvirtId } from './migration-credentials.ts';
import { findComputesWithoutNetwork } from './network-label.ts';
import type { NovaSpec } from './spec.ts';

export const computesAvailableCondition = nodeAvailabilityCondition<NovaSpec>({
  type: 'ComputesAvailable',
  pluralNoun: 'compute hosts',
  impact: 'Instances cannot be started',
  workload: selectComputes,
  unusable: listUnusableComputes,
});

export function listUnusableComputes(scope: RenderContext<NovaSpec>) {
  return [
    findComputesWithoutNetwork(scope),
    findMisconfiguredNodes(scope, computeNodeId),
    findNodesWithoutAgent(scope, listComponentPods(scope, computeNodeId), { id: libvirtId, displayName: 'libvirt' }),
    findNodesWithoutPod(scope, listNodesNeedingCompute(scope), { id: computeNodeId, displayName: 'nova-compute' }),
  ].filter((problem) => problem !== undefined);
}

/** Returns the labeled Nodes, except those that are in a group without nova-compute and that Nova does not list. */
function listNodesNeedingCompute(scope: RenderContext<NovaSpec>) {
  if (usesFakeDriver(scope)) return [];
  const { spec } = scope.cr;
  const registered = new Set(listRegisteredHosts(scope));
  return listLabeledNodes(scope, 'compute').filter(
    ({ metadata: { name, labels } }) =>
      registered.has(name) ||
      listGroupsOfNode(spec, labels).some((group) => getNodeGroup(spec, group).enabled !== false),
  );
}

export function computeStatus(scope: RenderContext<NovaSpec>) {
  const count = countReadyNodes(scope, selectComputes(scope), listUnusableComputes(scope));
  return {
    computes: `${count.ready}/${count.total}`,
    ...(usesFakeDriver(scope) ? {} : { nodes: toNodesStatus(count) }),
  };
}
