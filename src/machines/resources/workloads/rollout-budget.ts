/** Decides how many Pods of a DaemonSet Kubernetes may replace at the same time (ADR 20). */
import type { DaemonSet } from '../../../kube/object.ts';
import { KubernetesLabel, templateGenerationAnnotation } from '../../engine/annotations.ts';
import type { CachedPod } from '../../engine/render-context.ts';
import { revisionOf, isPodReady, isPodTerminating, podReadinessTimes } from '../pods/pods.ts';
import {
  hasTooManyUnreachableNodes,
  isPodMissing,
  nodeOfPod,
  type DaemonSetPods,
  rollingDaemonSetStatus,
} from './daemon-set-rollout.ts';

export interface RolloutBudgetInput {
  readonly live: DaemonSet | undefined;
  readonly pods: DaemonSetPods;
  /** The user's limit: a number of nodes, or a percentage such as `20%`. */
  readonly maxUnavailable: number | string;
  /** Returns groups of nodes. One node of each group must keep its Pod running. */
  readonly listRedundancyGroups: () => readonly (readonly string[])[];
  /** The reachable nodes that were broken before the rollout, and that it may skip. */
  readonly brokenBefore: readonly string[];
  /** Returns true if the operator is about to change another field of the DaemonSet. */
  readonly hasPendingChange: () => boolean;
}

/** Returns the `maxUnavailable` of a live DaemonSet, or undefined if it has no rolling updates. */
export function readRolloutBudget(live: DaemonSet | undefined): number | string | undefined {
  return live?.spec?.updateStrategy?.rollingUpdate?.maxUnavailable;
}

/** Returns true if the operator has paused the rollout. A user's `OnDelete` strategy has no budget. */
export function isRolloutPaused(live: DaemonSet | undefined): boolean {
  return live?.spec?.updateStrategy?.type === 'OnDelete' && readRolloutBudget(live) !== undefined;
}

/** A canary must be ready for this long. Kubernetes needs up to 50 s to detect that its node is disconnected. */
const soakMs = 60_000;
/** A Pod can be unready for this long without a fault, for example while a database restarts. */
const unreadyGraceMs = 120_000;

/** Returns the time at which a Pod has passed as a canary, in milliseconds since the epoch. It is Infinity if unready. */
export function soakedAt(pod: CachedPod): number {
  return isPodReady(pod) ? (podReadinessTimes(pod).since ?? 0) + soakMs : Infinity;
}

/** Returns the time from which a Pod counts as broken, in milliseconds since the epoch. It is Infinity if ready. */
export function brokenAt(pod: CachedPod): number {
  if (isPodReady(pod)) return Infinity;
  return (podReadinessTimes(pod).since ?? Date.parse(pod.metadata.creationTimestamp ?? '')) + unreadyGraceMs;
}

/**
 * Returns until when a rollout waits for its canary, in milliseconds since the epoch. The result is Infinity while no
 * canary is ready, and undefined if the rollout has no canary or no other Pod to protect.
 */
export function getSoakEnd({ live, pods, brokenBefore }: RolloutBudgetInput): number | undefined {
  if (live === undefined || !rollingDaemonSetStatus(live, pods).rolling) return undefined;
  // Let Kubernetes stop the canary before the rollout is paused.
  if (!isObserved(live) && !isRolloutPaused(live)) return undefined;
  const [first] = listUpdatedPods(live, pods);
  const { updated = [], outdated = [] } = Object.groupBy(pods.reachable, (pod) =>
    first !== undefined && revisionOf(pod) === revisionOf(first) ? 'updated' : 'outdated',
  );
  const isCanary = (pod: CachedPod) => !brokenBefore.includes(nodeOfPod(pod) ?? '');
  const isBeingReplaced = [...updated, ...outdated.filter(isPodTerminating)].some(isCanary) || isPodMissing(pods);
  if (!isBeingReplaced || !outdated.some(isPodReady)) return undefined;
  return canaryPassesAt(updated, pods);
}

/** Returns the time at which the first of the updated Pods passes as the canary, or Infinity if none can. */
export function canaryPassesAt(updated: readonly CachedPod[], { failedDependents }: DaemonSetPods): number {
  return Math.min(...updated.filter(({ nodeName = '' }) => !failedDependents.includes(nodeName)).map(soakedAt));
}

/**
 * Returns the `maxUnavailable` of a DaemonSet. A rollout stops one working Pod (the canary), and widens to the user's
 * limit when an updated Pod is ready. Kubernetes counts the Pods of unreachable nodes as unavailable, so they are added,
 * unless the rollout may have disconnected a node. So are the nodes that the rollout skips.
 */
