import type { KubeObject } from '../../../kube/object.ts';
import { ForeignLabel } from '../../engine/annotations.ts';
import { hasStarted, isReady, isUnheard, timesOf, troubleIn, type Trouble } from './pods.ts';
import { type Counts, type Rollout, statefulSetState, wantedReplicas } from './rollout.ts';

/**
 * Members of a cluster that only most of them keep alive. So one at a time is replaced, added to, or taken away, and only
 * while all others answer.
 */

/** A cluster as it is, and as it is wanted. */
export interface Cluster {
  readonly live: KubeObject | undefined;
  readonly pods: readonly KubeObject[];
  /** How many there are to be in the end. */
  readonly wanted: number;
  /** How many they were last told to be, and the only one who knows how many have data where there is no set. */
  readonly told: () => number | undefined;
  /** Who is told that it is one too many takes its leave of the others first, and answers nobody when it has. */
  readonly leaving: 'by itself' | undefined;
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
export function replicasNow(cluster: Cluster): number {
  const { live, pods, wanted, told, leaving } = cluster;
  const now = currentSize(cluster);
  if (now === 0 || wanted === 0) return wanted;
  // Any member can have the newest data, so all of them start before the size changes.
  if (now === wanted || now > liveReplicas(cluster)) return now;
  if (wanted > now) return isSettled(live, pods, answers) ? wanted : now;
  const last = memberAt(pods, now - 1);
  // One that is out of sight may not have heard that it is to leave.
  const mayBelong = last !== undefined && (isReady(last) || isUnheard(last));
  const stays = leaving === 'by itself' && ((told() ?? now) >= now || mayBelong);
  return mayLeave(cluster, now - 1) && !stays ? now - 1 : now;
}

/** Returns the number of members that the cluster has, including stopped ones. Returns 0 for a new cluster. */
export function currentSize(cluster: Cluster): number {
  const { pods, told, recorded = 0, claims } = cluster;
  const replicas = liveReplicas(cluster);
  if (replicas > 0) return Math.max(replicas, recorded);
  return Math.max(told() ?? 0, recorded) || Math.max(pods.length, claims());
}

/** Returns `spec.replicas` of the StatefulSet, or 0 if it does not exist. */
export function liveReplicas({ live }: Pick<Cluster, 'live'>): number {
  return live === undefined ? 0 : wantedReplicas(live);
}

/** How many of them are to stay in the cluster: while one leaves by itself, one less than there are. */
export function membersNow(cluster: Cluster): number {
  const { wanted, told, leaving } = cluster;
  // A stopped cluster keeps its size. A Pod that read a lower count would not wait for the other members.
  if (wanted === 0) return currentSize(cluster);
  const now = replicasNow(cluster);
  if (leaving !== 'by itself') return Math.max(now, liveReplicas(cluster));
  if (wanted >= now) return now;
  // Who was told to leave may have begun to.
  const before = told() ?? now;
  if (before < now) return Math.max(before, wanted);
  return now <= liveReplicas(cluster) && mayLeave(cluster, now - 1) ? now - 1 : now;
}

/** As members read it. */
export function countText(count: number): string {
  return `${count}\n`;
}

/** One that cannot begin is no member: it may go at once, and others need not wait for it, for there may be no room. */
function mayLeave({ live, pods, holdsData }: Cluster, ordinal: number): boolean {
  const last = memberAt(pods, ordinal);
  // Only a ready member proves that the newest data also exists on another volume.
  if (holdsData(ordinal) && !pods.some((pod) => pod !== last && answers(pod) && holdsData(ordinalOf(pod))))
    return false;
  if (last !== undefined && isIdle(last)) return live !== undefined && isSeen(live);
  return isSettled(live, pods, (pod) => pod === last || answers(pod) || isIdle(pod));
}

/** Returns true if the Pod has never started and cannot start, for example because it is unschedulable. */
export function isIdle(pod: KubeObject): boolean {
  return !hasStarted([pod]) && troubleIn([pod]) !== undefined;
}

/** All are there, as they are wanted now, and well. */
function isSettled(
  live: KubeObject | undefined,
  pods: readonly KubeObject[],
  isWell: (pod: KubeObject) => boolean,
): live is KubeObject {
  return (
    live !== undefined &&
    isByHand(live) &&
    isSeen(live) &&
    pods.length === wantedReplicas(live) &&
    pods.every(isWell) &&
    outdated(live, pods).length === 0
  );
}

function answers(pod: KubeObject): boolean {
  return isReady(pod) && !isUnheard(pod);
}

function memberAt(pods: readonly KubeObject[], ordinal: number): KubeObject | undefined {
  return pods.find((pod) => ordinalOf(pod) === ordinal);
}

/** The one to be replaced next, from the last to the first; one that does not answer goes before any that does. */
export function nextMember(live: KubeObject, pods: readonly KubeObject[]): KubeObject | undefined {
  const old = outdated(live, pods);
  const away = pods.filter((pod) => !answers(pod));
  if (!isSeen(live) || pods.length < wantedReplicas(live) || away.length > 1) return undefined;
  // One that is out of sight may be the one that is written to.
  if (away.length === 1) return old.find((pod) => pod === away[0] && !isUnheard(pod));
  return old.toSorted((a, b) => ordinalOf(b) - ordinalOf(a))[0];
}

/** Its Pods are members, which we replace: one that was alone is not, before its set was made again. */
export function isByHand(live: KubeObject): boolean {
  return (live['spec'] as { updateStrategy?: { type?: string } } | undefined)?.updateStrategy?.type === 'OnDelete';
}

/** They are replaced, added and taken away by us, step by step: until it is done, each step may be complete by itself. */
export function membersState(live: KubeObject, pods: readonly KubeObject[], wanted: number): Rollout {
  // Of such a set the revisions differ for ever after its first change.
  const hasOld = outdated(live, pods).length > 0;
  const state = statefulSetState(live, hasOld);
  const { replicas = 0, readyReplicas = 0 } = (live['status'] ?? {}) as Counts;
  const isOther = wantedReplicas(live) !== wanted;
  const isMinority = readyReplicas > 0 && !hasMajority(live, pods);
  const message = isMinority ? `${state.message}, which is not a quorum` : state.message;
  return {
    ...state,
    complete: state.complete && !isOther,
    rolling: !isSeen(live) || isOther || replicas > wanted || hasOld || pods.some(isComingUp),
    message: isOther ? `${message}; scaling to ${wanted}` : message,
  };
}

/** Most of them answer. Those by which it grows count once they have joined: until then the others are the cluster. */
export function hasMajority(live: KubeObject, pods: readonly KubeObject[]): boolean {
  const { readyReplicas = 0 } = (live['status'] ?? {}) as Counts;
  const joined = Math.max(0, ...pods.filter((pod) => !isComingUp(pod)).map((pod) => ordinalOf(pod) + 1));
  return readyReplicas * 2 > Math.min(joined, wantedReplicas(live));
}

/** Of a cluster without a majority: those on lost nodes, of whom nobody but a person can know whether they come back. */
export function missingMembers(live: KubeObject, pods: readonly KubeObject[]): Trouble | undefined {
  const missing = pods.filter(isUnheard).toSorted((a, b) => ordinalOf(a) - ordinalOf(b));
  const [first] = missing;
  if (first === undefined) return undefined;
  const names = missing.map((pod) => `Pod/${pod.metadata.name} on Node/${String(pod['nodeName'])}`);
  const message =
    `StatefulSet/${live.metadata.name} has no confirmed quorum because of unreachable members: ${names.join(' and ')}. ` +
    'The cluster recovers automatically when their nodes return. If you remove a member instead, you lose any data that only this member has';
  return { reason: 'MemberMissing', message, by: { kind: first.kind, name: first.metadata.name } };
}

/** How long after it was made a Pod has its first word from its node, at most. */
const firstWordMs = 15_000;

/** It has not answered yet, and nobody expects it to. */
function isComingUp(pod: KubeObject): boolean {
  const { since } = timesOf(pod, false);
  const made = Date.parse(pod.metadata.creationTimestamp ?? '');
  return !isReady(pod) && (since === undefined || since - made < firstWordMs);
}

function outdated(live: KubeObject, pods: readonly KubeObject[]): readonly KubeObject[] {
  const { updateRevision } = (live['status'] ?? {}) as Counts;
  return pods.filter(({ metadata: { labels, deletionTimestamp } }) => {
    const revision = labels?.[ForeignLabel.revision];
    return deletionTimestamp === undefined && updateRevision !== undefined && revision !== updateRevision;
  });
}

function isSeen(live: KubeObject): boolean {
  return (((live['status'] ?? {}) as Counts).observedGeneration ?? 0) >= (live.metadata.generation ?? 0);
}

function ordinalOf({ metadata: { name } }: KubeObject): number {
  return Number(name.slice(name.lastIndexOf('-') + 1));
}
