/**
 * Moves nodes to another node group a few at a time, starting with a canary (ADR 98). The anti-affinity of an agent keeps
 * the Pod of the new group pending until the old Pod has left, so the old group sets the pace.
 */
import * as z from 'zod';
import { hostnameLabel } from '../../../kube/node-fit.ts';
import { asWorkload, Builtin, omitUndefined, type DaemonSet, type KubeObject } from '../../../kube/object.ts';
import { defineEntryPerResource, withEntries, withWriteAheadEntries } from '../../engine/checkpoint-entry.ts';
import { withoutAction } from '../../engine/holds.ts';
import type { Action, HoldReport, ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { findPodFailure, isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { allNodes, isCheckSkipped, reportHeldChange } from '../../resources/workloads/change-checks.ts';
import { formatNodeList } from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, isPodNodeDown, nodeNamesOf } from '../../resources/workloads/daemon-set.ts';
import { isServing, soakedAt, toNodeCount, brokenAt } from '../../resources/workloads/rollout-budget.ts';
import { isAffinityChanged } from './group-rollout.ts';
import { matchesTerm, toTerm } from '../../../kube/node-selector-terms.ts';

/** The nodes that a group has released last. It exists while nodes are leaving the group. */
export const moveEntry = defineEntryPerResource(
  'move',
  'resource',
  z.object({ batch: z.array(z.string()), isCanary: z.boolean() }),
);

/** A term that matches no node, because a node affinity needs at least one term. */
export const noNodesTerm = ['Exists', 'DoesNotExist'].map((operator) => ({ key: hostnameLabel, operator }));

/** The Pod of the new group can become ready without a change that triggers a reconcile. */
const pollIntervalMs = 5000;

/** Marks a DaemonSet between two desired states. It matches neither, so a revert is applied as a change. */
const movingDigest = 'moving';

function isMoving({ operator }: RenderContext<unknown>, live: DaemonSet | undefined): boolean {
  return live?.metadata.annotations?.[operator.annotations.applied] === movingDigest;
}

/** The DaemonSet lists the nodes that it keeps, and must stay below the size limit of the cache. */
const maxNodeListLength = 32_768;

interface MoveOptions<Spec> {
  /** The component label of the agent's Pods in all groups. */
  readonly component: string;
  /** Returns true if the spec assigns the node to another group that runs the agent. */
  readonly isLeaving: (spec: Spec, node: KubeObject) => boolean;
  readonly maxUnavailable: (spec: Spec) => number | string;
}

/** Replaces the update or the deletion of a group's DaemonSet with steps that each release some of its nodes. */
export function withGradualMove<Spec>(group: ManagedResource<Spec>, options: MoveOptions<Spec>): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): Observation => {
    const observation = group.observe(scope);
    const { action } = observation;
    const live = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: group.name(scope) });
    const hasStarted = isMoving(scope, live);
    const changesNodes =
      action?.verb === 'delete' || (action?.verb === 'apply' && (hasStarted || isAffinityChanged(action.object, live)));
    if (!changesNodes || live === undefined || isCheckSkipped(scope, 'canary'))
      return hasStarted ? observation : withEntries(observation, moveEntry(group.id).write(undefined));
    if (!hasStarted && getDaemonSetPods(scope, group.id, live).total < 2) return observation;
    const watched = { ...observation, watches: [...(observation.watches ?? []), allNodes] };
    if (scope.lookup.isLoading?.(allNodes) !== true) return observeMove(scope, group.id, options, live, watched);
    const message = `The operator is listing the Nodes of DaemonSet/${live.metadata.name}`;
    return withoutAction(watched, { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 1000 });
  };
  return { ...group, observe };
}

