import { describe, expect, it } from 'vitest';
import { pod } from '../../../../test/support/scope.ts';
import { scope, set, stored, up } from '../../../../test/support/some-workload.ts';
import { Builtin } from '../../../kube/object.ts';

describe('a StatefulSet', () => {
  const current = { ...up, currentRevision: 'r2', updateRevision: 'r2' };

  it('is complete when every replica is ready at the present revision', () => {
    expect(set.look(scope({ objects: [stored(set, {}, current)] })).is).toBe('ready');
    const old = { ...current, currentRevision: 'r1', updatedReplicas: 0 };
    expect(set.look(scope({ objects: [stored(set, {}, old)] })).is).toBe('progressing');
  });

  // detects-mutation: observed-generation-ignored
  it.each([
    { what: 'nothing is said yet', status: {} },
    { what: 'the change is not seen yet', status: { ...current, observedGeneration: 1 } },
    { what: 'a replica is not ready', status: { ...current, readyReplicas: 0 } },
    { what: 'a replica too many is left', status: { ...current, replicas: 2 } },
    { what: 'a replica is of the old revision', status: { ...current, currentRevision: 'r1', updatedReplicas: 0 } },
  ])('is not complete where $what', ({ status }) => {
    const found = set.look(scope({ objects: [stored(set, {}, status)] }));
    expect(found).toMatchObject({ is: 'progressing', settled: false });
  });

  // detects-mutation: existing-object-not-updated
  it('is applied again where what is wanted has changed: image, replicas or configuration', () => {
    const objects = [stored(set, {}, current)];
    for (const spec of [{ image: 'image:2' }, { replicas: 2 }, { config: 'other' }]) {
      expect(set.look(scope({ objects, spec })).due).toMatchObject({ verb: 'apply', cause: 'desiredState' });
    }
    expect(set.look(scope({ objects })).due).toBeUndefined();
  });

  it('is made again without its Pods when its volumes are to grow', () => {
    const objects = [stored(set, {}, current)];
    expect(set.look(scope({ objects, spec: { size: '20Gi' } })).due).toMatchObject({
      verb: 'delete',
      type: Builtin.StatefulSet,
      propagation: 'Orphan',
    });
    expect(set.look(scope({ objects, spec: { size: '10240Mi' } })).due?.verb).not.toBe('delete');
  });

  it('has a Pod of an older revision deleted that cannot come up, and no other', () => {
    const broken = { containerStatuses: [{ name: 'api', state: { waiting: { reason: 'ImagePullBackOff' } } }] };
    const labelled = (hash: string, status: object) => {
      const made = pod('api', status);
      return {
        ...made,
        metadata: { ...made.metadata, labels: { ...made.metadata.labels, 'controller-revision-hash': hash } },
      };
    };
    const objects = [stored(set, {}, { ...current, currentRevision: 'r1', updatedReplicas: 0, readyReplicas: 0 })];
    expect(set.look(scope({ objects: [...objects, labelled('r1', broken)] })).due).toMatchObject({
      verb: 'delete',
      type: Builtin.Pod,
    });
    expect(set.look(scope({ objects: [...objects, labelled('r2', broken)] })).due).toBeUndefined();
    expect(set.look(scope({ objects: [...objects, labelled('r1', { phase: 'Running' })] })).due).toBeUndefined();
  });
});
