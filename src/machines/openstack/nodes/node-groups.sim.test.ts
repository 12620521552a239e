import type { V1PodSpec } from '@kubernetes/client-node';
import { afterEach, expect, it } from 'vitest';
import { createCephKeySecrets } from '../../../../test/support/ceph.ts';
import { nodeOf, startComputeCluster, type ComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { largeControlPlaneSections } from '../../../../test/support/large-site.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';
import { Label } from '../../engine/annotations.ts';
import { Annotation } from '../operator.ts';
import { passWith } from '../../../tools/sandbox/nodes/behavior.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const onNodes = (...values: string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }],
});
const networkMappings = [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }];
const gateways = { name: 'gw', selector: onNodes('n1', 'n2'), roles: ['gateway'], networkMappings };
const option = (key: string, value: string) => ({ file: 'nova.conf', section: 'DEFAULT', key, value });

const condition = (type: string) => conditionOf(cloud.controlPlane(), type);
const specOf = (pod: KubeObject | undefined) => pod?.['spec'] as V1PodSpec;
const envOf = (pod: V1PodSpec, name: string) =>
  pod.containers.flatMap(({ env = [] }) => env).find((variable) => variable.name === name)?.value;
const readyNodes = (daemonSet: string) => cloud.updatedNodes(daemonSet).join(' ');
const podUids = (daemonSet: string) => cloud.podsOf(daemonSet).map(({ metadata }) => metadata.uid);

/** Waits until each DaemonSet runs on exactly the given nodes, and the control plane is Ready. */
function waitForPlacement(placement: Record<string, string>): Promise<void> {
  const isPlaced = () => Object.entries(placement).every(([daemonSet, nodes]) => readyNodes(daemonSet) === nodes);
  return cloud.waitFor(() => isPlaced() && isReady(cloud.controlPlane()));
}

/** Returns the `nova.conf` that a DaemonSet's Pods mount. */
function computeConfigOf(daemonSet: string): string {
  const items = specOf(cloud.podsOf(daemonSet)[0]).volumes?.flatMap(({ secret }) => secret?.items ?? []);
  const key = items?.find(({ path }) => path === 'nova-compute.conf')?.key ?? '';
  return cloud.readSecret('c-nova-config', key);
}

it('adds and removes a group of gateways without restarting Open vSwitch', async () => {
  cloud = await startComputeCluster();
  expect(condition('GatewayAvailable')).toMatchObject({ status: 'False', reason: 'NoGatewayNodes' });
  const switches = podUids('c-ovn-ovs');

  await cloud.change({ nodeGroups: [gateways] });
  await waitForPlacement({ 'c-ovn-controller-gw': 'n1 n2', 'c-ovn-controller': 'n3 n4', 'c-nova-compute': 'n3 n4' });
  await cloud.waitFor(() => condition('GatewayAvailable')?.message.startsWith('2 of 2 gateway nodes ready') === true);
  expect(cloud.get(Builtin.DaemonSet, 'c-nova-compute-gw')).toBeUndefined();
  expect(condition('ChassisAvailable')?.message).toBe('4 of 4 OVN chassis ready');
  const settingsOf = (daemonSet: string) =>
    ['CMS_OPTIONS', 'MAPPINGS'].map((name) => envOf(specOf(cloud.podsOf(daemonSet)[0]), name) ?? '');
  expect(settingsOf('c-ovn-controller-gw')).toEqual(['enable-chassis-as-gw', 'physnet1:br-ex:eth1']);
  expect(settingsOf('c-ovn-controller')).toEqual(['', '']);

  await cloud.change({ nodeGroups: null });
  await waitForPlacement({ 'c-ovn-controller': 'n1 n2 n3 n4', 'c-nova-compute': 'n1 n2 n3 n4' });
  expect(cloud.get(Builtin.DaemonSet, 'c-ovn-controller-gw')).toBeUndefined();
  expect(podUids('c-ovn-ovs')).toEqual(switches);
});

