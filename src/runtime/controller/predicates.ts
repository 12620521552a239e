import { isDeepStrictEqual } from 'node:util';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { fingerprintProblems, readProblems } from '../../machines/engine/status/problem.ts';
import { ifOpen } from '../../machines/engine/status/run.ts';
import { Builtin, type KubeObject, type ResourceType, type Workload, asWorkload } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { CachedSecret } from '../../machines/engine/render-context.ts';
import { podFingerprint, podOutcomeFingerprint } from '../../machines/resources/pods/pods.ts';
import {
  daemonSetRolloutStatus,
  deploymentRolloutStatus,
  type RolloutStatus,
  statefulSetRolloutStatus,
} from '../../machines/resources/workloads/rollout.ts';
import { jobFingerprint } from '../../machines/resources/jobs/live-job.ts';
import { attemptPhase } from '../../machines/resources/jobs/job-phase.ts';

/**
 * How a change affects the custom resource that watches the object. `none` needs no reconcile. `messageOnly` can change only
 * a status message, so the reconcile is delayed. `significant` can change a decision and triggers a reconcile immediately.
 */
export type ChangeSignificance = 'none' | 'messageOnly' | 'significant';

/**
 * Classifies a change to a managed resource or Pod for its owner. Most writes by kubelets and controllers do not affect
 * any decision. `old` is undefined for a creation and `updated` for a deletion.
 */
export function classifyManagedResourceChange(
  type: ResourceType,
  old: KubeObject | undefined,
  updated: KubeObject | undefined,
  podsOf: (job: KubeObject) => readonly KubeObject[],
): ChangeSignificance {
  if (updated === undefined) return 'significant';
  if (type === Builtin.Pod) return classifyPodChange(old, updated);
  if (old === undefined) return 'significant';
  if (type === Builtin.Job) return classifyJobChange(old, updated, podsOf);
  const [before, after] = [old, updated].map(asWorkload);
  return before && after && isDeepStrictEqual(rolloutFingerprint(before), rolloutFingerprint(after))
    ? 'messageOnly'
    : 'significant';
}

function classifyJobChange(
  old: KubeObject,
  updated: KubeObject,
  podsOf: (job: KubeObject) => readonly KubeObject[],
): ChangeSignificance {
  if (isDeepStrictEqual(jobFingerprint(old), jobFingerprint(updated))) return 'none';
  const fingerprintWithoutStatus = (job: KubeObject): unknown => jobFingerprint({ ...job, status: {} });
  const isDone = attemptPhase(updated, []) === 'passed';
  // Check whether the Job's success was already visible on its Pod. The Pod usually changes before the Job's status
  // does, so the Job's owner has already reacted.
  const wasKnownDone = attemptPhase(old, podsOf(old)) === 'passed';
  return isDone && wasKnownDone && isDeepStrictEqual(fingerprintWithoutStatus(old), fingerprintWithoutStatus(updated))
    ? 'messageOnly'
    : 'significant';
}

function classifyPodChange(old: KubeObject | undefined, updated: KubeObject): ChangeSignificance {
  const podIdentity = ({ metadata: { uid, labels } }: KubeObject): unknown => [uid, labels];
  if (old !== undefined && !isDeepStrictEqual(podIdentity(old), podIdentity(updated))) return 'significant';
  if (!isDeepStrictEqual(old === undefined ? [] : podOutcomeFingerprint(old), podOutcomeFingerprint(updated)))
    return 'significant';
  return old !== undefined && podFingerprint(old) === podFingerprint(updated) ? 'none' : 'messageOnly';
}

function rolloutStatusOf(live: Workload): RolloutStatus {
  if (live.kind === 'Deployment') return deploymentRolloutStatus(live);
  return live.kind === 'StatefulSet' ? statefulSetRolloutStatus(live) : daemonSetRolloutStatus(live);
}

/**
 * Returns the parts of a workload that affect decisions: everything outside the status, the rollout result and whether
 * any replica is ready.
 */
