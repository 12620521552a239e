import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { objectStoreKey } from '../store/store.ts';
import {
  claimObjects,
  SimulatedController,
  enqueueOwner,
  objectRefFromKey,
  createObjectController,
  type Requeue,
} from './controller.ts';
import { removeObjectFinalizer } from './garbage-collector.ts';
import {
  createPodFromTemplate,
  isPodActive,
  isPodFinished,
  isPodReady,
  isTerminating,
  getPodPhase,
  upsertCondition,
  omitZeroValues,
  hasCondition,
  listOwnedPods,
} from './pods.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

const TRACKING_FINALIZER = 'batch.kubernetes.io/job-tracking';
const INITIAL_BACK_OFF_MS = 10_000;
const MAX_BACK_OFF_MS = 600_000;

/**
 * Starts the Job controllers. Each Pod keeps a finalizer until the Job's status has counted the Pod. The counts
 * therefore include deleted Pods.
 */
export function startJobControllers(api: SandboxApi, delayMs: () => number): SimulatedController[] {
  const failures: FailureHistory = new Map();
  const jobs = createObjectController(api, Builtin.Job, delayMs, (_, job, requeue) =>
    reconcile(api, job, requeue, failures),
  );
  jobs.on(Builtin.Pod, enqueueOwner('Job'));
  const orphans = new SimulatedController({ api, delayMs, reconcile: (key) => releaseOrphanedPod(api, key) })
    .on(Builtin.Pod, ({ object }) =>
      isTracked(object) && jobOf(api, object) === undefined ? [objectStoreKey(object)] : [],
    )
    .on(Builtin.Job, ({ type, object }) =>
      type === 'DELETED' ? listOwnedPods(api, object).filter(isTracked).map(objectStoreKey) : [],
    );
  return [jobs, orphans];
}

type FailureHistory = Map<string, { count: number; at: number }>;

function reconcile(api: SandboxApi, job: KubeObject, requeue: Requeue, failures: FailureHistory): void {
  const { uid = '' } = job.metadata;
  const pods = claimObjects(api, Builtin.Pod, Builtin.Job, job, () => false);
  const status = recordAt(job, 'status');
  const isDone = hasCondition(status, 'Complete') || hasCondition(status, 'Failed');
  if (isDone || isTerminating(job)) {
    for (const pod of pods) if (isTracked(pod)) removeObjectFinalizer(api, Builtin.Pod, pod, TRACKING_FINALIZER);
    if (isDone) failures.delete(uid);
    else writeStatus(api, job, status);
    if (isDone && !isTerminating(job)) deleteAfterTtl(api, job, requeue);
    return;
  }
  const spec = recordAt(job, 'spec');
  const now = api.clock.now();
  const counts = countFinishedPods(api, pods, spec, status);
  if (counts.newlyFailed > 0)
    failures.set(uid, { count: (failures.get(uid)?.count ?? 0) + counts.newlyFailed, at: now });
  let next: JsonObject = {
    ...status,
    startTime: status['startTime'] ?? toKubernetesTime(now),
    succeeded: counts.succeeded,
    failed: counts.failed,
  };
  next = evaluateCompletion(api, next, spec, requeue);
  const isFinishing = hasCondition(next, 'FailureTarget') || hasCondition(next, 'SuccessCriteriaMet');
  if (isFinishing) {
    for (const pod of pods) if (isPodActive(pod)) api.delete(Builtin.Pod, pod.metadata);
    if (listOwnedPods(api, job).every((pod) => isPodFinished(pod) && !isTracked(pod)))
      next = addTerminalCondition(api, next);
  } else {
    createMissingPods(api, job, spec, next, requeue, failures.get(uid));
  }
  writeStatus(api, job, next);
}

/** Deletes a finished Job when its `ttlSecondsAfterFinished` has elapsed. */
function deleteAfterTtl(api: SandboxApi, job: KubeObject, requeue: Requeue): void {
  const ttl = recordAt(job, 'spec')['ttlSecondsAfterFinished'];
  if (ttl === undefined) return;
  const terminalCondition = recordsAt(job, 'status', 'conditions').find(
    ({ type }) => type === 'Complete' || type === 'Failed',
  );
  const remainingMs =
    Date.parse(String(terminalCondition?.['lastTransitionTime'])) + Number(ttl) * 1000 - api.clock.now();
  if (remainingMs > 0) requeue(remainingMs);
  else api.delete(Builtin.Job, job.metadata, { propagationPolicy: 'Foreground' });
}

/** Counts the Pods that have finished since the last reconcile and removes their tracking finalizer. */
function countFinishedPods(
  api: SandboxApi,
  pods: readonly KubeObject[],
  spec: JsonObject,
  status: JsonObject,
): { succeeded: number; failed: number; newlyFailed: number } {
  let succeeded = Number(status['succeeded'] ?? 0);
  let newlyFailed = 0;
  for (const pod of pods) {
    if (!isTracked(pod)) continue;
    const hasSucceeded = getPodPhase(pod) === 'Succeeded';
    const hasFailed =
      getPodPhase(pod) === 'Failed' || (isTerminating(pod) && spec['podReplacementPolicy'] !== 'Failed');
    if (hasSucceeded) succeeded++;
    else if (hasFailed) newlyFailed++;
    if (hasSucceeded || hasFailed) removeObjectFinalizer(api, Builtin.Pod, pod, TRACKING_FINALIZER);
  }
  return { succeeded, newlyFailed, failed: Number(status['failed'] ?? 0) + newlyFailed };
}

