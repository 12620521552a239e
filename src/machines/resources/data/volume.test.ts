import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import {
  buildLiveObject,
  ownershipAnnotationsFor,
  createRenderContext,
} from '../../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { singleReplicaVolume } from './volume.ts';
import { Annotation } from '../../openstack/operator.ts';

interface Spec {
  readonly size: string;
  readonly storageClassName?: string;
}

const volume = singleReplicaVolume<Spec>({
  id: 'data',
  component: 'server',
  statefulSetName: (scope) => scope.name,
  replicas: () => 1,
  storage: (spec) => spec,
  definesDataID: true,
});

const labels = {
  'app.kubernetes.io/name': 'mariadb',
  'app.kubernetes.io/instance': 'a',
  'app.kubernetes.io/component': 'server',
  'app.kubernetes.io/managed-by': 'openstack-operator',
};

function claim(
  uid = 'u1',
  rest: { phase?: string; size?: string; metadata?: object; status?: object } = {},
): KubeObject {
  const { phase = 'Bound', size = '10Gi', metadata = {}, status = {} } = rest;
  return buildLiveObject(Builtin.PersistentVolumeClaim, 'data-a-0', {
    metadata: {
      uid,
      labels,
      annotations: ownershipAnnotationsFor(Builtin.PersistentVolumeClaim, 'data-a-0', 'MariaDB/a'),
      ...metadata,
    },
    spec: { resources: { requests: { storage: size } } },
    status: { phase, ...status },
  });
}

type ScopeOptions = Parameters<typeof createRenderContext<Spec>>[0];
const observe = (overrides: ScopeOptions = {}) =>
  volume.observe(createRenderContext<Spec>({ kind: 'MariaDB', spec: { size: '10Gi' }, ...overrides }));

describe('a PVC', () => {
  it('is created before the StatefulSet, which would use any PVC with that name', () => {
    expect(observe()).toMatchObject({ health: 'absent', completed: false, action: { verb: 'create' } });
  });

  it('is ready when it is bound, and its UID becomes the data ID', () => {
    expect(observe({ objects: [claim()] })).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { dataID: 'u1' },
    });
    expect(observe({ objects: [claim()] }).action).toBeUndefined();
  });

  it.each([
    { status: {}, expected: '200Gi' },
    {
      status: { capacity: { storage: '50Gi' }, conditions: [{ type: 'ControllerResizeError', status: 'True' }] },
      expected: '50Gi',
    },
  ])('is replaced with the size $expected to which it was expanded', ({ status, expected }) => {
    const { entries = {} } = observe({ objects: [claim('u1', { size: '200Gi', status })] }).checkpointPatch ?? {};
    expect(observe({ checkpoint: { dataID: 'u1', entries: entries as Record<string, string> } }).action).toMatchObject({
      verb: 'create',
      object: { spec: { resources: { requests: { storage: expected } } } },
    });
  });

  it('is stalled after a failed resize, and reports both sizes and the cause', () => {
    const conditions = [{ type: 'ControllerResizeError', status: 'True', message: 'no room' }];
    const observation = observe({ objects: [claim('u1', { status: { capacity: { storage: '5Gi' }, conditions } })] });
    expect(observation).toMatchObject({ completed: true, stalled: true, reason: 'VolumeResizeFailed' });
    expect(observation.message).toEqual(mentioning('10Gi', '5Gi', 'no room'));
  });

  it('is progressing while it is pending, and does not change the checkpoint', () => {
    const observation = observe({ objects: [claim('u1', { phase: 'Pending' })] });
    expect(observation).toMatchObject({ health: 'progressing', completed: false, reason: 'VolumePending' });
    expect(observation.checkpointPatch).toBeUndefined();
  });

  it('is reported as lost if it existed before, and is looked up without its labels', () => {
    expect(
      observe({ checkpoint: { dataID: 'u1' }, objects: [buildLiveObject(Builtin.StatefulSet, 'a')] }),
    ).toMatchObject({
      health: 'lost',
      reason: 'VolumeLost',
      action: { verb: 'relabel' },
    });
  });

  it('counts as owned while its own StatefulSet controls it', () => {
    const owner = (uid: string) => ({
      metadata: {
        annotations: ownershipAnnotationsFor(Builtin.PersistentVolumeClaim, 'data-a-0', 'MariaDB/a'),
        ownerReferences: [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'a', uid, controller: true }],
      },
    });
    const statefulSet = buildLiveObject(Builtin.StatefulSet, 'a', { metadata: { uid: 'uid-of-set' } });
    const observation = observe({ objects: [claim('u1', owner('uid-of-set')), statefulSet] });
    expect(observation).toMatchObject({ health: 'ready', completed: true });
    expect(observation.action).toBeUndefined();
    expect(observe({ objects: [claim('u1', owner('another')), statefulSet] })).toMatchObject({
      reason: 'NameConflict',
    });
  });

  it('is not modified if it is unowned', () => {
    const observation = observe({ objects: [claim('u1', { metadata: { annotations: {} } })] });
    expect(observation).toMatchObject({ health: 'failed', stalled: true, reason: 'NameConflict' });
    expect(observation.action).toBeUndefined();
  });

  it.each([
    { size: '10Gi', action: undefined },
    { size: '10240Mi', action: undefined },
    { size: '5Gi', action: undefined },
    {
      size: '20Gi',
      action: {
        verb: 'patch',
        patch: { metadata: { uid: 'u1' }, spec: { resources: { requests: { storage: '20Gi' } } } },
      },
    },
  ])('of 10Gi has the action $action.verb if the spec requests $size', ({ size, action }) => {
    const observation = observe({ objects: [claim()], spec: { size } });
    if (action === undefined) expect(observation.action).toBeUndefined();
    else expect(observation.action).toMatchObject(action);
  });

  it('has its labels restored', () => {
    expect(observe({ objects: [claim('u1', { metadata: { labels: {} } })] }).action).toMatchObject({
      verb: 'patch',
      patch: { metadata: { uid: 'u1', labels } },
    });
  });

  it('reports a missing StorageClass until the class exists or the PVC is bound', () => {
    const spec = { size: '10Gi', storageClassName: 'fast' };
    expect(observe({ spec })).toMatchObject({
      health: 'blocked',
      reason: 'StorageClassNotFound',
      involvedObject: { name: 'fast' },
    });
    expect(observe({ spec, objects: [buildLiveObject(Builtin.StorageClass, 'fast')] }).health).toBe('absent');
    expect(observe({ spec, objects: [claim()] }).health).toBe('ready');
  });

  it('is created if the operator cannot read the StorageClass', () => {
    const spec = { size: '10Gi', storageClassName: 'fast' };
    const observation = observe({ spec, unreadable: ['StorageClass/fast'] });
    expect(observation).toMatchObject({ health: 'absent', action: { verb: 'create' } });
  });
});