function rolloutFingerprint(live: Workload): unknown {
  const { status: _, metadata, ...rest } = live;
  const { complete, failed } = rolloutStatusOf(live);
  const hasReadyReplica = live.kind !== 'DaemonSet' && (live.status?.readyReplicas ?? 0) > 0;
  return [{ ...metadata, resourceVersion: '' }, rest, complete, failed, hasReadyReplica];
}

/** Serializes the per-key digests of a cached Secret, so that two versions can be compared. */
export function serializeSecretDigests(object: Partial<CachedSecret> | undefined): string {
  return JSON.stringify(object?.digests ?? {});
}

/** The status fields that the engine writes. All other status fields are outputs that other resources read. */
const commonStatusFields: readonly string[] = [
  'conditions',
  'observedGeneration',
  'state',
  'step',
  'workflows',
  'replicas',
  'diagnosis',
  'waitingFor',
  'cause',
  'problems',
  'run',
  'incident',
  'machine',
];

/** Returns a string that changes when a custom resource is recreated, gets a new spec or starts terminating. */
export function resourceGenerationFingerprint(cr: KubeObject | undefined): string {
  const { uid, generation, deletionTimestamp } = cr?.metadata ?? {};
  return JSON.stringify([uid, generation, deletionTimestamp]);
}

/** Classifies a change to a custom resource for its owner and its dependents. */
export function classifyChangeForDependents(
  kind: KindDefinition,
  old: KubeObject | undefined,
  updated: KubeObject | undefined,
): ChangeSignificance {
  if (
    old === undefined ||
    updated === undefined ||
    dependencyFingerprint(kind, old) !== dependencyFingerprint(kind, updated)
  )
    return 'significant';
  return messageFingerprint(old) === messageFingerprint(updated) ? 'none' : 'messageOnly';
}

const healthConditions = ['Ready', 'Available', 'Stalled', 'Degraded'];

/**
 * Serializes a custom resource for change detection. The result has only the fields that affect decisions of its owner
 * and dependents. It omits generic status messages, finalizers and the annotation that names the managing operator.
 */
function dependencyFingerprint(kind: KindDefinition, cr: StoredResource): string {
  const { uid, generation = 0, deletionTimestamp, labels, ownerReferences } = cr.metadata;
  const { [kind.operator.annotations.operator]: _, ...annotations } = cr.metadata.annotations ?? {};
  const status = cr.status ?? {};
  const health = healthConditions.map((name) =>
    (status.conditions ?? []).some(
      ({ type, status: conditionStatus, observedGeneration = 0 }) =>
        type === name && conditionStatus === 'True' && observedGeneration >= generation,
    ),
  );
  // Select the kind-specific conditions. Their messages are compared too, because an owner may copy these conditions
  // into its own status.
  const generic = [...healthConditions, 'Reconciling', 'Progressing', ...kind.stepNames];
  const specific = (status.conditions ?? []).filter(({ type }) => !generic.includes(type));
  // Include whether `observedGeneration` has caught up, because owners and dependents report a spec change as pending
  // until then.
  const isObserved = generation <= 1 || (status.observedGeneration ?? 0) >= generation;
  return JSON.stringify([
    uid,
    generation,
    deletionTimestamp,
    annotations,
    labels,
    ownerReferences,
    isObserved,
    status.machine?.revision?.isOutdated,
    status.machine?.revision?.isReady,
    status.cause?.isTolerated,
    fingerprintProblems(readProblems(cr)),
    // During an incident, a change can end without a change of the conditions.
    ifOpen(status.incident) && status.run?.endTime,
    health,
    status.workflows?.map(({ name, state }) => [name, state]),
    specific.map(({ type, status: value, message }) => [type, value, message]),
    Object.entries(status).filter(([name]) => !commonStatusFields.includes(name)),
  ]);
}

/** Serializes the state and the messages, which owners and dependents copy into their own status. */
function messageFingerprint(cr: StoredResource): string {
  const { state, diagnosis, conditions = [] } = cr.status ?? {};
  return JSON.stringify([
    state,
    diagnosis,
    readProblems(cr).filter(({ severity }) => severity !== 'Planned'),
    conditions.find(({ type }) => type === 'Ready')?.message,
  ]);
}
