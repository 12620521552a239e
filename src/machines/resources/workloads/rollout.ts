import { isSameImage } from '../../../kube/difference.ts';
import type { V1DeploymentCondition, V1DeploymentStatus } from '@kubernetes/client-node';
import type { EntryUpdates } from '../../engine/checkpoint-entry.ts';
import type { CachedPod } from '../../engine/render-context.ts';
import type { WithPodTemplate, Deployment, DaemonSet, StatefulSet, Wire, Workload } from '../../../kube/object.ts';
import { architectureLabel } from '../../../kube/node-fit.ts';

/** The progress of a workload's rollout, derived from the workload status. */
export interface RolloutStatus {
  readonly complete: boolean;
  /** True while Pods are being replaced with a new template, or while the workload is scaling down. */
  readonly rolling: boolean;
  /** False while the status of the workload describes an earlier spec. */
  readonly isObserved: boolean;
  /** Describes the progress, including what an incomplete rollout is waiting for. */
  readonly message: string;
  /** The Pods that can block this rollout. Defaults to all Pods of the workload. */
  readonly pods?: readonly CachedPod[];
  readonly failed?:
    | undefined
    | {
        readonly reason: string;
        readonly message: string;
        /** Set if only a user can resume the rollout. */
        readonly stalled?: true;
        /** When admission started to reject new Pods, in milliseconds since the epoch. */ readonly deniedAt?: number;
      };
  /** True if Pods are unready because members are leaving a cluster, or nodes are joining or leaving a DaemonSet. */
  readonly isMembershipChanging?: true;
  /** True if all Pods are updated, and the only unready ones were not broken by a change. See `Observation.isTolerated`. */
  readonly isTolerated?: boolean;
  /** Checkpoint entries that are recorded when the rollout is complete. */
  readonly entries?: EntryUpdates;
  /** Additional entries for `checkpoint.digests`, which are recorded when the rollout is complete. */
  readonly digests?: Readonly<Record<string, string | undefined>>;
}

/** Returns the image of the first container in the Pod template of a workload. */
export function workloadImage(live: WithPodTemplate): string | undefined {
  return live.spec?.template?.spec?.containers?.[0]?.image;
}

/**
 * Returns true if the first container has the `desired` image. A digest that an admission policy has appended is ignored,
 * but the digest of the image that the operator last rolled out (`completed`) is not.
 */
export function hasImage(live: WithPodTemplate, desired: string, completed: string | undefined): boolean {
  const current = workloadImage(live);
  return current === completed ? current === desired : isSameImage(desired, current);
}

/** A rejected Pod also causes the progress deadline to pass, so it is the more specific cause. */
function findFailedCondition(conditions: readonly Wire<V1DeploymentCondition>[] = []) {
  return (
    conditions.find(({ type, status }) => type === 'ReplicaFailure' && status === 'True') ??
    conditions.find(({ type, status }) => type === 'Progressing' && status === 'False')
  );
}

