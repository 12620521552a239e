import { describe, expect, it } from 'vitest';
import { numbersIn } from '../../../../test/support/messages.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { membersNow, membersState, replicasNow, type Cluster } from './members.ts';
import { statefulSetState } from './rollout.ts';

type How = 'answers' | 'lost' | 'out of sight' | 'coming back' | 'has no room';

const statuses: Readonly<Record<How, object>> = {
  answers: { containerStatuses: [{ name: 'server', ready: true, state: { running: {} } }] },
  lost: {
    conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: '2030-01-01T00:00:00Z' }],
    containerStatuses: [{ name: 'server', ready: false, state: { running: {} } }],
  },
  'out of sight': {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'False' }],
    containerStatuses: [{ name: 'server', ready: true, state: { running: {} } }],
  },
  'coming back': { containerStatuses: [{ name: 'server', ready: false, state: { waiting: {} } }] },
  'has no room': { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
};

function pod(ordinal: number, how: How): KubeObject {
  const labels = { 'controller-revision-hash': 'now' };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: `m-${ordinal}`, labels }, status: statuses[how] };
}

function set(replicas: number, type = 'OnDelete'): KubeObject {
  const counts = { replicas, readyReplicas: replicas, updatedReplicas: replicas };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'm', generation: 1 },
    spec: { replicas, updateStrategy: { type } },
    status: { observedGeneration: 1, updateRevision: 'now', currentRevision: 'now', ...counts },
  };
}

function cluster(hows: readonly How[], rest: Partial<Cluster>): Cluster {
  const pods = hows.map((how, ordinal) => pod(ordinal, how));
  const history = { recorded: undefined, claims: () => hows.length, holdsData: () => true };
  return { ...history, live: set(hows.length), pods, wanted: 3, told: () => undefined, leaving: 'by itself', ...rest };
}

describe('A cluster', () => {
  const two = (): number => 2;
  const [well, lost, back, idle] = ['answers', 'lost', 'coming back', 'has no room'] as const;

  it.each([
    { what: 'grows out of one that is a member', of: [well], members: 3, replicas: 3 },
    {
      what: 'is one as long as the first is alone',
      of: [well],
      live: set(1, 'RollingUpdate'),
      members: 1,
      replicas: 1,
    },
    { what: 'tells the last one to leave, and lets it', of: [well, well, well], wanted: 1, members: 2, replicas: 3 },
    { what: 'takes away who has left', of: [well, well, lost], wanted: 1, told: two, members: 2, replicas: 2 },
    {
      what: 'takes nobody for gone who is out of sight',
      of: [well, well, 'out of sight' as const],
      wanted: 1,
      told: two,
      members: 2,
      replicas: 3,
    },
    { what: 'takes nobody away who was not told', of: [well, well, lost], wanted: 1, members: 2, replicas: 3 },
    {
      what: 'calls nobody back who was told, though another is lost',
      of: [well, lost, lost],
      wanted: 1,
      told: two,
      members: 2,
      replicas: 3,
    },
    { what: 'tells nobody to leave while another is away', of: [lost, well, well], wanted: 1, members: 3, replicas: 3 },
    { what: 'does not forget who was lost and comes back', of: [well, back, back], wanted: 1, members: 3, replicas: 3 },
    { what: 'gives up who found no place', of: [well, idle, idle], wanted: 1, told: two, members: 1, replicas: 2 },
    {
      what: 'whose set is gone is as large as it was, though Pods are gone too',
      of: [well],
      live: undefined,
      told: () => 3,
      members: 3,
      replicas: 3,
    },
  ])('$what', ({ what: _, of, members, replicas, ...rest }) => {
    const found = cluster(of, rest);
    expect({ members: membersNow(found), replicas: replicasNow(found) }).toEqual({ members, replicas });
  });

  it('is not complete while it is to have more members, or fewer', () => {
    const { complete, message } = membersState(set(1), [pod(0, well)], 3);
    expect({ complete, counts: numbersIn(message) }).toEqual({ complete: false, counts: [1, 1, 3] });
    expect(membersState(set(1), [pod(0, well)], 1)).toMatchObject({ complete: true, rolling: false });
  });

  it('counts all that answer while one ends, though it was changed long ago', () => {
    const live = set(3);
    live['status'] = { ...(live['status'] as object), currentRevision: 'first', readyReplicas: 2, updatedReplicas: 2 };
    expect(numbersIn(membersState(live, [pod(0, well), pod(1, well), pod(2, lost)], 3).message)).toEqual([2, 3]);
  });

  it('says that it has no majority', () => {
    const live = set(3);
    live['status'] = { ...(live['status'] as object), readyReplicas: 1 };
    const { message } = membersState(live, [pod(0, well), pod(1, lost), pod(2, lost)], 3);
    expect(numbersIn(message)).toEqual([1, 3]);
    expect(message).not.toBe(statefulSetState(live).message);
  });
});
