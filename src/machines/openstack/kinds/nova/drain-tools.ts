/** How the tools that drain nodes mark a node, and which Pod settings make them skip a Pod (ADR 21). */

import type { V1Toleration } from '@kubernetes/client-node';
import { Builtin, ofType } from '../../../../kube/object.ts';
import type { ObjectQuery } from '../../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import { toPodTolerations, type PodScheduling } from '../../../resources/pods/pod-spec.ts';

/** The keys of the taints that Cluster Autoscaler, Karpenter (v1 and v1beta1) and medik8s add before they evict Pods. */
const toolTaints = [
  'ToBeDeletedByClusterAutoscaler',
  'karpenter.sh/disrupted',
  'karpenter.sh/disruption',
  'medik8s.io/drain',
];
const drainTaints = ['node.kubernetes.io/unschedulable', ...toolTaints];

/** The Pod label and the Pod annotation that keep Cluster API and Karpenter from evicting a Pod. */
const optOutKeys = ['cluster.x-k8s.io/drain', 'karpenter.sh/do-not-disrupt'];

/** The watch includes all Nodes, because no selector matches taints, and a host with instances can lose its labels. */
export const allNodes: ObjectQuery = { type: Builtin.Node };

/** Returns the specs of the Nodes by name, or undefined until the watch has synced. */
const readNodeSpecs = cachedPerContext((scope: RenderContext<unknown>) => {
  const nodes = scope.lookup.query(allNodes);
  return nodes && new Map(nodes.map((node) => [node.metadata.name, ofType(Builtin.Node, node)?.spec]));
});

/** Returns true if a node is cordoned or has the taint of a drain tool, or undefined until the watch has synced. */
export function isNodeCordoned(scope: RenderContext<unknown>, name: string): boolean | undefined {
  const specs = readNodeSpecs(scope);
  const { unschedulable = false, taints = [] } = specs?.get(name) ?? {};
  return specs && (unschedulable || taints.some(({ key }) => toolTaints.includes(key)));
}

/** Returns true if cordons leave no node for a Pod with these settings, as on a cluster with one node. */
export function areAllNodesCordoned(scope: RenderContext<unknown>, { nodeSelector = {} }: PodScheduling): boolean {
  const selector = Object.entries(nodeSelector);
  const nodes = (scope.lookup.query(allNodes) ?? []).filter(({ metadata: { labels } }) =>
    selector.every(([key, value]) => labels?.[key] === value),
  );
  return nodes.length > 0 && nodes.every(({ metadata }) => isNodeCordoned(scope, metadata.name));
}

const isCustomTaint = (key: string): boolean => !key.startsWith('node.kubernetes.io/') && !toolTaints.includes(key);

/**
 * Returns the keys of a node's `NoSchedule` taints, except those of Kubernetes and of known drain tools. Returns
 * undefined until the watch has synced.
 */
export function listCustomTaints(scope: RenderContext<unknown>, name: string): string[] | undefined {
  const specs = readNodeSpecs(scope);
  const { taints = [] } = specs?.get(name) ?? {};
  return specs && taints.flatMap(({ key, effect }) => (effect === 'NoSchedule' && isCustomTaint(key) ? [key] : []));
}

/** Returns the tolerations that match no taint of a drain. One without a key would match all of them. */
export function withoutDrainTolerations(tolerations: readonly V1Toleration[]): V1Toleration[] {
  return toPodTolerations(tolerations).filter(({ key }) => key && !drainTaints.includes(key));
}

/** Returns the user's Pod labels and annotations, except those that exempt a Pod from drains. */
export function withoutDrainOptOuts({ podLabels = {}, podAnnotations = {} }: PodScheduling): PodScheduling {
  const filter = (entries: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(entries).filter(([key]) => !optOutKeys.includes(key)));
  return { podLabels: filter(podLabels), podAnnotations: filter(podAnnotations) };
}