export function computeRolloutBudget(input: RolloutBudgetInput): number {
  const { live, pods } = input;
  // Kubernetes rejects a budget of 0. The lost node uses up a budget of 1.
  if (pods.lostInRollout.length > 0) return 1;
  const unreachable = pods.unreachableNodes.length;
  const broken = countSkippedNodes(input);
  const limit =
    toNodeCount(input.maxUnavailable, pods.total) + broken + (hasTooManyUnreachableNodes(pods) ? 0 : unreachable);
  const canary = 1 + unreachable + broken;
  if (limit <= canary || live === undefined) return Math.min(limit, canary);

  const groups = input
    .listRedundancyGroups()
    .map((nodes) => nodes.filter((node) => !pods.unreachableNodes.includes(node)))
    .filter((nodes) => nodes.length > 0);
  const limitFor = (atRisk: typeof groups) =>
    Math.min(limit, ...atRisk.map((nodes) => Math.max(1, nodes.length - 1) + unreachable + broken));
  const limitForRedundancy = limitFor(groups);
  // A node that was broken before the change must not take the place of the canary.
  if (input.hasPendingChange())
    return Math.min(limitForRedundancy, 1 + unreachable + pods.reachable.filter((pod) => !isPodReady(pod)).length);

  const updated = listUpdatedPods(live, pods).filter(isPodReady);
  const [first] = updated;
  if (first === undefined) return Math.min(limitForRedundancy, Math.max(canary, Number(readRolloutBudget(live)) || 0));
  // Return to the canary at the end, so that `kubectl rollout restart` also starts with one node.
  if (pods.reachable.every((pod) => revisionOf(pod) === revisionOf(first))) return canary;
  return limitFor(groups.filter((nodes) => !updated.some(({ nodeName = '' }) => nodes.includes(nodeName))));
}

/**
 * Counts the broken nodes that a pending or unfinished rollout skips. The operator then replaces the Pods itself: if such
 * a node recovered, Kubernetes would use its share of the budget for a working Pod.
 */
export function countSkippedNodes({ live, pods, brokenBefore, hasPendingChange }: RolloutBudgetInput): number {
  const isWorking = (node: string) => pods.reachable.some((pod) => nodeOfPod(pod) === node && isPodReady(pod));
  const { length } = brokenBefore.filter((node) => !isWorking(node) && !pods.unreachableNodes.includes(node));
  if (live === undefined || length === 0 || pods.lostInRollout.length > 0) return 0;
  const isUnfinished = isObserved(live) ? listOutdatedPods(live, pods).length > 0 : isRolloutPaused(live);
  return isUnfinished || hasPendingChange() ? length : 0;
}

const isObserved = ({ status, metadata }: DaemonSet): boolean => status?.observedGeneration === metadata.generation;

/** Returns the outdated Pod that the operator replaces next while it skips a node. Unready Pods come first. */
export function findPodToReplace({ live, pods, hasPendingChange }: RolloutBudgetInput): CachedPod | undefined {
  if (live === undefined || !isObserved(live) || hasPendingChange()) return undefined;
  return listOutdatedPods(live, pods)
    .filter((pod) => !isPodTerminating(pod))
    .sort((a, b) => Number(isPodReady(a)) - Number(isPodReady(b)) || (a.metadata.name < b.metadata.name ? -1 : 1))[0];
}

/** Returns the reachable Pods that may have another revision than the DaemonSet. */
function listOutdatedPods(live: DaemonSet, pods: DaemonSetPods): readonly CachedPod[] {
  const [updated] = listUpdatedPods(live, pods);
  if (updated !== undefined) return pods.reachable.filter((pod) => revisionOf(pod) !== revisionOf(updated));
  if (!rollingDaemonSetStatus(live, pods).rolling) return [];
  // After a revert, older Pods can have the current revision. Only the first new Pod shows which revision that is.
  const { updatedNumberScheduled = 0 } = live.status ?? {};
  return updatedNumberScheduled === 0 ? pods.reachable : pods.reachable.filter((pod) => !isPodReady(pod));
}

/** Returns the reachable Pods that were created from the current template. */
export function listUpdatedPods(live: DaemonSet, { reachable }: DaemonSetPods): CachedPod[] {
  const generation = live.metadata.annotations?.[templateGenerationAnnotation];
  return reachable.filter(({ metadata }) => metadata.labels?.[KubernetesLabel.templateGeneration] === generation);
}

/** Rounds a percentage up, as Kubernetes does. */
export function toNodeCount(maxUnavailable: number | string, total: number): number {
  const text = String(maxUnavailable);
  return text.endsWith('%') ? Math.max(1, Math.ceil((total * Number.parseInt(text)) / 100)) : Number(text);
}
