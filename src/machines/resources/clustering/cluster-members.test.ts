import { describe, expect, it } from 'vitest';
import { numbersIn } from '../../../../test/support/messages.ts';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import type { KubeObject, StatefulSet } from '../../../kube/object.ts';
import { clusterRolloutStatus, formatMemberCount } from './cluster-members.ts';
import { defineQuorumCluster, planMembership } from './membership.ts';
import { statefulSetRolloutStatus } from '../workloads/rollout.ts';

type MemberState = 'ready' | 'down' | 'unreachable' | 'restarting' | 'unschedulable';

const statuses: Readonly<Record<MemberState, object>> = {
  ready: { containerStatuses: [{ name: 'server', ready: true, state: { running: {} } }] },
  down: {
    conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: '2030-01-01T00:00:00Z' }],
    containerStatuses: [{ name: 'server', ready: false, state: { running: {} } }],
  },
  unreachable: {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'False' }],
    containerStatuses: [{ name: 'server', ready: true, state: { running: {} } }],
  },
  restarting: { containerStatuses: [{ name: 'server', ready: false, state: { waiting: {} } }] },
  unschedulable: { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
};

function pod(ordinal: number, state: MemberState): KubeObject {
  const labels = { 'controller-revision-hash': 'now' };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `m-${ordinal}`, labels, creationTimestamp: '2026-01-01T00:00:00Z' },
    status: statuses[state],
  };
}

function statefulSet(replicas: number, type = 'OnDelete'): StatefulSet {
  const counts = { replicas, readyReplicas: replicas, updatedReplicas: replicas };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'm', generation: 1 },
    spec: { replicas, updateStrategy: { type } },
    status: { observedGeneration: 1, updateRevision: 'now', currentRevision: 'now', ...counts },
  } as StatefulSet;
}

interface ClusterOverrides {
  readonly live?: StatefulSet | undefined;
  readonly desired?: number;
  readonly publishedCount?: () => number;
}

/** Evaluates the Membership workflow of a cluster whose members leave by themselves, and whose PVCs all hold data. */
function evaluateMembership(states: readonly MemberState[], overrides: ClusterOverrides) {
  const { live, desired = 3, publishedCount } = { live: statefulSet(states.length), ...overrides };
  const base = createRenderContext({ spec: {} });
  const count = publishedCount && base.digest(btoa(formatMemberCount(publishedCount())));
  const claims = states.map((_, ordinal) => ({ metadata: { name: `data-m-${ordinal}`, uid: `uid-${ordinal}` } }));
  const get = ({ kind }: { kind: string }, { name }: { name: string }) =>
    ({ StatefulSet: live, Secret: { digests: { count } } })[kind] ??
    claims.find(({ metadata }) => metadata.name === name);
  const scope = Object.assign(base, {
    name: 'm',
    lookup: { ...base.lookup, get, pods: () => states.map((state, ordinal) => pod(ordinal, state)) },
    checkpoint: {
      ...base.checkpoint,
      volumes: Object.fromEntries(claims.map(({ metadata }) => [metadata.name, metadata.uid])),
    },
  });
  const cluster = defineQuorumCluster({
    id: 'server',
    suffix: '',
    replicas: () => desired,
    isClustered: () => true,
    scaleDownMode: 'selfRemoval',
  });
  const { replicas, memberCount } = planMembership(scope, cluster);
  return { state: scope.workflowState(cluster.membership), members: memberCount(), replicas };
}