describe('a terminating PVC', () => {
  it('is reported as not ready and is not modified', () => {
    const terminating = claim();
    terminating.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
    const observation = observe({ checkpoint: { dataID: terminating.metadata.uid ?? '' }, objects: [terminating] });
    expect(observation).toMatchObject({ health: 'progressing', completed: true, reason: 'VolumeTerminating' });
    expect(observation.action).toBeUndefined();
  });
});

describe('a replaced PVC', () => {
  const checkpoint = { dataID: 'u1' };
  const objects = [claim('u2')];

  it('is rejected and not recorded until the user confirms it', () => {
    const observation = observe({ checkpoint, objects });
    expect(observation).toMatchObject({ health: 'failed', completed: false, stalled: true, reason: 'DataReplaced' });
    expect(observation.message).toEqual(mentioning('accept-data', 'u2=restored'));
    expect(observation.checkpointPatch).toBeUndefined();
    expect(observation.action).toBeUndefined();
  });

  it.each(['u2=restored', 'u2=empty'])('is accepted once for accept-data=%s', (value) => {
    const annotations = { [Annotation.acceptData]: value };
    const observation = observe({ checkpoint, objects, annotations });
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { dataID: 'u2', handledRequests: { acceptData: value } },
      events: [{ reason: 'DataAccepted' }],
    });
    const later = observe({
      checkpoint: { dataID: 'u2', handledRequests: { acceptData: value } },
      objects,
      annotations,
    });
    expect(later).toMatchObject({ health: 'ready' });
    expect(later.events).toBeUndefined();
  });

  it.each(['u1=restored', 'u3=empty', 'u2', 'u2=', 'u2=yes', 'restored', 'u2=empty '])(
    'is not accepted for accept-data=%j',
    (value) => {
      expect(observe({ checkpoint, objects, annotations: { [Annotation.acceptData]: value } }).reason).toBe(
        'DataReplaced',
      );
    },
  );

  it('has its confirmation recorded even if only dependent services know the old data ID', () => {
    const annotations = { [Annotation.acceptData]: 'u2=empty' };
    const observation = observe({ checkpoint: { dataID: 'u2' }, objects, annotations });
    expect(observation).toMatchObject({
      health: 'ready',
      checkpointPatch: { dataID: 'u2', handledRequests: { acceptData: 'u2=empty' } },
    });
    expect(observe({ objects, annotations }).checkpointPatch).toMatchObject({
      handledRequests: { acceptData: 'u2=empty' },
    });
  });
});
