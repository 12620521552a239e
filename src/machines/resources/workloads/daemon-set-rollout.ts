import type { CachedPod } from '../../engine/render-context.ts';
import type { DaemonSet } from '../../../kube/object.ts';
import { revisionOf, isPodTerminating, isPodReady } from '../pods/pods.ts';
import { isGenerationObserved, daemonSetRolloutStatus, type RolloutStatus } from './rollout.ts';

/** The Pods of one DaemonSet, split by the state of their nodes. */
export interface DaemonSetPods {
  readonly reachable: readonly CachedPod[];
  readonly unreachable: readonly CachedPod[];
  /** The sorted names of the unreachable nodes. */
  readonly unreachableNodes: readonly string[];
  /** The unreachable Pods whose nodes the rollout may have disconnected. They stop the rollout. */
  readonly lostInRollout: readonly CachedPod[];
  /** The updated nodes on which a Pod that needs this agent has failed. They do not pass as the canary. */
  readonly failedDependents: readonly string[];
  /** Number of nodes, including the unreachable ones. */
  readonly total: number;
}

/** Returns the node that a Pod of a DaemonSet runs on, or was created for. */
export const nodeOfPod = (pod: CachedPod): string | undefined => pod.nodeName ?? pod.targetNodeName;

/** Returns true if a node of the DaemonSet has no Pod. */
export function isPodMissing({ reachable, unreachable, total }: DaemonSetPods): boolean {
  return reachable.length + unreachable.length < total;
}

/** Returns the progress of a DaemonSet's rollout on its reachable nodes. */
export function rollingDaemonSetStatus(live: DaemonSet, pods: DaemonSetPods): RolloutStatus {
  const { reachable, unreachable, unreachableNodes, total } = pods;
  const status: Partial<DaemonSet['status']> = live.status ?? {};
  if (unreachable.length === 0 || !isGenerationObserved(live))
    return { ...daemonSetRolloutStatus(live), pods: reachable };

  const { desiredNumberScheduled = 0, updatedNumberScheduled = 0, numberAvailable = 0 } = status;
  // Ignore terminating Pods when comparing revisions. The DaemonSet controller deletes an unavailable outdated Pod
  // immediately, but on a lost node that Pod stays terminating.
  const running = [...reachable, ...unreachable].filter((pod) => !isPodTerminating(pod));
  const revisions = new Set(running.map(revisionOf));
  const rolling =
    pods.lostInRollout.length > 0 ||
    revisions.size > 1 ||
    updatedNumberScheduled + unreachable.filter(isPodTerminating).length < desiredNumberScheduled;
  const ready = Math.min(numberAvailable, reachable.filter(isPodReady).length);
  const complete = !rolling && reachable.every(isPodReady) && ready + unreachable.length >= desiredNumberScheduled;
  const count = rolling ? Math.min(ready, updatedNumberScheduled) : ready;
  return {
    complete,
    isObserved: true,
    rolling,
    message: `${count} of ${total} nodes ready; ${describeUnreachableNodes(unreachableNodes)}`,
    pods: reachable,
    ...(rolling && { failed: describeStop(pods) }),
  };
}

/** Returns the state of a DaemonSet with the `OnDelete` strategy. It is complete when its Pods are ready, even outdated ones. */
export function onDeleteDaemonSetStatus(
  live: DaemonSet,
  { reachable, unreachable, unreachableNodes, total }: DaemonSetPods,
): RolloutStatus {
  const status: Partial<DaemonSet['status']> = live.status ?? {};
  const { desiredNumberScheduled = 0, updatedNumberScheduled = 0 } = status;
  if (!isGenerationObserved(live) || total === 0) return { ...daemonSetRolloutStatus(live), pods: reachable };

  const ready = reachable.filter(isPodReady).length;
  const outdated = desiredNumberScheduled - updatedNumberScheduled;
  const clauses = [`${ready} of ${total} nodes ready`];
  if (outdated > 0)
    clauses.push(
      `outdated Pods: ${outdated} (delete each one to update it, because the DaemonSet uses the OnDelete update strategy)`,
    );
  if (unreachable.length > 0) clauses.push(describeUnreachableNodes(unreachableNodes));
  return {
    complete: ready + unreachableNodes.length >= total,
    isObserved: true,
    rolling: false,
    message: clauses.join('; '),
    pods: reachable,
  };
}

/** Returns why unreachable nodes stop the rollout, or undefined if they do not. */
function describeStop(pods: DaemonSetPods): RolloutStatus['failed'] {
  if (pods.lostInRollout.length === 0) return hasTooManyUnreachableNodes(pods) ? tooManyUnreachable : undefined;
  const nodes = formatNodeList(pods.lostInRollout.flatMap(({ nodeName }) => nodeName ?? []).sort());
  const names = formatNodeList(pods.lostInRollout.map(({ metadata }) => metadata.name).sort(), 'Pod/');
  return {
    reason: 'NodeLostDuringRollout',
    stalled: true,
    message: `the rollout is stopped because the update may have disconnected ${nodes}. Revert the change, and then restore the connection. If the change is not the cause, force-delete ${names} to continue`,
  };
}

const tooManyUnreachable = {
  reason: 'TooManyUnreachableNodes',
  message:
    'the rollout is blocked because more than half of the nodes of the DaemonSet are unreachable. Bring these nodes back online, delete their Node objects, or increase spec.nodeRollout.maxUnavailable',
};

/**
 * Returns true if most nodes, and at least two, are unreachable. The rollout must then stop, because it may be the
 * cause. For example, an Open vSwitch update can disconnect nodes.
 */
export function hasTooManyUnreachableNodes({ unreachableNodes: { length }, total }: DaemonSetPods): boolean {
  return length > 1 && length * 2 > total;
}

/** Returns a clause such as `Node/a, Node/b are unreachable`. */
export function describeUnreachableNodes(nodes: readonly string[]): string {
  return `${formatNodeList(nodes)} ${nodes.length === 1 ? 'is' : 'are'} unreachable`;
}

const MAX_NAMED_NODES = 5;

/** Formats node names for a message: `Node/a, Node/b and 7 more`. */
export function formatNodeList(nodes: readonly string[], prefix = 'Node/'): string {
  const named = nodes.slice(0, MAX_NAMED_NODES).map((name) => prefix + name);
  const more = nodes.length - named.length;
  return `${named.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}
