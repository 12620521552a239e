import { expect, it } from 'vitest';
import { mentioning, mentions } from '../../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { isReady, phaseOf } from '../controllers/pods.ts';
import { recordAt } from '../json.ts';
import { conditionOf, deployment, object, template, testWorld } from '../test-world.ts';

const labels = { app: 'a', 'app.kubernetes.io/instance': 'keystone', 'app.kubernetes.io/component': 'api' };

async function running() {
  const world = testWorld({ nodes: [{ name: 'one' }, { name: 'two' }] });
  const pod = { ...template('a'), metadata: { labels } };
  world.api.create(Builtin.Deployment, deployment('a', {}, pod));
  await world.clock.advance(1000);
  const pods = (): KubeObject[] => world.api.store.list(Builtin.Pod);
  const nodeOf = (found: KubeObject | undefined): string => String(recordAt(found, 'spec')['nodeName']);
  return { ...world, pods, nodeOf };
}

it('the Pods of a lost node are not ready, are made elsewhere after five minutes, and end when it is back', async () => {
  const { api, clock, faults, pods, nodeOf } = await running();
  const [first] = pods();
  const lost = nodeOf(first);
  faults.begin(`node-lost:${lost}`);
  await clock.advance(299_000);
  expect(pods()).toHaveLength(1);
  expect(pods().map(isReady)).toEqual([false]);
  expect(conditionOf(api.get(Builtin.Node, { name: lost }), 'Ready')?.['status']).toBe('Unknown');
  await clock.advance(10_000);
  const second = pods().find((pod) => nodeOf(pod) !== lost);
  expect(second && isReady(second)).toBe(true);
  expect(api.get(Builtin.Pod, first?.metadata ?? { name: '' }).metadata.deletionTimestamp).toBeDefined();
  faults.end();
  await clock.advance(5000);
  expect(pods().map(nodeOf)).toEqual([nodeOf(second)]);
  expect(conditionOf(api.get(Builtin.Node, { name: lost }), 'Ready')?.['status']).toBe('True');
  expect(recordAt(api.get(Builtin.Node, { name: lost }), 'spec')).toEqual({});
});

it('a node that was deleted while it was lost takes its Pods along, and registers again', async () => {
  const { api, clock, faults, pods, nodeOf } = await running();
  const lost = nodeOf(pods()[0]);
  faults.begin(`node-lost:${lost}`);
  api.delete(Builtin.Node, { name: lost });
  await clock.advance(5000);
  expect(pods().map(isReady)).toEqual([true]);
  faults.end();
  await clock.advance(5000);
  expect(conditionOf(api.get(Builtin.Node, { name: lost }), 'Ready')?.['status']).toBe('True');
});

it('a node that has no memory left evicts a Pod, and takes no other until the fault ends', async () => {
  const { clock, faults, pods, nodeOf } = await running();
  faults.begin('pod-evicted:api');
  await clock.advance(60_000);
  const evicted = pods().filter((pod) => recordAt(pod, 'status')['reason'] === 'Evicted');
  expect(evicted.map(phaseOf)).toEqual(['Failed', 'Failed']);
  expect(new Set(evicted.map(nodeOf))).toEqual(new Set(['one', 'two']));
  const rest = (): KubeObject[] => pods().filter((pod) => phaseOf(pod) !== 'Failed');
  expect(rest().map((pod) => conditionOf(pod, 'PodScheduled')?.['message'])).toEqual([
    '0/2 nodes are available: 2 node(s) had untolerated taint(s).',
  ]);
  faults.end();
  await clock.advance(5000);
  expect(rest().map(isReady)).toEqual([true]);
});

it('a container that is killed for its memory says so, by a fault or an annotation of its namespace', async () => {
  const { api, clock, faults, pods } = await running();
  const killed = '"terminated":{"exitCode":137,"reason":"OOMKilled"';
  const annotate = (value: string | null): void =>
    void api.mergePatch(
      Builtin.Namespace,
      { name: 'default' },
      { metadata: { annotations: { 'api.sim/oom': value } } },
    );
  faults.begin('pod-oom:keystone-api');
  await clock.advance(60_000);
  expect(JSON.stringify(pods()[0]?.['status'])).toContain(killed);
  faults.end();
  annotate('true');
  api.delete(Builtin.Pod, pods()[0]?.metadata ?? { name: '' });
  await clock.advance(60_000);
  expect(JSON.stringify(pods()[0]?.['status'])).toContain(killed);
  annotate(null);
  await clock.advance(400_000);
  expect(pods().map(isReady)).toEqual([true]);
});

it.each([
  ['quota-exceeded', 'pods "'],
  ['webhook-dead', 'Internal error occurred: failed calling webhook'],
])('%s keeps new Pods out, and the Deployment tells', async (fault, says) => {
  const { api, clock, faults, pods } = await running();
  faults.begin(fault);
  api.delete(Builtin.Pod, pods()[0]?.metadata ?? { name: '' });
  await clock.advance(5000);
  const failure = (): unknown =>
    conditionOf(api.get(Builtin.Deployment, { name: 'a', namespace: 'default' }), 'ReplicaFailure')?.['message'];
  expect(pods()).toEqual([]);
  expect(failure()).toMatch(new RegExp(`^${says}`));
  api.create(Builtin.ConfigMap, object(Builtin.ConfigMap, 'other'));
  faults.end();
  await clock.advance(60_000);
  expect(pods().map(isReady)).toEqual([true]);
  expect(failure()).toBeUndefined();
});

it('a fault of a component that there is not says so, and names those that there are', async () => {
  const { clock, faults, api } = await running();
  faults.begin('pod-crash:apii');
  faults.begin('pod-crash:api');
  expect(faults.warnings).toEqual([mentioning('pod-crash:apii', 'keystone-api')]);
  api.create(
    Builtin.Pod,
    object(Builtin.Pod, 'late', {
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
])('refuses %s', async (fault, facts) => {
  const { faults } = await running();
  expect(() => faults.begin(fault)).toThrow(mentions(...facts));
  expect(faults.list).toEqual([]);
});