describe('a quorum-based cluster', () => {
  const two = (): number => 2;
  const [ready, lost, restarting, unschedulable] = ['ready', 'down', 'restarting', 'unschedulable'] as const;

  it.each([
    { description: 'grows from one ready member', memberStates: [ready], members: 3, replicas: 3 },
    {
      description: 'stays at one replica while the first Pod is a standalone server',
      memberStates: [ready],
      live: statefulSet(1, 'RollingUpdate'),
      members: 1,
      replicas: 1,
    },
    {
      description: 'publishes a lower count and waits for the last member to leave',
      memberStates: [ready, ready, ready],
      desired: 1,
      members: 2,
      replicas: 3,
    },
    {
      description: 'removes the Pod of a member that has left',
      memberStates: [ready, ready, lost],
      desired: 1,
      publishedCount: two,
      members: 2,
      replicas: 2,
    },
    {
      description: 'removes the Pod of a member that has left, even if a rollout started in the meantime',
      memberStates: [ready, ready, lost],
      live: { ...statefulSet(3), status: { replicas: 3, observedGeneration: 1, updateRevision: 'next' } },
      desired: 1,
      publishedCount: two,
      members: 2,
      replicas: 2,
    },
    {
      description: 'removes the last Pod if two members have left',
      memberStates: [ready, ready, ready, lost, lost],
      publishedCount: (): number => 3,
      members: 3,
      replicas: 4,
    },
    {
      description: 'does not assume that an unreachable member has left',
      memberStates: [ready, ready, 'unreachable' as const],
      desired: 1,
      publishedCount: two,
      members: 2,
      replicas: 3,
    },
    {
      description: 'removes no Pod before the lower count is published',
      memberStates: [ready, ready, lost],
      desired: 1,
      members: 2,
      replicas: 3,
    },
    {
      description: 'keeps the lower published count when another member fails',
      memberStates: [ready, lost, lost],
      desired: 1,
      publishedCount: two,
      members: 2,
      replicas: 3,
    },
    {
      description: 'does not shrink while another member is down',
      memberStates: [lost, ready, ready],
      desired: 1,
      members: 3,
      replicas: 3,
    },
    {
      description: 'does not shrink while members are restarting',
      memberStates: [ready, restarting, restarting],
      desired: 1,
      members: 3,
      replicas: 3,
    },
    {
      description: 'removes unschedulable members',
      memberStates: [ready, unschedulable, unschedulable],
      desired: 1,
      publishedCount: two,
      members: 2,
      replicas: 2,
    },
    {
      description: 'keeps its size after its StatefulSet and some Pods are deleted',
      memberStates: [ready],
      live: undefined,
      publishedCount: (): number => 3,
      members: 3,
      replicas: 3,
    },
  ])('$description', ({ description: _, memberStates, members, replicas, ...rest }) => {
    expect(evaluateMembership(memberStates, rest)).toMatchObject({ members, replicas });
  });

  it.each([
    ['Healthy', [ready, ready, ready], 3],
    ['Bootstrapping', [restarting, restarting, restarting], 3],
    ['Joining', [ready, restarting, restarting], 3],
    ['MemberDown', [ready, ready, lost], 3],
    ['NoQuorum', [ready, lost, 'unreachable'], 3],
    ['WaitingToScale', [ready, restarting, ready], 5],
    ['Stopped', [ready, ready, ready], 0],
  ] as const)('is in the state %s with the members %j if %i are requested', (state, memberStates, desired) => {
    expect(evaluateMembership(memberStates, { desired }).state).toBe(state);
  });

  it('is not complete until it has the desired number of members', () => {
    const { complete, message } = clusterRolloutStatus(statefulSet(1), [pod(0, ready)], 3);
    expect({ complete, counts: numbersIn(message) }).toEqual({ complete: false, counts: [1, 1, 3] });
    expect(clusterRolloutStatus(statefulSet(1), [pod(0, ready)], 1)).toMatchObject({ complete: true, rolling: false });
  });

  it('counts all ready members while one is down, although currentRevision is stale', () => {
    const live = statefulSet(3);
    live.status = { ...live.status, replicas: 3, currentRevision: 'first', readyReplicas: 2, updatedReplicas: 2 };
    expect(numbersIn(clusterRolloutStatus(live, [pod(0, ready), pod(1, ready), pod(2, lost)], 3).message)).toEqual([
      2, 3,
    ]);
  });

  it('reports that it has no quorum', () => {
    const live = statefulSet(3);
    live.status = { ...live.status, replicas: 3, readyReplicas: 1 };
    const { message } = clusterRolloutStatus(live, [pod(0, ready), pod(1, lost), pod(2, lost)], 3);
    expect(numbersIn(message)).toEqual([1, 3]);
    expect(message).not.toBe(statefulSetRolloutStatus(live).message);
  });
});
