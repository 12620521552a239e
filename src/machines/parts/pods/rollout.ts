import type { KubeObject } from '../../../kube/object.ts';

/** How far a rollout is, read from the status. */
export interface RolloutStatus {
  readonly complete: boolean;
  /** Pods of another template take the place of those that are there, or fewer are wanted than there are. */
  readonly rolling: boolean;
  /** Where it is not complete, it says what is missing. */
  readonly message: string;
  /** The Pods that can block this rollout. Defaults to all Pods of the workload. */
  readonly pods?: readonly KubeObject[];
  readonly failed?:
    | undefined
    | {
        readonly reason: string;
        readonly message: string;
        /** Since when no Pod is let in. */ readonly deniedAt?: number;
      };
}

export function workloadImage(live: KubeObject): string | undefined {
  const spec = live['spec'] as { template?: { spec?: { containers?: { image?: string }[] } } } | undefined;
  return spec?.template?.spec?.containers?.[0]?.image;
}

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
  const complete = isObserved && updatedReplicas === desired && replicas === desired && availableReplicas === desired;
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
      // Where no two may be there at once, the old one goes first.
      (updatedReplicas < desired && failedCondition === undefined) ||
      progress === 'ReplicaSetUpdated' ||
      progress === 'NewReplicaSetCreated',
    message: isObserved
      ? describeReplicaCounts(status, desired, 'available', updatedReplicas < replicas)
      : notObservedMessage,
    ...(failedCondition === undefined ? {} : { failed: toRolloutFailure(failedCondition) }),
  };
}

/** What passes by itself does so sooner. */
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

/** How many answer; and where those are enough, what else there is to wait for. `hasOld`: of a template before. */
function describeReplicaCounts(
  status: WorkloadStatus,
  desired: number,
  countType: 'ready' | 'available',
  hasOutdatedPods: boolean,
): string {
  const { replicas = 0, updatedReplicas = 0, [`${countType}Replicas` as const]: serving = 0 } = status;
  // Those that answer may be the old ones first.
  const count = hasOutdatedPods ? Math.max(0, serving - (replicas - updatedReplicas)) : serving;
  const text = `${Math.min(count, desired)} of ${desired} ${hasOutdatedPods ? 'new ' : ''}replicas ${countType}`;
  if (count < desired) return text;
  if (replicas > desired) return `${text}; surplus Pods left to terminate: ${replicas - desired}`;
  return updatedReplicas < desired ? `${text}; outdated Pods left to update: ${desired - updatedReplicas}` : text;
}

/** `hasOld`: whether it has Pods of a template before, where that is known better than by its revisions. */
export function statefulSetRolloutStatus(live: KubeObject, hasOutdatedPods?: boolean): RolloutStatus {
  const status = (live['status'] ?? {}) as WorkloadStatus;
  const desired = specReplicas(live);
  const { readyReplicas = 0, updatedReplicas = 0, replicas = 0 } = status;
  const isObserved = (status.observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
  const isChanged = status.updateRevision !== status.currentRevision;
  const mayHaveOutdatedPods = isChanged && updatedReplicas < Math.min(replicas, desired);
  return {
    // The revisions are the same again as soon as a change is taken back, while its Pods still run.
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

/** By which nodes opt in. */
function formatNodeSelector(live: KubeObject): string {
  const spec = live['spec'] as { template?: { spec?: { nodeSelector?: Record<string, string> } } } | undefined;
  const labels = Object.entries(spec?.template?.spec?.nodeSelector ?? {});
  return labels.map(([key, value]) => `${key}=${value}`).join(' and ');
}

export function specReplicas(live: KubeObject): number {
  return ((live['spec'] ?? {}) as { replicas?: number }).replicas ?? 1;
}