function observeMove<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  { component, isLeaving, maxUnavailable }: MoveOptions<Spec>,
  live: DaemonSet,
  observation: Observation,
): Observation {
  const selector = toTerm({ matchLabels: live.spec?.template.spec?.nodeSelector });
  const nodes = (scope.lookup.query(allNodes) ?? []).filter(
    (node) => matchesTerm(selector, node.metadata.labels) && isLeaving(scope.cr.spec, node),
  );
  const hostnames = new Map(
    nodes.map(({ metadata }) => [metadata.name, metadata.labels?.[hostnameLabel] ?? metadata.name]),
  );
  const own = getDaemonSetPods(scope, id, live);
  const ownPods = new Set([...own.reachable, ...own.unreachable]);
  const otherPods = listComponentPods(scope, component).filter((pod) => !ownPods.has(pod));
  // If the checkpoint is lost during a move, wait for every node that may have moved without success.
  const recorded = moveEntry(id).read(scope.checkpoint) ?? {
    batch: isMoving(scope, live) ? nodeNamesOf(otherPods.filter((pod) => !isServing(pod))) : [],
    isCanary: true,
  };
  let [batch, isCanary] = [recorded.batch.filter((node) => hostnames.has(node)), recorded.isCanary];
  const listRemaining = (pods: Iterable<CachedPod>) =>
    nodeNamesOf([...pods].filter((pod) => !isPodTerminating(pod))).filter(
      (node) => hostnames.has(node) && !batch.includes(node),
    );

  // A node whose agent is already broken proves nothing, so it moves last.
  const working = listRemaining(own.reachable.filter((pod) => !hasPassed(scope, brokenAt(pod))));
  const needsSoak = isCanary && working.length > 0;
  const isMoved = (pod: CachedPod) => isServing(pod) && (!needsSoak || hasPassed(scope, soakedAt(pod)));
  const isBatchDone = batch.every((node) => otherPods.some((pod) => pod.nodeName === node && isMoved(pod)));
  if (isBatchDone && working.length === 0) return observation;
  // Release only nodes for which the new group has a pending Pod.
  const next = working.filter((node) => otherPods.some(({ targetNodeName }) => targetNodeName === node));
  if (isBatchDone && next.length > 0) {
    isCanary = batch.length === 0;
    batch = next.slice(0, isCanary ? 1 : toNodeCount(maxUnavailable(scope.cr.spec), own.total));
  }

  const kept = listRemaining(ownPods).map((node) => hostnames.get(node) ?? node);
  if (JSON.stringify(kept).length > maxNodeListLength) {
    const cause = `${kept.length} nodes are too many to leave DaemonSet/${live.metadata.name} in one edit`;
    return withoutAction(observation, reportHeldChange(scope, 'canary', 'nodeGroups', cause));
  }
  const step = buildStep(scope, live, observation.action, kept);
  const newPods = otherPods.filter(({ nodeName = '' }) => batch.includes(nodeName));
  const report = describeMove(scope, live, { batch, newPods, remaining: kept.length });
  const entries = moveEntry(id).write({ batch, isCanary });
  const waiting = withEntries(withoutAction(observation, report), entries);
  return step === undefined ? waiting : withWriteAheadEntries({ ...waiting, action: step }, entries);
}

/**
 * Returns the update that gives the DaemonSet its new nodes and the nodes in `kept`, or undefined if it has them. The
 * other settings are unchanged, and `OnDelete` keeps the new affinity from restarting the Pods.
 */
function buildStep<Spec>(
  scope: RenderContext<Spec>,
  live: DaemonSet,
  goal: Action | undefined,
  kept: string[],
): Action | undefined {
  const { kind, apiVersion, metadata, spec } = live;
  const desired = goal?.verb === 'apply' ? asWorkload(goal.object)?.spec?.template.spec?.affinity : undefined;
  const terms = [
    ...(desired?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []),
    { matchExpressions: kept.length === 0 ? noNodesTerm : [{ key: hostnameLabel, operator: 'In', values: kept }] },
  ];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms } };
  const affinity = { ...spec?.template.spec?.affinity, nodeAffinity };
  const { name, namespace, labels, ownerReferences, uid = '' } = metadata;
  const annotations = { ...metadata.annotations, [scope.operator.annotations.applied]: movingDigest };
  const object = {
    apiVersion,
    kind,
    metadata: omitUndefined({ name, namespace, labels, annotations, ownerReferences }),
    spec: {
      ...spec,
      updateStrategy: { ...spec?.updateStrategy, type: 'OnDelete' },
      template: { ...spec?.template, spec: { ...spec?.template.spec, affinity } },
    },
  } as KubeObject;
  if (!isAffinityChanged(object, live) && isMoving(scope, live)) return undefined;
  const why = `moving nodes to another node group (nodes that have not moved: ${kept.length})`;
  return { verb: 'apply', type: Builtin.DaemonSet, object, uid, cause: 'desiredState', why };
}

function describeMove<Spec>(
  scope: RenderContext<Spec>,
  { metadata: { name } }: DaemonSet,
  { batch, newPods, remaining }: { batch: readonly string[]; newPods: readonly CachedPod[]; remaining: number },
): HoldReport {
  const common = { health: 'progressing', isUnneeded: false, requeueAt: scope.now + pollIntervalMs } as const;
  const lost = nodeNamesOf(newPods.filter((pod) => isPodNodeDown(scope, pod)));
  if (lost.length > 0) {
    const message = `DaemonSet/${name} keeps its other nodes, because the move to another node group may have disconnected ${formatNodeList(lost)}. Correct or revert the change, and then restore the connection`;
    return { ...common, reason: 'NodeLostDuringRollout', message, stalled: true };
  }
  const failure = findPodFailure(newPods);
  const progress =
    batch.length === 0
      ? 'is waiting for the Pods of another node group'
      : `is moving ${formatNodeList(batch)} to another node group`;
  const message = `DaemonSet/${name} ${progress} (nodes that have not moved: ${remaining})${failure ? `; ${failure.message}` : ''}`;
  return { ...common, reason: 'RollingOut', message, ...(failure && { isFault: true }) };
}
