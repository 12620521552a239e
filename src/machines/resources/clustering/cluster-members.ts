import type { CachedPod } from '../../engine/render-context.ts';
import type { KubeObject, StatefulSet } from '../../../kube/object.ts';
import {
  isServing,
  revisionOf,
  isPodTerminating,
  hasAnyPodStarted,
  isPodReady,
  isNodeUnreachable,
  podReadinessTimes,
  findPodFailure,
  type PodFailure,
} from '../pods/pods.ts';
import {
  isGenerationObserved,
  type RolloutStatus,
  statefulSetRolloutStatus,
  specReplicas,
} from '../workloads/rollout.ts';

/**
 * Functions that inspect the members of a quorum-based cluster, such as Galera. The guards of the `Membership` workflow
 * in membership.ts call them.
 */

/** The observed and the desired state of a quorum-based cluster that runs as a StatefulSet. */
export interface QuorumClusterState {
  readonly live: StatefulSet | undefined;
  readonly pods: readonly CachedPod[];
  /** The final number of members that the spec requests. */
  readonly desired: number;
  /**
   * Returns the cluster size that the operator last published to the Pods through a Secret. Unlike `spec.replicas`,
   * this value survives the deletion of the StatefulSet.
   */
  readonly publishedCount: () => number | undefined;
  /**
   * Set if a surplus Pod leaves the cluster by itself when the operator publishes a lower cluster size. The Pod then
   * becomes unready.
   */
  readonly scaleDownMode: 'selfRemoval' | undefined;
  /**
   * The cluster size that the operator has persisted for this custom resource. Only a scale-down by the operator lowers
   * it.
   */
  readonly recorded: number | undefined;
  /** Returns the cluster size that the existing PVCs imply: the highest ordinal that has a PVC, plus one. */
  readonly claims: () => number;
  /**
   * Returns true if this ordinal's PVC is recorded as a copy of the cluster's data. Returns false while the PVC is
   * being deleted.
   */
  readonly holdsData: (ordinal: number) => boolean;
  /**
   * Returns the UID of this ordinal's PVC if the PVC may hold data that the operator has not confirmed. This is the
   * case if a member has started on the PVC, but has not been ready.
   */
  readonly unconfirmedCopy: (ordinal: number) => string | undefined;
}

/**
 * Returns true if the cluster must grow and all existing Pods are ready and up to date. A standalone server must first
 * be converted to a cluster.
 */
export function canAddMembers(cluster: QuorumClusterState): boolean {
  const size = currentClusterSize(cluster);
  return cluster.desired > size && size === liveReplicas(cluster) && isStable(cluster.live, cluster.pods, isServing);
}

/** Returns true if the cluster must shrink and the member with the highest ordinal can safely leave. */
export function canRemoveLastMember(cluster: QuorumClusterState): boolean {
  const size = currentClusterSize(cluster);
  return cluster.desired < size && size === liveReplicas(cluster) && canRemoveMember(cluster, size - 1);
}

/**
 * Returns true if the Pod with the highest ordinal has left the cluster during a scale-down. Always returns true if
 * members do not remove themselves (see `scaleDownMode`), because there is then nothing to wait for.
 */
export function hasLastMemberLeft(cluster: QuorumClusterState): boolean {
  if (cluster.scaleDownMode !== 'selfRemoval') return true;
  const size = currentClusterSize(cluster);
  const last = memberAt(cluster.pods, size - 1);
  // Treat the last Pod as a cluster member while it is ready or its node is unreachable. On an unreachable node, it may
  // not have received the lower cluster size.
  const mayBeMember = last !== undefined && (isPodReady(last) || isNodeUnreachable(last));
  return !mayBeMember && (cluster.publishedCount() ?? size) < size;
}

/**
 * Counts the members of a cluster:
 *
 * - `ready`: the Pods that are serving.
 * - `down`: the Pods on unreachable nodes, and the unready Pods that are not starting, terminating or leaving.
 * - `joined`: the size from which the quorum is computed. It is the highest ordinal of a ready or down Pod, plus one.
 */
export function countMembers(cluster: QuorumClusterState): Record<'ready' | 'down' | 'joined', number> {
  const size = currentClusterSize(cluster);
  const members = cluster.pods.filter((pod) => ordinalOf(pod) < size);
  const ready = members.filter(isServing);
  const down = members.filter(
    (pod) =>
      isNodeUnreachable(pod) ||
      (!isPodReady(pod) &&
        !isJoining(pod) &&
        pod.metadata.deletionTimestamp === undefined &&
        ordinalOf(pod) < (cluster.publishedCount() ?? size)),
  );
  const joined = Math.max(0, ...[...ready, ...down].map((pod) => ordinalOf(pod) + 1));
  return { ready: ready.length, down: down.length, joined };
}

