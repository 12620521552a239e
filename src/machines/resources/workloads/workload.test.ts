import type { V1DeploymentSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { digest, now, digestWithOtherKey, buildComponentPod } from '../../../../test/support/render-context.ts';
import {
  type WorkloadFixtureSpec,
  workloadRenderContext,
  commonWorkloadOptions,
  deploymentFixture,
  statefulSetFixture,
  buildLiveWorkload,
  readyWorkloadStatus,
  previouslyCompletedOverrides,
  observeDeployment,
  observeRolledOut,
  observeStatefulSet,
  liveDeployment,
} from '../../../../test/support/workload-fixture.ts';
import { type KubeObject } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { daemonSetResource } from './daemon-set.ts';
import { deploymentResource } from './workload.ts';
import { Annotation } from '../../openstack/operator.ts';

const daemonSet = daemonSetResource<WorkloadFixtureSpec>({
  ...commonWorkloadOptions,
  pod: (context) => ({ ...commonWorkloadOptions.pod(context), nodeSelector: { 'openstack.k8s.io/network': 'ns.a' } }),
});
const observeDaemonSet = (status: object, ...pods: KubeObject[]) =>
  daemonSet.observe(workloadRenderContext({ objects: [buildLiveWorkload(daemonSet, {}, status), ...pods] }));

describe('a Deployment', () => {
  it('is unavailable just after a container crash, and is requeued for the end of the stabilization period', () => {
    const readySince = now - 4000;
    const status = {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: new Date(readySince).toISOString() }],
      containerStatuses: [
        {
          name: 'api',
          ready: true,
          restartCount: 1,
          state: { running: {} },
          lastState: { terminated: { exitCode: 137 } },
        },
      ],
    };
    const objects = [liveDeployment(), buildComponentPod('api', status)];
    expect(observeDeployment({ objects })).toMatchObject({
      health: 'ready',
      available: false,
      requeueAt: readySince + 10_000,
    });
    expect(observeDeployment({ objects, now: readySince + 10_000 })).toMatchObject({
      health: 'ready',
      available: true,
    });
  });

  it('is complete when all updated replicas are available, and records its image in the checkpoint', () => {
    const observation = observeDeployment({ objects: [liveDeployment()] });
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { completed: { api: 'image:1' } },
      message: mentioning('Deployment/a-api'),
    });
    expect(numbersIn(observation.message)).toEqual([1, 1]);
  });

  it.each([
    { description: 'the status is empty', status: {} },
    { description: 'the latest generation is not observed', status: { ...readyWorkloadStatus, observedGeneration: 1 } },
    {
      description: 'a replica is not available',
      status: { ...readyWorkloadStatus, availableReplicas: 0 },
      reason: 'Degraded',
    },
    { description: 'an old replica is left', status: { ...readyWorkloadStatus, replicas: 2 } },
    { description: 'a replica has the old template', status: { ...readyWorkloadStatus, updatedReplicas: 0 } },
  ])(
    'is progressing when $description, and completed only if it was rolled out before',
    ({ status, reason = 'RollingOut' }) => {
      const objects = [buildLiveWorkload(deploymentFixture, {}, status)];
      expect(observeDeployment({ objects })).toMatchObject({
        health: 'progressing',
        completed: false,
        reason: 'RollingOut',
      });
      expect(observeRolledOut({ objects })).toMatchObject({ health: 'progressing', completed: true, reason });
      const other = { checkpoint: { completed: { api: 'image:0' } } };
      expect(observeDeployment({ objects, ...other }).completed).toBe(false);
    },
  );

  it('sets maxUnavailable to 0 for four or more replicas, and relies on the default for fewer', () => {
    const spec = (replicas: number) =>
      buildLiveWorkload(deploymentResource({ ...commonWorkloadOptions, replicas: () => replicas }))['spec'];
    expect(spec(4)).toMatchObject({ strategy: { rollingUpdate: { maxUnavailable: 0 } } });
    expect(spec(3)).not.toHaveProperty('strategy');
  });

  it('is ready when scaled to zero', () => {
    const none = { observedGeneration: 2 };
    expect(
      observeDeployment({
        spec: { replicas: 0 },
        objects: [buildLiveWorkload(deploymentFixture, { replicas: 0 }, none)],
      }).health,
    ).toBe('ready');
  });

  it('is not complete for an image that it does not run yet', () => {
    const observation = observeRolledOut({ spec: { image: 'image:2' }, objects: [liveDeployment()] });
    expect(observation).toMatchObject({
      health: 'progressing',
      completed: false,
      action: { verb: 'apply', cause: 'desiredState' },
    });
  });

  it('reports a failing Pod, or else the failure condition of the Deployment', () => {
    const crash = buildComponentPod('api', {
      containerStatuses: [
        {
          name: 'api',
          state: { waiting: { reason: 'CrashLoopBackOff' } },
          lastState: { terminated: { exitCode: 42, message: 'boom' } },
        },
      ],
    });
    const objects = [liveDeployment({ availableReplicas: 0 })];
    expect(observeDeployment({ objects: [...objects, crash] })).toMatchObject({
      reason: 'CrashLoopBackOff',
      involvedObject: { kind: 'Pod' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'CrashLoopBackOff', 42, 'boom'),
    });
    const updated = liveDeployment({ availableReplicas: 0, observedGeneration: 0 });
    expect(observeDeployment({ objects: [updated, crash] }).message).toMatch(/^Deployment\/a-api: Pod\/a-api-x/);
    const conditions = [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'exceeded quota' }];
    expect(observeDeployment({ objects: [liveDeployment({ availableReplicas: 0, conditions })] })).toMatchObject({
      reason: 'FailedCreate',
      message: mentioning('Deployment/a-api', 'exceeded quota'),
    });
  });

  it('counts only updated Pods, and reports the newest Pod instead of an evicted one', () => {
    const evicted = buildComponentPod('api', { phase: 'Failed', reason: 'Evicted' });
    const other = buildComponentPod('api', {
      containerStatuses: [{ name: 'api', state: { waiting: { reason: 'ErrImagePull' } } }],
    });
    const status = { ...readyWorkloadStatus, replicas: 2, unavailableReplicas: 1 };
    const { reason, message } = observeDeployment({
      objects: [buildLiveWorkload(deploymentFixture, {}, status), evicted, other],
    });
    expect({ reason, counts: numbersIn(message) }).toEqual({ reason: 'ErrImagePull', counts: [0, 1] });
  });

  it.each([
    {
      description: 'the crash if the container has not been ready since',
      unreadySeconds: 1,
      reason: 'CrashLoopBackOff',
    },
    { description: 'the current state if the container has been ready since', unreadySeconds: 60, reason: 'Degraded' },
  ])('after one container crash, reports $description', ({ unreadySeconds, reason }) => {
    const at = (seconds: number) => new Date(now + (seconds - 65) * 1000).toISOString();
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: at(unreadySeconds) }];
    const state = { running: { startedAt: at(0) } };
    const failed = { name: 'api', ready: false, restartCount: 1, state, lastState: { terminated: { exitCode: 1 } } };
    const unreadyPod = buildComponentPod('api', { phase: 'Running', conditions, containerStatuses: [failed] });
    const objects = [liveDeployment({ availableReplicas: 0 }), unreadyPod];
    expect(observeRolledOut({ objects })).toMatchObject({ reason });
  });

  it.each([
    { description: 'a crash that the container has survived for minutes', runningSeconds: 900, exitReason: 'Error' },
    { description: 'a container that stopped with its node', runningSeconds: 5, exitReason: 'Unknown' },
  ])('does not report $description when its Pod becomes ready', ({ runningSeconds, exitReason }) => {
    const ago = (seconds: number) => new Date(now - seconds * 1000).toISOString();
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: ago(1) }];
    const state = { running: { startedAt: ago(runningSeconds) } };
    const lastState = { terminated: { exitCode: 255, reason: exitReason } };
    const containerStatuses = [{ name: 'api', ready: true, restartCount: 2, state, lastState }];
    const objects = [liveDeployment(), buildComponentPod('api', { phase: 'Running', conditions, containerStatuses })];
    expect(observeRolledOut({ objects })).toMatchObject({ health: 'ready', available: true });
  });

  it('stays available while one of two Pods keeps crashing', () => {
    const crashing = { name: 'api', ready: false, state: { waiting: { reason: 'CrashLoopBackOff' } } };
    const objects = [
      buildLiveWorkload(deploymentFixture, { replicas: 2 }, readyWorkloadStatus),
      ...[crashing, { name: 'api', ready: true }].map((container, index) => {
        const pod = buildComponentPod('api', { phase: 'Running', containerStatuses: [container] });
        return { ...pod, metadata: { ...pod.metadata, name: `a-api-${index}` } };
      }),
    ];
    expect(observeRolledOut({ spec: { replicas: 2 }, objects })).toMatchObject({
      reason: 'CrashLoopBackOff',
      available: true,
    });
  });

  it('names an unready Pod and its node after a completed rollout', () => {
    const conditions = [{ type: 'Ready', status: 'False' }];
    const unreadyPod = { ...buildComponentPod('api', { phase: 'Running', conditions }), nodeName: 'one' };
    const objects = [liveDeployment({ availableReplicas: 0 }), unreadyPod];
    expect(observeRolledOut({ objects })).toMatchObject({
      reason: 'Degraded',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'Node/one'),
    });
    const refusals = { [unreadyPod.metadata.uid ?? '']: 'Readiness probe failed: the volume is nearly full' };
    expect(observeRolledOut({ objects, podDiagnoses: refusals }).message).toContain(
      'Readiness probe failed: the volume is nearly full',
    );
  });

  it.each([
    { description: 'nothing', spec: {} },
    { description: 'an empty list', spec: { tolerations: [] } },
    { description: 'a fraction of a core', spec: { cpu: '0.7' }, stored: '700m' },
  ])('is not applied again when the spec sets $description', (row) => {
    const liveObject = buildLiveWorkload(deploymentFixture, row.spec, readyWorkloadStatus);
    const text = JSON.stringify(liveObject).replaceAll('"0.7"', `"${row.stored}"`);
    expect(observeDeployment({ spec: row.spec, objects: [JSON.parse(text) as KubeObject] }).action).toBeUndefined();
  });

  it('reverts drift and reports the live and the desired value', () => {
    const changed = liveDeployment();
    (changed['spec'] as { replicas: number }).replicas = 7;
    const { action } = observeDeployment({ objects: [changed] });
    expect(action).toMatchObject({ verb: 'apply', why: mentioning('spec.replicas', 7, 1) });
    expect(action).not.toMatchObject({ cause: expect.anything() });
  });

  it('restarts its Pods when the configuration changes, but not when the digest key changes', () => {
    const objects = [liveDeployment()];
    const restarted = observeDeployment({ objects, spec: { config: 'other' } }).action;
    const templateOf = (due: typeof restarted) =>
      due !== undefined && 'object' in due
        ? (due.object['spec'] as { template: { metadata: { annotations: Record<string, string> } } }).template.metadata
        : undefined;
    expect(templateOf(restarted)?.annotations[Annotation.config]).toBe(digest('other'));
    const otherKey = observeDeployment({ objects, digest: digestWithOtherKey }).action;
    expect(templateOf(otherKey)?.annotations[Annotation.config]).toBe(digest('config'));
  });

  it('restarts its Pods for a new configuration even after the digest key was lost', () => {
    const actionFor = (live: KubeObject, config = 'config') =>
      observeDeployment({ objects: [live], digest: digestWithOtherKey, spec: { config } }).action as {
        object: KubeObject;
      };
    const { object } = actionFor(liveDeployment());
    const updated = {
      ...liveDeployment(),
      metadata: { ...object.metadata, uid: 'u', generation: 2 },
    };
    const withConfigDigest = (config: string) => ({
      spec: { template: { metadata: { annotations: { [Annotation.config]: config } } } },
    });
    expect(object).toMatchObject(withConfigDigest(digest('config')));
    expect(actionFor(updated, 'other').object).toMatchObject(withConfigDigest(digestWithOtherKey('other')));
  });

  it('delays the termination of Pods with ports, except with the Recreate strategy', () => {
    const podWithPort = (context: ReturnType<typeof workloadRenderContext>) => {
      const spec = commonWorkloadOptions.pod(context);
      const ports = [{ containerPort: 80 }];
      return { ...spec, containers: spec.containers.map((container) => ({ ...container, ports })) };
    };
    const containerOf = (resource: ManagedResource<WorkloadFixtureSpec>) =>
      (buildLiveWorkload(resource)['spec'] as V1DeploymentSpec).template.spec?.containers[0];
    const lifecycle = { preStop: { sleep: { seconds: 5 } } };
    expect(containerOf(deploymentResource({ ...commonWorkloadOptions, pod: podWithPort }))).toMatchObject({
      lifecycle,
    });
    expect(
      containerOf(deploymentResource({ ...commonWorkloadOptions, pod: podWithPort, strategy: 'Recreate' })),
    ).not.toHaveProperty('lifecycle');
    expect(containerOf(deploymentFixture)).not.toHaveProperty('lifecycle');
  });

  it('reports the admission error for rejected Pods once the Event lookup has found it', () => {
    const live = buildLiveWorkload(
      statefulSetFixture,
      {},
      { ...readyWorkloadStatus, replicas: 0, readyReplicas: 0, updatedReplicas: 0 },
    );
    const unexplained = { uid: live.metadata.uid, namespace: 'ns' };
    expect(observeStatefulSet({ objects: [live] })).toMatchObject({
      reason: 'RollingOut',
      pendingDiagnosis: unexplained,
    });
    const refusals = { [live.metadata.uid ?? '']: 'pods "a-api-0" is forbidden: exceeded quota: small' };
    expect(observeStatefulSet({ objects: [live], podDiagnoses: refusals })).toMatchObject({
      reason: 'FailedCreate',
      stalled: true,
      message: mentioning('StatefulSet/a-api', 'pods "a-api-0" is forbidden: exceeded quota: small'),
      pendingDiagnosis: unexplained,
    });
    // For a Pod that is starting normally, the operator reads the Kubernetes Events only for an image pull.
    const startingPod = buildComponentPod('api', {
      phase: 'Pending',
      containerStatuses: [{ name: 'api', ready: false }],
    });
    expect(observeStatefulSet({ objects: [live, startingPod] }).pendingDiagnosis).toMatchObject({
      uid: startingPod.metadata.uid,
      isForImagePull: true,
    });
  });

  it('is left unchanged while it is terminating or has another owner', () => {
    const terminating = liveDeployment();
    terminating.metadata.deletionTimestamp = 'now';
    expect(observeDeployment({ objects: [terminating] })).toMatchObject({
      health: 'absent',
      reason: 'Terminating',
    });
    expect(observeDeployment({ objects: [terminating] }).action).toBeUndefined();
    const foreignOwned = liveDeployment();
    foreignOwned.metadata.ownerReferences = [
      { apiVersion: 'x', kind: 'Helm', name: 'h', uid: 'other', controller: true },
    ];
    const observation = observeDeployment({ objects: [foreignOwned] });
    expect(observation).toMatchObject({ health: 'failed', stalled: true, reason: 'NameConflict' });
    expect(observation.message).toContain('Helm/h');
    expect(observation.action).toBeUndefined();
  });
});

