/** Reads how far the rollout of one DaemonSet has come. The rollout workflows derive their states from it. */
import { findFirstDifference } from '../../../kube/difference.ts';
import { asWorkload, Builtin, type DaemonSet, type KubeObject } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { cachedPerContext, hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { brokenNodesEntry } from '../../resources/workloads/broken-nodes.ts';
import { isCheckSkipped } from '../../resources/workloads/change-checks.ts';
import {
  hasTooManyUnreachableNodes,
  nodeOfPod,
  rollingDaemonSetStatus,
  type DaemonSetPods,
} from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, type NodeRolloutState } from '../../resources/workloads/daemon-set.ts';
import { canaryPassesAt, listUpdatedPods, readRolloutBudget } from '../../resources/workloads/rollout-budget.ts';
import { hasSettledTemplate } from '../../resources/workloads/rollout-losses.ts';
import { isPodReady } from '../../resources/pods/pods.ts';

/** Kubernetes detects a lost node within this time. A node that was already broken then no longer delays other groups. */
const detectionMs = 120_000;

/** Marks a DaemonSet between two desired states. It matches neither, so a revert is applied as a change. */
export const movingDigest = 'moving';

/** Returns true while a DaemonSet releases nodes to another group. */
export function isMoving({ operator }: RenderContext<unknown>, live: DaemonSet | undefined): boolean {
  return live?.metadata.annotations?.[operator.annotations.applied] === movingDigest;
}

/** Returns true if an update changes the nodes of a DaemonSet. A moved node has no Pod until both groups are updated. */
export function isAffinityChanged(desired: KubeObject, live: KubeObject | undefined): boolean {
  const [a, b] = [desired, live].map((each) => asWorkload(each)?.spec?.template.spec?.affinity);
  return (findFirstDifference(a, b) ?? findFirstDifference(b, a)) !== undefined;
}

/** The latest rollout of one DaemonSet, which may be complete. */
export interface GroupRollout<Spec> {
  readonly group: ManagedResource<Spec>;
  readonly live: DaemonSet;
  readonly pods: DaemonSetPods;
  readonly state: Exclude<NodeRolloutState, 'Idle'>;
  /** Until when the canary delays other groups, in milliseconds since the epoch. */
  readonly canaryDeadline: number;
  /** True if Kubernetes still has to replace or create a Pod, for example on a new node. */
  readonly isRolling: boolean;
  /** True if Pods still have to be replaced or moved. */
  readonly isInProgress: boolean;
}

/** Returns the rollout of a DaemonSet, or undefined if the DaemonSet does not exist. */
export function readGroupRollout<Spec>(scope: RenderContext<Spec>, group: ManagedResource<Spec>) {
  return readCached(scope, group as ManagedResource<unknown>) as GroupRollout<Spec> | undefined;
}

const readCached = cachedPerContext(
  (scope: RenderContext<unknown>, group: ManagedResource<unknown>): GroupRollout<unknown> | undefined => {
    const live = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: group.name(scope) });
    if (live === undefined) return undefined;
    const pods = getDaemonSetPods(scope, group.id, live);
    const common = { group, live, pods, canaryDeadline: 0 };
    // A user has chosen to replace the Pods manually.
    if (readRolloutBudget(live) === undefined)
      return { ...common, state: 'UpdatingNodes', isRolling: false, isInProgress: false };
    const { rolling: isRolling } = rollingDaemonSetStatus(live, pods);
    if (pods.lostInRollout.length > 0) return { ...common, state: 'Stopped', isRolling, isInProgress: true };
    if (isMoving(scope, live)) return { ...common, state: 'MovingNodes', isRolling, isInProgress: true };
    const updated = listUpdatedPods(live, pods);
    const deadline = getCanaryDeadline(scope, { group, live, pods, isRolling }, updated);
    const stateIfReady = () => (hasPassed(scope, deadline) ? 'UpdatingNodes' : 'VerifyingCanary');
    return {
      ...common,
      state: updated.some(isPodReady) ? stateIfReady() : 'UpdatingCanary',
      canaryDeadline: hasTooManyUnreachableNodes(pods) ? 0 : deadline,
      isRolling,
      isInProgress: isRolling && updated.length < pods.reachable.length,
    };
  },
);

function getCanaryDeadline(
  scope: RenderContext<unknown>,
  { group: { id }, live, pods, isRolling }: Pick<GroupRollout<unknown>, 'group' | 'live' | 'pods' | 'isRolling'>,
  updated: readonly CachedPod[],
): number {
  const isSkipped = isCheckSkipped(scope, 'canary');
  if (updated.some(isPodReady)) return isSkipped ? 0 : canaryPassesAt(updated, pods);
  if (updated.length === 0) return isRolling && pods.total > pods.unreachableNodes.length ? Infinity : 0;
  const brokenBefore = brokenNodesEntry(id).read(scope.checkpoint) ?? [];
  const hasWorked = updated.some((pod) => !brokenBefore.includes(nodeOfPod(pod) ?? ''));
  if (hasWorked && !isSkipped && hasSettledTemplate(scope, id, live) === false) return Infinity;
  return Math.min(...updated.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? ''))) + detectionMs;
}
