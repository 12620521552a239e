/** Finds the node that explains why Pods are not ready, because it has restarted or is unreachable. */

import type { V1ContainerStatus } from '@kubernetes/client-node';
import { Builtin, type Wire } from '../../../kube/object.ts';
import type { ResourceObservation } from '../../engine/managed-resource.ts';
import type { CachedPod } from '../../engine/render-context.ts';
import { isStoppedWithNode } from './container-exit.ts';
import {
  isNodeUnreachable,
  isPodTerminating,
  isServing,
  isWaitingSinceNodeRestart,
  listContainers,
  nodeNamesOf,
  podReadinessTimes,
} from './pods.ts';

type NodeCause = NonNullable<ResourceObservation['cause']>;

/** A Pod that is still not ready this long after the restart of its node has a problem of its own. */
const restartExplainsMs = 600_000;
/** The status of a workload counts a Pod only some time after that Pod has become ready. */
const workloadStatusLagMs = 10_000;

/** Returns a Pod that is starting again after a restart of its node. The result applies until `requeueAt`. */
export function findRestartedPod(
  pods: readonly CachedPod[],
  now: number,
): { readonly pod: CachedPod; readonly cause: NodeCause; readonly requeueAt: number } | undefined {
  for (const pod of pods.filter((each) => !isPodTerminating(each))) {
    const requeueAt = getEndOfRestart(pod);
    const name = pod.nodeName ?? '';
    const cause = { kind: Builtin.Node.kind, name, reason: 'NodeRestarted', message: `Node/${name} has restarted` };
    if (now < requeueAt) return { pod, cause, requeueAt };
  }
  return undefined;
}

/** Returns until when a restart of the node explains the state of a Pod, in milliseconds since the epoch, or else 0. */
function getEndOfRestart(pod: CachedPod): number {
  const containers = listContainers(pod);
  if (!containers.some(({ state, lastState }) => isStoppedWithNode(state?.terminated ?? lastState?.terminated)))
    return 0;
  const { since = 0 } = podReadinessTimes(pod);
  const restartedAt = Math.max(...containers.map(changedAt));
  if (isServing(pod)) return Math.min(since + workloadStatusLagMs, restartedAt + restartExplainsMs);
  return isWaitingSinceNodeRestart(pod) ? Math.max(since, restartedAt) + restartExplainsMs : 0;
}

function changedAt({ state, lastState }: Wire<V1ContainerStatus>): number {
  return Date.parse(state?.running?.startedAt ?? (state?.terminated ?? lastState?.terminated)?.finishedAt ?? '') || 0;
}

/** Returns the first unreachable node of these Pods. An evicted Pod counts, because it remains until its node returns. */
export function findLostNode(pods: readonly CachedPod[]): NodeCause | undefined {
  const [name] = nodeNamesOf(pods.filter(isNodeUnreachable));
  if (name === undefined) return undefined;
  return { kind: Builtin.Node.kind, name, reason: 'NodeUnreachable', message: `Node/${name} is unreachable` };
}
