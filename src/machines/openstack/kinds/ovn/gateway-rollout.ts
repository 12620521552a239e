/**
 * The `GatewayRollout` workflow, which orders the rollouts of Open vSwitch and ovn-controller. A gateway needs both
 * agents, so concurrent rollouts could stop one agent on each gateway (ADR 20).
 */
import { isSameImage } from '../../../../kube/difference.ts';
import { Builtin } from '../../../../kube/object.ts';
import { KubernetesLabel } from '../../../engine/annotations.ts';
import { expandInstances, type ManagedResource, type ActionGate } from '../../../engine/managed-resource.ts';
import {
  getBySuffix,
  cachedPerContext,
  hasPassed,
  type CachedPod,
  type RenderContext,
} from '../../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../../engine/workflow.ts';
import { isAffinityChanged, readGroupRollout, type GroupRollout } from '../../nodes/group-rollout.ts';
import { nameForGroup, nodeGroupOf } from '../../nodes/node-groups.ts';
import { listBrokenNodes } from '../../../resources/workloads/broken-nodes.ts';
import { isCheckSkipped } from '../../../resources/workloads/change-checks.ts';
import { nodeOfPod } from '../../../resources/workloads/daemon-set-rollout.ts';
import { getDaemonSetPods, isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';
import { readRolloutBudget, brokenAt, isRolloutPaused } from '../../../resources/workloads/rollout-budget.ts';
import { workloadImage } from '../../../resources/workloads/rollout.ts';
import { nodeNamesOf, isPodReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { listGatewayPods, openVSwitchAgent, ovnControllerId, type NodeNetworkSpec } from './node-network.ts';
import { waitFor } from '../../../engine/gate.ts';

/** One agent on the reachable gateway nodes. */
interface Agent<Spec> {
  readonly rollouts: readonly GroupRollout<Spec>[];
  readonly pods: readonly CachedPod[];
  /** True if a DaemonSet needs an update or has outdated Pods. */
  readonly isOutdated: boolean;
  /** True if the agent is rolled out, and is ready on all gateways. */
  readonly isSettled: boolean;
  /** The number of Pods that have been unready for too long. */
  readonly broken: number;
}

interface Gateways<Spec> {
  readonly count: number;
  readonly openVSwitch: Agent<Spec>;
  readonly controller: Agent<Spec>;
}

/** Defines the workflow for the DaemonSet of Open vSwitch and the DaemonSets of ovn-controller. */
export function defineGatewayRollout<Spec extends NodeNetworkSpec>(
  openVSwitch: ManagedResource<Spec>,
  controllers: ManagedResource<Spec>,
): Workflow<Spec> {
  const getGateways = cachedPerContext((scope: RenderContext<Spec>) => readGateways(scope, openVSwitch, controllers));
  const when = (test: (gateways: Gateways<Spec>, scope: RenderContext<Spec>) => boolean) => {
    return (scope: RenderContext<Spec>) => {
      const gateways = getGateways(scope);
      return gateways !== undefined && test(gateways, scope);
    };
  };
  const agentGate = (name: 'openVSwitch' | 'controller', delays: string, awaited: string): ActionGate<Spec> => ({
    name: 'gateway-rollout',
    delays,
    until: (pending) => {
      const { scope, managed, action, observation } = pending;
      const gateways = getGateways(scope);
      const own = gateways?.[name].rollouts.find(({ group }) => group.id === managed.id);
      if (gateways?.[name].isOutdated !== true || own === undefined || action.verb !== 'apply') return undefined;
      // Without a canary, the old group releases its nodes at once. They have no Pod until the new group is updated.
      if (isCheckSkipped(scope, 'canary') && isAffinityChanged(action.object, own.live)) return undefined;
      const deadlines = [...gateways.openVSwitch.pods, ...gateways.controller.pods].map(brokenAt);
      const requeueAt = Math.min(observation.requeueAt ?? Infinity, ...deadlines.filter((time) => time > scope.now));
      const wait = waitFor(pending, `${awaited} to be updated and ready on all gateway nodes`);
      return { ...wait, ...(requeueAt !== Infinity && { requeueAt }) };
    },
  });
  const openVSwitchGate = agentGate('openVSwitch', openVSwitchAgent.displayName, 'ovn-controller');
  const controllerGate = agentGate('controller', 'ovn-controller', openVSwitchAgent.displayName);

  return defineWorkflow<Spec, string, string>({
    name: 'GatewayRollout',
    description: 'Updates Open vSwitch and ovn-controller sequentially, so that one gateway keeps working.',
    activity: 'Progressing',
    guards: {
      'neither agent can wait': when(
        (gateways, scope) => mayUpdateOpenVSwitch(gateways, scope) && isUrgent(gateways, 'controller'),
      ),
      'Open vSwitch may restart': when(mayUpdateOpenVSwitch),
      'ovn-controller may restart': when(mayUpdateControllers),
      'gateway Pods outdated': when((gateways) => gateways.openVSwitch.isOutdated || gateways.controller.isOutdated),
    },
    states: {
      Idle: {
        description: 'No agent has an update, or there are fewer than two gateways.',
        transitions: [{ guard: 'gateway Pods outdated', target: 'WaitingForGateways' }],
      },
      WaitingForGateways: {
        description: 'An update waits until the other agent is ready on all gateways.',
        gates: [openVSwitchGate, controllerGate],
        transitions: [
          { guard: 'neither agent can wait', target: 'UpdatingBothAgents' },
          { guard: 'Open vSwitch may restart', target: 'UpdatingOpenVSwitch' },
          { guard: 'ovn-controller may restart', target: 'UpdatingControllers' },
        ],
      },
      UpdatingOpenVSwitch: {
        description: 'Open vSwitch is updated. The gateways keep their ovn-controller Pods.',
        gates: [controllerGate],
      },
      UpdatingControllers: {
        description: 'ovn-controller is updated on the gateways. Open vSwitch keeps its Pods.',
        gates: [openVSwitchGate],
      },
      UpdatingBothAgents: { description: 'Both agents are updated, because an update may be a repair or has started.' },
    },
  });
}

/** Returns true if the update of an agent must not wait: it may be the repair, or must be widened or reverted. */
function isUrgent<Spec>(gateways: Gateways<Spec>, name: 'openVSwitch' | 'controller'): boolean {
  const [own, other] = [gateways[name], gateways[name === 'controller' ? 'openVSwitch' : 'controller']];
  return own.isOutdated && (own.rollouts.some(hasStarted) || own.broken > 0 || other.broken >= gateways.count);
}

/** Kubernetes replaces all unready Pods at once, so the update also waits for Pods that are only briefly unready. */
function mayUpdateControllers<Spec>(gateways: Gateways<Spec>): boolean {
  const { openVSwitch, controller } = gateways;
  if (isUrgent(gateways, 'controller')) return true;
  return controller.isOutdated && controller.pods.every(isPodReady) && openVSwitch.isSettled;
}

function mayUpdateOpenVSwitch<Spec>(gateways: Gateways<Spec>, scope: RenderContext<Spec>): boolean {
  const { openVSwitch, controller, count } = gateways;
  if (!openVSwitch.isOutdated) return false;
  if (controller.isSettled || isUrgent(gateways, 'openVSwitch')) return true;
  // An upgrade updates ovn-controller only after Open vSwitch. It cannot wait for an ovn-controller that needs an update.
  const isUpgrade = openVSwitch.rollouts.some(
    ({ group, live }) => !isSameImage(group.desiredImage?.(scope) ?? '', workloadImage(live)),
  );
  const isSteady = !controller.rollouts.some(canProgress) && controller.pods.filter(isPodReady).length >= count;
  return isUpgrade && (controller.broken > 0 || isSteady);
}

/** Returns true if an unfinished rollout has replaced a Pod or lost a node, or if a Pod cannot be created. */
function hasStarted<Spec>({ isRolling, state, pods }: GroupRollout<Spec>): boolean {
  const revisions = new Set(pods.reachable.map(({ metadata }) => metadata.labels?.[KubernetesLabel.revision]));
  return isRolling && (state === 'Stopped' || revisions.size > 1 || pods.reachable.length < countReachable(pods));
}

/** Returns true if a rollout can continue without an update of the DaemonSet. Lost nodes can use up its budget. */
function canProgress<Spec>({ isRolling, live, pods }: GroupRollout<Spec>): boolean {
  return isRolling && !isRolloutPaused(live) && Number(readRolloutBudget(live)) > pods.unreachableNodes.length;
}

const countReachable = ({ total, unreachableNodes }: GroupRollout<never>['pods']) => total - unreachableNodes.length;

/**
 * Returns the gateways that rollouts ignore: one of their agents is broken, and their group has two other working
 * gateways.
 */
const listSkippedGateways = cachedPerContext((scope: RenderContext<NodeNetworkSpec>): readonly string[] => {
  const listBroken = (id: string) => {
    const live = getBySuffix(scope, Builtin.DaemonSet, id);
    return listBrokenNodes(scope, { id }, { live, pods: getDaemonSetPods(scope, id, live) });
  };
  return [...Map.groupBy(listGatewayPods(scope), nodeGroupOf)].flatMap(([group, pods]) => {
    const broken = [openVSwitchAgent.id, nameForGroup(ovnControllerId, group)].flatMap(listBroken);
    const { skipped = [], working = [] } = Object.groupBy(
      pods.flatMap((pod) => (isPodNodeDown(scope, pod) ? [] : (nodeOfPod(pod) ?? []))),
      (node) => (broken.includes(node) ? 'skipped' : 'working'),
    );
    return new Set(working).size < 2 ? [] : skipped;
  });
});

const isSkipped = (scope: RenderContext<NodeNetworkSpec>, pod: CachedPod): boolean =>
  listSkippedGateways(scope).includes(nodeOfPod(pod) ?? '');

/** Returns the ovn-controller Pods of the gateways whose redundancy a rollout must keep. */
export function listRequiredGatewayPods(scope: RenderContext<NodeNetworkSpec>): CachedPod[] {
  return listGatewayPods(scope).filter((pod) => !isSkipped(scope, pod));
}

/** Returns true if a rollout can continue without this broken node. */
export function canSkipNode(scope: RenderContext<NodeNetworkSpec>, node: string): boolean {
  return listRequiredGatewayPods(scope).every((pod) => nodeOfPod(pod) !== node);
}

/** Returns undefined if fewer than two gateways are reachable, because there is then no redundancy to keep. */
function readGateways<Spec extends NodeNetworkSpec>(
  scope: RenderContext<Spec>,
  openVSwitch: ManagedResource<Spec>,
  controllers: ManagedResource<Spec>,
): Gateways<Spec> | undefined {
  const ids = (scope.cr.spec.nodeGroups ?? []).flatMap(({ name, gateway }) =>
    gateway === true ? nameForGroup(ovnControllerId, name) : [],
  );
  const listRollouts = (groups: readonly ManagedResource<Spec>[]) =>
    groups.flatMap((group) => readGroupRollout(scope, group) ?? []);
  const groups = listRollouts(expandInstances([controllers], scope).filter(({ id }) => ids.includes(id)));
  // The Pod for a node that another group still has to release is neither a gateway nor broken.
  const occupied = new Set(listComponentPods(scope, ovnControllerId).flatMap(({ nodeName }) => nodeName ?? []));
  const isWaiting = ({ targetNodeName = '' }: CachedPod) => occupied.has(targetNodeName);
  const count =
    groups.reduce((sum, { pods }) => sum + countReachable(pods) - pods.reachable.filter(isWaiting).length, 0) -
    listSkippedGateways(scope).length;
  if (count < 2) return undefined;
  const nodes = new Set<string | undefined>(nodeNamesOf(groups.flatMap(({ pods }) => pods.reachable)));
  const readAgent = (rollouts: readonly GroupRollout<Spec>[], isOnGateway: (pod: CachedPod) => boolean) => {
    const pods = rollouts
      .flatMap((rollout) => rollout.pods.reachable)
      .filter((pod) => isOnGateway(pod) && !isSkipped(scope, pod));
    return {
      rollouts,
      pods,
      isOutdated: rollouts.some(({ group, isInProgress }) => isInProgress || group.hasPendingChange?.(scope)),
      isSettled: !rollouts.some(({ isRolling }) => isRolling) && pods.filter(isPodReady).length >= count,
      broken: pods.filter((pod) => hasPassed(scope, brokenAt(pod))).length,
    };
  };
  return {
    count,
    openVSwitch: readAgent(listRollouts([openVSwitch]), ({ nodeName }) => nodes.has(nodeName)),
    controller: readAgent(groups, (pod) => !isWaiting(pod)),
  };
}
