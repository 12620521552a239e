/** Decides how many Pods of a DaemonSet Kubernetes may replace at the same time (ADR 32 and ADR 85). */
import type { DaemonSet } from '../../../kube/object.ts';
import { KubernetesLabel, templateGenerationAnnotation } from '../../engine/annotations.ts';
import type { CachedPod } from '../../engine/render-context.ts';
import { isPodReady, isPodTerminating } from '../pods/pods.ts';
import { hasTooManyUnreachableNodes, type DaemonSetPods } from './daemon-set-rollout.ts';

interface RolloutBudgetInput {
  readonly live: DaemonSet | undefined;
  readonly pods: DaemonSetPods;
  /** The user's limit: a number of nodes, or a percentage such as `20%`. */
  readonly maxUnavailable: number | string;
  /** Returns groups of nodes. One node of each group must keep its Pod running. */
  readonly listRedundancyGroups: () => readonly (readonly string[])[];
  /** Returns true if the operator is about to change another field of the DaemonSet. */
  readonly hasPendingChange: () => boolean;
}

/** Returns the `maxUnavailable` of a live DaemonSet, or undefined if it has no rolling updates. */
export function readRolloutBudget(live: DaemonSet | undefined): number | string | undefined {
  return live?.spec?.updateStrategy?.rollingUpdate?.maxUnavailable;
}

/** Returns true if the Pod is ready and is not being deleted. */
export const isServing = (pod: CachedPod): boolean => isPodReady(pod) && !isPodTerminating(pod);
const revisionOf = (pod: CachedPod) => pod.metadata.labels?.[KubernetesLabel.revision];

/**
 * Returns the `maxUnavailable` of a DaemonSet. A rollout stops one working Pod (the canary), and widens to the user's
 * limit when an updated Pod is ready. Kubernetes counts the Pods of unreachable nodes as unavailable, so they are added,
 * unless the rollout may have disconnected a node.
 */
export function computeRolloutBudget(input: RolloutBudgetInput): number {
  const { live, pods } = input;
  // Kubernetes rejects a budget of 0. The lost node uses up a budget of 1.
  if (pods.lostInRollout.length > 0) return 1;
  const unreachable = pods.unreachableNodes.length;
  const limit = toNodeCount(input.maxUnavailable, pods.total) + (hasTooManyUnreachableNodes(pods) ? 0 : unreachable);
  const canary = 1 + unreachable;
  if (limit <= canary || live === undefined) return Math.min(limit, canary);

  const groups = input
    .listRedundancyGroups()
    .map((nodes) => nodes.filter((node) => !pods.unreachableNodes.includes(node)))
    .filter((nodes) => nodes.length > 0);
  const limitFor = (atRisk: typeof groups) =>
    Math.min(limit, ...atRisk.map((nodes) => Math.max(1, nodes.length - 1) + unreachable));
  const limitForRedundancy = limitFor(groups);
  // A node that was broken before the change must not take the place of the canary.
  if (input.hasPendingChange())
    return Math.min(limitForRedundancy, canary + pods.reachable.filter((pod) => !isServing(pod)).length);

  const updated = listUpdatedPods(live, pods).filter(isServing);
  const [first] = updated;
  if (first === undefined) return Math.min(limitForRedundancy, Math.max(canary, Number(readRolloutBudget(live)) || 0));
  // Return to the canary at the end, so that `kubectl rollout restart` also starts with one node.
  if (pods.reachable.every((pod) => revisionOf(pod) === revisionOf(first))) return canary;
  return limitFor(groups.filter((nodes) => !updated.some(({ nodeName = '' }) => nodes.includes(nodeName))));
}

/** Returns the reachable Pods that were created from the current template. */
export function listUpdatedPods(live: DaemonSet, { reachable }: DaemonSetPods): CachedPod[] {
  const generation = live.metadata.annotations?.[templateGenerationAnnotation];
  return reachable.filter(({ metadata }) => metadata.labels?.[KubernetesLabel.templateGeneration] === generation);
}

/** Rounds a percentage up, as Kubernetes does. */
function toNodeCount(maxUnavailable: number | string, total: number): number {
  const text = String(maxUnavailable);
  return text.endsWith('%') ? Math.max(1, Math.ceil((total * Number.parseInt(text)) / 100)) : Number(text);
}
