/**
 * Moves nodes to another node group a few at a time, starting with a canary (ADR 20). The anti-affinity of an agent keeps
 * the Pod of the new group pending until the old Pod has left, so the old group sets the pace.
 */
import * as z from 'zod';
import { hostnameLabel } from '../../../kube/node-fit.ts';
import { asWorkload, Builtin, omitUndefined, type DaemonSet, type KubeObject } from '../../../kube/object.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import type { Action, ManagedResource, ActionGate, Wait, Report } from '../../engine/managed-resource.ts';
import { cachedPerContext, hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import {
  nodeNamesOf,
  isPodReady,
  findPodFailure,
  isPodTerminating,
  listComponentPods,
} from '../../resources/pods/pods.ts';
import { allNodes, isCheckSkipped, reportHeldChange } from '../../resources/workloads/change-checks.ts';
import { formatNodeList } from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, isPodNodeDown } from '../../resources/workloads/daemon-set.ts';
import { soakedAt, toNodeCount, brokenAt } from '../../resources/workloads/rollout-budget.ts';
import { isAffinityChanged, isMoving, movingDigest } from './group-rollout.ts';
import { matchesTerm, toTerm } from '../../../kube/node-selector-terms.ts';
import { observeResource, withGates } from '../../engine/gate.ts';
import type { Observation } from '../../engine/observation.ts';
import { withReport } from '../../resources/refinement.ts';

/** The nodes that a group has released last. It exists while nodes are leaving the group. */
export const moveEntry = defineEntryPerResource(
  'move',
  'resource',
  z.object({ batch: z.array(z.string()), isCanary: z.boolean() }),
);

/** A term that matches no node, because a node affinity needs at least one term. */
export const noNodesTerm = ['Exists', 'DoesNotExist'].map((operator) => ({ key: hostnameLabel, operator }));

/** The DaemonSet lists the nodes that it keeps, and must stay below the size limit of the cache. 1,000 names always fit. */
export const maxNodeListLength = 81_920;

interface MoveOptions<Spec> {
  /** The component label of the agent's Pods in all groups. */
  readonly component: string;
  /** Returns the DaemonSets of all groups, in the order in which they release their canaries. */
  readonly listGroups: (scope: RenderContext<Spec>) => readonly ManagedResource<Spec>[];
  /** Returns true if the spec assigns the node to a group that runs the agent, other than the one with this resource ID. */
  readonly isLeaving: (spec: Spec, node: KubeObject, id: string) => boolean;
  readonly maxUnavailable: (spec: Spec) => number | string;
}

/** The progress of a group whose update or deletion may release nodes. */
interface Move {
  readonly id: string;
  readonly live: DaemonSet;
  /** The update or deletion that ends the move. */
  readonly goal: Action | undefined;
  /** The nodes that were released last. */
  readonly batch: readonly string[];
  readonly isCanary: boolean;
  /** The hostname label of each node that has not been released, by node name. */
  readonly remaining: ReadonlyMap<string, string>;
  /** The remaining nodes whose agent works. A node whose agent is already broken proves nothing, so it moves last. */
  readonly working: readonly string[];
  /** The working nodes for which the new group has a pending Pod. Only they can be released. */
  readonly releasable: readonly string[];
  readonly ownPods: readonly CachedPod[];
  readonly otherPods: readonly CachedPod[];
  readonly total: number;
}

/** Returns a wrapper that replaces the update or the deletion of a group's DaemonSet with steps that release its nodes. */
export function moveGradually<Spec>(
  options: MoveOptions<Spec>,
): (group: ManagedResource<Spec>) => ManagedResource<Spec> {
  const listMoves = cachedPerContext((scope: RenderContext<Spec>) =>
    options.listGroups(scope).flatMap((group) => readMove(scope, group, options) ?? []),
  );
  const findMove = (scope: RenderContext<Spec>, id: string) => listMoves(scope).find((move) => move.id === id);
  const until: ActionGate<Spec>['until'] = ({ scope, managed, observation }) => {
    const move = findMove(scope, managed.id);
    if (move === undefined) return undefined;
    if (scope.lookup.isLoading?.(allNodes) !== true)
      return planMove(scope, move, listMoves(scope), options, observation);
    const message = `The operator is listing the Nodes of DaemonSet/${managed.name(scope)}`;
    return { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 1000 };
  };
  return (group) => {
    const recorded = withReport(group, (scope) => {
      if (findMove(scope, group.id) !== undefined) return { watches: [allNodes] };
      if (isMoving(scope, getLive(scope, group))) return undefined;
      return { checkpointPatch: { entries: moveEntry(group.id).write(undefined) } };
    });
    return withGates(recorded, { name: 'gradual-move', until });
  };
}

