/** Rollouts whose change disconnects the nodes that it reaches. */
import { afterEach, expect, it } from 'vitest';
import {
  nodeOf,
  startComputeCluster,
  templateGeneration,
  type ComputeCluster,
  networkNodeLabel,
} from '../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady } from '../../../../test/support/test-cluster.ts';
import { byTier } from '../../../../test/support/tier.ts';
import { Builtin, refOf, type KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';
import { isSettled } from '../../engine/status/dependencies.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const ovs = 'c-ovn-ovs';
const podLabels = { faulty: 'true' };
const isFaulty = ({ metadata }: KubeObject) => metadata.labels?.['faulty'] !== undefined;
const isBound = (pod: KubeObject) => recordAt(pod, 'spec')['nodeName'] !== undefined;

/** `pass` lets three minutes pass, and disconnects each node as soon as it has a matching Pod of the DaemonSet. */
function disconnectNodes(daemonSets: string | readonly string[], matches = isFaulty) {
  const lost = new Map<string, () => void>();
  const pass = () => {
    const end = cloud.clock.now() + 180_000;
    return cloud.waitFor(() => {
      for (const node of [daemonSets].flat().flatMap(cloud.podsOf).filter(isBound).filter(matches).map(nodeOf))
        if (!lost.has(node)) lost.set(node, cloud.loseNode(node));
      return cloud.clock.now() >= end;
    });
  };
  return { lost, pass };
}

function expectStoppedAt(lost: ReadonlyMap<string, unknown>, kind = 'OVNNetwork', name = 'c-ovn'): void {
  expect(lost.size).toBe(1);
  expect(conditionOf(cloud.cr(kind, name), 'Stalled')).toMatchObject({
    status: 'True',
    reason: 'NodeLostDuringRollout',
    message: expect.stringContaining(`Node/${[...lost.keys()].join()}`),
  });
  expect(conditionOf(cloud.controlPlane(), 'Stalled')?.status).toBe('True');
}

const agents = [
  { daemonSet: ovs, section: 'ovnNetwork', kind: 'OVNNetwork', name: 'c-ovn' },
  { daemonSet: 'c-ovn-controller', section: 'ovnNetwork', kind: 'OVNNetwork', name: 'c-ovn' },
  { daemonSet: 'c-nova-compute', section: 'nova', kind: 'Nova', name: 'c-nova' },
  { daemonSet: 'c-nova-libvirt', section: 'nova', kind: 'Nova', name: 'c-nova' },
  { daemonSet: 'c-neutron-metadata-agent', section: 'neutron', kind: 'Neutron', name: 'c-neutron' },
];

it.each(byTier({ gate: agents.slice(0, 1), nightly: agents }))(
  'a canary of $daemonSet that disconnects its node stops the rollout until the revert',
  async ({ daemonSet, section, kind, name }) => {
    cloud = await startComputeCluster();
    const { lost, pass } = disconnectNodes(daemonSet);
    await cloud.change({ [section]: { podLabels } });
    await pass();
    expectStoppedAt(lost, kind, name);

    const secondEdit = { podLabels: { team: 'a' }, nodeRollout: { maxUnavailable: 3 } };
    await cloud.withOperatorStopped(() => cloud.change({ [section]: secondEdit }));
    await pass();
    expectStoppedAt(lost, kind, name);

    await cloud.change({ [section]: { podLabels: null } });
    await cloud.waitFor(() => isReady(cloud.controlPlane()));
    // The node was lost before the next change, so that change skips it.
    await cloud.change({ [section]: { podLabels: { team: 'b' } } });
    await pass();
    expect([cloud.updatedNodes(daemonSet).length, isReady(cloud.controlPlane())]).toEqual([3, true]);
  },
);

it.each(['revert', 'deletion of its Pod'])(
  'a later node that is lost with a ready Pod stops the rollout until the %s',
  async (remedy) => {
    cloud = await startComputeCluster();
    const { lost, pass } = disconnectNodes(ovs, (pod) => isFaulty(pod) && isReady(pod) && nodeOf(pod) === 'n2');
    await cloud.change({ ovnNetwork: { podLabels } });
    await pass();
    expect(cloud.updatedNodes(ovs)).not.toContain('n4');
    expectStoppedAt(lost);

    if (remedy === 'revert') await cloud.change({ ovnNetwork: { podLabels: null } });
    else
      for (const pod of [ovs, 'c-ovn-controller'].flatMap(cloud.podsOf).filter((each) => nodeOf(each) === 'n2'))
        cloud.world.api.delete(Builtin.Pod, refOf(pod), { graceSeconds: 0 });
    await cloud.waitFor(() => isReady(cloud.controlPlane()));
    expect(cloud.podsOf(ovs).filter(isReady).filter(isFaulty)).toHaveLength(remedy === 'revert' ? 0 : 3);
  },
);

it('a node that is lost while its old Pod terminates stops the rollout until the node returns', async () => {
  cloud = await startComputeCluster();
  const old = cloud.podsOf(ovs).find((pod) => nodeOf(pod) === 'n1')!;
  const setFinalizers = (finalizers: string[]) =>
    cloud.admin.mergePatch(Builtin.Pod, refOf(old), { metadata: { finalizers } });
  // The Pod stays terminating while Kubernetes has not detected the loss of the node.
  await setFinalizers(['example.org/test']);
  await cloud.change({ ovnNetwork: { podLabels } });
  await cloud.clock.advance(50_000);
  const { lost, pass } = disconnectNodes(ovs, ({ metadata }) => metadata.deletionTimestamp !== undefined);
  await pass();
  expectStoppedAt(lost);

  lost.get('n1')?.();
  await setFinalizers([]);
  await cloud.waitFor(() => cloud.updatedNodes(ovs).length === 4 && isReady(cloud.controlPlane()));
});

it('the only node of a group stops the other groups if its update breaks it, but not if it was already broken', async () => {
  cloud = await startComputeCluster();
  const names = ['n1', 'n2', 'n3'];
  const daemonSets = names.map((name) => `c-ovn-controller-${name}`);
  const setInterface = (name: string) =>
    cloud.change({
      neutron: { providerNetworks: [{ name: 'east' }] },
      nodeGroups: names.map((node) => ({
        name: node,
        selector: { matchLabels: { 'kubernetes.io/hostname': node } },
        networkMappings: [{ providerNetwork: 'east', bridge: 'br-ex', interface: name }],
      })),
    });
  const generations = () => daemonSets.map((name) => templateGeneration(cloud.get(Builtin.DaemonSet, name))).join();
  await setInterface('eth1');
  await cloud.waitFor(() => daemonSets.flatMap(cloud.updatedNodes).length === 3 && isReady(cloud.controlPlane()));

  const { lost, pass } = disconnectNodes(
    daemonSets,
    ({ metadata }) => metadata.labels?.['pod-template-generation'] === '2',
  );
  await setInterface('eth9');
  await pass();
  expectStoppedAt(lost);
  await setInterface('eth1');
  await cloud.waitFor(() => isReady(cloud.controlPlane()));
  expect(generations()).toBe('3,1,1');

  const repair = cloud.world.overridePodBehavior(
    (pod) => pod.metadata.name.startsWith('c-ovn-controller') && JSON.stringify(pod['spec']).includes('eth8'),
    { neverReady: true },
  );
  await setInterface('eth8');
  await cloud.clock.advance(600_000);
  // n1 is still lost, so n2 is the canary.
  expect(generations()).toBe('4,2,1');
  await setInterface('eth1');
  await cloud.waitFor(() => generations() === '5,3,1' && isReady(cloud.controlPlane()));
  repair();

  cloud.breakAgent('c-ovn-controller-n2', 'n2');
  await cloud.waitFor(() => !isReady(cloud.controlPlane()) && isSettled(cloud.controlPlane()));
  await setInterface('eth2');
  await cloud.waitFor(() => generations() === '6,4,2');
});

it.each([
  { updated: ovs, dependent: 'c-ovn-controller', section: 'ovnNetwork' },
  { updated: 'c-nova-libvirt', dependent: 'c-nova-compute', section: 'nova' },
])('a ready canary of $updated that breaks $dependent stops the rollout', async ({ updated, dependent, section }) => {
  cloud = await startComputeCluster();
  const repairs = new Map<string, () => void>();
  const listUpdated = () => cloud.podsOf(updated).filter(isBound).filter(isFaulty).map(nodeOf);
  await cloud.change({ [section]: { podLabels } });
  const end = cloud.clock.now() + 600_000;
  await cloud.waitFor(() => {
    for (const node of listUpdated()) if (!repairs.has(node)) repairs.set(node, cloud.breakAgent(dependent, node));
    return cloud.clock.now() >= end;
  });
  expect(listUpdated()).toHaveLength(1);
  for (const repair of repairs.values()) repair();
  await cloud.waitFor(() => listUpdated().length === 4 && isReady(cloud.controlPlane()));
});

it('a canary that disconnects its node 45 seconds after it is ready stops the rollout', async () => {
  cloud = await startComputeCluster();
  await cloud.change({ ovnNetwork: { podLabels, nodeRollout: { maxUnavailable: '100%' } } });
  await cloud.waitFor(() => cloud.podsOf(ovs).filter(isFaulty).some(isReady));
  await cloud.clock.advance(45_000);
  const { lost, pass } = disconnectNodes(ovs);
  await pass();
  expectStoppedAt(lost);
});

const rack = (name: string, ...values: string[]) => ({
  name,
  selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] },
});

