import { expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { getCondition, buildObject, createTestCluster } from '../test-fixtures.ts';

function pod(name: string, requests: object = {}, spec: object = {}): KubeObject {
  const containers = [{ name: 'main', image: 'registry/main:1', resources: { requests } }];
  return buildObject(Builtin.Pod, name, { spec: { containers, ...spec } });
}

async function createClusterWithPods(...pods: KubeObject[]) {
  const cluster = createTestCluster({ nodes: ['a', 'b', 'c'].map((name) => ({ name })) });
  for (const item of pods) cluster.api.create(Builtin.Pod, item);
  await cluster.clock.advance(1000);
  const scheduledCondition = (name: string): Record<string, unknown> | undefined =>
    getCondition(cluster.api.get(Builtin.Pod, { name, namespace: 'default' }), 'PodScheduled');
  return { ...cluster, scheduledCondition };
}

it('reports the insufficient resource of a Pod that fits on no node', async () => {
  const { scheduledCondition } = await createClusterWithPods(
    pod('large', { memory: '900Gi', cpu: '100m' }),
    pod('wide', { 'example.com/gpu': 1 }),
  );
  expect(scheduledCondition('large')).toMatchObject({
    status: 'False',
    reason: 'Unschedulable',
    message: '0/3 nodes are available: 3 Insufficient memory.',
  });
  expect(scheduledCondition('wide')?.['message']).toBe('0/3 nodes are available: 3 Insufficient example.com/gpu.');
});

it('schedules a pending Pod when another Pod frees its resources', async () => {
  const large = { memory: '300Gi' };
  const { api, clock, scheduledCondition } = await createClusterWithPods(
    ...['p', 'q', 'r', 's', 't'].map((name) => pod(name, large)),
  );
  const waiting = ['p', 'q', 'r', 's', 't'].filter((name) => scheduledCondition(name)?.['status'] === 'False');
  expect(waiting).toHaveLength(2);
  api.delete(Builtin.Pod, { name: 'p', namespace: 'default' });
  await clock.advance(1000);
  expect(waiting.filter((name) => scheduledCondition(name)?.['status'] === 'False')).toHaveLength(1);
});

it('counts the rejected nodes by reason', async () => {
  const { api, clock, scheduledCondition } = await createClusterWithPods();
  const setNodeSpec = (name: string, spec: object): void =>
    void api.update(Builtin.Node, { name }, (live) => ({ ...live, spec }));
  setNodeSpec('a', { unschedulable: true });
  setNodeSpec('b', { taints: [{ key: 'mine', effect: 'NoExecute' }] });
  api.create(Builtin.Pod, pod('left', { memory: '900Gi' }));
  await clock.advance(1000);
  expect(scheduledCondition('left')?.['message']).toBe(
    '0/3 nodes are available: 1 Insufficient memory, 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable.',
  );
});