function getLive<Spec>(scope: RenderContext<Spec>, group: ManagedResource<Spec>): DaemonSet | undefined {
  return scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: group.name(scope) });
}

/** Returns the move of a group, or undefined if its nodes do not change or may change at once. */
function readMove<Spec>(
  scope: RenderContext<Spec>,
  group: ManagedResource<Spec>,
  { component, isLeaving }: MoveOptions<Spec>,
): Move | undefined {
  const [{ id }, { action }, live] = [group, observeResource(scope, group), getLive(scope, group)];
  const hasStarted = isMoving(scope, live);
  const changesNodes =
    action?.verb === 'apply'
      ? hasStarted || isAffinityChanged(action.object, live)
      : action?.verb === 'delete' && action.type === Builtin.DaemonSet;
  if (!changesNodes || live === undefined || isCheckSkipped(scope, 'canary')) return undefined;
  const own = getDaemonSetPods(scope, id, live);
  const allPods = listComponentPods(scope, component);
  // A canary protects nothing if the agent runs on only one node.
  if (!hasStarted && new Set(allPods.map((pod) => pod.nodeName ?? pod.targetNodeName)).size < 2) return undefined;

  const selector = toTerm({ matchLabels: live.spec?.template.spec?.nodeSelector });
  const leaving = new Map(
    (scope.lookup.query(allNodes) ?? [])
      .filter((node) => matchesTerm(selector, node.metadata.labels) && isLeaving(scope.cr.spec, node, id))
      .map(({ metadata }) => [metadata.name, metadata.labels?.[hostnameLabel] ?? metadata.name]),
  );
  const ownPods = new Set([...own.reachable, ...own.unreachable]);
  const otherPods = allPods.filter((pod) => !ownPods.has(pod));
  // If the checkpoint is lost during a move, wait for every node that may have moved without success.
  const recorded = moveEntry(id).read(scope.checkpoint) ?? {
    batch: hasStarted ? nodeNamesOf(otherPods.filter((pod) => !isPodReady(pod))) : [],
    isCanary: true,
  };
  const batch = recorded.batch.filter((node) => leaving.has(node));
  const listRemaining = (pods: Iterable<CachedPod>) =>
    nodeNamesOf([...pods].filter((pod) => !isPodTerminating(pod))).filter(
      (node) => leaving.has(node) && !batch.includes(node),
    );
  const working = listRemaining(own.reachable.filter((pod) => !hasPassed(scope, brokenAt(pod))));
  return {
    id,
    live,
    goal: action,
    batch,
    isCanary: recorded.isCanary,
    remaining: new Map(listRemaining(ownPods).map((node) => [node, leaving.get(node) ?? node])),
    working,
    releasable: working.filter((node) => otherPods.some(({ targetNodeName }) => targetNodeName === node)),
    ownPods: own.reachable,
    otherPods,
    total: own.total,
  };
}

