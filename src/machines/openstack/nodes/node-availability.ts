import { asWorkload, type KubeObject } from '../../../kube/object.ts';
import { expandInstances, type ManagedResource } from '../../engine/managed-resource.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { MAX_LISTED_NODES, type NodesStatus } from '../../engine/status/nodes.ts';
import { describeUnreachableNodes, formatNodeList } from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, isPodNodeDown } from '../../resources/workloads/daemon-set.ts';
import { nodeNamesOf, isPodReady, isStablyReady, listComponentPods } from '../../resources/pods/pods.ts';
import { findNodeGroupOverlap } from './node-groups.ts';
import { observeResource } from '../../engine/gate.ts';

/**
 * Options for a status condition that reports whether any node is ready. It is separate from `Ready`, because the
 * custom resource can be Ready before any node is labeled.
 */
interface NodeAvailabilityOptions<Spec> {
  /** The condition type, such as `ComputesAvailable`. */
  readonly type: string;
  /** The counted items as they appear in the message, such as `compute hosts`. */
  readonly pluralNoun: string;
  /** The consequence of having no ready node, such as `Instances cannot be started`. */
  readonly impact: string;
  readonly workload: (scope: RenderContext<Spec>) => ManagedResource<Spec>;
  /** Returns the nodes that cannot do their work even if their Pod is ready. The first cause sets the reason. */
  readonly unusable: (scope: RenderContext<Spec>) => readonly UnusableNodes[];
}

/** Lists reachable nodes that must not count as ready. `reason` and `message` explain why in the status condition. */
export interface UnusableNodes {
  readonly nodes: readonly string[];
  readonly reason: string;
  readonly message: string;
}

/**
 * Returns the reachable nodes on which one of `pods` is ready, but the agent that it needs is not. For example,
 * the readiness probe of ovn-controller does not test ovs-vswitchd. Returns undefined if there are no such nodes.
 */
export function findNodesWithoutAgent<Spec>(
  scope: RenderContext<Spec>,
  pods: readonly CachedPod[],
  agent: { readonly id: string; readonly displayName: string },
): UnusableNodes | undefined {
  const agentPods = listComponentPods(scope, agent.id).filter((pod) => isStablyReady(scope, pod));
  const withAgent = new Set(agentPods.map(({ nodeName }) => nodeName));
  const nodes = nodeNamesOf(
    pods.filter((pod) => !withAgent.has(pod.nodeName) && isPodReady(pod) && !isPodNodeDown(scope, pod)),
  );
  if (nodes.length === 0) return undefined;
  const message = `${agent.displayName} is not ready on ${formatNodeList(nodes)}`;
  return { nodes, reason: 'NodeAgentNotReady', message };
}

/** Returns those of the `labeled` Nodes for which an agent has no Pod, or undefined if there are none. */
export function findNodesWithoutPod<Spec>(
  scope: RenderContext<Spec>,
  labeled: readonly KubeObject[],
  agent: { readonly id: string; readonly displayName: string },
): UnusableNodes | undefined {
  const withPod = new Set(listComponentPods(scope, agent.id).map((pod) => pod.nodeName ?? pod.targetNodeName));
  const nodes = labeled.flatMap(({ metadata: { name } }) => (withPod.has(name) ? [] : name)).sort();
  if (nodes.length === 0) return undefined;
  const message = `${agent.displayName} has no Pod on the labeled ${formatNodeList(nodes)}`;
  return { nodes, reason: 'NodeAgentNotReady', message };
}

/**
 * Returns the ready and total node counts of a DaemonSet, summed over all node groups. For other workloads, it counts
 * replicas. An unreachable or `unusable` node counts toward `total` but not toward `ready`. All counts are zero if the
 * workload does not exist.
 */
export function countReadyNodes<Spec>(
  scope: RenderContext<Spec>,
  workload: ManagedResource<Spec>,
  unusable: readonly UnusableNodes[] = [],
): NodesStatus {
  const excluded = new Set(unusable.flatMap(({ nodes }) => nodes));
  const counts = expandInstances([workload], scope).map((instance) => countNodesOf(scope, instance, excluded));
  const sum = (field: 'ready' | 'total'): number => counts.reduce((total, count) => total + count[field], 0);
  const unreachable = counts.flatMap((count) => count.unreachable ?? []).sort();
  return { ready: sum('ready'), total: sum('total'), ...(unreachable.length === 0 ? {} : { unreachable }) };
}

function countNodesOf<Spec>(
  scope: RenderContext<Spec>,
  workload: ManagedResource<Spec>,
  unusable: ReadonlySet<string>,
): NodesStatus {
  const ref = { namespace: scope.namespace, name: workload.name(scope) };
  const live = asWorkload(scope.lookup.get(workload.type, ref));
  if (live === undefined) return { ready: 0, total: 0 };
  if (live.kind !== 'DaemonSet') {
    // The status of a StatefulSet also counts a terminating Pod as ready.
    const readyPods = listComponentPods(scope, workload.id).filter((pod) => isStablyReady(scope, pod)).length;
    return { ready: Math.min(live.status?.readyReplicas ?? 0, readyPods), total: live.spec?.replicas ?? 0 };
  }
  const { reachable, unreachableNodes, total } = getDaemonSetPods(scope, workload.id, live);
  const working = nodeNamesOf(reachable.filter((pod) => isStablyReady(scope, pod)));
  const ready = working.filter((node) => !unusable.has(node)).length;
  return { ready, total, unreachable: [...unreachableNodes] };
}

/** Converts a node count to the value of `status.nodes` by truncating the list of unreachable nodes. */
export function toNodesStatus({ unreachable, ...counts }: NodesStatus): NodesStatus {
  return { ...counts, ...(unreachable === undefined ? {} : { unreachable: unreachable.slice(0, MAX_LISTED_NODES) }) };
}

/**
 * Returns a status condition that is True while at least one node is ready (ADR 6). The message names any unreachable
 * or unusable nodes. Without such nodes, the reason is `Available`.
 */
export function nodeAvailabilityCondition<Spec>(
  options: NodeAvailabilityOptions<Spec>,
): (scope: RenderContext<Spec>) => ConditionInput {
  const { type, pluralNoun, impact } = options;
  return (scope) => {
    const workload = options.workload(scope);
    const unusable = options.unusable(scope);
    const { ready, total, unreachable } = countReadyNodes(scope, workload, unusable);
    const problems = [
      ...(unreachable === undefined
        ? []
        : [{ reason: 'NodeUnreachable', message: describeUnreachableNodes(unreachable) }]),
      ...[...unusable, findNodeGroupOverlap(scope, workload.id)].filter((problem) => problem !== undefined),
    ];
    const summary = [`${ready} of ${total} ${pluralNoun} ready`, ...problems.map(({ message }) => message)].join('; ');
    const [problem] = problems;
    if (ready > 0) return { type, status: 'True', reason: problem?.reason ?? 'Available', message: summary };
    if (problem !== undefined && total > 0)
      return { type, status: 'False', reason: problem.reason, message: `${impact}: ${summary}` };
    const { reason, message } = observeResource(scope, workload);
    const isDisabled = total === 0 && reason !== 'Available';
    return { type, status: 'False', reason: isDisabled ? reason : 'NotReady', message: `${impact}: ${message}` };
  };
}
