import { expect, it } from 'vitest';
import { mentioning, mentions } from '../../../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { isPodReady, getPodPhase } from '../controllers/pods.ts';
import { recordAt } from '../json.ts';
import { getCondition, buildDeployment, buildObject, buildPodTemplate, createTestCluster } from '../test-fixtures.ts';

const labels = { app: 'a', 'app.kubernetes.io/instance': 'keystone', 'app.kubernetes.io/component': 'api' };

async function createClusterWithDeployment() {
  const cluster = createTestCluster({ nodes: [{ name: 'one' }, { name: 'two' }] });
  const pod = { ...buildPodTemplate('a'), metadata: { labels } };
  cluster.api.create(Builtin.Deployment, buildDeployment('a', {}, pod));
  await cluster.clock.advance(1000);
  const pods = (): KubeObject[] => cluster.api.store.list(Builtin.Pod);
  const nodeOf = (pod: KubeObject | undefined): string => String(recordAt(pod, 'spec')['nodeName']);
  return { ...cluster, pods, nodeOf };
}

it('node-lost marks Pods not ready, replaces them after five minutes and removes them when the node returns', async () => {
  const { api, clock, faults, pods, nodeOf } = await createClusterWithDeployment();
  const [first] = pods();
  const lostNode = nodeOf(first);
  faults.inject(`node-lost:${lostNode}`);
  await clock.advance(299_000);
  expect(pods()).toHaveLength(1);
  expect(pods().map(isPodReady)).toEqual([false]);
  expect(getCondition(api.get(Builtin.Node, { name: lostNode }), 'Ready')?.['status']).toBe('Unknown');
  await clock.advance(10_000);
  const second = pods().find((pod) => nodeOf(pod) !== lostNode);
  expect(second && isPodReady(second)).toBe(true);
  expect(api.get(Builtin.Pod, first?.metadata ?? { name: '' }).metadata.deletionTimestamp).toBeDefined();
  faults.clear();
  await clock.advance(5000);
  expect(pods().map(nodeOf)).toEqual([nodeOf(second)]);
  expect(getCondition(api.get(Builtin.Node, { name: lostNode }), 'Ready')?.['status']).toBe('True');
  expect(recordAt(api.get(Builtin.Node, { name: lostNode }), 'spec')).toEqual({});
});

it('deleting a lost node deletes its Pods, and the node registers again when the fault is cleared', async () => {
  const { api, clock, faults, pods, nodeOf } = await createClusterWithDeployment();
  const lostNode = nodeOf(pods()[0]);
  faults.inject(`node-lost:${lostNode}`);
  api.delete(Builtin.Node, { name: lostNode });
  await clock.advance(5000);
  expect(pods().map(isPodReady)).toEqual([true]);
  faults.clear();
  await clock.advance(5000);
  expect(getCondition(api.get(Builtin.Node, { name: lostNode }), 'Ready')?.['status']).toBe('True');
});

it('pod-evicted evicts a Pod and keeps the node unschedulable until the fault is cleared', async () => {
  const { clock, faults, pods, nodeOf } = await createClusterWithDeployment();
  faults.inject('pod-evicted:api');
  await clock.advance(60_000);
  const evicted = pods().filter((pod) => recordAt(pod, 'status')['reason'] === 'Evicted');
  expect(evicted.map(getPodPhase)).toEqual(['Failed', 'Failed']);
  expect(new Set(evicted.map(nodeOf))).toEqual(new Set(['one', 'two']));
  const livePods = (): KubeObject[] => pods().filter((pod) => getPodPhase(pod) !== 'Failed');
  expect(livePods().map((pod) => getCondition(pod, 'PodScheduled')?.['message'])).toEqual([
    '0/2 nodes are available: 2 node(s) had untolerated taint(s).',
  ]);
  faults.clear();
  await clock.advance(5000);
  expect(livePods().map(isPodReady)).toEqual([true]);
});

it('a container reports OOMKilled with the pod-oom fault or a namespace annotation', async () => {
  const { api, clock, faults, pods } = await createClusterWithDeployment();
  const oomKilledState = '"terminated":{"exitCode":137,"reason":"OOMKilled"';
  const annotate = (value: string | null): void =>
    void api.mergePatch(
      Builtin.Namespace,
      { name: 'default' },
      { metadata: { annotations: { 'api.sim/oom': value } } },
    );
  faults.inject('pod-oom:keystone-api');
  await clock.advance(60_000);
  expect(JSON.stringify(pods()[0]?.['status'])).toContain(oomKilledState);
  faults.clear();
  annotate('true');
  api.delete(Builtin.Pod, pods()[0]?.metadata ?? { name: '' });
  await clock.advance(60_000);
  expect(JSON.stringify(pods()[0]?.['status'])).toContain(oomKilledState);
  annotate(null);
  await clock.advance(400_000);
  expect(pods().map(isPodReady)).toEqual([true]);
});

it.each([
  ['quota-exceeded', 'pods "'],
  ['webhook-dead', 'Internal error occurred: failed calling webhook'],
])('%s rejects new Pods, and the Deployment reports ReplicaFailure', async (fault, messagePrefix) => {
  const { api, clock, faults, pods } = await createClusterWithDeployment();
  faults.inject(fault);
  api.delete(Builtin.Pod, pods()[0]?.metadata ?? { name: '' });
  await clock.advance(5000);
  const failureMessage = (): unknown =>
    getCondition(api.get(Builtin.Deployment, { name: 'a', namespace: 'default' }), 'ReplicaFailure')?.['message'];
  expect(pods()).toEqual([]);
  expect(failureMessage()).toMatch(new RegExp(`^${messagePrefix}`));
  api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'other'));
  faults.clear();
  await clock.advance(60_000);
  expect(pods().map(isPodReady)).toEqual([true]);
  expect(failureMessage()).toBeUndefined();
});

it('a fault for an unknown component produces a warning that lists the existing components', async () => {
  const { clock, faults, api } = await createClusterWithDeployment();
  faults.inject('pod-crash:apii');
  faults.inject('pod-crash:api');
  expect(faults.warnings).toEqual([mentioning('pod-crash:apii', 'keystone-api')]);
  api.create(
    Builtin.Pod,
    buildObject(Builtin.Pod, 'late', {
      metadata: { labels: { 'app.kubernetes.io/component': 'apii' } },
      spec: { containers: [{ name: 'main', image: 'registry/main:1' }] },
    }),
  );
  await clock.advance(1000);
  expect(faults.warnings).toEqual([]);
});

it.each([
  ['node-lost:three', ['Node', 'three', 'one, two']],
  ['volume-lost:data', ['PersistentVolumeClaim', 'data']],
  ['quota-exceeded:pod', ['pods', 'secrets']],
  ['pod-lost:api', ['pod-lost', 'pod-crash']],
  ['node-lost', ['node-lost:NODE']],
])('rejects %s', async (fault, expectedTerms) => {
  const { faults } = await createClusterWithDeployment();
  expect(() => faults.inject(fault)).toThrow(mentions(...expectedTerms));
  expect(faults.list).toEqual([]);
});
