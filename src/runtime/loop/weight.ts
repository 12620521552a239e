import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { CachedSecret } from '../../machines/engine/scope.ts';
import { jobPhase, jobFingerprint } from '../../machines/parts/pods/job.ts';
import { podFingerprint, podOutcomeFingerprint } from '../../machines/parts/pods/pods.ts';
import {
  type WorkloadStatus,
  daemonSetRolloutStatus,
  deploymentRolloutStatus,
  type RolloutStatus,
  statefulSetRolloutStatus,
} from '../../machines/parts/pods/rollout.ts';

/**
 * What a change of a child is to whoever looks after it. `words`: it may say something else of it, and decides nothing by
 * it, as when a Pod is bound to its node; the next look sees it, whatever that is for.
 */
export type ChangeSignificance = 'none' | 'words' | 'news';

/** Kubelets and controllers write more often than anything changes by which a decision goes. */
export function classifyManagedResourceChange(
  type: ResourceType,
  old: KubeObject | undefined,
  updated: KubeObject | undefined,
  podsOf: (job: KubeObject) => readonly KubeObject[],
): ChangeSignificance {
  if (updated === undefined) return 'news';
  if (type === Builtin.Pod) return classifyPodChange(old, updated);
  if (old === undefined) return 'news';
  if (type === Builtin.Job) return classifyJobChange(old, updated, podsOf);
  const stateOf = rolloutStateByType.get(type);
  return stateOf !== undefined &&
    isDeepStrictEqual(rolloutFingerprint(old, stateOf), rolloutFingerprint(updated, stateOf))
    ? 'words'
    : 'news';
}

function classifyJobChange(
  old: KubeObject,
  updated: KubeObject,
  podsOf: (job: KubeObject) => readonly KubeObject[],
): ChangeSignificance {
  if (isDeepStrictEqual(jobFingerprint(old), jobFingerprint(updated))) return 'none';
  const fingerprintWithoutStatus = (job: KubeObject): unknown => jobFingerprint({ ...job, status: {} });
  const isDone = jobPhase(updated, []) === 'done';
  // Its Pod is mostly heard of first, and whoever waited has gone on by now.
  const wasKnownDone = jobPhase(old, podsOf(old)) === 'done';
  return isDone && wasKnownDone && isDeepStrictEqual(fingerprintWithoutStatus(old), fingerprintWithoutStatus(updated))
    ? 'words'
    : 'news';
}

function classifyPodChange(old: KubeObject | undefined, updated: KubeObject): ChangeSignificance {
  const podIdentity = ({ metadata: { uid, labels } }: KubeObject): unknown => [uid, labels];
  if (old !== undefined && !isDeepStrictEqual(podIdentity(old), podIdentity(updated))) return 'news';
  if (!isDeepStrictEqual(old === undefined ? [] : podOutcomeFingerprint(old), podOutcomeFingerprint(updated)))
    return 'news';
  return old !== undefined && podFingerprint(old) === podFingerprint(updated) ? 'none' : 'words';
}

const rolloutStateByType: ReadonlyMap<ResourceType, (live: KubeObject) => RolloutStatus> = new Map([
  [Builtin.Deployment, deploymentRolloutStatus],
  [Builtin.StatefulSet, statefulSetRolloutStatus],
  [Builtin.DaemonSet, daemonSetRolloutStatus],
]);

/** How far a workload is, without the counts on its way there, and all of it that is not its status. */
function rolloutFingerprint(live: KubeObject, stateOf: (live: KubeObject) => RolloutStatus): unknown {
  const { status = {}, metadata, ...rest } = live as KubeObject & { status?: WorkloadStatus };
  const { complete, failed } = stateOf(live);
  return [{ ...metadata, resourceVersion: '' }, rest, complete, failed, (status.readyReplicas ?? 0) > 0];
}

/** What a Secret holds, as the cache knows it. */
export function serializeSecretDigests(object: KubeObject | undefined): string {
  return JSON.stringify((object as Partial<CachedSecret> | undefined)?.digests ?? {});
}

/** Fields of the status that every kind has; those beside them are for others to read. */
const commonStatusFields: readonly string[] = [
  'conditions',
  'observedGeneration',
  'state',
  'waitingFor',
  'cause',
  'outages',
  'machine',
];

interface CommonStatus {
  state?: string;
  observedGeneration?: number;
  conditions?: { type: string; status: string; message: string; observedGeneration?: number }[];
}

/** Which resource it is, and what is asked of it. */
export function resourceGenerationFingerprint(cr: KubeObject | undefined): string {
  const { uid, generation, deletionTimestamp } = cr?.metadata ?? {};
  return JSON.stringify([uid, generation, deletionTimestamp]);
}

/** What a change of a resource is to its owner, and to those that use it. */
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
    return 'news';
  return messageFingerprint(old) === messageFingerprint(updated) ? 'none' : 'words';
}

const healthConditions = ['Ready', 'Available', 'Stalled'];

/** What of a resource others go by: not the wording of its status, nor that it is held. */
function dependencyFingerprint(kind: KindDefinition, cr: KubeObject): string {
  const { uid, generation = 0, deletionTimestamp, labels, ownerReferences } = cr.metadata;
  const { [Annotation.operator]: _, ...annotations } = cr.metadata.annotations ?? {};
  const status = (cr['status'] ?? {}) as CommonStatus;
  const health = healthConditions.map((name) =>
    (status.conditions ?? []).some(
      ({ type, status: conditionStatus, observedGeneration = 0 }) =>
        type === name && conditionStatus === 'True' && observedGeneration >= generation,
    ),
  );
  // An owner may copy any condition that is specific to the kind, including its message.
  const generic = [...healthConditions, 'Reconciling', ...kind.stepNames];
  const specific = (status.conditions ?? []).filter(({ type }) => !generic.includes(type));
  // Of a change others say that nobody has looked at it yet, until somebody has.
  const isObserved = generation <= 1 || (status.observedGeneration ?? 0) >= generation;
  return JSON.stringify([
    uid,
    generation,
    deletionTimestamp,
    annotations,
    labels,
    ownerReferences,
    isObserved,
    health,
    specific.map(({ type, status: value, message }) => [type, value, message]),
    Object.entries(status).filter(([name]) => !commonStatusFields.includes(name)),
  ]);
}

/** What others repeat of its status in their own. */
function messageFingerprint(cr: KubeObject): string {
  const { state, conditions = [] } = (cr['status'] ?? {}) as CommonStatus;
  return JSON.stringify([state, conditions.find(({ type }) => type === 'Ready')?.message]);
}