/** Returns the number of members that the cluster has, including stopped ones. Returns 0 for a new cluster. */
export function currentClusterSize(cluster: QuorumClusterState): number {
  const { pods, publishedCount, recorded = 0, claims } = cluster;
  const replicas = liveReplicas(cluster);
  if (replicas > 0) return Math.max(replicas, recorded);
  return Math.max(publishedCount() ?? 0, recorded) || Math.max(pods.length, claims());
}

/** Returns `spec.replicas` of the StatefulSet, or 0 if it does not exist. */
export function liveReplicas({ live }: Pick<QuorumClusterState, 'live'>): number {
  return live === undefined ? 0 : specReplicas(live);
}

/** Formats a member count as the content of the file that the members read. */
export function formatMemberCount(count: number): string {
  return `${count}\n`;
}

/**
 * Returns true if the Pod with this ordinal can safely leave the cluster. A Pod that cannot start has never joined.
 * Such a Pod can be removed immediately, and never blocks the removal of other Pods.
 */
function canRemoveMember(cluster: QuorumClusterState, ordinal: number): boolean {
  const { live, pods, holdsData, unconfirmedCopy, scaleDownMode, publishedCount } = cluster;
  const last = memberAt(pods, ordinal);
  // Keep a Pod that may hold data until another Pod with the data is ready. Only a ready Pod is known to have the
  // latest writes.
  const mayHoldData = holdsData(ordinal) || unconfirmedCopy(ordinal) !== undefined;
  if (mayHoldData && !pods.some((pod) => pod !== last && isServing(pod) && holdsData(ordinalOf(pod)))) return false;
  if (last !== undefined && isPodUnableToStart(last)) return live !== undefined && isGenerationObserved(live);
  const isHealthy = (pod: CachedPod): boolean => pod === last || isServing(pod) || isPodUnableToStart(pod);
  const members = scaleDownMode === 'selfRemoval' ? (publishedCount() ?? Infinity) : Infinity;
  if (ordinal < members) return isStable(live, pods, isHealthy);
  // Pods beyond the published size are leaving and stay unready, which blocks a rollout. Their removal therefore waits
  // neither for that rollout nor for each other.
  return areAllPodsHealthy(live, pods, (pod) => isHealthy(pod) || ordinalOf(pod) >= members);
}

/** Returns true if the Pod has never started and cannot start, for example because it is unschedulable. */
export function isPodUnableToStart(pod: CachedPod): boolean {
  return !hasAnyPodStarted([pod]) && findPodFailure([pod]) !== undefined;
}

/** Returns true if all Pods exist, are up to date and satisfy `isHealthy`. */
function isStable(
  live: StatefulSet | undefined,
  pods: readonly CachedPod[],
  isHealthy: (pod: CachedPod) => boolean,
): boolean {
  return areAllPodsHealthy(live, pods, isHealthy) && outdatedPods(live, pods).length === 0;
}

/** Returns true if all Pods exist and satisfy `isHealthy`. The Pods may be outdated. */
function areAllPodsHealthy(
  live: StatefulSet | undefined,
  pods: readonly CachedPod[],
  isHealthy: (pod: CachedPod) => boolean,
): live is StatefulSet {
  return (
    live !== undefined &&
    usesOnDeleteStrategy(live) &&
    isGenerationObserved(live) &&
    pods.length === specReplicas(live) &&
    pods.every(isHealthy)
  );
}

export function memberAt(pods: readonly CachedPod[], ordinal: number): CachedPod | undefined {
  return pods.find((pod) => ordinalOf(pod) === ordinal);
}

/**
 * Returns the outdated Pod to replace next, or undefined if none can be replaced safely. An unready Pod comes first.
 * Ready Pods follow in descending ordinal order.
 */
export function nextMemberToReplace({ live, pods }: QuorumClusterState): CachedPod | undefined {
  if (live === undefined || !usesOnDeleteStrategy(live)) return undefined;
  const outdatedMembers = outdatedPods(live, pods);
  const unavailable = pods.filter((pod) => !isServing(pod));
  if (!isGenerationObserved(live) || pods.length < specReplicas(live) || unavailable.length > 1) return undefined;
  // A Pod on an unreachable node is not replaced, because it may still be accepting writes.
  if (unavailable.length === 1) return outdatedMembers.find((pod) => pod === unavailable[0] && !isNodeUnreachable(pod));
  return outdatedMembers.toSorted((a, b) => ordinalOf(b) - ordinalOf(a))[0];
}

/**
 * Returns true if the StatefulSet uses the `OnDelete` strategy, which leaves Pod replacement to the operator. After a
 * standalone server becomes a cluster, its StatefulSet must be recreated to get this strategy.
 */
