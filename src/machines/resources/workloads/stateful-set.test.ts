import { describe, expect, it } from 'vitest';
import { buildComponentPod } from '../../../../test/support/render-context.ts';
import {
  workloadRenderContext,
  statefulSetFixture,
  buildLiveWorkload,
  readyWorkloadStatus,
  observeStatefulSet,
} from '../../../../test/support/workload-fixture.ts';
import { Builtin } from '../../../kube/object.ts';

describe('a StatefulSet', () => {
  const current = { ...readyWorkloadStatus, currentRevision: 'r2', updateRevision: 'r2' };

  it('is complete when every replica is ready at the current revision', () => {
    expect(observeStatefulSet({ objects: [buildLiveWorkload(statefulSetFixture, {}, current)] }).health).toBe('ready');
    const old = { ...current, currentRevision: 'r1', updatedReplicas: 0 };
    expect(observeStatefulSet({ objects: [buildLiveWorkload(statefulSetFixture, {}, old)] }).health).toBe(
      'progressing',
    );
  });

  it.each([
    { description: 'the status is empty', status: {} },
    { description: 'the latest generation is not observed', status: { ...current, observedGeneration: 1 } },
    { description: 'a replica is not ready', status: { ...current, readyReplicas: 0 } },
    { description: 'a surplus replica remains', status: { ...current, replicas: 2 } },
    {
      description: 'a replica has the old revision',
      status: { ...current, currentRevision: 'r1', updatedReplicas: 0 },
    },
  ])('is not complete when $description', ({ status }) => {
    const observation = observeStatefulSet({ objects: [buildLiveWorkload(statefulSetFixture, {}, status)] });
    expect(observation).toMatchObject({ health: 'progressing', completed: false });
  });

  it('is applied again when its image, replicas or configuration change', () => {
    const objects = [buildLiveWorkload(statefulSetFixture, {}, current)];
    for (const spec of [{ image: 'image:2' }, { replicas: 2 }, { config: 'other' }]) {
      expect(observeStatefulSet({ objects, spec }).action).toMatchObject({
        verb: 'apply',
        cause: 'desiredState',
      });
    }
    expect(observeStatefulSet({ objects }).action).toBeUndefined();
  });

  it('is recreated without deleting its Pods when the storage size increases', () => {
    const objects = [buildLiveWorkload(statefulSetFixture, {}, current)];
    expect(observeStatefulSet({ objects, spec: { size: '20Gi' } }).action).toMatchObject({
      verb: 'delete',
      type: Builtin.StatefulSet,
      propagation: 'Orphan',
    });
    expect(observeStatefulSet({ objects, spec: { size: '10240Mi' } }).action?.verb).not.toBe('delete');
  });

  it.each([
    ['r1', true, 600, 'delete'],
    ['r1', true, 30, undefined],
    ['r1', false, 600, undefined],
    ['r2', true, 600, undefined],
  ])('handles a Pod of %s with started=%s that is unready for %i s: %s', (revision, started, seconds, verb) => {
    const lastTransitionTime = new Date(workloadRenderContext({}).now - seconds * 1000).toISOString();
    const pod = buildComponentPod('api', {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }],
      containerStatuses: [{ name: 'api', ready: false, started, state: { running: {} } }],
    });
    const labels = { ...pod.metadata.labels, 'controller-revision-hash': revision };
    const objects = [
      buildLiveWorkload(statefulSetFixture, {}, { ...current, currentRevision: 'r1', readyReplicas: 0 }),
      { ...pod, metadata: { ...pod.metadata, labels } },
    ];
    expect(observeStatefulSet({ objects }).action?.verb).toBe(verb);
  });

  it('deletes a failing Pod only if it is outdated', () => {
    const broken = { containerStatuses: [{ name: 'api', state: { waiting: { reason: 'ImagePullBackOff' } } }] };
    const podWithRevision = (hash: string, status: object) => {
      const base = buildComponentPod('api', status);
      return {
        ...base,
        metadata: { ...base.metadata, labels: { ...base.metadata.labels, 'controller-revision-hash': hash } },
      };
    };
    const objects = [
      buildLiveWorkload(
        statefulSetFixture,
        {},
        { ...current, currentRevision: 'r1', updatedReplicas: 0, readyReplicas: 0 },
      ),
    ];
    expect(observeStatefulSet({ objects: [...objects, podWithRevision('r1', broken)] }).action).toMatchObject({
      verb: 'delete',
      type: Builtin.Pod,
    });
    expect(observeStatefulSet({ objects: [...objects, podWithRevision('r2', broken)] }).action).toBeUndefined();
    expect(
      observeStatefulSet({ objects: [...objects, podWithRevision('r1', { phase: 'Running' })] }).action,
    ).toBeUndefined();
  });
});
