import type { KubeObject } from '../../../kube/object.ts';
import { KubernetesLabel } from '../../engine/annotations.ts';
import {
  hasAnyPodStarted,
  isPodReady,
  isNodeUnreachable,
  podReadinessTimes,
  findPodFailure,
  type PodFailure,
} from './pods.ts';
import { type WorkloadStatus, type RolloutStatus, statefulSetRolloutStatus, specReplicas } from './rollout.ts';

/**
 * Members of a cluster that only most of them keep alive. So one at a time is replaced, added to, or taken away, and only
 * while all others answer.
 */

/** A cluster as it is, and as it is wanted. */
export interface QuorumClusterState {
  readonly live: KubeObject | undefined;
  readonly pods: readonly KubeObject[];
  /** How many there are to be in the end. */
  readonly desired: number;
  /** How many they were last told to be, and the only one who knows how many have data where there is no set. */
  readonly publishedCount: () => number | undefined;
  /** Who is told that it is one too many takes its leave of the others first, and answers nobody when it has. */
  readonly scaleDownMode: 'by itself' | undefined;
  /** The member count in the checkpoint. Only the operator's own scale-down lowers it. */
  readonly recorded: number | undefined;
  /** The highest ordinal that has a PVC, plus one. */
  readonly claims: () => number;
  /** Whether the PVC of this ordinal is recorded as holding the cluster's data, and is not being deleted. */
  readonly holdsData: (ordinal: number) => boolean;
}

/**
 * How many there are to be now. More are made once those that are there are as wanted now: the first may have to become a
 * cluster before. One at a time leaves, from the last.
 */
