/** The compute hosts that Nova offers (ADR 9). */

import type { RenderContext } from '../../../engine/render-context.ts';
import { buildCapability, type Capability } from '../../../engine/status/capability.ts';
import { isPodReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { findLabeledNodes } from '../../nodes/node-agent.ts';
import type { UnusableNodes } from '../../nodes/node-availability.ts';
import { defaultGroupName, getNodeGroup, listGroupsOfNode } from '../../nodes/node-groups.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { listNodesWithComputePod, listReadyComputeHosts } from './compute-hosts.ts';
import type { ComputeGroupsSpec } from './node-groups.ts';

type Spec = ComputeGroupsSpec & ImageSpec & { readonly virtType?: string };

export const computeNodes = 'Compute nodes';
export const simulatedHosts = 'Simulated compute hosts';

/** Returns the hosts that can run instances now. The list is empty if Nova has no hosts. */
export function listNovaCapabilities(scope: RenderContext<Spec>, unusable: readonly UnusableNodes[]): Capability[] {
  if (scope.cr.spec.virtType === 'fake') {
    const count = listComponentPods(scope, 'compute').filter(isPodReady).length;
    return count === 0 ? [] : [buildCapability(simulatedHosts, 'Service', count)];
  }
  if (listNodesWithComputePod(scope).length === 0) return [];
  const excluded = new Set(unusable.flatMap(({ nodes }) => nodes));
  const usable = listReadyComputeHosts(scope).filter((node) => !excluded.has(node));
  return [buildCapability(computeNodes, 'Nodes', usable)];
}

/** Returns the compute nodes of the Nova `name` after it has applied `spec`. The list is empty if `spec` wants none. */
export function predictNovaCapabilities(scope: RenderContext<unknown>, name: string, spec: Spec): Capability[] {
  const isEnabled = (group: string): boolean => getNodeGroup(spec, group).enabled !== false;
  const groups = [defaultGroupName, ...(spec.nodeGroups ?? []).map((group) => group.name)];
  const labeled = findLabeledNodes(scope, 'compute', name);
  if (labeled === undefined || spec.virtType === 'fake' || !groups.some(isEnabled)) return [];
  const nodes = labeled.filter(({ metadata }) => listGroupsOfNode(spec, metadata.labels).some(isEnabled));
  return [buildCapability(computeNodes, 'Nodes', nodes.length)];
}
