/**
 * Detects that nodes join or leave a DaemonSet. The first Pod of a new node looks like the replacement of a lost Pod,
 * so the checkpoint records the number and a hash of the nodes on which the DaemonSet was last ready (ADR 6).
 */
import type { DaemonSet } from '../../../kube/object.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import type { CachedPod } from '../../engine/render-context.ts';
import { isPodReady, isPodTerminating, podReadinessTimes } from '../pods/pods.ts';
import type { DaemonSetPods } from './daemon-set-rollout.ts';
import type { RolloutStatus } from './rollout.ts';

/** Compares the reachable nodes of the DaemonSet with the resource ID `id` against the recorded ones. */
export function compareNodeSet(
  checkpoint: Checkpoint,
  id: string,
  live: DaemonSet,
  { reachable, unreachableNodes }: DaemonSetPods,
): Pick<RolloutStatus, 'isMembershipChanging' | 'digests'> {
  const key = `nodes:${id}`;
  const { desiredNumberScheduled = 0, numberAvailable = 0 } = live.status ?? {};
  const count = Math.max(0, desiredNumberScheduled - unreachableNodes.length);
  // Returns undefined if the Pods do not cover all nodes, because the name of a node without a Pod is unknown.
  const digestOf = (pods: readonly CachedPod[]): string | undefined => {
    const names = new Set(pods.flatMap((pod) => pod.nodeName ?? pod.targetNodeName ?? []));
    return names.size < count ? undefined : `${count}/${unkeyedHash([...names].sort().join())}`;
  };
  const recorded = checkpoint.digests[key];
  const hasChanged =
    recorded !== undefined && (!recorded.startsWith(`${count}/`) || (digestOf(reachable) ?? recorded) !== recorded);
  // The DaemonSet controller deletes the Pod of a removed node before it updates the status.
  const mayBeLeaving = numberAvailable >= count && reachable.some(isPodTerminating);
  return {
    digests: { [key]: digestOf(reachable.filter(isPodReady)) ?? recorded },
    ...((hasChanged || mayBeLeaving) && !reachable.some(hasLostReadiness) && { isMembershipChanging: true }),
  };
}

/** Returns true if a Pod became unready after a container had started. A new Pod is unready from the beginning. */
function hasLostReadiness(pod: CachedPod): boolean {
  const { since = 0 } = podReadinessTimes(pod, false);
  const { containerStatuses = [] } = pod.status ?? {};
  return (
    !isPodTerminating(pod) && containerStatuses.some(({ state }) => Date.parse(state?.running?.startedAt ?? '') < since)
  );
}