export function nextClusterReplicas(cluster: QuorumClusterState): number {
  const { live, pods, desired, publishedCount, scaleDownMode } = cluster;
  const size = currentClusterSize(cluster);
  if (size === 0 || desired === 0) return desired;
  // Any member can have the newest data, so all of them start before the size changes.
  if (size === desired || size > liveReplicas(cluster)) return size;
  if (desired > size) return isStable(live, pods, isServing) ? desired : size;
  const last = memberAt(pods, size - 1);
  // One that is out of sight may not have heard that it is to leave.
  const mayBeMember = last !== undefined && (isPodReady(last) || isNodeUnreachable(last));
  const mustStay = scaleDownMode === 'by itself' && ((publishedCount() ?? size) >= size || mayBeMember);
  return canRemoveMember(cluster, size - 1) && !mustStay ? size - 1 : size;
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

/** How many of them are to stay in the cluster: while one leaves by itself, one less than there are. */
export function nextMemberCount(cluster: QuorumClusterState): number {
  const { desired, publishedCount, scaleDownMode } = cluster;
  // A stopped cluster keeps its size. A Pod that read a lower count would not wait for the other members.
  if (desired === 0) return currentClusterSize(cluster);
  const size = nextClusterReplicas(cluster);
  if (scaleDownMode !== 'by itself') return Math.max(size, liveReplicas(cluster));
  if (desired >= size) return size;
  // Who was told to leave may have begun to.
  const published = publishedCount() ?? size;
  if (published < size) return Math.max(published, desired);
  return size <= liveReplicas(cluster) && canRemoveMember(cluster, size - 1) ? size - 1 : size;
}

/** As members read it. */
export function formatMemberCount(count: number): string {
  return `${count}\n`;
}

/** One that cannot begin is no member: it may go at once, and others need not wait for it, for there may be no room. */
function canRemoveMember({ live, pods, holdsData }: QuorumClusterState, ordinal: number): boolean {
  const last = memberAt(pods, ordinal);
  // Only a ready member proves that the newest data also exists on another volume.
  if (holdsData(ordinal) && !pods.some((pod) => pod !== last && isServing(pod) && holdsData(ordinalOf(pod))))
    return false;
  if (last !== undefined && isPodUnableToStart(last)) return live !== undefined && isGenerationObserved(live);
  return isStable(live, pods, (pod) => pod === last || isServing(pod) || isPodUnableToStart(pod));
}

/** Returns true if the Pod has never started and cannot start, for example because it is unschedulable. */
export function isPodUnableToStart(pod: KubeObject): boolean {
  return !hasAnyPodStarted([pod]) && findPodFailure([pod]) !== undefined;
}

/** All are there, as they are wanted now, and well. */
function isStable(
  live: KubeObject | undefined,
  pods: readonly KubeObject[],
  isHealthy: (pod: KubeObject) => boolean,
): live is KubeObject {
  return (
    live !== undefined &&
    usesOnDeleteStrategy(live) &&
    isGenerationObserved(live) &&
    pods.length === specReplicas(live) &&
    pods.every(isHealthy) &&
    outdatedPods(live, pods).length === 0
  );
}

function isServing(pod: KubeObject): boolean {
  return isPodReady(pod) && !isNodeUnreachable(pod);
}

function memberAt(pods: readonly KubeObject[], ordinal: number): KubeObject | undefined {
  return pods.find((pod) => ordinalOf(pod) === ordinal);
}

/** The one to be replaced next, from the last to the first; one that does not answer goes before any that does. */
export function nextMemberToReplace(live: KubeObject, pods: readonly KubeObject[]): KubeObject | undefined {
  const outdatedMembers = outdatedPods(live, pods);
  const unavailable = pods.filter((pod) => !isServing(pod));
  if (!isGenerationObserved(live) || pods.length < specReplicas(live) || unavailable.length > 1) return undefined;
  // One that is out of sight may be the one that is written to.
  if (unavailable.length === 1) return outdatedMembers.find((pod) => pod === unavailable[0] && !isNodeUnreachable(pod));
  return outdatedMembers.toSorted((a, b) => ordinalOf(b) - ordinalOf(a))[0];
}

/** Its Pods are members, which we replace: one that was alone is not, before its set was made again. */
export function usesOnDeleteStrategy(live: KubeObject): boolean {
  return (live['spec'] as { updateStrategy?: { type?: string } } | undefined)?.updateStrategy?.type === 'OnDelete';
}

/** They are replaced, added and taken away by us, step by step: until it is done, each step may be complete by itself. */
export function clusterRolloutStatus(live: KubeObject, pods: readonly KubeObject[], desired: number): RolloutStatus {
  // Of such a set the revisions differ for ever after its first change.
  const hasOutdatedPods = outdatedPods(live, pods).length > 0;
  const state = statefulSetRolloutStatus(live, hasOutdatedPods);
  const { replicas = 0, readyReplicas = 0 } = (live['status'] ?? {}) as WorkloadStatus;
  const isScaling = specReplicas(live) !== desired;
  const isMinority = readyReplicas > 0 && !hasQuorum(live, pods);
  const message = isMinority ? `${state.message}, which is not a quorum` : state.message;
  return {
    ...state,
    complete: state.complete && !isScaling,
    rolling: !isGenerationObserved(live) || isScaling || replicas > desired || hasOutdatedPods || pods.some(isJoining),
    message: isScaling ? `${message}; scaling to ${desired}` : message,
  };
}

/** Most of them answer. Those by which it grows count once they have joined: until then the others are the cluster. */
export function hasQuorum(live: KubeObject, pods: readonly KubeObject[]): boolean {
  const { readyReplicas = 0 } = (live['status'] ?? {}) as WorkloadStatus;
  const joined = Math.max(0, ...pods.filter((pod) => !isJoining(pod)).map((pod) => ordinalOf(pod) + 1));
  return readyReplicas * 2 > Math.min(joined, specReplicas(live));
}

/** Of a cluster without a majority: those on lost nodes, of whom nobody but a person can know whether they come back. */
export function findUnreachableMembers(live: KubeObject, pods: readonly KubeObject[]): PodFailure | undefined {
  const missing = pods.filter(isNodeUnreachable).toSorted((a, b) => ordinalOf(a) - ordinalOf(b));
  const [first] = missing;
  if (first === undefined) return undefined;
  const names = missing.map((pod) => `Pod/${pod.metadata.name} on Node/${String(pod['nodeName'])}`);
  const message =
    `StatefulSet/${live.metadata.name} has no confirmed quorum because of unreachable members: ${names.join(' and ')}. ` +
    'The cluster recovers automatically when their nodes return. If you remove a member instead, you lose any data that only this member has';
  return { reason: 'MemberMissing', message, involvedObject: { kind: first.kind, name: first.metadata.name } };
}

/** How long after it was made a Pod has its first word from its node, at most. */
const firstPodStatusDelayMs = 15_000;

/** It has not answered yet, and nobody expects it to. */
function isJoining(pod: KubeObject): boolean {
  const { since } = podReadinessTimes(pod, false);
  const createdAt = Date.parse(pod.metadata.creationTimestamp ?? '');
  return !isPodReady(pod) && (since === undefined || since - createdAt < firstPodStatusDelayMs);
}

function outdatedPods(live: KubeObject, pods: readonly KubeObject[]): readonly KubeObject[] {
  const { updateRevision } = (live['status'] ?? {}) as WorkloadStatus;
  return pods.filter(({ metadata: { labels, deletionTimestamp } }) => {
    const revision = labels?.[KubernetesLabel.revision];
    return deletionTimestamp === undefined && updateRevision !== undefined && revision !== updateRevision;
  });
}

function isGenerationObserved(live: KubeObject): boolean {
  return (((live['status'] ?? {}) as WorkloadStatus).observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
}

function ordinalOf({ metadata: { name } }: KubeObject): number {
  return Number(name.slice(name.lastIndexOf('-') + 1));
}
