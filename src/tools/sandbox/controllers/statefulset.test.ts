import { describe, expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';
import { buildStatefulSet, getStatus, buildPodTemplate, createTestCluster } from '../test-fixtures.ts';

const ref = { name: 'db', namespace: 'default' };

function createClusterWithStatefulSet(spec: object = {}) {
  const cluster = createTestCluster();
  cluster.api.create(Builtin.StatefulSet, buildStatefulSet('db', spec));
  const log: string[] = [];
  cluster.api.store.subscribe(Builtin.Pod, ({ type, object }) => {
    if (type !== 'MODIFIED') log.push(`${type} ${object.metadata.name}`);
  });
  const names = () => cluster.api.list(Builtin.Pod).items.map((pod) => pod.metadata.name);
  const claims = () => cluster.api.list(Builtin.PersistentVolumeClaim).items;
  const getStatefulSet = () => cluster.api.get(Builtin.StatefulSet, ref);
  const setImage = (image: string) =>
    cluster.api.mergePatch(Builtin.StatefulSet, ref, {
      spec: { template: buildPodTemplate('db', { containers: [{ name: 'main', image }] }) },
    });
  return { ...cluster, log, names, claims, getStatefulSet, setImage };
}

describe('StatefulSet', () => {
  it('starts its Pods sequentially, each with its own PVC', async () => {
    const { overridePodBehavior, clock, names, claims, getStatefulSet } = createClusterWithStatefulSet({ replicas: 3 });
    const undo = overridePodBehavior((pod) => pod.metadata.name === 'db-1', { neverReady: true });
    await clock.advance(100);
    expect(names()).toEqual(['db-0', 'db-1']);
    undo();
    await clock.advance(100);
    expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
    expect(claims().map((claim) => [claim.metadata.name, getStatus(claim)['phase'], claim.metadata.labels])).toEqual(
      [0, 1, 2].map((n) => [`data-db-${n}`, 'Bound', { app: 'db' }]),
    );
    expect(getStatus(getStatefulSet())).toMatchObject({
      observedGeneration: 1,
      replicas: 3,
      readyReplicas: 3,
      currentReplicas: 3,
      updatedReplicas: 3,
    });
    expect(getStatus(getStatefulSet())['currentRevision']).toBe(getStatus(getStatefulSet())['updateRevision']);
  });

  it('scales down from the highest ordinal and keeps the PVCs, even after deletion', async () => {
    const { api, clock, names, claims, log } = createClusterWithStatefulSet({ replicas: 3 });
    await clock.advance(200);
    log.length = 0;
    api.mergePatch(Builtin.StatefulSet, ref, { spec: { replicas: 1 } });
    await clock.advance(200);
    expect(log).toEqual(['DELETED db-2', 'DELETED db-1']);
    api.delete(Builtin.StatefulSet, ref);
    await clock.advance(200);
    expect(names()).toEqual([]);
    expect(claims()).toHaveLength(3);
  });

  it('rolls from the highest ordinal, one at a time', async () => {
    const { clock, getStatefulSet, log, setImage } = createClusterWithStatefulSet();
    await clock.advance(200);
    log.length = 0;
    setImage('registry/main:2');
    await clock.advance(200);
    expect(log).toEqual(['DELETED db-1', 'ADDED db-1', 'DELETED db-0', 'ADDED db-0']);
    expect(getStatus(getStatefulSet())).toMatchObject({ observedGeneration: 2, updatedReplicas: 2, readyReplicas: 2 });
    expect(getStatus(getStatefulSet())['currentRevision']).toBe(getStatus(getStatefulSet())['updateRevision']);
  });

  it('does not apply a new template to a broken Pod until the Pod is deleted', async () => {
    const { api, clock, getStatefulSet, setImage } = createClusterWithStatefulSet({ replicas: 1 });
    await clock.advance(200);
    setImage('registry/main:missing');
    await clock.advance(200);
    setImage('registry/main:2');
    await clock.advance(60_000);
    expect(
      recordsAt(api.get(Builtin.Pod, { name: 'db-0', namespace: 'default' }), 'spec', 'containers')[0]?.['image'],
    ).toBe('registry/main:missing');
    expect(getStatus(getStatefulSet())['readyReplicas']).toBeUndefined();
    api.delete(Builtin.Pod, { name: 'db-0', namespace: 'default' });
    await clock.advance(200);
    expect(getStatus(getStatefulSet())).toMatchObject({ readyReplicas: 1, updatedReplicas: 1 });
  });

  it('adopts orphaned Pods without restarting them', async () => {
    const { api, clock, getStatefulSet } = createClusterWithStatefulSet();
    await clock.advance(200);
    const uids = () => api.list(Builtin.Pod).items.map((pod) => pod.metadata.uid);
    const before = uids();
    api.delete(Builtin.StatefulSet, ref, { propagationPolicy: 'Orphan' });
    await clock.advance(200);
    expect(api.find(Builtin.StatefulSet, ref)).toBeUndefined();
    const bigger = {
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } },
    };
    api.create(Builtin.StatefulSet, buildStatefulSet('db', { volumeClaimTemplates: [bigger] }));
    await clock.advance(200);
    expect(uids()).toEqual(before);
    expect(recordAt(getStatefulSet(), 'status')).toMatchObject({ replicas: 2, readyReplicas: 2, updatedReplicas: 2 });
  });

  it('scales concurrently with Parallel and replaces only deleted Pods with OnDelete', async () => {
    const parallelSpec = { podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } };
    const { api, overridePodBehavior, clock, names, getStatefulSet, log, setImage } = createClusterWithStatefulSet({
      replicas: 3,
      ...parallelSpec,
    });
    const undo = overridePodBehavior(() => true, { neverReady: true });
    await clock.advance(100);
    expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
    undo();
    await clock.advance(100);
    const initialRevision = getStatus(getStatefulSet())['currentRevision'];
    log.length = 0;
    setImage('registry/main:2');
    await clock.advance(200);
    expect(log).toEqual([]);
    api.delete(Builtin.Pod, { name: 'db-1', namespace: 'default' });
    await clock.advance(200);
    expect(log).toEqual(['DELETED db-1', 'ADDED db-1']);
    expect(getStatus(getStatefulSet())).toMatchObject({
      readyReplicas: 3,
      updatedReplicas: 1,
      currentRevision: initialRevision,
    });
    api.mergePatch(Builtin.StatefulSet, ref, { spec: { replicas: 1 } });
    await clock.advance(10);
    expect(names()).toEqual(['db-0']);
  });
});