export function usesOnDeleteStrategy(live: StatefulSet): boolean {
  return live.spec?.updateStrategy?.type === 'OnDelete';
}

/**
 * Returns the rollout status of a cluster. The operator scales the StatefulSet gradually, so the rollout counts as
 * complete only when the StatefulSet has `desired` replicas.
 *
 * @param publishedCount The member count in the `-members` Secret, which the Pods read. During a scale-down, the operator
 *   lowers this count first, and the surplus Pod then leaves the cluster.
 */
export function clusterRolloutStatus(
  live: StatefulSet,
  pods: readonly CachedPod[],
  desired: number,
  publishedCount = Infinity,
): RolloutStatus {
  // With `OnDelete`, `currentRevision` never catches up with `updateRevision`, so the Pod labels are compared instead.
  const hasOutdatedPods = outdatedPods(live, pods).length > 0;
  const state = statefulSetRolloutStatus(live, hasOutdatedPods);
  const { replicas = 0, readyReplicas = 0 } = live.status ?? {};
  const isScaling = specReplicas(live) !== desired;
  const isMinority = readyReplicas > 0 && !hasQuorum(live, pods);
  const message = isMinority ? `${state.message}, which is not a quorum` : state.message;
  const remaining = pods.filter((pod) => ordinalOf(pod) < publishedCount && isServing(pod));
  const isMemberLeaving = Math.max(desired, publishedCount) < specReplicas(live) && remaining.length === publishedCount;
  return {
    ...state,
    ...(isMemberLeaving && { isMembershipChanging: true }),
    complete: state.complete && !isScaling,
    rolling: !isGenerationObserved(live) || isScaling || replicas > desired || hasOutdatedPods || pods.some(isJoining),
    message: isScaling ? `${message}; scaling to ${desired}` : message,
  };
}

/** Returns true if a majority of the `desired` members is serving, the others have a lasting fault, and none is outdated. */
export function hasOnlyFailedMinority(live: StatefulSet, pods: readonly CachedPod[], desired: number): boolean {
  const serving = pods.filter(isServing).length;
  const isSteady = (pod: CachedPod) => isServing(pod) || isNodeUnreachable(pod) || findPodFailure([pod]) !== undefined;
  return pods.length === desired && serving < desired && serving * 2 > desired && isStable(live, pods, isSteady);
}

/**
 * Returns true if more than half of the members are ready. During a scale-up, new Pods count only after they have
 * joined.
 */
export function hasQuorum(live: StatefulSet, pods: readonly CachedPod[]): boolean {
  const { readyReplicas = 0 } = live.status ?? {};
  const joined = Math.max(0, ...pods.filter((pod) => !isJoining(pod)).map((pod) => ordinalOf(pod) + 1));
  return readyReplicas * 2 > Math.min(joined, specReplicas(live));
}

/**
 * Reports the members on unreachable nodes, for a cluster without quorum. Only an administrator can determine whether
 * those nodes will return.
 */
export function findUnreachableMembers(live: StatefulSet, pods: readonly CachedPod[]): PodFailure | undefined {
  const missing = pods.filter(isNodeUnreachable).toSorted((a, b) => ordinalOf(a) - ordinalOf(b));
  const [first] = missing;
  if (first === undefined) return undefined;
  const members = missing.map((pod) => `Pod/${pod.metadata.name} on Node/${String(pod['nodeName'])}`).join(' and ');
  const message =
    `StatefulSet/${live.metadata.name} may have lost quorum, because these cluster members are on unreachable nodes: ${members}. ` +
    'The cluster recovers automatically when their nodes return. If you remove a member from the cluster instead of waiting, you lose any data that it has not replicated';
  return { reason: 'MemberMissing', message, involvedObject: { kind: first.kind, name: first.metadata.name } };
}

/** The longest expected time between the creation of a Pod and the first status from its kubelet. */
export const firstPodStatusDelayMs = 15_000;

/** Returns true if the Pod is not ready and has never been ready. */
function isJoining(pod: CachedPod): boolean {
  const { since } = podReadinessTimes(pod, false);
  const createdAt = Date.parse(pod.metadata.creationTimestamp ?? '');
  return !isPodReady(pod) && (since === undefined || since - createdAt < firstPodStatusDelayMs);
}

function outdatedPods(live: StatefulSet, pods: readonly CachedPod[]): readonly CachedPod[] {
  const { updateRevision } = live.status ?? {};
  return pods.filter(
    (pod) => !isPodTerminating(pod) && updateRevision !== undefined && revisionOf(pod) !== updateRevision,
  );
}

/** Returns the ordinal of a StatefulSet's Pod or PVC. */
export function ordinalOf({ metadata: { name } }: KubeObject): number {
  return Number(name.slice(name.lastIndexOf('-') + 1));
}
