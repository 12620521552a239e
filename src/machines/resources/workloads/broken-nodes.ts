/** Finds the nodes whose agent is broken although no rollout has broken it. They block no change (ADR 98). */
import * as z from 'zod';
import type { DaemonSet } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import { hasPassed, type RenderContext } from '../../engine/render-context.ts';
import { readStatusCheckpoint } from '../../engine/status/stored-status.ts';
import { isPodReady, isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { isPodMissing, nodeOfPod, rollingDaemonSetStatus, type DaemonSetPods } from './daemon-set-rollout.ts';
import { brokenAt, isServing } from './rollout-budget.ts';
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
    return pod === undefined ? isPodMissing(pods) : !(isUnchanged && isServing(pod));
  });
  const isOlderFault = !rollingDaemonSetStatus(live, pods).rolling && (isUnchanged ?? hasPendingChange());
  const inherited = startsAfter && brokenNodesEntry(startsAfter.id).read(getCheckpoint(scope, startsAfter.dependency));
  const added = failing
    .flatMap((pod) => nodeOfPod(pod) ?? [])
    .filter((node) => isOlderFault || inherited?.includes(node))
    .sort();
  return [...new Set([...kept, ...added])].slice(0, maxBrokenNodes);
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
    ofAllGroups.filter(isServing).length * 2 >= ofAllGroups.length
  );
}
