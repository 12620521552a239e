import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { buildLiveObject, ownershipAnnotationsFor, createRenderContext } from '../../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { singleReplicaVolume } from './volume.ts';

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

describe('a volume claim', () => {
  it('that is not there yet is made, before its set would take whatever has the name', () => {
    expect(observe()).toMatchObject({ health: 'absent', completed: false, action: { verb: 'create' } });
  });

  it('that is bound is ready, and its uid is the identity of the data', () => {
    expect(observe({ objects: [claim()] })).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { dataID: 'u1' },
    });
    expect(observe({ objects: [claim()] }).action).toBeUndefined();
  });

  it('that was to grow and cannot needs a person, who is told both sizes and why', () => {
    const conditions = [{ type: 'ControllerResizeError', status: 'True', message: 'no room' }];
    const observation = observe({ objects: [claim('u1', { status: { capacity: { storage: '5Gi' }, conditions } })] });
    expect(observation).toMatchObject({ completed: true, stalled: true, reason: 'VolumeResizeFailed' });
    expect(observation.message).toEqual(mentioning('10Gi', '5Gi', 'no room'));
  });

  it('that is not bound is waited for, and teaches nothing', () => {
    const observation = observe({ objects: [claim('u1', { phase: 'Pending' })] });
    expect(observation).toMatchObject({ health: 'progressing', completed: false, reason: 'VolumePending' });
    expect(observation.checkpointPatch).toBeUndefined();
  });

  it('that was there once is lost, and looked for behind its labels', () => {
    expect(
      observe({ checkpoint: { dataID: 'u1' }, objects: [buildLiveObject(Builtin.StatefulSet, 'a')] }),
    ).toMatchObject({
      health: 'lost',
      reason: 'VolumeLost',
      action: { verb: 'reclaim' },
    });
  });

  it('is ours also while its set controls it, because somebody told that to delete its claims', () => {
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

  it('of a stranger is left alone', () => {
    const observation = observe({ objects: [claim('u1', { metadata: { annotations: {} } })] });
    expect(observation).toMatchObject({ health: 'failed', stalled: true, reason: 'NameConflict' });
    expect(observation.action).toBeUndefined();
  });

  it.each([
    { size: '10Gi', due: undefined },
    { size: '10240Mi', due: undefined },
    { size: '5Gi', due: undefined },
    {
      size: '20Gi',
      due: {
        verb: 'patch',
        patch: { metadata: { uid: 'u1' }, spec: { resources: { requests: { storage: '20Gi' } } } },
      },
    },
  ])('of 10Gi where $size is wanted leads to $action.verb', ({ size, due }) => {
    const observation = observe({ objects: [claim()], spec: { size } });
    if (due === undefined) expect(observation.action).toBeUndefined();
    else expect(observation.action).toMatchObject(due);
  });

  it('has its labels brought back', () => {
    expect(observe({ objects: [claim('u1', { metadata: { labels: {} } })] }).action).toMatchObject({
      verb: 'patch',
      patch: { metadata: { uid: 'u1', labels } },
    });
  });

  it('says that its class is missing, until it is there or the claim is bound', () => {
    const spec = { size: '10Gi', storageClassName: 'fast' };
    expect(observe({ spec })).toMatchObject({
      health: 'blocked',
      reason: 'StorageClassNotFound',
      involvedObject: { name: 'fast' },
    });
    expect(observe({ spec, objects: [buildLiveObject(Builtin.StorageClass, 'fast')] }).health).toBe('absent');
    expect(observe({ spec, objects: [claim()] }).health).toBe('ready');
  });

  it('says nothing of its class where that may not be read: the claim is made, and tells by itself', () => {
    const spec = { size: '10Gi', storageClassName: 'fast' };
    const observation = observe({ spec, unreadable: ['StorageClass/fast'] });
    expect(observation).toMatchObject({ health: 'absent', action: { verb: 'create' } });
  });
});

describe('a volume that is being deleted', () => {
  it('is no healthy volume, though its Pod still keeps it, and nothing is done to it', () => {
    const terminating = claim();
    terminating.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
    const observation = observe({ checkpoint: { dataID: terminating.metadata.uid ?? '' }, objects: [terminating] });
    expect(observation).toMatchObject({ health: 'progressing', completed: true, reason: 'VolumeTerminating' });
    expect(observation.action).toBeUndefined();
  });
});

describe('a volume that is another one', () => {
  const record = { dataID: 'u1' };
  const objects = [claim('u2')];

  it('is refused, and stays unknown, until a person says what to think of it', () => {
    const observation = observe({ checkpoint: record, objects });
    expect(observation).toMatchObject({ health: 'failed', completed: false, stalled: true, reason: 'DataReplaced' });
    expect(observation.message).toEqual(mentioning('accept-data', 'u2=restored'));
    expect(observation.checkpointPatch).toBeUndefined();
    expect(observation.action).toBeUndefined();
  });

  it.each(['u2=restored', 'u2=empty'])('is taken when the person says %s, once', (value) => {
    const annotations = { [Annotation.acceptData]: value };
    const observation = observe({ checkpoint: record, objects, annotations });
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
    'is not taken for %j',
    (value) => {
      expect(observe({ checkpoint: record, objects, annotations: { [Annotation.acceptData]: value } }).reason).toBe(
        'DataReplaced',
      );
    },
  );

  it('is told on also where this resource is new and only those that use it remember the old data', () => {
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
