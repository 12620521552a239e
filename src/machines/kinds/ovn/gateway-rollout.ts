/**
 * Orders the rollouts of Open vSwitch and ovn-controller. A gateway needs both agents, so concurrent rollouts could stop
 * one agent on each gateway (ADR 85).
 */
import { asWorkload, Builtin, type KubeObject } from '../../../kube/object.ts';
import { KubernetesLabel } from '../../engine/annotations.ts';
import { waitingFor } from '../../engine/holds.ts';
import { type Hold, type HoldReport, type ManagedResource, type PendingAction } from '../../engine/managed-resource.ts';
import { managedResourceName, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { isAffinityChanged } from '../../openstack/nodes/group-rollout.ts';
import { nameForGroup } from '../../openstack/nodes/node-groups.ts';
import { rollingDaemonSetStatus } from '../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, nodeNamesOf } from '../../resources/workloads/daemon-set.ts';
import { isServing, readRolloutBudget, brokenAt, isRolloutPaused } from '../../resources/workloads/rollout-budget.ts';
import { openVSwitchAgent, ovnControllerId, type NodeNetworkSpec } from './node-network.ts';

type Scope = RenderContext<NodeNetworkSpec>;

/** The live state of one agent. */
interface AgentState {
  readonly displayName: string;
  /** The Pods of the reachable gateway nodes. */
  readonly pods: readonly CachedPod[];
  /** True if Kubernetes still has to replace or create a Pod. */
  readonly isRolling: boolean;
  /** True if a rollout can continue without an update of the DaemonSet. It may be paused, or lost nodes can use up its budget. */
  readonly canProgress: boolean;
  /** True if an unfinished rollout has already replaced a Pod, or if a Pod is missing because it cannot be created. */
  readonly hasStarted: boolean;
  /** True if the rollout is stopped because it may have disconnected a node. */
  readonly isStopped: boolean;
}

/** Makes an update of Open vSwitch wait for ovn-controller on the gateway nodes. */
export function holdForControllers<Spec extends NodeNetworkSpec>(pending: PendingAction<Spec>): HoldReport | undefined {
  const { scope, managed, action } = pending;
  if (action.verb !== 'apply') return undefined;
  const [desired, live] = [action.object, getLive(scope, managed.id)].map(podSpecOf);
  const { controller, openVSwitch, gateways } = readAgents(scope);
  const isUpgrade = desired?.containers[0]?.image !== live?.containers[0]?.image;
  if (!isUpgrade) return holdForAgent(pending, openVSwitch, controller, gateways);
  // An upgrade updates ovn-controller only after Open vSwitch. It cannot wait for an ovn-controller that needs an update.
  if (controller.pods.some((pod) => brokenAt(pod) <= scope.now)) return undefined;
  return holdForAgent(
    pending,
    openVSwitch,
    { ...controller, isRolling: controller.canProgress, isStopped: false },
    gateways,
  );
}

/** Makes an update of ovn-controller in a gateway group wait for Open vSwitch, which goes first if both have an update. */
export function holdForOpenVSwitch<Spec extends NodeNetworkSpec>(resource: ManagedResource<Spec>): Hold<Spec> {
  return (pending) => {
    const { scope, managed, action } = pending;
    if (action.verb !== 'apply' || !listGatewayControllerIds(scope).includes(managed.id)) return undefined;
    if (isAffinityChanged(action.object, getLive(scope, managed.id))) return undefined;
    const { controller, openVSwitch, gateways } = readAgents(scope);
    const isRolling = openVSwitch.isRolling || resource.observe(scope).action?.verb === 'apply';
    return holdForAgent(pending, controller, { ...openVSwitch, isRolling }, gateways);
  };
}

/**
 * Postpones the update of `own` until `other` is rolled out and ready on all gateways. A started rollout never waits, so
 * that it can be widened or reverted. A fault ends the wait if the update may be the repair.
 */
function holdForAgent<Spec>(
  pending: PendingAction<Spec>,
  own: AgentState,
  other: AgentState,
  gateways: number,
): HoldReport | undefined {
  const { scope, observation } = pending;
  const isSettled = !other.isRolling && other.pods.filter(isServing).length >= gateways;
  const isBroken = (pod: CachedPod): boolean => brokenAt(pod) <= scope.now;
  const mayRepair = own.pods.some(isBroken) || other.pods.filter(isBroken).length >= gateways;
  // A single gateway has no redundancy to keep, but it must not get a change that has disconnected another node.
  if ((gateways < 2 && !other.isStopped) || isSettled || own.hasStarted || own.isStopped || mayRepair) return undefined;
  const awaited = `${other.displayName} to be updated and ready on all gateway nodes`;
  const deadlines = [...own.pods, ...other.pods].filter((pod) => !isBroken(pod)).map(brokenAt);
  const requeueAt = Math.min(observation.requeueAt ?? Infinity, ...deadlines);
  return { ...waitingFor<Spec>(() => awaited)(pending), ...(requeueAt !== Infinity && { requeueAt }) };
}

/** Returns the state of both agents, and the number of reachable gateway nodes. */
function readAgents(scope: Scope): { controller: AgentState; openVSwitch: AgentState; gateways: number } {
  const groups = listGatewayControllerIds(scope).map((id) => readDaemonSet(scope, id));
  const pods = groups.flatMap((group) => group.pods);
  const nodes = new Set<string | undefined>(nodeNamesOf(pods));
  const openVSwitch = readDaemonSet(scope, openVSwitchAgent.id);
  return {
    controller: {
      displayName: 'ovn-controller',
      pods,
      isRolling: groups.some(({ isRolling }) => isRolling),
      canProgress: groups.some(({ canProgress }) => canProgress),
      hasStarted: groups.some(({ hasStarted }) => hasStarted),
      isStopped: groups.some(({ isStopped }) => isStopped),
    },
    openVSwitch: {
      ...openVSwitch,
      displayName: openVSwitchAgent.displayName,
      pods: openVSwitch.pods.filter(({ nodeName }) => nodes.has(nodeName)),
    },
    gateways: groups.reduce((sum, group) => sum + group.nodes, 0),
  };
}

function readDaemonSet(scope: Scope, id: string) {
  const live = getLive(scope, id);
  if (live === undefined)
    return { pods: [], nodes: 0, isRolling: false, canProgress: false, hasStarted: false, isStopped: false };
  const pods = getDaemonSetPods(scope, id, live);
  const isRolling = readRolloutBudget(live) !== undefined && rollingDaemonSetStatus(live, pods).rolling;
  const revisions = new Set(pods.reachable.map(({ metadata }) => metadata.labels?.[KubernetesLabel.revision]));
  const nodes = pods.total - pods.unreachableNodes.length;
  return {
    pods: pods.reachable,
    nodes,
    isRolling,
    canProgress: isRolling && !isRolloutPaused(live) && Number(readRolloutBudget(live)) > pods.unreachableNodes.length,
    hasStarted: isRolling && (revisions.size > 1 || pods.reachable.length < nodes),
    isStopped: isRolling && pods.lostInRollout.length > 0,
  };
}

const listGatewayControllerIds = ({ cr }: Scope): string[] =>
  (cr.spec.nodeGroups ?? []).flatMap(({ name, gateway }) =>
    gateway === true ? nameForGroup(ovnControllerId, name) : [],
  );

const getLive = (scope: Scope, id: string) =>
  scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: managedResourceName(scope, id) });

const podSpecOf = (object: KubeObject | undefined) => asWorkload(object)?.spec?.template.spec;