it.each([
  { edit: 'a new group', before: [], after: [rack('a', 'n1', 'n2', 'n3')] },
  { edit: 'a wider selector', before: [rack('a', 'n9')], after: [rack('a', 'n1', 'n2', 'n3', 'n9')] },
  { edit: 'a renamed group', before: [rack('b', 'n1', 'n2', 'n3')], after: [rack('a', 'n1', 'n2', 'n3')] },
])(
  '$edit that disconnects its first node gets no other node until the revert',
  { tags: 'gate' },
  async ({ before, after }) => {
    cloud = await startComputeCluster();
    const daemonSets = ['', '-a', '-b'].map((suffix) => `c-ovn-controller${suffix}`);
    const listWorking = () => daemonSets.flatMap(cloud.podsOf).filter(isReady).map(nodeOf).sort();
    const settle = async (groups: readonly object[]) => {
      await cloud.change({ nodeGroups: groups.length === 0 ? null : groups });
      await cloud.clock.advance(5000);
      await cloud.waitFor(() => isReady(cloud.controlPlane()) && listWorking().length === 4);
    };
    await settle(before);
    const { lost, pass } = disconnectNodes('c-ovn-controller-a', () => true);
    await cloud.change({ nodeGroups: after });
    await pass();
    await cloud.withOperatorStopped(() => cloud.change({ nodeGroups: after }));
    await pass();
    expectStoppedAt(lost);
    expect(listWorking()).toEqual(['n2', 'n3', 'n4']);

    await cloud.change({ nodeGroups: before.length === 0 ? null : before });
    await cloud.clock.advance(30_000);
    lost.get('n1')?.();
    await settle(before);
    expect(cloud.podsOf('c-ovn-controller-a')).toEqual([]);
  },
);

