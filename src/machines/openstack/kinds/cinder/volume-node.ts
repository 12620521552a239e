/** The compute node that has the ReadWriteOnce backends. Every Pod that mounts them, and nova-compute, runs there. */

import * as z from 'zod';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import type { PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { withPrecondition, withReport } from '../../../resources/refinement.ts';
import { allNodes } from '../../../resources/workloads/change-checks.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { findLabeledNodes, nodeRoleLabel, selectNodeByName } from '../../nodes/node-agent.ts';
import type { CinderSpec } from './spec.ts';
import { listNodeBackends, listUsedClaimBackends } from './storage.ts';

type Scope = RenderContext<CinderSpec>;

const nodeEntry = defineEntry('volume-node', 'data', z.string());

/** Returns the Nova resources that attach these volumes to real instances. */
export function listNovas({ cr, lookup }: Scope) {
  const resources: readonly StoredResource<{ cinderRef?: string; mariadbRef?: string; virtType?: string }>[] =
    lookup.namespaceResources();
  return resources.filter(
    ({ kind, spec }) => kind === 'Nova' && spec?.cinderRef === cr.metadata.name && spec.virtType !== 'fake',
  );
}

const listComputeNodes = cachedPerContext((scope: Scope): string[] =>
  listNovas(scope)
    .flatMap(({ metadata }) => findLabeledNodes(scope, 'compute', metadata.name) ?? [])
    .map(({ metadata }) => metadata.name),
);

/** Returns the first node that was the only compute node, for as long as it exists. */
export function findVolumeNode(scope: Scope): string | undefined {
  if (listNodeBackends(scope).length === 0) return undefined;
  const nodes = listComputeNodes(scope);
  const recorded = nodeEntry.read(scope.checkpoint);
  // A mistaken label must not move the Pods away from their data while that node exists.
  const exists = scope.lookup.query(allNodes)?.some(({ metadata }) => metadata.name === recorded) !== false;
  const isKept = exists && listUsedClaimBackends(scope).some(({ isShared }) => !isShared);
  return (isKept ? recorded : undefined) ?? (nodes.length === 1 ? nodes[0] : recorded);
}

/** Returns the scheduling of a Pod that mounts a ReadWriteOnce backend. Like a node agent, it ignores `nodeSelector`. */
export function scheduleOnVolumeNode(scope: Scope): PodScheduling {
  const [node, [nova]] = [findVolumeNode(scope), listNovas(scope)];
  if (node !== undefined) return { ...scope.cr.spec, nodeSelector: selectNodeByName(scope, node) };
  const nodeSelector = nova && nodeRoleLabel('compute', scope.namespace, nova.metadata.name);
  return { ...scope.cr.spec, ...(nodeSelector && { nodeSelector }) };
}

/** Records the node, and does not create the claim of a ReadWriteOnce backend in a cloud with several compute nodes. */
export function requireOneComputeNode(
  claim: ManagedResource<CinderSpec>,
  backend: string,
): ManagedResource<CinderSpec> {
  const isNodeClaim = (scope: Scope) => listNodeBackends(scope).includes(backend);
  const recorded = withReport(claim, (scope) => ({
    checkpointPatch: { entries: nodeEntry.write(findVolumeNode(scope)) },
  }));
  return {
    ...withPrecondition(recorded, 'one-compute-node', (scope) => {
      if (!isNodeClaim(scope) || findVolumeNode(scope) !== undefined || listComputeNodes(scope).length < 2)
        return undefined;
      const message = `The backend ${backend} is ReadWriteOnce, so only one node can attach its volumes, but ${formatNodeList(listComputeNodes(scope))} have the compute label. Set its storage.accessMode to ReadWriteMany with a StorageClass such as NFS, or remove the compute label from all nodes but one`;
      return { reason: 'SingleNodeStorage', message, stalled: true };
    }),
    watches: (scope) => [...(claim.watches?.(scope) ?? []), ...(isNodeClaim(scope) ? [allNodes] : [])],
  };
}
