import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { Builtin, type DaemonSet } from '../../../kube/object.ts';
import type {
  Action,
  ExternalWatch,
  ManagedResource,
  ResourceObservation,
  Report,
} from '../../engine/managed-resource.ts';
import {
  getBySuffix,
  type RenderContext,
  type CachedPod,
  cachedPerContext,
  hasPassed,
} from '../../engine/render-context.ts';
import {
  formatNodeList,
  rollingDaemonSetStatus,
  onDeleteDaemonSetStatus,
  type DaemonSetPods,
} from './daemon-set-rollout.ts';
import {
  isServing,
  nodeNamesOf,
  isPodReady,
  isNodeUnreachable,
  findUnreadyPod,
  listWorkloadPods,
  findPodFailure,
} from '../pods/pods.ts';
import { compareNodeSet } from './node-set.ts';
import {
  computeRolloutBudget,
  readRolloutBudget,
  brokenAt,
  getSoakEnd,
  isRolloutPaused,
  countSkippedNodes,
  findPodToReplace,
  type RolloutBudgetInput,
} from './rollout-budget.ts';
import {
  brokenNodesEntry,
  dependentsEntry,
  hasOnlyBrokenNodes,
  listBrokenNodes,
  observeDependents,
  type AgentIds,
} from './broken-nodes.ts';
import { recordSettledRollout, findPodsLostInRollout } from './rollout-losses.ts';
import { workloadResource, type WorkloadOptions } from './workload.ts';
import { isCheckSkipped } from './change-checks.ts';
import { applyReport } from '../../engine/report.ts';
import { deleteUnchangedPod } from '../delete-action.ts';

/** The fields of a custom resource that apply to all of its DaemonSets. */
export interface DaemonSpec {
  readonly nodeRollout?: { readonly maxUnavailable?: number | string | undefined } | undefined;
  readonly networkPolicy?: object | undefined;
}

export interface DaemonSetOptions<Spec> extends WorkloadOptions<Spec>, AgentIds {
  /** Set if the Pods never connect to the control plane, so that a NetworkPolicy cannot affect them. */
  readonly isNodeLocal?: true;
  /** With `OnDelete`, outdated Pods run until a user deletes them. Defaults to `RollingUpdate`. */
  readonly updateStrategy?: (spec: Spec) => 'RollingUpdate' | 'OnDelete';
  /** Returns groups of nodes that take over from each other, such as gateways. A rollout stops no whole group. */
  readonly redundancyGroups?: (scope: RenderContext<Spec>) => readonly (readonly string[])[];
  /** Returns false if a rollout must wait for this broken node, because its redundancy group needs it. */
  readonly canSkipNode?: (scope: RenderContext<Spec>, node: string) => boolean;
}

/** Node agents are infrastructure, like a CNI agent, so no taint may stop them (ADR 21). */
const tolerations = [{ operator: 'Exists' }];

export const nodeRolloutName = 'NodeRollout';

/** The states of the `NodeRollout` workflow, and whether they pause a DaemonSet whose canary has not passed. */
const pausingStates = {
  Idle: false,
  UpdatingCanary: true,
  VerifyingCanary: true,
  UpdatingNodes: false,
  MovingNodes: true,
  Stopped: true,
};
export type NodeRolloutState = keyof typeof pausingStates;

/**
 * Declares a DaemonSet that counts as ready once it is rolled out on all reachable nodes (ADR 20). Its kind must declare
 * the `NodeRollout` workflow.
 */