/** Adds the `FailureTarget` or `SuccessCriteriaMet` condition once the Job's outcome is known. */
function evaluateCompletion(api: SandboxApi, status: JsonObject, spec: JsonObject, requeue: Requeue): JsonObject {
  if (hasCondition(status, 'FailureTarget') || hasCondition(status, 'SuccessCriteriaMet')) return status;
  const deadline = spec['activeDeadlineSeconds'];
  const remainingMs = Date.parse(String(status['startTime'])) + Number(deadline ?? 0) * 1000 - api.clock.now();
  const conclude = (type: string, reason: string, message: string) =>
    withJobCondition(api, status, { type, reason, message });
  if (Number(status['failed']) > Number(spec['backoffLimit']))
    return conclude('FailureTarget', 'BackoffLimitExceeded', 'Job has reached the specified backoff limit');
  if (deadline !== undefined && remainingMs <= 0)
    return conclude('FailureTarget', 'DeadlineExceeded', 'Job was active longer than specified deadline');
  if (Number(status['succeeded']) >= Number(spec['completions']))
    return conclude('SuccessCriteriaMet', 'CompletionsReached', 'Reached expected number of succeeded pods');
  if (deadline !== undefined) requeue(remainingMs);
  return status;
}

/** Adds the `Complete` or `Failed` condition once all Pods have finished and been counted. */
function addTerminalCondition(api: SandboxApi, status: JsonObject): JsonObject {
  const interim = recordsAt(status, 'conditions').find(
    ({ type }) => type === 'FailureTarget' || type === 'SuccessCriteriaMet',
  );
  if (interim?.['type'] === 'FailureTarget') return withJobCondition(api, status, { ...interim, type: 'Failed' });
  const completionTime = toKubernetesTime(api.clock.now());
  return { ...withJobCondition(api, status, { ...interim, type: 'Complete' }), completionTime };
}

/** Creates the missing Pods once the back-off from the last failure has elapsed. */
function createMissingPods(
  api: SandboxApi,
  job: KubeObject,
  spec: JsonObject,
  status: JsonObject,
  requeue: Requeue,
  lastFailure: { count: number; at: number } | undefined,
): void {
  const pods = listOwnedPods(api, job);
  const blocking = pods.filter(spec['podReplacementPolicy'] === 'Failed' ? (pod) => !isPodFinished(pod) : isPodActive);
  const desired = Math.min(Number(spec['parallelism']), Number(spec['completions']) - Number(status['succeeded']));
  if (blocking.length >= desired) return;
  if (lastFailure !== undefined) {
    const backOffMs =
      lastFailure.at + Math.min(INITIAL_BACK_OFF_MS * 2 ** (lastFailure.count - 1), MAX_BACK_OFF_MS) - api.clock.now();
    if (backOffMs > 0) {
      requeue(backOffMs);
      return;
    }
  }
  for (let missing = desired - blocking.length; missing > 0; missing--)
    createPodFromTemplate(api, Builtin.Job, job, { metadata: { finalizers: [TRACKING_FINALIZER] } });
}

function writeStatus(api: SandboxApi, job: KubeObject, status: JsonObject): void {
  const pods = listOwnedPods(api, job);
  const next = omitZeroValues({ ...status, active: pods.filter(isPodActive).length });
  const counts = {
    ready: pods.filter((pod) => isPodActive(pod) && isPodReady(pod)).length,
    terminating: pods.filter((pod) => isTerminating(pod) && !isPodFinished(pod)).length,
    uncountedTerminatedPods: {},
  };
  api.setStatus(Builtin.Job, job.metadata, { ...next, ...counts });
}

/** Removes the tracking finalizer from a Pod whose Job no longer exists. */
function releaseOrphanedPod(api: SandboxApi, key: string): void {
  const pod = api.find(Builtin.Pod, objectRefFromKey(key));
  if (pod !== undefined && jobOf(api, pod) === undefined)
    removeObjectFinalizer(api, Builtin.Pod, pod, TRACKING_FINALIZER);
}

function jobOf(api: SandboxApi, pod: KubeObject): KubeObject | undefined {
  const owner = pod.metadata.ownerReferences?.find(({ controller }) => controller === true);
  return owner === undefined ? undefined : api.store.byUid(owner.uid);
}

function isTracked(pod: KubeObject): boolean {
  return pod.metadata.finalizers?.includes(TRACKING_FINALIZER) === true;
}

function withJobCondition(api: SandboxApi, status: JsonObject, condition: JsonObject): JsonObject {
  const now = toKubernetesTime(api.clock.now());
  const next = { ...condition, status: 'True', lastProbeTime: now, lastTransitionTime: now };
  return { ...status, conditions: upsertCondition(recordsAt(status, 'conditions'), next) };
}