describe('a Pod that is stuck terminating', () => {
  const terminatingPod = (ms: number) => {
    const base = buildComponentPod('api', { phase: 'Running' });
    const deletionTimestamp = new Date(now + ms).toISOString();
    return { ...base, nodeName: 'gone', metadata: { ...base.metadata, deletionTimestamp } };
  };
  const observeAt = (ms: number) =>
    observeRolledOut({ objects: [liveDeployment({ availableReplicas: 0 }), terminatingPod(ms)] });

  it('is tolerated until 30 s after its deletionTimestamp', () => {
    expect(observeAt(-10_000)).toMatchObject({ reason: 'Degraded', requeueAt: now + 20_000 });
    expect(observeAt(-10_000).stalled).toBeUndefined();
  });

  it('is then reported as stalled, with its node and the command to run', () => {
    const observation = observeAt(-30_000);
    expect(observation).toMatchObject({
      stalled: true,
      reason: 'PodStuckTerminating',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
    });
    expect(observation.message).toContain('kubectl get node gone');
  });

  it('does not get the advice for a StatefulSet if it belongs to a DaemonSet', () => {
    const status = { observedGeneration: 2, desiredNumberScheduled: 1 };
    expect(observeDaemonSet(status, terminatingPod(-30_000))).toMatchObject({
      stalled: true,
      reason: 'NodePodStuckTerminating',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
    });
  });
});