it('places each node by all requirements of a selector, and the other nodes in the default group', async () => {
  cloud = await startComputeCluster();
  const nodeLabels = { n1: { rack: 'a', gpu: 'x' }, n2: { rack: 'a' }, n3: { rack: 'b', gpu: 'y' } };
  for (const [name, labels] of Object.entries(nodeLabels))
    await cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });
  const byGpu = (operator: string) => ({ matchExpressions: [{ key: 'gpu', operator, values: [] }] });
  await cloud.change({ nodeGroups: [{ name: 'gpu', selector: { matchLabels: { rack: 'a' }, ...byGpu('Exists') } }] });
  await waitForPlacement({ 'c-nova-compute-gpu': 'n1', 'c-nova-compute': 'n2 n3 n4', 'c-ovn-controller': 'n2 n3 n4' });

  await cloud.change({
    nodeGroups: [
      { name: 'gpu', selector: byGpu('Exists') },
      { name: 'cpu', selector: byGpu('DoesNotExist') },
    ],
  });
  await waitForPlacement({ 'c-nova-compute-gpu': 'n1 n3', 'c-nova-compute-cpu': 'n2 n4' });
  expect(podUids('c-nova-compute')).toEqual([]);

  const running = podUids('c-nova-compute-gpu');
  const unrelated = (name: string) => ({ name, selector: { matchLabels: { [`${name}-a`]: 'x', [`${name}-b`]: 'x' } } });
  await cloud.change({ nodeGroups: Array.from({ length: 8 }, (_, index) => unrelated(`g${index}`)) });
  await cloud.waitFor(() => condition('Ready')?.reason === 'InvalidSpec');
  expect(condition('Ready')?.message).toEqual(mentioning('nodeGroups', 'label keys'));
  expect(podUids('c-nova-compute-gpu')).toEqual(running);
});

it('warns that failover is unreliable with fewer than three gateways', async () => {
  cloud = await startComputeCluster({ nodeGroups: [gateways] });
  expect(condition('GatewayAvailable')).toMatchObject({ status: 'True', message: mentioning('failover') });
  await cloud.change({ nodeGroups: [{ ...gateways, selector: onNodes('n1', 'n2', 'n3') }] });
  await cloud.waitFor(() => condition('GatewayAvailable')?.message === '3 of 3 gateway nodes ready');
});

it('applies options and resources only to the nodes of their group', async () => {
  const big = (memory: string) => ({
    name: 'big',
    selector: onNodes('n4'),
    resources: { novaCompute: { limits: { memory: '2Gi' } } },
    extraConfig: [option('reserved_host_memory_mb', memory)],
  });
  cloud = await startComputeCluster({ nodeGroups: [big('8192')] });
  await cloud.change({ nova: { extraConfig: [option('reserved_host_memory_mb', '1024'), option('debug', 'true')] } });
  await cloud.waitFor(() => computeConfigOf('c-nova-compute').includes('1024'));
  await cloud.clock.advance(600_000);
  expect(computeConfigOf('c-nova-compute-big')).toMatch(/reserved_host_memory_mb = 8192\ndebug = true/);
  const limitOf = (daemonSet: string) =>
    specOf(cloud.podsOf(daemonSet)[0]).containers.find(({ name }) => name === 'nova-compute')?.resources?.limits;
  expect([limitOf('c-nova-compute-big'), limitOf('c-nova-compute')]).toEqual([{ memory: '2Gi' }, undefined]);

  const [inGroup, others] = [podUids('c-nova-compute-big'), podUids('c-nova-compute')];
  await cloud.change({ nodeGroups: [big('4096')] });
  await cloud.waitFor(() => podUids('c-nova-compute-big')[0] !== inGroup[0]);
  await waitForPlacement({ 'c-nova-compute-big': 'n4' });
  expect(podUids('c-nova-compute')).toEqual(others);
});

it('moves a relabeled node to another group and zone, with one Pod at a time and without deregistering it', async () => {
  const rack = { name: 'rack', selector: { matchLabels: { rack: 'b' } }, availabilityZone: 'zone-b' };
  cloud = await startComputeCluster({ nodeGroups: [rack] });
  const jobs: KubeObject[] = [];
  const reasons = new Set<string | undefined>();
  let maxPods = 0;
  cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
    if (type === 'ADDED' && object.kind === 'Job') jobs.push(object);
    if (object.kind === 'Nova') reasons.add(conditionOf(object, 'Ready')?.reason);
    const pods = cloud.world.api.store.list(Builtin.Pod, namespace);
    const onNode = pods.filter(
      (pod) => pod.metadata.labels?.[Label.component] === 'compute-node' && nodeOf(pod) === 'n2',
    );
    maxPods = Math.max(maxPods, onNode.length);
  });
  await cloud.admin.mergePatch(Builtin.Node, { name: 'n2' }, { metadata: { labels: { rack: 'b' } } });
  await waitForPlacement({ 'c-nova-compute-rack': 'n2', 'c-nova-compute': 'n1 n3 n4' });
  await cloud.clock.advance(600_000);
  expect(maxPods).toBe(1);
  expect(reasons).not.toContain('Unschedulable');
  expect(jobs.map(({ metadata }) => metadata.name)).toEqual(['c-nova-availability-zones']);
  expect(envOf(recordAt(jobs[0], 'spec', 'template', 'spec') as unknown as V1PodSpec, 'ZONES')).toBe(
    'n1= n2=zone-b n3= n4=',
  );
});

