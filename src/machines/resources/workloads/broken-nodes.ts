/** Finds the nodes whose agent is broken although no rollout has broken it. They block no change (ADR 20). */
import * as z from 'zod';
import type { DaemonSet } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import { hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { readStatusCheckpoint } from '../../engine/status/stored-status.ts';
import { nodeNamesOf, isNodeUnreachable, isPodReady, isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { isPodMissing, nodeOfPod, rollingDaemonSetStatus, type DaemonSetPods } from './daemon-set-rollout.ts';
import { brokenAt, listUpdatedPods } from './rollout-budget.ts';
import { hasSettledTemplate } from './rollout-losses.ts';

type Scope = RenderContext<unknown>;

export interface AgentIds {
  /** The resource ID of the DaemonSet. */
  readonly id: string;
  /**
   * Another DaemonSet, whose Pod must work before a Pod of this one can start on that node. `dependency` is set if it
   * belongs to a dependency of the custom resource.
   */
  readonly startsAfter?: { readonly id: string; readonly dependency?: string };
  /** The component label of the Pods that need this agent on their node. They must survive its canary. */
  readonly requiredBy?: string;
}

/** The last result of `listBrokenNodes`. A replaced Pod no longer shows since when its node is broken. */
export const brokenNodesEntry = defineEntryPerResource('broken-nodes', 'resource', z.array(z.string()));
/** Limits the size of that entry. */
const maxBrokenNodes = 3;

/**
 * Returns the broken nodes of a DaemonSet. A node is added if its Pod fails after a complete rollout, or while
 * `startsAfter` is broken there. It is removed if it leaves, or if it works after a complete rollout. If no rollout is
 * recorded, a node is also added before a pending change.
 */
export function listBrokenNodes(
  scope: Scope,
  { id, startsAfter }: AgentIds,
  { live, pods }: { readonly live: DaemonSet | undefined; readonly pods: DaemonSetPods },
  hasPendingChange: () => boolean = () => false,
): string[] {
  const recorded = brokenNodesEntry(id).read(scope.checkpoint) ?? [];
  const failing = pods.reachable.filter((pod) => !isPodReady(pod) && hasPassed(scope, brokenAt(pod)));
  if (live === undefined || recorded.length + failing.length === 0) return [];
  const isUnchanged = hasSettledTemplate(scope, id, live);
  const kept = recorded.filter((node) => {
    const pod = pods.reachable.find((each) => nodeOfPod(each) === node);
    return pod === undefined ? isPodMissing(pods) : !(isUnchanged && isPodReady(pod));
  });
  const isOlderFault = !rollingDaemonSetStatus(live, pods).rolling && (isUnchanged ?? hasPendingChange());
  const inherited = startsAfter && brokenNodesEntry(startsAfter.id).read(getCheckpoint(scope, startsAfter.dependency));
  const added = failing
    .flatMap((pod) => nodeOfPod(pod) ?? [])
    .filter((node) => isOlderFault || inherited?.includes(node))
    .sort();
  return [...new Set([...kept, ...added])].slice(0, maxBrokenNodes);
}

/** The nodes on which a Pod of `requiredBy` was broken before the rollout, and those on which it has failed since. */
export const dependentsEntry = defineEntryPerResource(
  'dependents',
  'resource',
  z.object({ brokenBefore: z.array(z.string()), failed: z.array(z.string()) }),
);

/** Returns the next value of `dependentsEntry`, or undefined if it has no nodes. */
export function observeDependents(
  scope: Scope,
  { id, requiredBy }: AgentIds,
  live: DaemonSet | undefined,
  pods: DaemonSetPods,
) {
  if (requiredBy === undefined || live === undefined) return undefined;
  const dependents = listComponentPods(scope, requiredBy).filter((pod) => !isNodeUnreachable(pod));
  const unready = dependents.filter((pod) => !isPodReady(pod));
  const recorded = dependentsEntry(id).read(scope.checkpoint)?.brokenBefore ?? [];
  const { rolling } = rollingDaemonSetStatus(live, pods);
  const isBroken = (pod: CachedPod) => recorded.includes(pod.nodeName ?? '') || hasPassed(scope, brokenAt(pod));
  const brokenBefore = rolling ? recorded : nodeNamesOf(unready.filter(isBroken)).slice(0, maxBrokenNodes);
  // If no dependent Pod works, the rollout has nothing to protect and may be the repair.
  const updated = rolling && dependents.some(isPodReady) ? nodeNamesOf(listUpdatedPods(live, pods)) : [];
  const failed = nodeNamesOf(unready)
    .filter((node) => updated.includes(node) && !brokenBefore.includes(node))
    .slice(0, maxBrokenNodes);
  return brokenBefore.length + failed.length === 0 ? undefined : { brokenBefore, failed };
}

function getCheckpoint(scope: Scope, dependency: string | undefined) {
  if (dependency === undefined) return scope.checkpoint;
  const { object } = scope.dependency(dependency);
  return object && readStatusCheckpoint(object);
}

/** Returns true if only broken nodes lack a ready Pod, and the agent works on at least half of the nodes of all groups. */
export function hasOnlyBrokenNodes(scope: Scope, agent: AgentIds, live: DaemonSet, pods: DaemonSetPods): boolean {
  const broken = listBrokenNodes(scope, agent, { live, pods });
  if (broken.length === 0 || isPodMissing(pods) || pods.reachable.some(isPodTerminating)) return false;
  const unready = pods.reachable.filter((pod) => !isPodReady(pod));
  const ofAllGroups = listComponentPods(scope, live.spec?.selector.matchLabels?.[Label.component] ?? agent.id);
  return (
    unready.length > 0 &&
    unready.every((pod) => broken.includes(nodeOfPod(pod) ?? '')) &&
    ofAllGroups.filter(isPodReady).length * 2 >= ofAllGroups.length
  );
}