describe('a DaemonSet', () => {
  const rolledOut = {
    observedGeneration: 2,
    desiredNumberScheduled: 2,
    updatedNumberScheduled: 2,
    numberAvailable: 2,
  };

  it.each([
    { description: 'one Pod on each node', status: rolledOut, expectedHealth: 'ready', counts: [2, 2] },
    {
      description: 'a node without a ready Pod',
      status: { ...rolledOut, numberAvailable: 1 },
      expectedHealth: 'progressing',
      counts: [1, 2],
    },
    {
      description: 'a node with an outdated Pod',
      status: { ...rolledOut, updatedNumberScheduled: 1 },
      expectedHealth: 'progressing',
      counts: [1, 2],
    },
    {
      description: 'an unobserved generation',
      status: { ...rolledOut, observedGeneration: 1 },
      expectedHealth: 'progressing',
      counts: [],
    },
    {
      description: 'the DaemonSet has no Pods, because no eligible node has the label',
      status: { observedGeneration: 2 },
      expectedHealth: 'ready',
      counts: [],
      data: ['openstack.k8s.io/network=ns.a'],
    },
  ])('with $description is $expectedHealth', ({ status, expectedHealth, counts, data = [] }) => {
    const observation = observeDaemonSet(status);
    expect(observation).toMatchObject({ health: expectedHealth, message: mentioning('DaemonSet/a-api', ...data) });
    expect(numbersIn(observation.message)).toEqual(counts);
  });
});

