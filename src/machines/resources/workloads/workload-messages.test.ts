import { describe } from 'vitest';
import { actionCause, snapshotMessages } from '../../../../test/support/messages.ts';
import { buildLiveObject, now, buildComponentPod } from '../../../../test/support/render-context.ts';
import {
  toIsoTimestamp,
  finishedJobStatus,
  buildLiveSyncJob,
  syncJobInputs,
  observeSyncJob,
  terminatedJobPod,
  imagePullBackOffPod,
} from '../../../../test/support/job-fixture.ts';
import {
  deploymentFixture,
  statefulSetFixture,
  buildLiveWorkload,
  observeDeployment,
  observeRolledOut,
  observeStatefulSet,
  liveDeployment,
} from '../../../../test/support/workload-fixture.ts';
import { Builtin, type KubeObject, type StatefulSet } from '../../../kube/object.ts';
import { invalidateJobRun } from '../../engine/checkpoint.ts';
import { clusterRolloutStatus, findUnreachableMembers } from '../clustering/cluster-members.ts';
import { daemonSetRolloutStatus, deploymentRolloutStatus, statefulSetRolloutStatus } from './rollout.ts';
import { Annotation } from '../../openstack/operator.ts';

/** A Pod on an unreachable node: the node controller marks it as not ready, and its container statuses are stale. */
const unreachable = {
  phase: 'Running',
  conditions: [{ type: 'Ready', status: 'False' }],
  containerStatuses: [{ name: 'api', ready: true }],
};

describe('Job', () => {
  const failed = (reason = 'BackoffLimitExceeded') => [
    buildLiveSyncJob('new', finishedJobStatus('Failed', { reason })),
    terminatedJobPod('Failed', {}, '<log>'),
  ];
  const complete = (image: string) => buildLiveSyncJob(image, finishedJobStatus('Complete'));
  const oldCheckpoint = { jobs: { sync: syncJobInputs('old') } };

  snapshotMessages({
    'never run': () => observeSyncJob().message,
    'inputs changed': () => observeSyncJob({ checkpoint: oldCheckpoint }).message,
    'inputs changed while the old Job exists': () =>
      observeSyncJob({ checkpoint: oldCheckpoint, objects: [complete('old')] }).message,
    'superseded run': () =>
      observeSyncJob({ checkpoint: { jobs: { sync: invalidateJobRun(syncJobInputs('new')) } } }).message,
    'Pod that cannot start': () => observeSyncJob({ objects: [buildLiveSyncJob('new'), imagePullBackOffPod] }).message,
    suspended: () =>
      observeSyncJob({ objects: [buildLiveSyncJob('new', { conditions: [{ type: 'Suspended', status: 'True' }] })] })
        .message,
    succeeded: () => observeSyncJob({ objects: [complete('new'), terminatedJobPod('Succeeded')] }).message,
    'invalid output': () =>
      observeSyncJob({ objects: [complete('new'), terminatedJobPod('Succeeded', {}, '?')] }).message,
    failed: () => observeSyncJob({ objects: failed() }).message,
    'deadline exceeded': () => observeSyncJob({ objects: failed('DeadlineExceeded') }).message,
    'retry after the back-off': () => actionCause(observeSyncJob({ objects: failed(), now: now + 10_000 })),
    'retry on request': () =>
      actionCause(observeSyncJob({ objects: failed(), annotations: { [Annotation.retry]: '<nonce>' } })),
  });
});

describe('rollout', () => {
  const workload = (replicas: number, status: object = {}) => {
    const counts = { replicas: 3, updatedReplicas: 3, readyReplicas: 3, availableReplicas: 3 };
    return buildLiveObject(Builtin.StatefulSet, 'm', { spec: { replicas }, status: { ...counts, ...status } });
  };
  const asDeployment = ({ spec, status }: StatefulSet) => buildLiveObject(Builtin.Deployment, 'm', { spec, status });
  const daemonSetMessage = (status: object, generation = 0) => {
    const template = { spec: { nodeSelector: { 'openstack.k8s.io/network': 'ns.a' } } };
    return daemonSetRolloutStatus(
      buildLiveObject(Builtin.DaemonSet, 'd', { metadata: { generation }, spec: { template }, status }),
    ).message;
  };
  const members = (status: object, ...ordinals: readonly number[]) =>
    ordinals.map((ordinal) => buildLiveObject(Builtin.Pod, `m-${ordinal}`, { nodeName: `node-${ordinal}`, status }));
  const ready = { containerStatuses: [{ name: 'server', ready: true }] };
  const failing = { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: toIsoTimestamp(now) }] };
  const oneReady = workload(3, { readyReplicas: 1 });

  snapshotMessages({
    'complete Deployment': () => deploymentRolloutStatus(asDeployment(workload(3))).message,
    'complete StatefulSet': () => statefulSetRolloutStatus(workload(3)).message,
    'old Pods that still serve': () =>
      deploymentRolloutStatus(asDeployment(workload(2, { updatedReplicas: 1 }))).message,
    'scale-down': () => statefulSetRolloutStatus(workload(3, { replicas: 4, readyReplicas: 4 })).message,
    'reverted change': () => statefulSetRolloutStatus(workload(3, { updatedReplicas: 2 })).message,
    'DaemonSet with an unready node': () =>
      daemonSetMessage({ desiredNumberScheduled: 2, updatedNumberScheduled: 2, numberAvailable: 1 }),
    'DaemonSet without nodes': () => daemonSetMessage({}),
    'generation not observed': () => daemonSetMessage({}, 1),
    'cluster that is to grow': () => clusterRolloutStatus(workload(3), members(ready, 0, 1, 2), 5).message,
    'cluster whose new members join': () =>
      clusterRolloutStatus(oneReady, [...members(ready, 0), ...members({}, 1, 2)], 3).message,
    'cluster without quorum': () =>
      clusterRolloutStatus(oneReady, [...members(ready, 0), ...members(failing, 1, 2)], 3).message,
    'members on unreachable nodes': () => findUnreachableMembers(oneReady, members(unreachable, 1, 2))?.message,
  });
});

describe('workload', () => {
  const withPod = (status: object, metadata: object = {}, refusals: Record<string, string> = {}) => {
    const objects = [
      liveDeployment({ availableReplicas: 0 }),
      { ...buildComponentPod('api', status, metadata), nodeName: 'one' },
    ];
    return observeRolledOut({ objects, podDiagnoses: refusals }).message;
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
    'Pod stuck terminating': () => withPod({ phase: 'Running' }, { deletionTimestamp: toIsoTimestamp(now - 30_000) }),
    'Pod denied by admission': () =>
      observeStatefulSet({
        objects: [buildLiveWorkload(statefulSetFixture, {}, { observedGeneration: 2 })],
        podDiagnoses: { 'uid-of-a-api': '<Event message>' },
      }).message,
    'changed spec': () =>
      actionCause(observeDeployment({ objects: [buildLiveWorkload(deploymentFixture)], spec: { image: 'image:2' } })),
    drift: () => actionCause(observeDeployment({ objects: [scaled(buildLiveWorkload(deploymentFixture))] })),
  });
});
