import type { V1DeploymentSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { digest, now, digestWithOtherKey, buildComponentPod } from '../../../../test/support/scope.ts';
import {
  type WorkloadFixtureSpec,
  workloadRenderContext,
  commonWorkloadOptions,
  deploymentFixture,
  statefulSetFixture,
  buildLiveWorkload,
  readyWorkloadStatus,
  previouslyCompletedOverrides,
} from '../../../../test/support/some-workload.ts';
import { type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { ManagedResource } from '../../engine/child.ts';
import { daemonSetResource } from './daemon-set.ts';
import { deploymentResource } from './workload.ts';

describe('a Deployment', () => {
  it('does not count as serving just after its program has failed, and is asked again once that is over', () => {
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
    const objects = [buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus), buildComponentPod('api', status)];
    expect(deploymentFixture.observe(workloadRenderContext({ objects }))).toMatchObject({
      health: 'ready',
      available: false,
      requeueAt: readySince + 10_000,
    });
    expect(deploymentFixture.observe(workloadRenderContext({ objects, now: readySince + 10_000 }))).toMatchObject({
      health: 'ready',
      available: true,
    });
  });

  it('is complete with every replica of the present template available, and that is learned', () => {
    const observation = deploymentFixture.observe(
      workloadRenderContext({ objects: [buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus)] }),
    );
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { completed: { api: 'image:1' } },
      message: mentioning('Deployment/a-api'),
    });
    expect(numbersIn(observation.message)).toEqual([1, 1]);
  });

  it.each([
    { what: 'nothing is said yet', status: {} },
    { what: 'the change is not seen yet', status: { ...readyWorkloadStatus, observedGeneration: 1 } },
    {
      what: 'a replica is not available',
      status: { ...readyWorkloadStatus, availableReplicas: 0 },
      reason: 'Degraded',
    },
    { what: 'an old replica is left', status: { ...readyWorkloadStatus, replicas: 2 } },
    { what: 'a replica is of the old template', status: { ...readyWorkloadStatus, updatedReplicas: 0 } },
  ])('is not complete where $what, and settled only if it once was', ({ status, reason = 'RollingOut' }) => {
    const objects = [buildLiveWorkload(deploymentFixture, {}, status)];
    expect(deploymentFixture.observe(workloadRenderContext({ objects }))).toMatchObject({
      health: 'progressing',
      completed: false,
      reason: 'RollingOut',
    });
    expect(
      deploymentFixture.observe(workloadRenderContext({ objects, ...previouslyCompletedOverrides })),
    ).toMatchObject({ health: 'progressing', completed: true, reason });
    const other = { checkpoint: { completed: { api: 'image:0' } } };
    expect(deploymentFixture.observe(workloadRenderContext({ objects, ...other })).completed).toBe(false);
  });

  it('of four and more takes none away in a rollout before another answers; of fewer that is so by default', () => {
    const spec = (replicas: number) =>
      buildLiveWorkload(deploymentResource({ ...commonWorkloadOptions, replicas: () => replicas }))['spec'];
    expect(spec(4)).toMatchObject({ strategy: { rollingUpdate: { maxUnavailable: 0 } } });
    expect(spec(3)).not.toHaveProperty('strategy');
  });

  it('with no replicas is complete with none', () => {
    const none = { observedGeneration: 2 };
    expect(
      deploymentFixture.observe(
        workloadRenderContext({
          spec: { replicas: 0 },
          objects: [buildLiveWorkload(deploymentFixture, { replicas: 0 }, none)],
        }),
      ).health,
    ).toBe('ready');
  });

  it('is not complete for an image that it does not run yet', () => {
    const observation = deploymentFixture.observe(
      workloadRenderContext({
        spec: { image: 'image:2' },
        objects: [buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus)],
        ...previouslyCompletedOverrides,
      }),
    );
    expect(observation).toMatchObject({
      health: 'progressing',
      completed: false,
      action: { verb: 'apply', cause: 'desiredState' },
    });
  });

  it('tells of the Pod that cannot come up, or of what the controller says', () => {
    const crash = buildComponentPod('api', {
      containerStatuses: [
        {
          name: 'api',
          state: { waiting: { reason: 'CrashLoopBackOff' } },
          lastState: { terminated: { exitCode: 42, message: 'boom' } },
        },
      ],
    });
    const objects = [buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, availableReplicas: 0 })];
    expect(deploymentFixture.observe(workloadRenderContext({ objects: [...objects, crash] }))).toMatchObject({
      reason: 'CrashLoopBackOff',
      involvedObject: { kind: 'Pod' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'CrashLoopBackOff', 42, 'boom'),
    });
    const conditions = [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'exceeded quota' }];
    expect(
      deploymentFixture.observe(
        workloadRenderContext({
          objects: [
            buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, availableReplicas: 0, conditions }),
          ],
        }),
      ),
    ).toMatchObject({
      reason: 'FailedCreate',
      message: mentioning('Deployment/a-api', 'exceeded quota'),
    });
  });

  it('counts no Pod of the template before, and tells of the newest Pod, not of what is left of an evicted one', () => {
    const evicted = buildComponentPod('api', { phase: 'Failed', reason: 'Evicted' });
    const other = buildComponentPod('api', {
      containerStatuses: [{ name: 'api', state: { waiting: { reason: 'ErrImagePull' } } }],
    });
    const status = { ...readyWorkloadStatus, replicas: 2, unavailableReplicas: 1 };
    const { reason, message } = deploymentFixture.observe(
      workloadRenderContext({ objects: [buildLiveWorkload(deploymentFixture, {}, status), evicted, other] }),
    );
    expect({ reason, counts: numbersIn(message) }).toEqual({ reason: 'ErrImagePull', counts: [0, 1] });
  });

  it.each([
    { what: 'by its end, where it has not answered since', unreadySeconds: 1, reason: 'CrashLoopBackOff' },
    { what: 'by what is now, where it has', unreadySeconds: 60, reason: 'Degraded' },
  ])('whose program failed once is explained $what', ({ unreadySeconds, reason }) => {
    const at = (seconds: number) => new Date(now + (seconds - 65) * 1000).toISOString();
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: at(unreadySeconds) }];
    const state = { running: { startedAt: at(0) } };
    const failed = { name: 'api', ready: false, restartCount: 1, state, lastState: { terminated: { exitCode: 1 } } };
    const unreadyPod = buildComponentPod('api', { phase: 'Running', conditions, containerStatuses: [failed] });
    const objects = [
      buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, availableReplicas: 0 }),
      unreadyPod,
    ];
    expect(
      deploymentFixture.observe(workloadRenderContext({ objects, ...previouslyCompletedOverrides })),
    ).toMatchObject({ reason });
  });

  it('that was complete names the Pod that does not answer, and its node', () => {
    const conditions = [{ type: 'Ready', status: 'False' }];
    const unreadyPod = { ...buildComponentPod('api', { phase: 'Running', conditions }), nodeName: 'one' };
    const objects = [
      buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, availableReplicas: 0 }),
      unreadyPod,
    ];
    expect(
      deploymentFixture.observe(workloadRenderContext({ objects, ...previouslyCompletedOverrides })),
    ).toMatchObject({
      reason: 'Degraded',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'Node/one'),
    });
    const refusals = { [unreadyPod.metadata.uid ?? '']: 'Readiness probe failed: the volume is nearly full' };
    expect(
      deploymentFixture.observe(
        workloadRenderContext({ objects, podDiagnoses: refusals, ...previouslyCompletedOverrides }),
      ).message,
    ).toContain('Readiness probe failed: the volume is nearly full');
  });

  it.each([
    { what: 'nothing', spec: {} },
    { what: 'an empty list', spec: { tolerations: [] } },
    { what: 'a fraction of a core', spec: { cpu: '0.7' }, stored: '700m' },
  ])('is not applied again where the spec says $what', (row) => {
    const liveObject = buildLiveWorkload(deploymentFixture, row.spec, readyWorkloadStatus);
    const text = JSON.stringify(liveObject).replaceAll('"0.7"', `"${row.stored}"`);
    expect(
      deploymentFixture.observe(workloadRenderContext({ spec: row.spec, objects: [JSON.parse(text) as KubeObject] }))
        .action,
    ).toBeUndefined();
  });

  it('is brought back where somebody changed it, with both values in the reason', () => {
    const changed = buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus);
    (changed['spec'] as { replicas: number }).replicas = 7;
    const { action } = deploymentFixture.observe(workloadRenderContext({ objects: [changed] }));
    expect(action).toMatchObject({ verb: 'apply', why: mentioning('spec.replicas', 7, 1) });
    expect(action).not.toMatchObject({ cause: expect.anything() });
  });

  it('restarts its Pods for another configuration, and for no other digest key', () => {
    const objects = [buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus)];
    const restarted = deploymentFixture.observe(workloadRenderContext({ objects, spec: { config: 'other' } })).action;
    const templateOf = (due: typeof restarted) =>
      due !== undefined && 'object' in due
        ? (due.object['spec'] as { template: { metadata: { annotations: Record<string, string> } } }).template.metadata
        : undefined;
    expect(templateOf(restarted)?.annotations[Annotation.config]).toBe(digest('other'));
    const otherKey = deploymentFixture.observe(workloadRenderContext({ objects, digest: digestWithOtherKey })).action;
    expect(templateOf(otherKey)?.annotations[Annotation.config]).toBe(digest('config'));
  });

  it('restarts its Pods for another configuration also after the digest key was lost', () => {
    const actionFor = (live: KubeObject, config = 'config') =>
      deploymentFixture.observe(
        workloadRenderContext({ objects: [live], digest: digestWithOtherKey, spec: { config } }),
      ).action as { object: KubeObject };
    const { object } = actionFor(buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus));
    const updated = {
      ...buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus),
      metadata: { ...object.metadata, uid: 'u', generation: 2 },
    };
    const withConfigDigest = (config: string) => ({
      spec: { template: { metadata: { annotations: { [Annotation.config]: config } } } },
    });
    expect(object).toMatchObject(withConfigDigest(digest('config')));
    expect(actionFor(updated, 'other').object).toMatchObject(withConfigDigest(digestWithOtherKey('other')));
  });

  it('lets a Pod that others call answer for a while when another takes its place, where one does', () => {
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

  it('none of whose Pods is let in quotes the cluster, once that was asked for', () => {
    const live = buildLiveWorkload(
      statefulSetFixture,
      {},
      { ...readyWorkloadStatus, replicas: 0, readyReplicas: 0, updatedReplicas: 0 },
    );
    const unexplained = { uid: live.metadata.uid, namespace: 'ns' };
    expect(statefulSetFixture.observe(workloadRenderContext({ objects: [live] }))).toMatchObject({
      reason: 'RollingOut',
      pendingDiagnosis: unexplained,
    });
    const refusals = { [live.metadata.uid ?? '']: 'pods "a-api-0" is forbidden: exceeded quota: small' };
    expect(
      statefulSetFixture.observe(workloadRenderContext({ objects: [live], podDiagnoses: refusals })),
    ).toMatchObject({
      reason: 'FailedCreate',
      stalled: true,
      message: mentioning('StatefulSet/a-api', 'pods "a-api-0" is forbidden: exceeded quota: small'),
      pendingDiagnosis: unexplained,
    });
    // One that only starts is no riddle.
    const startingPod = buildComponentPod('api', {
      phase: 'Pending',
      containerStatuses: [{ name: 'api', ready: false }],
    });
    expect(statefulSetFixture.observe(workloadRenderContext({ objects: [live, startingPod] }))).not.toHaveProperty(
      'unexplained',
    );
  });

  it('that is being deleted is waited for, and one of a stranger left alone', () => {
    const terminating = buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus);
    terminating.metadata.deletionTimestamp = 'now';
    expect(deploymentFixture.observe(workloadRenderContext({ objects: [terminating] }))).toMatchObject({
      health: 'absent',
      reason: 'Terminating',
    });
    expect(deploymentFixture.observe(workloadRenderContext({ objects: [terminating] })).action).toBeUndefined();
    const foreignOwned = buildLiveWorkload(deploymentFixture, {}, readyWorkloadStatus);
    foreignOwned.metadata.ownerReferences = [
      { apiVersion: 'x', kind: 'Helm', name: 'h', uid: 'other', controller: true },
    ];
    const observation = deploymentFixture.observe(workloadRenderContext({ objects: [foreignOwned] }));
    expect(observation).toMatchObject({ health: 'failed', stalled: true, reason: 'NameConflict' });
    expect(observation.message).toContain('Helm/h');
    expect(observation.action).toBeUndefined();
  });
});