export function daemonSetResource<Spec>(options: DaemonSetOptions<Spec>): ManagedResource<Spec> {
  const isOnDelete = (scope: RenderContext<Spec>): boolean => options.updateStrategy?.(scope.cr.spec) === 'OnDelete';
  const getLive = (scope: RenderContext<Spec>) => getBySuffix(scope, Builtin.DaemonSet, options.suffix ?? options.id);
  const withBudget = (
    budget: (scope: RenderContext<Spec>) => number | string | undefined,
    isPaused: (scope: RenderContext<Spec>) => boolean,
  ) =>
    workloadResource(
      { ...options, pod: (scope) => ({ ...options.pod(scope), tolerations }), extraAnnotations: describeLimit },
      Builtin.DaemonSet,
      (live, _, scope) => {
        const pods = getDaemonSetPods(scope, options.id, live);
        const status = (isOnDelete(scope) ? onDeleteDaemonSetStatus : rollingDaemonSetStatus)(live, pods);
        const nodeSet = compareNodeSet(scope.checkpoint, options.id, live, pods);
        const isTolerated = !status.complete && !status.rolling && hasOnlyBrokenNodes(scope, options, live, pods);
        const entries = status.complete || isTolerated ? recordSettledRollout(scope, options.id, live, pods) : {};
        return { ...status, ...nodeSet, isTolerated, entries };
      },
      (scope) => ({
        updateStrategy: isOnDelete(scope)
          ? { type: 'OnDelete' }
          : {
              type: isPaused(scope) ? 'OnDelete' : 'RollingUpdate',
              rollingUpdate: { maxUnavailable: budget(scope), maxSurge: 0 },
            },
      }),
    );
  const withLiveBudget = withBudget(
    (scope) => readRolloutBudget(getLive(scope)),
    (scope) => isRolloutPaused(getLive(scope)),
  );
  const needsUpdate = (scope: RenderContext<Spec>) =>
    getLive(scope) !== undefined && withLiveBudget.observe(scope).action !== undefined;
  const brokenEntry = brokenNodesEntry(options.id);
  const readRollout = cachedPerContext((scope: RenderContext<Spec>) => {
    const live = getLive(scope);
    const pods = getDaemonSetPods(scope, options.id, live);
    const hasPendingChange = () => needsUpdate(scope);
    const brokenNodes = listBrokenNodes(scope, options, { live, pods }, hasPendingChange);
    const input: RolloutBudgetInput = {
      live,
      pods,
      maxUnavailable: (scope.cr.spec as DaemonSpec).nodeRollout?.maxUnavailable ?? 1,
      listRedundancyGroups: () => options.redundancyGroups?.(scope) ?? [],
      brokenBefore: brokenNodes.filter((node) => options.canSkipNode?.(scope, node) !== false),
      hasPendingChange,
    };
    const soakEnd = getSoakEnd(input);
    const awaitsCanary =
      soakEnd !== undefined && !hasPassed(scope, soakEnd) && !isCheckSkipped(scope, 'canary') && !hasPendingChange();
    const isPaused =
      awaitsCanary && pausingStates[scope.workflowState({ name: nodeRolloutName, states: pausingStates })];
    const budget = computeRolloutBudget(input);
    const skipsNodes = !isOnDelete(scope) && countSkippedNodes(input) > 0;
    const next = skipsNodes && !isPaused ? findPodToReplace(input) : undefined;
    return {
      budget,
      brokenNodes,
      dependents: observeDependents(scope, options, live, pods),
      nextBrokenAt: Math.min(...pods.reachable.map(brokenAt).filter((time) => !hasPassed(scope, time))),
      isPaused: isPaused || skipsNodes,
      pausedUntil: isPaused ? soakEnd : Infinity,
      replacement: next && replaceWithinBudget(next, pods, budget),
    };
  });
  const resource = withBudget(
    (scope) => readRollout(scope).budget,
    (scope) => readRollout(scope).isPaused,
  );
  return {
    ...resource,
    observe: (scope) => {
      const { brokenNodes, dependents, nextBrokenAt, replacement, isPaused, pausedUntil } = readRollout(scope);
      const planned = resource.observe(scope);
      const observation = applyReport(planned, diagnoseNodes(scope, options, planned));
      const soak = pausedUntil !== Infinity && {
        message: `${observation.message}; the other nodes follow if the first one stays ready`,
      };
      const failure = isPaused &&
        dependents?.failed[0] !== undefined && {
          message: `${observation.message}; the other nodes wait, because ${options.requiredBy} has been unready on ${formatNodeList(dependents.failed)} since the update`,
        };
      const entries = {
        ...brokenEntry.write(brokenNodes.length === 0 ? undefined : brokenNodes),
        ...dependentsEntry(options.id).write(dependents),
      };
      const requeueAt = Math.min(pausedUntil, nextBrokenAt || Infinity);
      const fallback = observation.health === 'progressing' && replacement && { action: replacement };
      return applyReport(
        { ...fallback, ...observation },
        { ...soak, ...failure, requeueAt, checkpointPatch: { entries } },
      );
    },
    hasPendingChange: needsUpdate,
    watches: (scope) => listNodeWatches(listOwnPods(scope, options)),
  };
}

/** Returns the deletion of an outdated Pod, or undefined if the budget does not allow another unavailable node. */
function replaceWithinBudget(pod: CachedPod, { reachable, total }: DaemonSetPods, budget: number): Action | undefined {
  if (isPodReady(pod) && total - reachable.filter(isPodReady).length >= budget) return undefined;
  return deleteUnchangedPod(
    pod,
    'replacing the outdated Pod, because the rollout skips a node that was already broken',
  );
}

