import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';
import { getCondition, buildDeployment, getStatus, buildPodTemplate, createTestCluster } from '../test-fixtures.ts';
import { desiredReplicasOf, sumBy } from './replicas.ts';

const ref = { name: 'web', namespace: 'default' };
const image = (name: string) => ({ spec: { containers: [{ name: 'main', image: name }] } });

function createClusterWithDeployment(spec: object = {}) {
  const cluster = createTestCluster();
  cluster.api.create(Builtin.Deployment, buildDeployment('web', spec));
  const getDeployment = () => cluster.api.get(Builtin.Deployment, ref);
  const pods = () => cluster.api.list(Builtin.Pod).items;
  const images = () =>
    pods()
      .map((pod) => String(recordsAt(pod, 'spec', 'containers')[0]?.['image']))
      .sort();
  const setImage = (name: string) =>
    cluster.api.mergePatch(Builtin.Deployment, ref, { spec: { template: buildPodTemplate('web', image(name).spec) } });
  return { ...cluster, getDeployment, pods, images, setImage };
}

describe('Deployment', () => {
  it('scales to the desired replicas and reports them in the status', async () => {
    const { clock, getDeployment, pods } = createClusterWithDeployment({ replicas: 3 });
    await clock.advance(100);
    expect(pods()).toHaveLength(3);
    expect(getStatus(getDeployment())).toMatchObject({
      observedGeneration: 1,
      replicas: 3,
      updatedReplicas: 3,
      readyReplicas: 3,
      availableReplicas: 3,
    });
    expect(getCondition(getDeployment(), 'Available')).toMatchObject({
      status: 'True',
      reason: 'MinimumReplicasAvailable',
    });
    expect(getCondition(getDeployment(), 'Progressing')).toMatchObject({
      status: 'True',
      reason: 'NewReplicaSetAvailable',
    });
  });

  it('keeps at least 75% of Pods ready and requests at most 125% during a rolling update', async () => {
    const { api, clock, getDeployment, images, pods, setImage } = createClusterWithDeployment({ replicas: 4 });
    await clock.advance(100);
    let minReady = 4;
    let maxPods = 4;
    api.store.subscribe(undefined, () => {
      const active = pods().filter((pod) => pod.metadata.deletionTimestamp === undefined);
      minReady = Math.min(minReady, active.filter((pod) => getCondition(pod, 'Ready')?.['status'] === 'True').length);
      maxPods = Math.max(maxPods, sumBy(api.list(Builtin.ReplicaSet).items, desiredReplicasOf));
    });
    setImage('registry/main:2');
    await clock.advance(1000);
    expect(images()).toEqual(Array(4).fill('registry/main:2'));
    expect({ least: minReady, most: maxPods }).toEqual({ least: 3, most: 5 });
    expect(getStatus(getDeployment())).toMatchObject({ observedGeneration: 2, updatedReplicas: 4 });
  });

  it('stays available through a rollout that cannot pull its image, exceeds its deadline, and rolls back', async () => {
    const { api, clock, getDeployment, images, setImage } = createClusterWithDeployment({
      replicas: 2,
      progressDeadlineSeconds: 60,
    });
    await clock.advance(100);
    setImage('registry/main:missing');
    await clock.advance(30_000);
    expect(images()).toEqual(['registry/main:1', 'registry/main:1', 'registry/main:missing']);
    const stuck = api
      .list(Builtin.Pod)
      .items.find((pod) => recordsAt(pod, 'status', 'containerStatuses')[0]?.['ready'] === false);
    expect(recordsAt(stuck, 'status', 'containerStatuses')[0]).toMatchObject({
      state: { waiting: { reason: 'ImagePullBackOff' } },
    });
    expect(getCondition(getDeployment(), 'Available')?.['status']).toBe('True');
    await clock.advance(60_000);
    expect(getCondition(getDeployment(), 'Progressing')).toMatchObject({
      status: 'False',
      reason: 'ProgressDeadlineExceeded',
    });
    setImage('registry/main:1');
    await clock.advance(1000);
    expect(images()).toEqual(['registry/main:1', 'registry/main:1']);
    expect(getCondition(getDeployment(), 'Progressing')).toMatchObject({
      status: 'True',
      reason: 'NewReplicaSetAvailable',
    });
    expect(getDeployment().metadata.annotations).toEqual({ 'deployment.kubernetes.io/revision': '3' });
    expect(api.list(Builtin.ReplicaSet).items).toHaveLength(2);
  });

  it('with Recreate starts the new Pod only after the last old Pod is removed', async () => {
    const { api, clock, images, pods, setImage } = createClusterWithDeployment({ strategy: { type: 'Recreate' } });
    await clock.advance(100);
    let maxPods = 0;
    api.store.subscribe(Builtin.Pod, () => (maxPods = Math.max(maxPods, pods().length)));
    setImage('registry/main:2');
    await clock.advance(1000);
    expect(images()).toEqual(['registry/main:2']);
    expect(maxPods).toBe(1);
  });

  it('replaces a deleted Pod and scales up and down', async () => {
    const { api, clock, getDeployment, pods } = createClusterWithDeployment({ replicas: 2 });
    await clock.advance(100);
    const victim = pods()[0] as KubeObject;
    api.delete(Builtin.Pod, victim.metadata);
    await clock.advance(100);
    expect(pods()).toHaveLength(2);
    expect(pods().map((pod) => pod.metadata.uid)).not.toContain(victim.metadata.uid);
    for (const replicas of [5, 0]) {
      api.mergePatch(Builtin.Deployment, ref, { spec: { replicas } });
      await clock.advance(100);
      expect(pods()).toHaveLength(replicas);
      expect(getStatus(getDeployment())['readyReplicas'] ?? 0).toBe(replicas);
    }
  });

  it('is unavailable while its only Pod is not ready', async () => {
    const { overridePodBehavior, clock, getDeployment } = createClusterWithDeployment();
    await clock.advance(100);
    const undo = overridePodBehavior(() => true, { neverReady: true });
    await clock.advance(100);
    expect(getCondition(getDeployment(), 'Available')).toMatchObject({
      status: 'False',
      reason: 'MinimumReplicasUnavailable',
    });
    undo();
    await clock.advance(100);
    expect(getCondition(getDeployment(), 'Available')?.['status']).toBe('True');
  });

  it('adopts the ReplicaSet and Pods that a deleted Deployment orphaned', async () => {
    const { api, clock, pods } = createClusterWithDeployment();
    await clock.advance(100);
    const [before] = pods();
    api.delete(Builtin.Deployment, ref, { propagationPolicy: 'Orphan' });
    await clock.advance(100);
    const recreated = api.create(Builtin.Deployment, buildDeployment('web'));
    await clock.advance(100);
    expect(pods().map((pod) => pod.metadata.uid)).toEqual([before?.metadata.uid]);
    expect(api.list(Builtin.ReplicaSet).items[0]?.metadata.ownerReferences?.[0]?.uid).toBe(recreated.metadata.uid);
    expect(recordAt(api.get(Builtin.Deployment, ref), 'status')['readyReplicas']).toBe(1);
  });
});