it('stays Ready and names a host whose instances block its zone, until a retry succeeds', async () => {
  cloud = await startComputeCluster();
  const release = cloud.world.overridePodBehavior(
    ({ metadata }) => metadata.labels?.[Label.component] === 'availability-zones',
    passWith({ hosts: { n2: 'servers' } }),
  );
  await cloud.change({ nodeGroups: [{ name: 'rack', selector: onNodes('n2'), availabilityZone: 'zone-b' }] });
  await cloud.waitFor(() => condition('ZonesAssigned') !== undefined && condition('Ready')?.status === 'True');
  expect(condition('ZonesAssigned')?.message).toEqual(mentioning('Node/n2', 'retry nova/c-nova'));
  release();
  await cloud.patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.retry]: '1' } } });
  await cloud.waitFor(() => condition('ZonesAssigned') === undefined && condition('Ready')?.status === 'True');
});

it('reports overlapping groups, and leaves the node in its first group', async () => {
  const first = { name: 'first', selector: onNodes('n1') };
  const second = { name: 'second', selector: { matchLabels: { rack: 'b' } } };
  cloud = await startComputeCluster({ nodeGroups: [first, second] });
  const running = podUids('c-nova-compute-first');
  // An overlap in the spec would stop at OVN. A label reaches Nova too.
  await cloud.admin.mergePatch(Builtin.Node, { name: 'n1' }, { metadata: { labels: { rack: 'b' } } });
  const types = ['Ready', 'ComputesAvailable', 'ChassisAvailable'];
  await cloud.waitFor(() => types.every((type) => condition(type)?.message.includes('matches the node groups')));
  for (const type of types) expect(condition(type)?.message).toEqual(mentioning('Node/n1', "'first'", "'second'"));
  expect(condition('ComputesAvailable')).toMatchObject({ status: 'True', reason: 'NodeGroupOverlap' });
  expect(podUids('c-nova-compute-first')).toEqual(running);

  await cloud.change({ nodeGroups: [first, { name: 'second', selector: onNodes('n2') }] });
  await waitForPlacement({ 'c-nova-compute-first': 'n1', 'c-nova-compute-second': 'n2' });
});

it('upgrades the DaemonSets of all groups', async () => {
  cloud = await startComputeCluster({ release: '2025.2', nodeGroups: [{ name: 'big', selector: onNodes('n4') }] });
  await cloud.change({ release: '2026.1' });
  await cloud.waitFor(
    () => recordAt(cloud.controlPlane(), 'status')['release'] === '2026.1' && isReady(cloud.controlPlane()),
  );
  const pods = ['c-nova-compute', 'c-nova-compute-big'].flatMap(cloud.podsOf);
  expect(pods.map((pod) => specOf(pod).containers[0]?.image)).toEqual(
    Array(4).fill(expect.stringContaining(':2026.1')),
  );
});

it('gives all node agents a high priority unless the spec selects another class', async () => {
  cloud = await startComputeCluster();
  const classes = () =>
    cloud.world.api.store
      .list(Builtin.DaemonSet, namespace)
      .map((daemonSet) => recordAt(daemonSet, 'spec', 'template', 'spec')['priorityClassName']);
  expect(new Set(classes())).toEqual(new Set(['system-node-critical']));
  const section = { nodePriorityClassName: 'high' };
  await cloud.change({ nova: section, neutron: section, ovnNetwork: section });
  await cloud.waitFor(() => classes().every((name) => name === 'high'));
});

it('deploys the maximum number of node groups, provider networks and volume backends', async () => {
  cloud = await startComputeCluster();
  await createCephKeySecrets(cloud.admin, namespace);
  await cloud.admin.mergePatch(Builtin.Node, { name: 'n1' }, { metadata: { labels: { rack: '31' } } });
  await cloud.change(largeControlPlaneSections);
  await waitForPlacement({ 'c-nova-compute-rack-31': 'n1', 'c-ovn-controller-rack-31': 'n1' });
  expect(computeConfigOf('c-nova-compute-rack-31')).toContain('reserved_host_memory_mb = 4127');
  expect(conditionOf(cloud.cr('Cinder', 'c-cinder'), 'Ready')?.status).toBe('True');
});