export function deploymentRolloutStatus(live: Deployment): RolloutStatus {
  const status = live.status ?? {};
  const desired = specReplicas(live);
  const { replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status;
  const isObserved = isGenerationObserved(live);
  const complete = isObserved && [updatedReplicas, replicas, availableReplicas].every((count) => count === desired);
  const failedCondition = findFailedCondition(status.conditions);
  const progress = status.conditions?.find(({ type }) => type === 'Progressing')?.reason ?? '';
  return {
    complete,
    isObserved,
    rolling:
      !isObserved ||
      updatedReplicas < replicas ||
      replicas > desired ||
      // Too few updated Pods also means that a rollout is in progress: the Recreate strategy deletes the old Pod before
      // it creates the new one.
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
}: Wire<V1DeploymentCondition>): RolloutStatus['failed'] {
  const deniedAt = type === 'ReplicaFailure' ? Date.parse(lastTransitionTime) : NaN;
  return { reason, message, ...(Number.isNaN(deniedAt) ? {} : { deniedAt }) };
}

const notObservedMessage = 'waiting for kube-controller-manager to process the latest spec of the workload';

/**
 * Formats the number of ready or available replicas for a status message. If that number is sufficient, the message
 * also states what the rollout is waiting for.
 */
function describeReplicaCounts(
  status: Partial<Wire<V1DeploymentStatus>>,
  desired: number,
  countType: 'ready' | 'available',
  hasOutdatedPods: boolean,
): string {
  const { replicas = 0, updatedReplicas = 0, [`${countType}Replicas` as const]: serving = 0 } = status;
  // Count the new replicas that are ready, assuming that all outdated Pods are ready. The workload status does not show
  // which Pods are ready.
  const count = hasOutdatedPods ? Math.max(0, serving - (replicas - updatedReplicas)) : serving;
  const replicaSummary = `${Math.min(count, desired)} of ${desired} ${hasOutdatedPods ? 'new ' : ''}replicas ${countType}`;
  if (count < desired) return replicaSummary;
  const [surplusCount, outdatedCount] = [replicas - desired, desired - updatedReplicas];
  if (surplusCount > 0) return `${replicaSummary}; waiting for ${surplusCount} surplus Pod(s) to terminate`;
  return outdatedCount > 0
    ? `${replicaSummary}; waiting for ${outdatedCount} outdated Pod(s) to be replaced`
    : replicaSummary;
}

/**
 * Returns the rollout status of a StatefulSet. Pass `hasOutdatedPods` if the caller has more accurate information than
 * the revisions in the status.
 */
export function statefulSetRolloutStatus(live: StatefulSet, hasOutdatedPods?: boolean): RolloutStatus {
  const status: Partial<StatefulSet['status']> = live.status ?? {};
  const desired = specReplicas(live);
  const { readyReplicas = 0, updatedReplicas = 0, replicas = 0 } = status;
  const isObserved = isGenerationObserved(live);
  const isChanged = status.updateRevision !== status.currentRevision;
  const mayHaveOutdatedPods = isChanged && updatedReplicas < Math.min(replicas, desired);
  return {
    // Use the replica counts to decide whether the rollout is complete. `currentRevision` and `updateRevision` are
    // unreliable: reverting a template change makes them equal while changed Pods still run.
    complete: isObserved && updatedReplicas === desired && replicas === desired && readyReplicas === desired,
    isObserved,
    rolling: !isObserved || isChanged || replicas > desired,
    message: isObserved
      ? describeReplicaCounts(status, desired, 'ready', hasOutdatedPods ?? mayHaveOutdatedPods)
      : notObservedMessage,
  };
}

export function daemonSetRolloutStatus(live: DaemonSet): RolloutStatus {
  const status: Partial<DaemonSet['status']> = live.status ?? {};
  const { desiredNumberScheduled: desired = 0, updatedNumberScheduled = 0, numberAvailable = 0 } = status;
  const isObserved = isGenerationObserved(live);
  return {
    complete: isObserved && updatedNumberScheduled === desired && numberAvailable === desired,
    isObserved,
    rolling: !isObserved || updatedNumberScheduled < desired,
    message: !isObserved
      ? notObservedMessage
      : desired === 0
        ? `the DaemonSet has no Pods, because no eligible node has the label ${formatNodeSelector(live)}`
        : `${Math.min(updatedNumberScheduled, numberAvailable)} of ${desired} nodes ready`,
  };
}

/** Formats the labels that a node needs to run the DaemonSet. */
function formatNodeSelector(live: DaemonSet): string {
  const { [architectureLabel]: architecture, ...selector } = live.spec?.template.spec?.nodeSelector ?? {};
  const labels = Object.entries(selector).map(([key, value]) => `${key}=${value}`);
  return [...labels, ...(architecture === undefined ? [] : [`the architecture ${architecture}`])].join(' and ');
}

export function isGenerationObserved({ metadata, status }: Workload): boolean {
  return (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
}

export function specReplicas(live: WithPodTemplate): number {
  return (live.spec ?? {}).replicas ?? 1;
}