describe('a Pod that does not end', () => {
  const terminatingPod = (ms: number) => {
    const base = buildComponentPod('api', { phase: 'Running' });
    const deletionTimestamp = new Date(now + ms).toISOString();
    return { ...base, nodeName: 'gone', metadata: { ...base.metadata, deletionTimestamp } };
  };
  const observeAt = (ms: number) =>
    deploymentFixture.observe(
      workloadRenderContext({
        objects: [
          buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, availableReplicas: 0 }),
          terminatingPod(ms),
        ],
        ...previouslyCompletedOverrides,
      }),
    );

  it('is waited for until it is half a minute late', () => {
    expect(observeAt(-10_000)).toMatchObject({ reason: 'Degraded', requeueAt: now + 20_000 });
    expect(observeAt(-10_000).stalled).toBeUndefined();
  });

  it('needs a person then, who is told the node and what to do', () => {
    const observation = observeAt(-30_000);
    expect(observation).toMatchObject({
      stalled: true,
      reason: 'PodStuckTerminating',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
    });
    expect(observation.message).toContain('kubectl get node gone');
  });

  it('does not get the advice for a StatefulSet if it belongs to a DaemonSet', () => {
    const daemonSetUnderTest = daemonSetResource<WorkloadFixtureSpec>(commonWorkloadOptions);
    const status = { observedGeneration: 2, desiredNumberScheduled: 1 };
    expect(
      daemonSetUnderTest.observe(
        workloadRenderContext({
          objects: [buildLiveWorkload(daemonSetUnderTest, {}, status), terminatingPod(-30_000)],
        }),
      ),
    ).toMatchObject({
      stalled: true,
      reason: 'NodePodStuckTerminating',
      involvedObject: { kind: 'Pod', name: 'a-api-x' },
    });
  });
});

