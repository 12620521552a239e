import { Builtin } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import type { Told } from '../../engine/kind.ts';
import type { Scope } from '../../engine/scope.ts';
import { MAX_LISTED_NODES, type NodesStatus } from '../../engine/status/nodes.ts';
import { describeUnreachable } from '../pods/daemon-rollout.ts';
import { daemonPodsOf, nodeNamesOf } from '../pods/daemon-set.ts';
import { isReady } from '../pods/pods.ts';

/** Something of which a cloud needs one at least, and which a resource may well be Ready without: nobody has given it a node. */
interface Counted<Spec> {
  /** The condition. */
  readonly type: string;
  /** `computes` */
  readonly many: string;
  /** What cannot be done without any. */
  readonly without: string;
  readonly child: (scope: Scope<Spec>) => Child<Spec>;
  /** Returns the nodes that cannot do their work even if their Pod is ready. */
  readonly unusable?: (scope: Scope<Spec>) => UnusableNodes | undefined;
}

/** Nodes that are reachable but must not count as ready, and the condition reason and message for them. */
export interface UnusableNodes {
  readonly nodes: readonly string[];
  readonly reason: string;
  readonly message: string;
}

/**
 * Counts the nodes of a DaemonSet, or the replicas of another workload. An unreachable or `unusable` node counts toward
 * `total` but not toward `ready`. All counts are zero if the workload does not exist.
 */
export function countOf<Spec>(scope: Scope<Spec>, child: Child<Spec>, unusable: readonly string[] = []): NodesStatus {
  const live = scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
  if (live === undefined) return { ready: 0, total: 0 };
  if (child.type !== Builtin.DaemonSet) {
    const { readyReplicas = 0 } = (live['status'] ?? {}) as { readyReplicas?: number };
    const { replicas = 0 } = (live['spec'] ?? {}) as { replicas?: number };
    return { ready: readyReplicas, total: replicas };
  }
  const { reachable, unreachableNodes, total } = daemonPodsOf(scope, child.id, live);
  const ready = nodeNamesOf(reachable.filter(isReady)).filter((node) => !unusable.includes(node)).length;
  return { ready, total, ...(unreachableNodes.length === 0 ? {} : { unreachable: [...unreachableNodes] }) };
}

/** Returns the value of `status.nodes` for a count. */
export function nodesStatusOf({ unreachable, ...counts }: NodesStatus): NodesStatus {
  return { ...counts, ...(unreachable === undefined ? {} : { unreachable: unreachable.slice(0, MAX_LISTED_NODES) }) };
}

/**
 * Returns a condition that is True while at least one node is ready (ADR 15). Its reason is `Available` only if no node is
 * unreachable or unusable. Otherwise, the message names those nodes.
 */
export function counted<Spec>(part: Counted<Spec>): (scope: Scope<Spec>) => Told {
  const { type, many, without } = part;
  return (scope) => {
    const child = part.child(scope);
    const unusable = part.unusable?.(scope);
    const { ready, total, unreachable } = countOf(scope, child, unusable?.nodes);
    const problems = [
      ...(unreachable === undefined ? [] : [{ reason: 'NodeUnreachable', message: describeUnreachable(unreachable) }]),
      ...(unusable === undefined ? [] : [unusable]),
    ];
    const summary = [`${ready} of ${total} ${many} ready`, ...problems.map(({ message }) => message)].join('; ');
    const [problem] = problems;
    if (ready > 0) return { type, status: 'True', reason: problem?.reason ?? 'Available', message: summary };
    if (problem !== undefined)
      return { type, status: 'False', reason: problem.reason, message: `${without}: ${summary}` };
    const { reason, message } = child.look(scope);
    const isOff = total === 0 && reason !== 'Available';
    return { type, status: 'False', reason: isOff ? reason : 'NotReady', message: `${without}: ${message}` };
  };
}