it('renames one-node groups one at a time, and stops at the first disconnected node', async () => {
  cloud = await startComputeCluster();
  const nodes = ['n1', 'n2', 'n3'];
  const daemonSets = (prefix: string) => nodes.map((node) => `c-ovn-controller-${prefix}${node}`);
  const rename = (prefix: string) => cloud.change({ nodeGroups: nodes.map((node) => rack(prefix + node, node)) });
  const hasMovedTo = (prefix: string) =>
    daemonSets(prefix).flatMap(cloud.updatedNodes).length === 3 && isReady(cloud.controlPlane());
  await rename('a');
  await cloud.waitFor(() => hasMovedTo('a'));

  const { lost, pass } = disconnectNodes(daemonSets('b'), isReady);
  await rename('b');
  await pass();
  expectStoppedAt(lost);

  await rename('c');
  await cloud.clock.advance(180_000);
  expect(daemonSets('a').flatMap(cloud.podsOf).filter(isReady)).toHaveLength(2);
  for (const restore of lost.values()) restore();
  await cloud.waitFor(() => hasMovedTo('c'));
});

it('moves a node with an unknown taint to its new group', async () => {
  cloud = await startComputeCluster();
  const taints = [{ key: 'gpu', effect: 'NoSchedule' }];
  await cloud.admin.mergePatch(Builtin.Node, { name: 'n2' }, { spec: { taints } });
  await cloud.change({ nodeGroups: [rack('a', 'n2')] });
  await cloud.clock.advance(120_000);
  expect(cloud.updatedNodes('c-ovn-controller-a')).toEqual(['n2']);
});

