/** The availability of the compute hosts, as Nova's status reports it. */

import { observeResource } from '../../../engine/gate.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import type { Finding } from '../../../engine/status/problem.ts';
import { severityOf } from '../../../engine/status/severity.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import {
  countReadyNodes,
  findNodesWithoutAgent,
  findNodesWithoutPod,
  nodeAvailabilityCondition,
  toNodesStatus,
} from '../../nodes/node-availability.ts';
import { defaultGroupName, getNodeGroup, listGroupsOfNode, nameForGroup } from '../../nodes/node-groups.ts';
import { findMisconfiguredNodes } from '../../nodes/node-network-diagnosis.ts';
import { listNodeProblems } from '../../nodes/node-problems.ts';
import { computeNodes, predictNovaCapabilities, simulatedHosts } from './capabilities.ts';
import { describeRefusedNodes, listRefusedNodes } from './claim-mounts.ts';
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

export function listComputeProblems(scope: RenderContext<NovaSpec>): Finding[] {
  const { spec } = scope.cr;
  const condition = computesAvailableCondition(scope);
  const { ready: usable, total } = countReadyNodes(scope, selectComputes(scope), listUnusableComputes(scope));
  if (usesFakeDriver(scope)) {
    if (condition.reason === 'Available') return [];
    // Simulated hosts have no instances, so their planned restart is no outage.
    const hasFailed = severityOf(observeResource(scope, selectComputes(scope))) !== 'Planned';
    const pool = { capability: simulatedHosts, usable, selected: total, pods: [], agents: ['compute'], condition };
    return hasFailed || total === 0 ? listNodeProblems(scope, pool) : [];
  }
  const groups = [defaultGroupName, ...(spec.nodeGroups ?? []).map(({ name }) => name)];
  const problems = listNodeProblems(scope, {
    capability: computeNodes,
    usable,
    selected: predictNovaCapabilities(scope, scope.name, spec)[0]?.count,
    pods: listComponentPods(scope, computeNodeId),
    agents: [libvirtId, ...groups.map((group) => nameForGroup(computeNodeId, group))],
    condition,
  });
  return [...problems, ...describeRefusedNodes(scope)];
}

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
  const refused = listRefusedNodes(scope);
  const registered = new Set(listRegisteredHosts(scope));
  return listLabeledNodes(scope, 'compute').filter(
    ({ metadata: { name, labels } }) =>
      registered.has(name) ||
      (!refused.includes(name) &&
        listGroupsOfNode(spec, labels).some((group) => getNodeGroup(spec, group).enabled !== false)),
  );
}

export function computeStatus(scope: RenderContext<NovaSpec>) {
  const count = countReadyNodes(scope, selectComputes(scope), listUnusableComputes(scope));
  return {
    computes: `${count.ready}/${count.total}`,
    ...(usesFakeDriver(scope) ? {} : { nodes: toNodesStatus(count) }),
  };
}