/** Records the user's limit on the DaemonSet. A new limit is then a change, so it allows another canary. */
function describeLimit<Spec>({ cr, operator }: RenderContext<Spec>): Record<string, string> | undefined {
  const limit = (cr.spec as DaemonSpec).nodeRollout?.maxUnavailable;
  return limit === undefined ? undefined : { [`${operator.group}/max-unavailable`]: String(limit) };
}

function listOwnPods<Spec>(scope: RenderContext<Spec>, { id, podLabels = {} }: DaemonSetOptions<Spec>) {
  return listWorkloadPods(scope, id, { spec: { selector: { matchLabels: podLabels } } });
}

/** Returns the Pods of the DaemonSet with this resource ID, split by the state of their nodes. */
export function getDaemonSetPods<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  live: DaemonSet | undefined,
): DaemonSetPods {
  const pods = listWorkloadPods(scope, id, live);
  const unreachable = pods.filter((pod) => isPodNodeDown(scope, pod));
  const reachable = unreachable.length === 0 ? pods : pods.filter((pod) => !isPodNodeDown(scope, pod));
  const { desiredNumberScheduled = 0 } = live?.status ?? {};
  // Also count the nodes that have a Pod. `desiredNumberScheduled` omits a node as soon as it loses its label.
  const occupied = nodeNamesOf(pods).length;
  return {
    reachable,
    unreachable,
    unreachableNodes: nodeNamesOf(unreachable),
    lostInRollout: live === undefined ? [] : findPodsLostInRollout(scope, id, live, { reachable, unreachable }),
    failedDependents: dependentsEntry(id).read(scope.checkpoint)?.failed ?? [],
    total: live === undefined ? 0 : Math.max(desiredNumberScheduled, occupied),
  };
}

/**
 * Returns true if the Pod's node is down. It checks the Pod's status, and also the Node object if the operator watches
 * that Node.
 */
export function isPodNodeDown<Spec>({ lookup }: RenderContext<Spec>, pod: CachedPod): boolean {
  if (isReadyAndReachable(pod)) return false;
  if (isNodeUnreachable(pod)) return true;
  const name = pod.nodeName;
  if (name === undefined) return false;
  const status = lookup.get(Builtin.Node, { name })?.status;
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status !== 'True') === true;
}

const isReadyAndReachable = memoizeByIdentity(isServing);

/** A DaemonSet with more Pods shares one watch of all Nodes, instead of opening a watch for each unready Pod. */
const maxPodsForSingleWatches = 16;

/**
 * Returns watches for the nodes that have unready Pods and may be down. The status of an already unready Pod does not
 * show the loss of its node. The operator must therefore check the Node object.
 */
function listNodeWatches(pods: readonly CachedPod[]): ExternalWatch[] {
  if (pods.length > maxPodsForSingleWatches) return [{ type: Builtin.Node }];
  const suspects = nodeNamesOf(pods.filter((pod) => !isPodReady(pod) && !isNodeUnreachable(pod)));
  return suspects.map((name) => ({ type: Builtin.Node, ref: { name } }));
}

/**
 * How often to check whether a new Pod has been bound to a node. The binding does not trigger a reconcile, and on a
 * lost node no further Pod event follows.
 */
const BINDING_POLL_MS = 10_000;

const NETWORK_POLICY_HINT =
  'a NetworkPolicy may be blocking connections from these host-network Pods to the OpenStack control plane. Check that spec.networkPolicy.nodeCIDRs includes the node addresses. On Cilium, also set policyCIDRMatchMode=nodes';

/** Reports the causes and remedies for problems of host-network Pods that are tied to one node. */
function diagnoseNodes<Spec>(
  scope: RenderContext<Spec>,
  options: DaemonSetOptions<Spec>,
  { health, reason, message }: ResourceObservation,
): Report | undefined {
  if (health !== 'progressing') return undefined;
  if (reason === 'PodStuckTerminating') return { reason: 'NodePodStuckTerminating' };
  const pods = listOwnPods(scope, options).filter((pod) => !isPodNodeDown(scope, pod));
  const hasPolicies = (scope.cr.spec as DaemonSpec).networkPolicy !== undefined && options.isNodeLocal !== true;
  const isBinding = pods.some((pod) => pod.nodeName === undefined && findPodFailure([pod]) === undefined);
  return {
    ...(hasPolicies && findUnreadyPod(pods) && { message: `${message}; ${NETWORK_POLICY_HINT}` }),
    ...(isBinding && { requeueAt: scope.now + BINDING_POLL_MS }),
  };
}