it.each([
  { cloudSize: 'one node', nodes: ['n1'], before: [], after: [rack('a', 'n1')], seconds: 45 },
  { cloudSize: 'two nodes', nodes: ['n1', 'n2'], before: [rack('a', 'n2')], after: [rack('a', 'n1')], seconds: 180 },
])('replaces the only node of a group within $seconds s in a cloud with $cloudSize', async (row) => {
  cloud = await startComputeCluster(row.before.length === 0 ? {} : { nodeGroups: row.before }, row.nodes);
  const start = cloud.clock.now();
  await cloud.change({ nodeGroups: row.after });
  await cloud.waitFor(() => cloud.updatedNodes('c-ovn-controller-a').join() === 'n1');
  await cloud.waitFor(() => isReady(cloud.cr('OVNNetwork', 'c-ovn')));
  expect(cloud.clock.now() - start).toBeLessThan(row.seconds * 1000);
  await cloud.waitFor(() => isReady(cloud.controlPlane()));
});

it('moves nodes while a node of another group is lost, and passes a canary that leaves the cloud', async () => {
  cloud = await startComputeCluster();
  const groups = [rack('b', 'n4')];
  await cloud.change({ nodeGroups: groups });
  await cloud.waitFor(() => cloud.updatedNodes('c-ovn-controller-b').length === 1 && isReady(cloud.controlPlane()));
  cloud.loseNode('n4');
  cloud.breakAgent('c-ovn-controller-a', 'n1');
  await cloud.change({ nodeGroups: [...groups, rack('a', 'n1', 'n2', 'n3')] });
  await cloud.clock.advance(180_000);
  expect(cloud.podsOf('c-ovn-controller-a').filter(isBound).map(nodeOf)).toEqual(['n1']);
  await cloud.admin.mergePatch(Builtin.Node, { name: 'n1' }, { metadata: { labels: { [networkNodeLabel]: null } } });
  await cloud.waitFor(() => cloud.updatedNodes('c-ovn-controller-a').join() === 'n2,n3');
});

it('swaps the nodes of two groups with at most one node of each group down', async () => {
  cloud = await startComputeCluster({ nodeGroups: [rack('a', 'n1', 'n2')] });
  const listServing = () =>
    ['c-nova-compute', 'c-nova-compute-a']
      .flatMap(cloud.podsOf)
      .filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp);
  await cloud.change({ nodeGroups: [rack('a', 'n3', 'n4')] });
  await cloud.waitFor(() => {
    expect(listServing().length).toBeGreaterThanOrEqual(2);
    return cloud.updatedNodes('c-nova-compute-a').join() === 'n3,n4' && isReady(cloud.controlPlane());
  });
  expect(cloud.updatedNodes('c-nova-compute')).toEqual(['n1', 'n2']);
});

it.each(['stays broken', 'recovers'])('passes an already broken node that %s, one node at a time', async (outcome) => {
  cloud = await startComputeCluster();
  const repair = cloud.breakCompute('n4');
  await cloud.clock.advance(180_000);
  const isOnOtherNode = (pod: KubeObject) => nodeOf(pod) !== 'n4';
  const listPods = () => cloud.podsOf('c-nova-compute').filter(isOnOtherNode);
  cloud.world.overridePodBehavior(
    (pod) => pod.metadata.name.startsWith('c-nova-compute') && isFaulty(pod) && isOnOtherNode(pod),
    { readyAfterMs: 30_000 },
  );
  await cloud.change({ nova: { podLabels } });
  const waitForUpdates = (count: number, matches: (pod: KubeObject) => boolean) =>
    cloud.waitFor(() => {
      expect(listPods().filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp).length).toBeGreaterThan(1);
      return listPods().filter(isFaulty).filter(matches).length === count;
    });
  await waitForUpdates(2, isBound);
  if (outcome === 'recovers') repair();
  await waitForUpdates(3, isReady);
});

