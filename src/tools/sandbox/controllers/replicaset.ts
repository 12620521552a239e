import { ApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { objectStoreKey } from '../store/store.ts';
import { claimObjects, SimulatedController, enqueueOwner, createObjectController } from './controller.ts';
import {
  createPodFromTemplate,
  isPodActive,
  isPodReady,
  getPodPhase,
  omitZeroValues,
  isTerminating,
  listOwnedPods,
} from './pods.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/** Starts the controller that keeps each ReplicaSet at its desired number of Pods. */
export function startReplicaSetController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.ReplicaSet, delayMs, reconcile).on(
    Builtin.Pod,
    enqueueOwner('ReplicaSet'),
  );
}

function reconcile(api: SandboxApi, replicaSet: KubeObject): void {
  const spec = recordAt(replicaSet, 'spec');
  const pods = claimObjects(api, Builtin.Pod, Builtin.ReplicaSet, replicaSet, (pod) =>
    matchesLabelSelector(pod, spec['selector']),
  ).filter(isPodActive);
  const conditions = recordsAt(replicaSet, 'status', 'conditions');
  if (isTerminating(replicaSet)) return writeStatus(api, replicaSet, conditions);
  try {
    scale(api, replicaSet, pods, Number(spec['replicas']));
    writeStatus(api, replicaSet, []);
  } catch (error) {
    writeStatus(api, replicaSet, failureConditions(error, conditions, api.clock.now()));
    throw error;
  }
}

/**
 * Returns the `ReplicaFailure` condition for a Pod that the API server rejected. An existing condition stays unchanged,
 * so the first error remains visible until a reconcile succeeds.
 */
function failureConditions(error: unknown, existing: readonly JsonObject[], now: number): readonly JsonObject[] {
  if (!(error instanceof ApiError)) return [];
  if (existing.length > 0) return existing;
  const { message } = error;
  const lastTransitionTime = toKubernetesTime(now);
  return [{ type: REPLICA_FAILURE_CONDITION, status: 'True', reason: 'FailedCreate', message, lastTransitionTime }];
}

export const REPLICA_FAILURE_CONDITION = 'ReplicaFailure';

function scale(api: SandboxApi, replicaSet: KubeObject, pods: readonly KubeObject[], desired: number): void {
  for (let missing = desired - pods.length; missing > 0; missing--)
    createPodFromTemplate(api, Builtin.ReplicaSet, replicaSet, {});
  // Delete unscheduled Pods first, then Pods that are not running, then Pods that are not ready. Ties are broken by
  // name.
  const ranked = [...pods].sort(
    (a, b) => deletionRank(a) - deletionRank(b) || (objectStoreKey(a) < objectStoreKey(b) ? 1 : -1),
  );
  for (const pod of ranked.slice(0, Math.max(0, pods.length - desired))) api.delete(Builtin.Pod, pod.metadata);
}

function deletionRank(pod: KubeObject): number {
  if (recordAt(pod, 'spec')['nodeName'] === undefined) return 0;
  if (getPodPhase(pod) !== 'Running') return 1;
  return isPodReady(pod) ? 3 : 2;
}

function writeStatus(api: SandboxApi, replicaSet: KubeObject, conditions: readonly JsonObject[]): void {
  const pods = listOwnedPods(api, replicaSet).filter(isPodActive);
  const ready = pods.filter(isPodReady).length;
  const status = {
    replicas: pods.length,
    ...(conditions.length === 0 ? {} : { conditions }),
    ...omitZeroValues({
      fullyLabeledReplicas: pods.length,
      readyReplicas: ready,
      availableReplicas: ready,
      observedGeneration: replicaSet.metadata.generation,
    }),
  };
  api.setStatus(Builtin.ReplicaSet, replicaSet.metadata, status);
}
