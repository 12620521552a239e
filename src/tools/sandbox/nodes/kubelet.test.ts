import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordsAt } from '../json.ts';
import { getCondition, buildObject, buildSecret, getStatus, createTestCluster } from '../test-fixtures.ts';

const ref = { name: 'pod', namespace: 'default' };

function pod(spec: object = {}, container: object = {}, annotations: Record<string, string> = {}): KubeObject {
  const containers = [{ name: 'main', image: 'registry/main:1', ...container }];
  return buildObject(Builtin.Pod, 'pod', { metadata: { annotations }, spec: { containers, ...spec } });
}

function createClusterWithPod(manifest: KubeObject) {
  const cluster = createTestCluster();
  cluster.api.create(Builtin.Pod, manifest);
  const getPod = () => cluster.api.get(Builtin.Pod, ref);
  const mainStatus = () => recordsAt(getPod(), 'status', 'containerStatuses')[0];
  return { ...cluster, getPod, mainStatus };
}

const config = (data: Record<string, string>) => buildObject(Builtin.ConfigMap, 'thing', { data });
const volume = (source: object) => ({ volumes: [{ name: 'v', ...source }] });

describe('kubelet', () => {
  it('runs a Pod and reports its status', async () => {
    const { clock, getPod, mainStatus } = createClusterWithPod(
      pod({}, { readinessProbe: { exec: { command: ['true'] } } }, { 'sim/ready-delay': '2s' }),
    );
    await clock.advance(1000);
    expect(mainStatus()).toMatchObject({ ready: false, restartCount: 0, state: { running: {} } });
    expect(getCondition(getPod(), 'Ready')).toMatchObject({
      status: 'False',
      reason: 'ContainersNotReady',
      message: 'containers with unready status: [main]',
    });
    await clock.advance(2000);
    expect(getStatus(getPod())).toMatchObject({ phase: 'Running', podIP: expect.stringMatching(/^10\./) });
    for (const type of ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready']) {
      expect(getCondition(getPod(), type)?.['status']).toBe('True');
    }
  });

  it('gives a host-network Pod the IP address of its node', async () => {
    const { clock, getPod } = createClusterWithPod(pod({ hostNetwork: true }));
    await clock.advance(1000);
    expect(getStatus(getPod())).toMatchObject({
      hostIP: '127.0.0.1',
      podIP: '127.0.0.1',
      podIPs: [{ ip: '127.0.0.1' }],
    });
  });

  const secretKeyRef = { name: 'thing', key: 'password' };
  it.each([
    {
      description: 'env from a Secret',
      container: { env: [{ name: 'A', valueFrom: { secretKeyRef } }] },
      errorMessage: 'secret "thing" not found',
      missingObject: buildSecret('thing'),
    },
    {
      description: 'env from a ConfigMap',
      container: { env: [{ name: 'A', valueFrom: { configMapKeyRef: secretKeyRef } }] },
      errorMessage: 'configmap "thing" not found',
      missingObject: config({ password: 'x' }),
    },
    {
      description: 'envFrom a Secret',
      container: { envFrom: [{ secretRef: { name: 'thing' } }] },
      errorMessage: 'secret "thing" not found',
      missingObject: buildSecret('thing'),
    },
    {
      description: 'envFrom a ConfigMap',
      container: { envFrom: [{ configMapRef: { name: 'thing' } }] },
      errorMessage: 'configmap "thing" not found',
      missingObject: config({}),
    },
  ])(
    '$description waits with CreateContainerConfigError until the object exists',
    async ({ container, errorMessage, missingObject }) => {
      const { api, clock, getPod, mainStatus } = createClusterWithPod(pod({}, container));
      await clock.advance(1000);
      expect(mainStatus()).toMatchObject({
        state: { waiting: { reason: 'CreateContainerConfigError', message: errorMessage } },
      });
      expect(getStatus(getPod())['phase']).toBe('Pending');
      api.create(Builtin[missingObject.kind as 'Secret'], missingObject);
      await clock.advance(1000);
      expect(getStatus(getPod())['phase']).toBe('Running');
    },
  );

  it.each([
    {
      description: 'a Secret volume',
      source: { secret: { secretName: 'thing' } },
      errorMessage: 'secret "thing" not found',
      missingObject: buildSecret('thing'),
    },
    {
      description: 'a ConfigMap volume',
      source: { configMap: { name: 'thing' } },
      errorMessage: 'configmap "thing" not found',
      missingObject: config({}),
    },
    {
      description: 'a projected volume',
      source: { projected: { sources: [{ secret: { name: 'thing' } }] } },
      errorMessage: 'secret "thing" not found',
      missingObject: buildSecret('thing'),
    },
  ])(
    '$description waits with ContainerCreating and FailedMount until the object exists',
    async ({ source, errorMessage, missingObject }) => {
      const { api, clock, getPod, mainStatus } = createClusterWithPod(pod(volume(source)));
      await clock.advance(1000);
      expect(mainStatus()).toMatchObject({ state: { waiting: { reason: 'ContainerCreating' } } });
      const note = `MountVolume.SetUp failed for volume "v" : ${errorMessage}`;
      expect(api.list(Builtin.Event).items[0]).toMatchObject({ reason: 'FailedMount', type: 'Warning', note });
      api.create(Builtin[missingObject.kind as 'Secret'], missingObject);
      await clock.advance(1000);
      expect(getStatus(getPod())['phase']).toBe('Running');
    },
  );

  it('waits for a missing key in an environment variable or a volume item', async () => {
    const env = createClusterWithPod(pod({}, { env: [{ name: 'A', valueFrom: { secretKeyRef } }] }));
    const mounted = createClusterWithPod(
      pod(volume({ secret: { secretName: 'thing', items: [{ key: 'password', path: 'p' }] } })),
    );
    for (const { api, clock } of [env, mounted]) {
      api.create(Builtin.Secret, buildSecret('thing', { other: 'eA==' }));
      await clock.advance(1000);
    }
    expect(env.mainStatus()).toMatchObject({
      state: { waiting: { message: "couldn't find key password in Secret default/thing" } },
    });
    expect(mounted.api.list(Builtin.Event).items[0]?.['note']).toContain(
      'references non-existent secret key: password',
    );
    for (const { api, clock, getPod } of [env, mounted]) {
      api.mergePatch(Builtin.Secret, { ...ref, name: 'thing' }, { data: { password: 'eA==' } });
      await clock.advance(1000);
      expect(getStatus(getPod())['phase']).toBe('Running');
    }
  });

  it('does not wait for optional references', async () => {
    const optional = { ...secretKeyRef, optional: true };
    const manifest = pod(volume({ secret: { secretName: 'none', optional: true } }), {
      env: [{ name: 'A', valueFrom: { secretKeyRef: optional } }],
      envFrom: [{ configMapRef: { name: 'none', optional: true } }],
    });
    const { clock, getPod } = createClusterWithPod(manifest);
    await clock.advance(1000);
    expect(getStatus(getPod())['phase']).toBe('Running');
  });

  it('fails to start a container whose subPath is not a key of the Secret', async () => {
    const mount = { volumeMounts: [{ name: 'v', mountPath: '/x', subPath: 'missing.conf' }] };
    const { api, clock, mainStatus } = createClusterWithPod(pod(volume({ secret: { secretName: 'thing' } }), mount));
    api.create(Builtin.Secret, buildSecret('thing'));
    await clock.advance(1000);
    expect(mainStatus()).toMatchObject({
      state: {
        waiting: {
          reason: 'CreateContainerConfigError',
          message: 'failed to prepare subPath for volumeMount "v" of container "main"',
        },
      },
    });
  });

  it('leaves a Pod unscheduled if its PVC is missing or no node matches', async () => {
    const unbound = createClusterWithPod(pod(volume({ persistentVolumeClaim: { claimName: 'data' } })));
    const unmatched = createClusterWithPod(pod({ nodeSelector: { gpu: 'yes' } }));
    await unbound.clock.advance(1000);
    await unmatched.clock.advance(1000);
    const scheduledCondition = (current: KubeObject) => getCondition(current, 'PodScheduled');
    expect(scheduledCondition(unbound.getPod())).toMatchObject({
      status: 'False',
      reason: 'Unschedulable',
      message: expect.stringContaining('persistentvolumeclaim "data" not found'),
    });
    expect(scheduledCondition(unmatched.getPod())?.['message']).toContain("didn't match Pod's node affinity/selector");
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    unbound.api.create(Builtin.PersistentVolumeClaim, buildObject(Builtin.PersistentVolumeClaim, 'data', { spec }));
    await unbound.clock.advance(1000);
    expect(getStatus(unbound.getPod())['phase']).toBe('Running');
  });

  it('rejects a Pod whose ServiceAccount does not exist at admission', () => {
    const { api } = createTestCluster();
    expect(() => api.create(Builtin.Pod, pod({ serviceAccountName: 'robot' }))).toThrow(
      'pods "pod" is forbidden: error looking up service account default/robot: serviceaccount "robot" not found',
    );
  });

  it('runs init containers first, in order', async () => {
    const manifest = pod({
      initContainers: [
        { name: 'one', image: 'i:1' },
        { name: 'two', image: 'i:missing' },
      ],
    });
    const { clock, getPod, mainStatus } = createClusterWithPod(manifest);
    await clock.advance(1000);
    expect(recordsAt(getPod(), 'status', 'initContainerStatuses')).toMatchObject([
      { state: { terminated: { exitCode: 0 } } },
      { state: { waiting: { reason: 'ImagePullBackOff' } } },
    ]);
    expect(mainStatus()).toMatchObject({ state: { waiting: { reason: 'PodInitializing' } } });
    expect(getStatus(getPod())['phase']).toBe('Pending');
  });

  it('restarts a crashing container immediately and then with exponential back-off', async () => {
    const { clock, getPod, mainStatus } = createClusterWithPod(
      pod({}, { terminationMessagePolicy: 'FallbackToLogsOnError' }, { 'sim/crash': 'true', 'sim/log': 'boom' }),
    );
    await clock.advance(1000);
    expect(mainStatus()).toMatchObject({
      restartCount: 1,
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { exitCode: 1, message: 'boom' } },
    });
    await clock.advance(10_000);
    expect(mainStatus()?.['restartCount']).toBe(2);
    await clock.advance(10_000);
    expect(mainStatus()?.['restartCount']).toBe(2);
    await clock.advance(10_000);
    expect(mainStatus()?.['restartCount']).toBe(3);
    expect(getStatus(getPod())['phase']).toBe('Running');
  });

  it('uses the log as the termination message only with FallbackToLogsOnError', async () => {
    for (const { policy, message } of [
      { policy: 'FallbackToLogsOnError', message: 'the end' },
      { policy: 'File', message: undefined },
    ]) {
      const { clock, mainStatus } = createClusterWithPod(
        pod(
          { restartPolicy: 'Never' },
          { terminationMessagePolicy: policy },
          { 'sim/exit-code': '7', 'sim/log': 'the end' },
        ),
      );
      await clock.advance(1000);
      const { terminated } = (mainStatus()?.['state'] ?? {}) as { terminated?: Record<string, unknown> };
      expect(terminated?.['exitCode']).toBe(7);
      expect(terminated?.['message']).toBe(message);
    }
  });

  it('stops the containers of a deleted Pod before removing it', async () => {
    const { api, clock, getPod } = createClusterWithPod(pod());
    await clock.advance(1000);
    const phases: unknown[] = [];
    api.store.subscribe(Builtin.Pod, ({ type, object: observed }) =>
      phases.push(`${type} ${String(getStatus(observed)['phase'])}`),
    );
    api.delete(Builtin.Pod, ref);
    expect(getPod().metadata).toMatchObject({
      deletionGracePeriodSeconds: 30,
      deletionTimestamp: '2026-01-01T00:00:31Z',
    });
    await clock.advance(1000);
    expect(phases).toEqual(['MODIFIED Running', 'MODIFIED Failed', 'DELETED Failed']);
  });
});
