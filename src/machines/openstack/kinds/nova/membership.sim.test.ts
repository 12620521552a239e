import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  networkNodeLabel,
  nodeOf,
  startComputeCluster,
  type ComputeCluster,
} from '../../../../../test/support/compute-cluster.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import { conditionOf, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { recordsAt } from '../../../../tools/sandbox/json.ts';
import { passWith } from '../../../../tools/sandbox/nodes/behavior.ts';

let cloud: ComputeCluster;
const listPods = () => cloud.world.api.store.list(Builtin.Pod).filter((pod) => nodeOf(pod) === 'n1');
const patchNode = (patch: object) => cloud.admin.mergePatch(Builtin.Node, { name: 'n1' }, patch);
const condition = (type: string) => conditionOf(cloud.controlPlane(), type);
const deregistration = () => cloud.get(Builtin.Job, 'c-nova-deregister-hosts');
/** Waits for the five agents and the two drain guards. */
const waitForPods = () => cloud.waitFor(() => listPods().filter(isReady).length === 7);
const lacksAgent = { reason: 'NodeAgentNotReady', message: mentioning('Node/n1') };

async function deletePods(): Promise<void> {
  for (const { metadata } of listPods()) await cloud.admin.delete(Builtin.Pod, metadata);
  await cloud.clock.advance(60_000);
}

async function expectDeregistration(withoutNetwork: boolean): Promise<void> {
  await cloud.waitFor(() => deregistration() !== undefined);
  const env = recordsAt(recordsAt(deregistration(), 'spec', 'template', 'spec', 'containers')[0], 'env');
  const variables = env.filter(({ value }) => value === 'n1').map(({ name }) => name);
  expect(variables).toEqual(withoutNetwork ? ['HOSTS', 'WITHOUT_NETWORK'] : ['HOSTS']);
}

beforeEach(async () => {
  cloud = await startComputeCluster();
  await waitForPods();
});
afterEach(() => cloud.stop());

it('keeps the agents and the drain guards of a tainted compute node', { tags: 'gate' }, async () => {
  const before = listPods().map(({ metadata }) => metadata.uid);
  const taints = [
    ...recordsAt(cloud.world.api.get(Builtin.Node, { name: 'n1' }), 'spec', 'taints'),
    ...['NoExecute', 'NoSchedule'].map((effect) => ({ key: 'node.cilium.io/agent-not-ready', effect })),
  ];
  await patchNode({ metadata: { annotations: { 'sim/stuck-instances': '1' } }, spec: { taints } });
  await cloud.clock.advance(600_000);
  expect(listPods().map(({ metadata }) => metadata.uid)).toEqual(before);

  await deletePods();
  await waitForPods();
  const isDrained = cloud.drain('n1');
  await cloud.waitFor(() => isDrained() || condition('NodesDrainable')?.reason === 'DrainBlocked');
  expect([isDrained(), deregistration()]).toEqual([false, undefined]);
});

it(
  'names a labeled node whose Pods cannot be created, and deregisters it only without its labels',
  { tags: 'gate' },
  async () => {
    cloud.world.faults.inject('webhook-dead');
    await deletePods();
    expect(['ComputesAvailable', 'ChassisAvailable'].map(condition)).toMatchObject([lacksAgent, lacksAgent]);
    expect(deregistration()).toBeUndefined();
    cloud.world.faults.clear('webhook-dead');
    await patchNode({ metadata: { labels: { 'openstack.k8s.io/compute': null, [networkNodeLabel]: null } } });
    await expectDeregistration(true);
  },
);

it('assigns zones and deregisters a host while nova-compute is broken on another node', async () => {
  cloud.breakCompute('n4');
  await cloud.clock.advance(180_000);
  await cloud.change({ nodeGroups: [{ name: 'default', availabilityZone: 'east' }] });
  await cloud.waitFor(() =>
    JSON.stringify(cloud.get(Builtin.Job, 'c-nova-availability-zones') ?? '').includes('n2=east'),
  );
  await patchNode({ metadata: { labels: { 'openstack.k8s.io/compute': null } } });
  await expectDeregistration(false);
});

it('does not deregister a labeled host that has moved to a group without nova-compute', async () => {
  const selector = { matchLabels: { 'kubernetes.io/hostname': 'n1' } };
  await cloud.change({
    nodeGroups: [
      {
        name: 'edge',
        selector,
        roles: ['gateway'],
        networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }],
      },
    ],
  });
  await cloud.waitFor(() => cloud.podsOf('c-nova-compute').length === 3);
  await cloud.withOperatorStopped(() => cloud.clock.advance(10_000));
  await cloud.clock.advance(120_000);
  expect([condition('ComputesAvailable'), deregistration()]).toMatchObject([lacksAgent, undefined]);
  await patchNode({ metadata: { labels: { 'openstack.k8s.io/compute': null } } });
  await expectDeregistration(false);
});

it('starts no Pod on a node that is isolated without its labels, although it has instances', async () => {
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('deregister'), {
    ...passWith({ hosts: { n1: 'servers' } }),
  });
  const labels = { 'openstack.k8s.io/compute': null, [networkNodeLabel]: null };
  await patchNode({ metadata: { labels }, spec: { taints: [{ key: 'compromised', effect: 'NoSchedule' }] } });
  await deletePods();
  expect(listPods()).toEqual([]);
});
