/** Lets one node group at a time try a change, so that a faulty change does not disconnect a canary in each group. */
import { findFirstDifference } from '../../../kube/difference.ts';
import { asWorkload, Builtin, type KubeObject } from '../../../kube/object.ts';
import { waitingFor } from '../../engine/holds.ts';
import type { Action, Hold, ManagedResource } from '../../engine/managed-resource.ts';
import { hasPassed, type RenderContext } from '../../engine/render-context.ts';
import { hasTooManyUnreachableNodes, rollingDaemonSetStatus } from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods } from '../../resources/workloads/daemon-set.ts';
import { isServing, listUpdatedPods, soakedAt } from '../../resources/workloads/rollout-budget.ts';
import { isCheckSkipped } from '../../resources/workloads/change-checks.ts';

/** Kubernetes detects a lost node within this time. A canary that is only unready then no longer delays other groups. */
const detectionMs = 120_000;

/** Returns true if an update changes the nodes of a DaemonSet. A moved node has no Pod until both groups are updated. */
export function isAffinityChanged(desired: KubeObject, live: KubeObject | undefined): boolean {
  const [a, b] = [desired, live].map((each) => asWorkload(each)?.spec?.template.spec?.affinity);
  return (findFirstDifference(a, b) ?? findFirstDifference(b, a)) !== undefined;
}

/**
 * Postpones the start of a rollout while another group waits for its canary or has lost a node in its rollout. Groups
 * start in the order of `listGroups`. A started rollout never waits, so that it can be reverted.
 */
export function holdForOtherGroups<Spec>(
  listGroups: (scope: RenderContext<Spec>) => readonly ManagedResource<Spec>[],
): Hold<Spec> {
  return (pending) => {
    const { scope, managed, action, observation } = pending;
    if (!startsRollout(scope, managed, action)) return undefined;
    const groups = listGroups(scope);
    const position = groups.findIndex(({ id }) => id === managed.id);
    for (const [index, other] of groups.entries()) {
      if (index === position) continue;
      const goesFirst = index < position && startsRollout(scope, other, other.observe(scope).action);
      const until = goesFirst ? Infinity : getCanaryDeadline(scope, other);
      if (until === undefined || hasPassed(scope, until)) continue;
      const requeueAt = Math.min(observation.requeueAt ?? Infinity, until);
      const awaited = `the canary of DaemonSet/${other.name(scope)}`;
      return { ...waitingFor<Spec>(() => awaited)(pending), ...(requeueAt !== Infinity && { requeueAt }) };
    }
    return undefined;
  };
}

function readGroup<Spec>(scope: RenderContext<Spec>, group: ManagedResource<Spec>) {
  const live = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: group.name(scope) });
  if (live === undefined) return undefined;
  const pods = getDaemonSetPods(scope, group.id, live);
  const isObserved = live.status?.observedGeneration === live.metadata.generation;
  const [isRolling, updated] = [!isObserved || rollingDaemonSetStatus(live, pods).rolling, listUpdatedPods(live, pods)];
  return { live, pods, isRolling, updated };
}

/** Returns true if the action would stop the first working Pod of a group. */
function startsRollout<Spec>(
  scope: RenderContext<Spec>,
  group: ManagedResource<Spec>,
  action: Action | undefined,
): boolean {
  if (action?.verb !== 'apply' || action.cause !== 'desiredState') return false;
  const state = readGroup(scope, group);
  if (state === undefined || isAffinityChanged(action.object, state.live)) return false;
  return !state.isRolling && state.pods.reachable.some(isServing);
}

/** Returns until when a group delays the others, in milliseconds since the epoch, or undefined if it does not. */
function getCanaryDeadline<Spec>(scope: RenderContext<Spec>, group: ManagedResource<Spec>): number | undefined {
  const state = readGroup(scope, group);
  if (state === undefined) return undefined;
  const { pods, isRolling, updated } = state;
  if (pods.lostInRollout.length > 0) return Infinity;
  if (hasTooManyUnreachableNodes(pods)) return undefined;
  if (updated.some(isServing)) return isCheckSkipped(scope, 'canary') ? undefined : Math.min(...updated.map(soakedAt));
  if (updated.length === 0) return isRolling && pods.total > pods.unreachableNodes.length ? Infinity : undefined;
  return Math.min(...updated.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? ''))) + detectionMs;
}