describe.each([
  { kind: 'Deployment', workload: deploymentFixture },
  { kind: 'StatefulSet', workload: statefulSetFixture },
  { kind: 'DaemonSet', workload: daemonSetResource(commonWorkloadOptions) },
])('a $kind with a finished Pod', ({ workload }) => {
  const buildPod = (phase: string, minutesAgo: number) => {
    const ready = phase === 'Running';
    const lastTransitionTime = new Date(now - minutesAgo * 60_000).toISOString();
    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime }];
    const status = { phase, reason: 'Evicted', conditions, containerStatuses: [{ name: 'api', ready }] };
    return buildComponentPod('api', status, { name: `a-api-${phase}` });
  };
  const observe = (...pods: KubeObject[]) => {
    const status = { ...readyWorkloadStatus, observedGeneration: 1 };
    const objects = [buildLiveWorkload(workload, {}, status), ...pods];
    return workload.observe(workloadRenderContext({ objects, ...previouslyCompletedOverrides }));
  };

  it.each([
    { title: 'an old eviction', pod: buildPod('Failed', 60), others: [buildPod('Running', 90)] },
    { title: 'an old eviction while no Pod runs', pod: buildPod('Failed', 60), others: [] },
    { title: 'a recent eviction after it has recovered', pod: buildPod('Failed', 2), others: [buildPod('Running', 1)] },
    {
      title: 'a Pod that a node shutdown has stopped',
      pod: buildPod('Succeeded', 60),
      others: [buildPod('Running', 59)],
    },
  ])('ignores $title', ({ pod, others }) => {
    expect(observe(pod, ...others)).toEqual(observe(...others));
  });

  it('reports a recent eviction until it has recovered', () => {
    expect(observe(buildPod('Failed', 1), buildPod('Running', 90))).toMatchObject({
      reason: 'Evicted',
      severity: 'Failing',
    });
  });
});
