import type { KubeObject } from '../../kube/object.ts';

/** The progress of a workload's rollout, derived from the workload status. */
export interface RolloutStatus {
  readonly complete: boolean;
  /** True while Pods are being replaced with a new template, or while the workload is scaling down. */
  readonly rolling: boolean;
  /** Describes the progress, including what an incomplete rollout is waiting for. */
  readonly message: string;
  /** The Pods that can block this rollout. Defaults to all Pods of the workload. */
  readonly pods?: readonly KubeObject[];
  readonly failed?:
    | undefined
    | {
        readonly reason: string;
        readonly message: string;
        /** When admission started to reject new Pods, in milliseconds since the epoch. */ readonly deniedAt?: number;
      };
}

/** Returns the image of the first container in the Pod template of a workload. */
export function workloadImage(live: KubeObject): string | undefined {
  const spec = live['spec'] as { template?: { spec?: { containers?: { image?: string }[] } } } | undefined;
  return spec?.template?.spec?.containers?.[0]?.image;
}

/** The status fields of a Deployment or a StatefulSet. */
export interface WorkloadStatus {
  observedGeneration?: number;
  replicas?: number;
  readyReplicas?: number;
  updatedReplicas?: number;
  availableReplicas?: number;
  currentRevision?: string;
  updateRevision?: string;
  conditions?: Condition[];
}

interface Condition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
}

export function deploymentRolloutStatus(live: KubeObject): RolloutStatus {
  const status = (live['status'] ?? {}) as WorkloadStatus;
  const desired = specReplicas(live);
  const { replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status;
  const isObserved = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  const complete = isObserved && [updatedReplicas, replicas, availableReplicas].every((count) => count === desired);
  const failedCondition = status.conditions?.find(
    (condition) =>
      (condition.type === 'ReplicaFailure' && condition.status === 'True') ||
      (condition.type === 'Progressing' && condition.status === 'False'),
  );
  const progress = status.conditions?.find(({ type }) => type === 'Progressing')?.reason ?? '';
  return {
    complete,
    rolling:
      !isObserved ||
      updatedReplicas < replicas ||
      replicas > desired ||
      // With the Recreate strategy, the old Pod is deleted before the new one is created.
      (updatedReplicas < desired && failedCondition === undefined) ||
      ['ReplicaSetUpdated', 'NewReplicaSetCreated'].includes(progress),
    message: isObserved
      ? describeReplicaCounts(status, desired, 'available', updatedReplicas < replicas)
      : notObservedMessage,
    ...(failedCondition === undefined ? {} : { failed: toRolloutFailure(failedCondition) }),
  };
}

/** A rejected Pod creation is reported as stalled only after this time. Transient rejections clear sooner. */
export const admissionDenialGraceMs = 5_000;

function toRolloutFailure({
  type,
  reason = type,
  message = '',
  lastTransitionTime = '',
}: Condition): RolloutStatus['failed'] {
  const deniedAt = type === 'ReplicaFailure' ? Date.parse(lastTransitionTime) : NaN;
  return { reason, message, ...(Number.isNaN(deniedAt) ? {} : { deniedAt }) };
}

const notObservedMessage = 'waiting for the Kubernetes controller to observe the latest spec of the workload';

/**
 * Formats the number of ready or available replicas. If there are enough, adds what else the rollout is waiting for.
 */
function describeReplicaCounts(
  status: WorkloadStatus,
  desired: number,
  countType: 'ready' | 'available',
  hasOutdatedPods: boolean,
): string {
  const { replicas = 0, updatedReplicas = 0, [`${countType}Replicas` as const]: serving = 0 } = status;
  // The status does not show which Pods are ready, so assume that the outdated ones are.
  const count = hasOutdatedPods ? Math.max(0, serving - (replicas - updatedReplicas)) : serving;
  const text = `${Math.min(count, desired)} of ${desired} ${hasOutdatedPods ? 'new ' : ''}replicas ${countType}`;
  if (count < desired) return text;
  if (replicas > desired) return `${text}; surplus Pods left to terminate: ${replicas - desired}`;
  return updatedReplicas < desired ? `${text}; outdated Pods left to update: ${desired - updatedReplicas}` : text;
}

/**
 * Returns the rollout status of a StatefulSet. Pass `hasOutdatedPods` if the caller has more accurate information than
 * the revisions in the status.
 */
export function statefulSetRolloutStatus(live: KubeObject, hasOutdatedPods?: boolean): RolloutStatus {
  const status = (live['status'] ?? {}) as WorkloadStatus;
  const desired = specReplicas(live);
  const { readyReplicas = 0, updatedReplicas = 0, replicas = 0 } = status;
  const isObserved = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  const isChanged = status.updateRevision !== status.currentRevision;
  const mayHaveOutdatedPods = isChanged && updatedReplicas < Math.min(replicas, desired);
  return {
    // The revisions are not compared. After a reverted change they are equal again, although Pods with that change
    // still run.
    complete: isObserved && updatedReplicas === desired && replicas === desired && readyReplicas === desired,
    rolling: !isObserved || isChanged || replicas > desired,
    message: isObserved
      ? describeReplicaCounts(status, desired, 'ready', hasOutdatedPods ?? mayHaveOutdatedPods)
      : notObservedMessage,
  };
}

export interface DaemonSetCounts {
  observedGeneration?: number;
  desiredNumberScheduled?: number;
  updatedNumberScheduled?: number;
  numberAvailable?: number;
}

export function daemonSetRolloutStatus(live: KubeObject): RolloutStatus {
  const status = (live['status'] ?? {}) as DaemonSetCounts;
  const { desiredNumberScheduled: desired = 0, updatedNumberScheduled = 0, numberAvailable = 0 } = status;
  const isObserved = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  return {
    complete: isObserved && updatedNumberScheduled === desired && numberAvailable === desired,
    rolling: !isObserved || updatedNumberScheduled < desired,
    message: !isObserved
      ? notObservedMessage
      : desired === 0
        ? `no eligible node has the label ${formatNodeSelector(live)}`
        : `${Math.min(updatedNumberScheduled, numberAvailable)} of ${desired} nodes ready`,
  };
}

/** Formats the labels that a node needs to run the DaemonSet. */
function formatNodeSelector(live: KubeObject): string {
  const spec = live['spec'] as { template?: { spec?: { nodeSelector?: Record<string, string> } } } | undefined;
  const labels = Object.entries(spec?.template?.spec?.nodeSelector ?? {});
  return labels.map(([key, value]) => `${key}=${value}`).join(' and ');
}

export function specReplicas(live: KubeObject): number {
  return ((live['spec'] ?? {}) as { replicas?: number }).replicas ?? 1;
}
