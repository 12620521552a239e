import { describe } from 'vitest';
import { actionCause, snapshotMessages } from '../../../../test/support/messages.ts';
import { live, now, pod } from '../../../../test/support/scope.ts';
import { at, ended, jobFor, key, look, ownPod, waits } from '../../../../test/support/some-job.ts';
import { api, once, scope, set, stored, up } from '../../../../test/support/some-workload.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { overtake } from '../../engine/ledger.ts';
import { membersState, missingMembers } from './members.ts';
import { daemonSetState, deploymentState, statefulSetState } from './rollout.ts';

/** A Pod on an unreachable node: the node controller marks it as not ready, and its container statuses are stale. */
const unreachable = {
  phase: 'Running',
  conditions: [{ type: 'Ready', status: 'False' }],
  containerStatuses: [{ name: 'api', ready: true }],
};

describe('Job', () => {
  const failed = (reason = 'BackoffLimitExceeded') => [
    jobFor('new', ended('Failed', { reason })),
    ownPod('Failed', {}, '<log>'),
  ];
  const complete = (image: string) => jobFor(image, ended('Complete'));
  const ranOld = { jobs: { sync: key('old') } };

  snapshotMessages({
    'never run': () => look().message,
    'inputs changed': () => look({ record: ranOld }).message,
    'inputs changed while the old Job exists': () => look({ record: ranOld, objects: [complete('old')] }).message,
    'superseded run': () => look({ record: { jobs: { sync: overtake(key('new')) } } }).message,
    'Pod that cannot start': () => look({ objects: [jobFor('new'), waits] }).message,
    suspended: () =>
      look({ objects: [jobFor('new', { conditions: [{ type: 'Suspended', status: 'True' }] })] }).message,
    succeeded: () => look({ objects: [complete('new'), ownPod('Succeeded')] }).message,
    'invalid output': () => look({ objects: [complete('new'), ownPod('Succeeded', {}, '?')] }).message,
    failed: () => look({ objects: failed() }).message,
    'deadline exceeded': () => look({ objects: failed('DeadlineExceeded') }).message,
    'retry after the back-off': () => actionCause(look({ objects: failed(), now: now + 10_000 })),
    'retry on request': () => actionCause(look({ objects: failed(), annotations: { [Annotation.retry]: '<nonce>' } })),
  });
});

describe('rollout', () => {
  const workload = (replicas: number, status: object = {}) => {
    const counts = { replicas: 3, updatedReplicas: 3, readyReplicas: 3, availableReplicas: 3 };
    return live(Builtin.StatefulSet, 'm', { spec: { replicas }, status: { ...counts, ...status } });
  };
  const daemons = (status: object, generation = 0) => {
    const template = { spec: { nodeSelector: { 'openstack.k8s.io/network': 'ns.a' } } };
    return daemonSetState(live(Builtin.DaemonSet, 'd', { metadata: { generation }, spec: { template }, status }))
      .message;
  };
  const members = (status: object, ...ordinals: readonly number[]) =>
    ordinals.map((ordinal) => live(Builtin.Pod, `m-${ordinal}`, { nodeName: `node-${ordinal}`, status }));
  const ready = { containerStatuses: [{ name: 'server', ready: true }] };
  const failing = { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: at(now) }] };
  const oneReady = workload(3, { readyReplicas: 1 });

  snapshotMessages({
    'complete Deployment': () => deploymentState(workload(3)).message,
    'complete StatefulSet': () => statefulSetState(workload(3)).message,
    'old Pods that still serve': () => deploymentState(workload(2, { updatedReplicas: 1 })).message,
    'scale-down': () => statefulSetState(workload(3, { replicas: 4, readyReplicas: 4 })).message,
    'reverted change': () => statefulSetState(workload(3, { updatedReplicas: 2 })).message,
    'DaemonSet with an unready node': () =>
      daemons({ desiredNumberScheduled: 2, updatedNumberScheduled: 2, numberAvailable: 1 }),
    'DaemonSet without nodes': () => daemons({}),
    'generation not observed': () => daemons({}, 1),
    'cluster that is to grow': () => membersState(workload(3), members(ready, 0, 1, 2), 5).message,
    'cluster whose new members join': () =>
      membersState(oneReady, [...members(ready, 0), ...members({}, 1, 2)], 3).message,
    'cluster without quorum': () =>
      membersState(oneReady, [...members(ready, 0), ...members(failing, 1, 2)], 3).message,
    'members on unreachable nodes': () => missingMembers(oneReady, members(unreachable, 1, 2))?.message,
  });
});

describe('workload', () => {
  const withPod = (status: object, metadata: object = {}, refusals: Record<string, string> = {}) => {
    const objects = [
      stored(api, {}, { ...up, availableReplicas: 0 }),
      { ...pod('api', status, metadata), nodeName: 'one' },
    ];
    return api.look(scope({ objects, refusals, ...once })).message;
  };
  const unready = { ...unreachable, containerStatuses: [{ name: 'api', ready: false }] };
  const crashing = {
    name: 'api',
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: { exitCode: 1, message: '<log>' } },
  };
  const unschedulable = { type: 'PodScheduled', status: 'False', message: '<scheduler message>' };
  const scaled = (object: KubeObject) => ({ ...object, spec: { ...(object['spec'] as object), replicas: 7 } });

  snapshotMessages({
    'crashing Pod': () => withPod({ containerStatuses: [crashing] }),
    'unschedulable Pod': () => withPod({ conditions: [unschedulable] }),
    'unready Pod': () => withPod(unready),
    'failing probe': () => withPod(unready, {}, { 'uid-of-a-api-x': '<Event message>' }),
    'unreachable node': () => withPod(unreachable),
    'Pod stuck terminating': () => withPod({ phase: 'Running' }, { deletionTimestamp: at(now - 30_000) }),
    'Pod denied by admission': () =>
      set.look(
        scope({
          objects: [stored(set, {}, { observedGeneration: 2 })],
          refusals: { 'uid-of-a-api': '<Event message>' },
        }),
      ).message,
    'changed spec': () => actionCause(api.look(scope({ objects: [stored(api)], spec: { image: 'image:2' } }))),
    drift: () => actionCause(api.look(scope({ objects: [scaled(stored(api))] }))),
  });
});