/** Returns the current step of a move, or undefined if all nodes have moved. */
function planMove<Spec>(
  scope: RenderContext<Spec>,
  move: Move,
  moves: readonly Move[],
  { maxUnavailable }: MoveOptions<Spec>,
  observation: Observation,
): Wait | undefined {
  const { id, live, working, releasable, otherPods } = move;
  const needsSoak = moves.some((each) => each.working.length > 0);
  const isBatchDone = ({ batch, isCanary, otherPods: pods }: Move): boolean => {
    const isMoved = (pod: CachedPod) => (isCanary && needsSoak ? hasPassed(scope, soakedAt(pod)) : isPodReady(pod));
    // The containers of an unreachable node keep their last status.
    return batch.every((node) =>
      pods.some((pod) => pod.nodeName === node && isMoved(pod) && !isPodNodeDown(scope, pod)),
    );
  };
  if (isBatchDone(move) && working.length === 0) return undefined;

  let { batch, isCanary } = move;
  // A group releases its canary when no other node is on its way. The first group that can release one goes first.
  const next = moves.find((each) => !isBatchDone(each)) ?? moves.find((each) => each.releasable.length > 0);
  const awaited = batch.length === 0 && next !== move ? next : undefined;
  if (isBatchDone(move) && releasable.length > 0 && awaited === undefined) {
    isCanary = batch.length === 0;
    batch = releasable.slice(0, isCanary ? 1 : toNodeCount(maxUnavailable(scope.cr.spec), move.total));
  }

  const kept = [...move.remaining].flatMap(([node, hostname]) => (batch.includes(node) ? [] : hostname));
  if (JSON.stringify(kept).length > maxNodeListLength) {
    const cause = `${kept.length} nodes are too many to leave DaemonSet/${live.metadata.name} in one edit`;
    return reportHeldChange(scope, 'canary', 'nodeGroups', cause);
  }
  const step = buildStep(scope, live, move.goal, kept);
  const newPods = otherPods.filter(({ nodeName = '' }) => batch.includes(nodeName));
  const unplaced = isBatchDone(move) && releasable.length === 0 ? working : [];
  const report = describeMove(scope, live, { batch, newPods, remaining: kept.length, awaited, unplaced });
  const patch = { entries: moveEntry(id).write({ batch: [...batch], isCanary }) };
  // Watches report every other change, but not the end of a soak or the time from which an agent counts as broken.
  const deadlines = [...newPods.map(soakedAt), ...move.ownPods.map(brokenAt)].filter((time) => !hasPassed(scope, time));
  const requeueAt = Math.min(observation.requeueAt ?? Infinity, ...deadlines);
  const waiting = { ...report, checkpointPatch: patch, ...(requeueAt !== Infinity && { requeueAt }) };
  return step === undefined ? waiting : { ...waiting, instead: step, writeAhead: patch };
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

interface MoveProgress {
  readonly batch: readonly string[];
  readonly newPods: readonly CachedPod[];
  readonly remaining: number;
  /** The nodes that cannot move, because no other group has created a Pod for them. */
  readonly unplaced: readonly string[];
  /** The move of another group that goes first. */
  readonly awaited: Move | undefined;
}

function describeMove<Spec>(
  scope: RenderContext<Spec>,
  { metadata: { name } }: DaemonSet,
  { batch, newPods, remaining, awaited, unplaced }: MoveProgress,
): Report {
  const common = { health: 'progressing', impact: { isUnneeded: false } } as const;
  const lost = nodeNamesOf(newPods.filter((pod) => isPodNodeDown(scope, pod)));
  if (lost.length > 0) {
    const message = `DaemonSet/${name} keeps its other nodes, because the move to another node group may have disconnected ${formatNodeList(lost)}. Correct or revert the change, and then restore the connection`;
    return { ...common, reason: 'NodeLostDuringRollout', message, stalled: true };
  }
  const failure = findPodFailure(newPods);
  const cause = awaited
    ? `the nodes that leave DaemonSet/${awaited.live.metadata.name}`
    : `another node group to create a Pod for ${formatNodeList(unplaced)}. If that lasts, check the Events of its DaemonSet`;
  const progress =
    batch.length === 0 || unplaced.length > 0
      ? `is waiting for ${cause}`
      : `is moving ${formatNodeList(batch)} to another node group`;
  const message = `DaemonSet/${name} ${progress} (nodes that have not moved: ${remaining})${failure ? `; ${failure.message}` : ''}`;
  return {
    ...common,
    reason: 'RollingOut',
    message,
    ...(failure && { impact: { ...common.impact, severity: 'Disrupted' } }),
  };
}