describe('a DaemonSet', () => {
  const daemonSetUnderTest = daemonSetResource<WorkloadFixtureSpec>({
    ...commonWorkloadOptions,
    pod: (context) => ({ ...commonWorkloadOptions.pod(context), nodeSelector: { 'openstack.k8s.io/network': 'ns.a' } }),
  });
  const rolledOut = {
    observedGeneration: 2,
    desiredNumberScheduled: 2,
    updatedNumberScheduled: 2,
    numberAvailable: 2,
  };

  it.each([
    { what: 'one Pod on each node', status: rolledOut, is: 'ready', counts: [2, 2] },
    {
      what: 'a node without',
      status: { ...rolledOut, numberAvailable: 1 },
      is: 'progressing',
      counts: [1, 2],
    },
    {
      what: 'a node that has the old one',
      status: { ...rolledOut, updatedNumberScheduled: 1 },
      is: 'progressing',
      counts: [1, 2],
    },
    {
      what: 'a change that is not seen yet',
      status: { ...rolledOut, observedGeneration: 1 },
      is: 'progressing',
      counts: [],
    },
    {
      what: 'no node that it may run on',
      status: { observedGeneration: 2 },
      is: 'ready',
      counts: [],
      data: ['openstack.k8s.io/network=ns.a'],
    },
  ])('with $what is $health', ({ status, is, counts, data = [] }) => {
    const observation = daemonSetUnderTest.observe(
      workloadRenderContext({ objects: [buildLiveWorkload(daemonSetUnderTest, {}, status)] }),
    );
    expect(observation).toMatchObject({ health: is, message: mentioning('DaemonSet/a-api', ...data) });
    expect(numbersIn(observation.message)).toEqual(counts);
  });
});
