/** The `NodeRollout` workflow, which tries each change of a node agent on a canary first (ADR 20). */
import { Builtin } from '../../../kube/object.ts';
import {
  expandInstances,
  type Action,
  type ManagedResource,
  type PendingAction,
  type ActionGate,
} from '../../engine/managed-resource.ts';
import { cachedPerContext, hasPassed, type RenderContext } from '../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../engine/workflow.ts';
import { nodeRolloutName, type NodeRolloutState } from '../../resources/workloads/daemon-set.ts';
import { isAffinityChanged, readGroupRollout, type GroupRollout } from './group-rollout.ts';
import { targetOf, waitFor, waitingFor, observeResource } from '../../engine/gate.ts';
import { applyWorkflowGates } from '../../engine/workflow-gates.ts';
import { isPodReady } from '../../resources/pods/pods.ts';

/**
 * Defines the workflow for the node agents of a kind. An agent has one DaemonSet, or one for each node group. The
 * workflow is in the state of the DaemonSet that is least advanced. `daemonSetResource` reads that state to pause.
 *
 * @param earlier The workflows whose holds can make a node group lose its turn.
 */
export function defineNodeRollout<Spec>(
  agents: readonly ManagedResource<Spec>[],
  earlier: readonly Workflow<Spec>[] = [],
): Workflow<Spec> {
  const listGroups = (scope: RenderContext<Spec>, agentId: string) =>
    expandInstances(
      agents.filter(({ id }) => id === agentId),
      scope,
    );
  const listRollouts = cachedPerContext((scope: RenderContext<Spec>, agentId: string) => {
    const groups = listGroups(scope, agentId);
    // A group with one node has no outdated Pod left, but its Pod is still the canary of the groups that follow.
    const isAwaited = ({ group, canaryDeadline }: GroupRollout<Spec>) =>
      !hasPassed(scope, canaryDeadline) && groups.some((other) => other !== group && other.hasPendingChange?.(scope));
    return groups
      .flatMap((group) => readGroupRollout(scope, group) ?? [])
      .filter((rollout) => rollout.isInProgress || isAwaited(rollout));
  });
  const findRollout = (scope: RenderContext<Spec>, ...states: NodeRolloutState[]) =>
    agents.flatMap(({ id }) => listRollouts(scope, id)).find(({ state }) => states.includes(state));

  /** Returns a gate on the start of a rollout. A started rollout never waits, so that it can be reverted. */
  const onStart = (delays: string, { name, until }: ActionGate<Spec>): ActionGate<Spec> => ({
    name,
    delays,
    until: (pending) => {
      const { scope, declarationId, managed, action } = pending;
      const group = listGroups(scope, declarationId).find(({ id }) => id === managed.id);
      return group && startsRollout(scope, group, action) ? until(pending) : undefined;
    },
  });
  const listOtherRollouts = ({ scope, declarationId, managed }: PendingAction<Spec>) =>
    listRollouts(scope, declarationId).filter(({ group }) => group.id !== managed.id);

  const groupOrderGate = onStart(
    'later node groups',
    waitingFor('node-group-order', ({ scope, declarationId, managed }) => {
      const groups = listGroups(scope, declarationId);
      const position = groups.findIndex(({ id }) => id === managed.id);
      const first = groups.slice(0, position).find((group) => {
        const target = targetOf(scope, group, declarationId);
        const { action } = applyWorkflowGates(
          earlier as readonly Workflow<unknown>[],
          target,
          observeResource(scope, group),
        );
        return startsRollout(scope, group, action);
      });
      return first && `the canary of DaemonSet/${first.name(scope)}`;
    }),
  );
  const canaryGate = onStart('node groups during a canary', {
    name: 'canary',
    until: (pending) => {
      const { scope, observation } = pending;
      const other = listOtherRollouts(pending).find(({ canaryDeadline }) => !hasPassed(scope, canaryDeadline));
      if (other === undefined) return undefined;
      const requeueAt = Math.min(observation.requeueAt ?? Infinity, other.canaryDeadline);
      const report = waitFor(pending, `the canary of DaemonSet/${other.group.name(scope)}`);
      return { ...report, ...(requeueAt !== Infinity && { requeueAt }) };
    },
  });
  const moveGate = onStart(
    'node groups during a move',
    waitingFor('node-move', (pending) => {
      const { scope, managed } = pending;
      const other = listOtherRollouts(pending).find(({ state }) => state === 'MovingNodes');
      // The update may repair a node that has failed in its new group, and the move waits for that node.
      const { reachable = [] } = readGroupRollout(scope, managed)?.pods ?? {};
      const mayRepair = reachable.some((pod) => pod.nodeName !== undefined && !isPodReady(pod));
      return other && !mayRepair ? `the nodes that leave DaemonSet/${other.group.name(scope)}` : undefined;
    }),
  );
  const stoppedRolloutGate = onStart(
    'new rollouts',
    waitingFor('stopped-rollout', ({ scope }) => {
      const stopped = findRollout(scope, 'Stopped');
      return stopped && `the stopped rollout of DaemonSet/${stopped.group.name(scope)}`;
    }),
  );

  return defineWorkflow<Spec, NodeRolloutState, string>({
    name: nodeRolloutName,
    description: 'Updates the Pods on the nodes. One node, the canary, must stay ready before the others follow.',
    activity: 'Progressing',
    guards: {
      'node lost after its update': (scope) => findRollout(scope, 'Stopped') !== undefined,
      'nodes change their group': (scope) => findRollout(scope, 'MovingNodes') !== undefined,
      'node Pods outdated': (scope) => agents.some(({ id }) => listRollouts(scope, id).length > 0),
      'canary ready': (scope) => findRollout(scope, 'UpdatingCanary') === undefined,
      'canary stayed ready': (scope) => findRollout(scope, 'VerifyingCanary') === undefined,
    },
    states: {
      Idle: {
        description: 'No rollout is in progress on the nodes.',
        gates: [groupOrderGate],
        transitions: [
          { guard: 'node lost after its update', target: 'Stopped' },
          { guard: 'nodes change their group', target: 'MovingNodes' },
          { guard: 'node Pods outdated', target: 'UpdatingCanary' },
        ],
      },
      UpdatingCanary: {
        description: 'One node gets the new Pod. The other nodes keep their Pods.',
        gates: [canaryGate, groupOrderGate],
        transitions: [{ guard: 'canary ready', target: 'VerifyingCanary' }],
      },
      VerifyingCanary: {
        description: 'The new Pod must stay ready for one minute.',
        gates: [canaryGate, groupOrderGate],
        transitions: [{ guard: 'canary stayed ready', target: 'UpdatingNodes' }],
      },
      UpdatingNodes: { description: 'The other nodes get the new Pod.', gates: [groupOrderGate] },
      MovingNodes: {
        description: 'Nodes move to another node group, starting with a canary.',
        gates: [moveGate, canaryGate, groupOrderGate],
        isSkipped: () => agents.every(({ instances }) => instances === undefined),
      },
      Stopped: {
        description: 'The update may have disconnected a node. No other DaemonSet starts a rollout.',
        category: 'fault',
        waitsUntil: 'change reverted or node back',
        gates: [stoppedRolloutGate],
      },
    },
  });
}

/** Returns true if the action would stop the first working Pod of a DaemonSet. */
function startsRollout<Spec>(
  scope: RenderContext<Spec>,
  group: ManagedResource<Spec>,
  action: Action | undefined,
): boolean {
  if (action?.verb !== 'apply' || action.type !== Builtin.DaemonSet || action.cause !== 'desiredState') return false;
  const rollout = readGroupRollout(scope, group);
  if (rollout === undefined || isAffinityChanged(action.object, rollout.live)) return false;
  return !rollout.isRolling && rollout.pods.reachable.some(isPodReady);
}
