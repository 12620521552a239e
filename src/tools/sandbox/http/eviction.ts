import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { findPdbsForPod, updatePdbStatus } from '../controllers/pdb.ts';
import { isPodReady, isTerminating, getPodPhase } from '../controllers/pods.ts';
import { recordAt, recordsAt } from '../json.ts';
import { internalServerError, StatusError, type StatusDetails } from '../status-errors.ts';
import type { DeleteParameters } from './options.ts';
import { setPodCondition } from '../nodes/node-faults.ts';

/** The type of the request body for `pods/eviction`. */
export const EVICTION_TYPE: ResourceType = {
  group: 'policy',
  version: 'v1',
  kind: 'Eviction',
  plural: 'evictions',
  namespaced: true,
};

/** Deletes a Pod if its PodDisruptionBudget allows it. Throws a 429 error otherwise. */
export function evictPod(api: SandboxApi, ref: ObjectRef, options: DeleteParameters): void {
  const pod = api.get(Builtin.Pod, ref);
  if (getPodPhase(pod) === 'Running' && !isTerminating(pod)) checkDisruptionBudget(api, pod);
  if (options.dryRun) return;
  api.delete(Builtin.Pod, ref, options);
  if (api.find(Builtin.Pod, ref) === undefined) return;
  setPodCondition(api, pod, DISRUPTION_TARGET_CONDITION);
}

const DISRUPTION_TARGET_CONDITION = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'EvictionByEvictionAPI',
  message: 'Eviction API: evicting',
};

function checkDisruptionBudget(api: SandboxApi, pod: KubeObject): void {
  const [firstBudget, secondBudget] = findPdbsForPod(api, pod);
  if (firstBudget === undefined) return;
  if (secondBudget !== undefined) {
    throw internalServerError(
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
    );
  }
  // Recompute the status now, so that a Pod that was just evicted does not count as healthy.
  const budget = updatePdbStatus(api, firstBudget);
  const { currentHealthy, desiredHealthy, disruptionsAllowed, observedGeneration } = budget[
    'status'
  ] as DisruptionBudgetStatus;
  const isHealthy = desiredHealthy > 0 && currentHealthy >= desiredHealthy;
  const canEvictUnreadyPod = isHealthy || recordAt(budget, 'spec')['unhealthyPodEvictionPolicy'] === 'AlwaysAllow';
  if (!isPodReady(pod) && canEvictUnreadyPod) return;
  const prefix = `The disruption budget ${budget.metadata.name}`;
  if (observedGeneration !== budget.metadata.generation) {
    throw evictionDenied(`${prefix} is still being processed by the server.`, { retryAfterSeconds: 10 });
  }
  if (disruptionsAllowed > 0) return;
  const syncFailure = recordsAt(budget, 'status', 'conditions').find(({ reason }) => reason === 'SyncFailed');
  const denial = `${prefix} does not allow evicting pods currently`;
  if (syncFailure !== undefined)
    throw evictionDenied(`${denial} because it failed sync: ${String(syncFailure['message'])}`);
  if (currentHealthy > desiredHealthy) throw evictionDenied(denial);
  throw evictionDenied(`${prefix} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`);
}

interface DisruptionBudgetStatus {
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly disruptionsAllowed: number;
  readonly observedGeneration?: number;
}

function evictionDenied(message: string, details: StatusDetails = {}): StatusError {
  const summary = "Cannot evict pod as it would violate the pod's disruption budget.";
  return new StatusError('TooManyRequests', summary, 429, {
    causes: [{ reason: 'DisruptionBudget', message }],
    ...details,
  });
}