it('tolerates an older fault of a node, but not a Pod that the rollout has broken on the last node', async () => {
  cloud = await startComputeCluster();
  const nova = () => cloud.cr('Nova', 'c-nova');
  cloud.breakCompute('n4');
  await cloud.waitFor(() => !isReady(nova()) && isSettled(nova()));
  await cloud.change({ nova: { podLabels } });
  const listOutdated = () => cloud.podsOf('c-nova-compute').filter((pod) => !isFaulty(pod));
  await cloud.waitFor(() => listOutdated().length === 1);
  const last = nodeOf(listOutdated()[0]!);
  const repair = cloud.world.overridePodBehavior(
    (pod) => pod.metadata.name.startsWith('c-nova-compute') && isFaulty(pod) && nodeOf(pod) === last,
    { neverReady: true },
  );
  expect(await cloud.clock.advanceUntil(() => isSettled(nova()), 900_000)).toBe(false);
  expect(listOutdated()).toEqual([]);
  await cloud.change({ nova: { podLabels: { team: 'a' } } });
  expect(await cloud.clock.advanceUntil(() => isSettled(nova()), 900_000)).toBe(false);
  repair();
  await cloud.waitFor(() => isSettled(nova()));
  expect(nova()?.status?.state).toBe('Degraded');
});

it.each([
  { broken: 'c-nova-libvirt', waiting: 'c-nova-compute', section: 'nova' },
  { broken: ovs, waiting: 'c-ovn-controller', section: 'ovnNetwork' },
  { broken: ovs, waiting: 'c-neutron-metadata-agent', section: 'neutron' },
])('passes a node on which $waiting cannot start because $broken was broken', async ({ broken, waiting, section }) => {
  cloud = await startComputeCluster();
  cloud.breakAgent(broken, 'n1');
  // The running Pod stays ready, but the init container of its replacement waits for the broken agent.
  cloud.world.overridePodBehavior(
    (pod) => pod.metadata.name.startsWith(waiting) && isFaulty(pod) && nodeOf(pod) === 'n1',
    { neverReady: true },
  );
  await cloud.waitFor(() => !isReady(cloud.controlPlane()) && isSettled(cloud.controlPlane()));
  await cloud.change({ [section]: { podLabels } });
  await cloud.waitFor(() => {
    const serving = cloud.podsOf(waiting).filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp);
    expect(serving.length).toBeGreaterThan(1);
    return serving.filter(isFaulty).length === 3 && isSettled(cloud.controlPlane());
  });
});

const controller = 'c-ovn-controller-east';

it.each([
  { broken: ovs, other: controller, gateways: ['n1', 'n2'] },
  { broken: controller, other: ovs, gateways: ['n1', 'n2', 'n3'] },
])('a gateway that $broken disconnects also holds $other, but not the revert', async ({ broken, other, gateways }) => {
  cloud = await startComputeCluster();
  const group = {
    name: 'east',
    roles: ['gateway'],
    selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: gateways }] },
    networkMappings: [{ providerNetwork: 'east', bridge: 'br-ex', interface: 'eth1' }],
  };
  await cloud.change({ nodeGroups: [group], neutron: { providerNetworks: [{ name: 'east' }] } });
  await cloud.waitFor(() => cloud.updatedNodes(controller).length === gateways.length && isReady(cloud.controlPlane()));
  const generation = () => Number(templateGeneration(cloud.get(Builtin.DaemonSet, other)));
  // Open vSwitch goes first, so it has the first change before ovn-controller fails.
  const expected = generation() + (other === ovs ? 1 : 0);
  const { lost, pass } = disconnectNodes(broken);
  for (const labels of [podLabels, { team: 'a' }]) {
    await cloud.change({ ovnNetwork: { podLabels: labels } });
    await pass();
    expectStoppedAt(lost);
    expect(generation()).toBe(expected);
  }
  await cloud.change({ ovnNetwork: { podLabels: null } });
  await cloud.waitFor(() => isReady(cloud.controlPlane()));
  expect([ovs, controller].flatMap(cloud.podsOf).filter(isReady).filter(isFaulty)).toEqual([]);
});
