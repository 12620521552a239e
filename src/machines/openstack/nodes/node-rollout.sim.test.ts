import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import {
  computeNodeNames,
  startComputeCluster,
  nodeOf,
  templateGeneration,
  type ComputeCluster,
} from '../../../../test/support/compute-cluster.ts';
import { numbersIn } from '../../../../test/support/messages.ts';
import { forbiddenError } from '../../../tools/sandbox/status-errors.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { isSettled } from '../../engine/status/dependencies.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const [compute, agent] = ['c-nova-compute', 'c-neutron-metadata-agent'];
const reachable = ['n1', 'n2', 'n3'];
const debug = { extraConfig: [{ file: 'nova.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] };
const nova = () => cloud.cr('Nova', 'c-nova');
const generationOf = (name: string) => templateGeneration(cloud.get(Builtin.DaemonSet, name));
const tlsModeOf = (kind: string) => recordAt(cloud.cr(kind, `c-${kind.toLowerCase()}`), 'spec', 'tls')['mode'];

/**
 * Applies a change, then waits until it reaches exactly `nodes` and the control plane is Ready. Returns the peak number
 * of nodes without a ready Pod, counted per DaemonSet.
 */
async function rollOut(change: () => Promise<unknown>, daemonSets: string[], nodes: string[], isDone = () => true) {
  const before = daemonSets.map(generationOf);
  await change();
  let mostUnavailable = 0;
  await cloud.waitFor(() => {
    for (const daemonSet of daemonSets) {
      const serving = cloud
        .podsOf(daemonSet)
        .filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);
      const unavailable = nodes.filter((node) => !serving.map(nodeOf).includes(node));
      mostUnavailable = Math.max(mostUnavailable, unavailable.length);
    }
    const isUpdated = (daemonSet: string, index: number) =>
      generationOf(daemonSet) !== before[index] && cloud.updatedNodes(daemonSet).join() === nodes.join();
    return daemonSets.every(isUpdated) && isReady(cloud.controlPlane()) && isDone();
  });
  return mostUnavailable;
}

describe('an unreachable node does not block', () => {
  it.each([
    { name: 'an extraConfig change', daemonSets: [compute], change: () => cloud.change({ nova: debug }) },
    {
      name: 'a release upgrade',
      spec: { release: '2026.1' },
      daemonSets: [compute, agent],
      change: () => cloud.change({ release: '2026.2' }),
    },
    {
      name: 'an OVN upgrade',
      spec: { release: '2026.1' },
      daemonSets: ['c-ovn-controller', 'c-ovn-ovs'],
      change: () => cloud.change({ ovnNetwork: { release: '2026.2' } }),
    },
    {
      name: 'the TLS migration',
      spec: { tls: { enabled: false } },
      daemonSets: [compute, agent],
      change: () => cloud.change({ tls: { enabled: true } }),
      isDone: () => ['Keystone', 'Neutron', 'Nova'].every((kind) => tlsModeOf(kind) === 'Required'),
    },
    {
      name: 'a CA replacement',
      daemonSets: [compute, agent],
      change: () => cloud.admin.delete(Builtin.Secret, { namespace, name: 'c-authority' }),
      isDone: () => {
        const ca = cloud.readSecret('c-authority', 'tls.crt');
        return String(recordAt(nova(), 'spec', 'tls')['caBundle']).trim() === ca.trim();
      },
    },
    {
      name: 'a node user rotation',
      daemonSets: [compute],
      change: () => cloud.rotate('Nova', 'c-nova', 'node-user'),
    },
    {
      name: 'a metadata secret rotation',
      daemonSets: [agent],
      change: () => cloud.rotate('Neutron', 'c-neutron', 'metadata-secret'),
    },
  ])('$name, and catches up when it returns', async ({ spec, daemonSets, change, isDone }) => {
    cloud = await startComputeCluster(spec);
    const restore = cloud.loseNode('n4');
    expect(await rollOut(change, daemonSets, reachable, isDone)).toBe(1);

    restore();
    const hasCaughtUp = (daemonSet: string) => cloud.updatedNodes(daemonSet).length === computeNodeNames.length;
    await cloud.waitFor(() => daemonSets.every(hasCaughtUp) && isReady(cloud.controlPlane()));
  });

  it('a rollout if its Pod was already failing when the node was lost', async () => {
    cloud = await startComputeCluster();
    cloud.breakCompute('n4');
    await cloud.waitFor(() => !isReady(nova()));
    cloud.loseNode('n4');
    expect(await rollOut(() => cloud.change({ nova: debug }), [compute], reachable)).toBe(1);
  });

  it('the revocation of a credential, which waits for every reachable Pod', async () => {
    cloud = await startComputeCluster();
    cloud.loseNode('n4');
    const revokeJob = () => cloud.get(Builtin.Job, 'c-nova-broker-user-revoke')?.metadata.uid;
    const [job, generation] = [revokeJob(), generationOf(compute)];
    await cloud.rotate('Nova', 'c-nova', 'broker-user');
    await cloud.waitFor(() => ![job, undefined].includes(revokeJob()));
    expect(generationOf(compute)).not.toBe(generation);
    expect(cloud.updatedNodes(compute)).toEqual(reachable);
  });
});

it.each([
  { maxUnavailable: 2, lost: [], nodes: computeNodeNames },
  { maxUnavailable: '50%', lost: [], nodes: computeNodeNames },
  { maxUnavailable: '30%', lost: ['n4'], nodes: reachable },
])('updates two nodes at a time with maxUnavailable $maxUnavailable and lost nodes $lost', async (row) => {
  const { maxUnavailable, lost, nodes } = row;
  cloud = await startComputeCluster();
  for (const node of lost) cloud.loseNode(node);
  const change = () => cloud.change({ nova: { ...debug, nodeRollout: { maxUnavailable } } });
  expect(await rollOut(change, [compute], nodes)).toBe(2);
});

describe('a rollout with maxUnavailable 100%', () => {
  const nodeRollout = { maxUnavailable: '100%' };
  const listServing = (daemonSet: string) =>
    cloud.podsOf(daemonSet).filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);

  it('takes down only one node with a faulty change, also after an earlier rollout', async () => {
    cloud = await startComputeCluster();
    expect(await rollOut(() => cloud.change({ nova: { ...debug, nodeRollout } }), [compute], computeNodeNames)).toBe(3);
    const faulty = String(Number(generationOf(compute)) + 1);
    cloud.world.overridePodBehavior(
      ({ metadata }) => metadata.name.startsWith(compute) && metadata.labels?.['pod-template-generation'] === faulty,
      { neverReady: true },
    );
    await cloud.change({ nova: { extraConfig: null } });
    await cloud.clock.advance(900_000);
    expect(listServing(compute)).toHaveLength(3);
    await cloud.change({ nova: debug });
    await cloud.waitFor(() => listServing(compute).length === 4 && isReady(nova()));
  });

  it.each([false, true])('passes a node that was already broken (stuck at the default limit: %s)', async (isStuck) => {
    cloud = await startComputeCluster();
    cloud.breakCompute('n4');
    await cloud.waitFor(() => !isReady(nova()));
    const before = generationOf(compute);
    if (isStuck) {
      await cloud.change({ nova: debug });
      await cloud.clock.advance(120_000);
    }
    await cloud.change({ nova: { ...debug, nodeRollout } });
    await cloud.waitFor(() => generationOf(compute) !== before && cloud.updatedNodes(compute).length === 3);
  });

  describe('on gateway nodes', () => {
    const groups = { east: ['n2', 'n3'], west: ['n4', 'n5'] };
    const nodeGroups = Object.entries(groups).map(([name, values]) => ({
      name,
      roles: ['gateway'],
      selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] },
      networkMappings: [{ providerNetwork: name, bridge: 'br-ex', interface: 'eth1' }],
    }));
    const nodes = [...computeNodeNames, 'n5'];
    const [ovs, eastController] = ['c-ovn-ovs', 'c-ovn-controller-east'];
    const daemonSets = [ovs, eastController, 'c-ovn-controller-west'];
    const podLabels = { team: 'network' };
    const countWorkingGateways = () =>
      Object.keys(groups).map((group) => {
        const withController = listServing(`c-ovn-controller-${group}`).map(nodeOf);
        return listServing(ovs).filter((pod) => withController.includes(nodeOf(pod))).length;
      });

    /** Waits for `predicate`, and fails if a group has no working gateway in the meantime. */
    const waitSafely = (predicate: () => boolean) =>
      cloud.waitFor(() => {
        expect(countWorkingGateways()).not.toContain(0);
        return predicate();
      });

    function passSafely(ms: number) {
      const end = cloud.clock.now() + ms;
      return waitSafely(() => cloud.clock.now() >= end);
    }

    async function rollOutSafely(ovnNetwork: object, interrupt?: () => Promise<void>) {
      const before = daemonSets.map(generationOf);
      await cloud.change({ ovnNetwork });
      await interrupt?.();
      await waitSafely(() => {
        const updated = daemonSets.filter((name, index) => generationOf(name) !== before[index]);
        return (
          updated.map((name) => cloud.updatedNodes(name).length).join() === '5,2,2' && isReady(cloud.controlPlane())
        );
      });
    }

    beforeEach(async () => {
      cloud = await startComputeCluster({ release: '2026.1' }, nodes);
      await cloud.change({ nodeGroups, neutron: { providerNetworks: Object.keys(groups).map((name) => ({ name })) } });
      await cloud.waitFor(() => countWorkingGateways().join() === '2,2' && isReady(cloud.controlPlane()));
      // Slow Pods make any overlap of two rollouts visible.
      const existing = new Set(daemonSets.flatMap(cloud.podsOf).map(({ metadata }) => metadata.uid));
      cloud.world.overridePodBehavior(
        ({ metadata }) => !existing.has(metadata.uid) && daemonSets.includes(metadata.ownerReferences?.[0]?.name ?? ''),
        { readyAfterMs: 20_000 },
      );
    });

    it.each([
      { name: 'a change of the Pods', ovnNetwork: { nodeRollout, podLabels } },
      { name: 'a change of the Pods at the default limit', ovnNetwork: { podLabels } },
    ])('keeps both agents running on one gateway of each group during $name', async ({ ovnNetwork }) => {
      await rollOutSafely(ovnNetwork);
    });

    const selecting = (...values: string[]) => ({
      matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }],
    });

    it.each([
      { name: 'selects the same nodes', east: [...groups.east, 'n9'], west: groups.west },
      { name: 'moves a gateway to another group', east: ['n2'], west: ['n3', ...groups.west] },
    ])('keeps the gateway order for a change of the Pods and of a selector that $name', async ({ east, west }) => {
      const changed = [east, west].map((values, index) => ({ ...nodeGroups[index], selector: selecting(...values) }));
      const outdated = new Set(cloud.podsOf(ovs).map(({ metadata }) => metadata.uid));
      const controllers = () =>
        daemonSets
          .slice(1)
          .flatMap(listServing)
          .map(({ metadata }) => metadata.uid);
      const before = controllers();
      await cloud.change({ nodeGroups: changed, ovnNetwork: { nodeRollout, podLabels } });
      await waitSafely(() => {
        expect(controllers()).toEqual(expect.arrayContaining(before));
        return cloud.podsOf(ovs).every(({ metadata }) => !outdated.has(metadata.uid));
      });
      await cloud.waitFor(() => isReady(cloud.controlPlane()));
      const updated = daemonSets.slice(1).map(cloud.updatedNodes);
      expect(updated).toEqual([east, west].map((values) => nodes.filter((node) => values.includes(node))));
    });

    /** Keeps the matching ovn-controller Pods unready, and returns a function that reports `cause` for them. */
    function breakLinks(hasFault: (pod: KubeObject) => boolean, cause: object) {
      const isAffected = (pod: KubeObject) => pod.metadata.name.startsWith('c-ovn-controller') && hasFault(pod);
      cloud.world.overridePodBehavior(isAffected, { neverReady: true });
      return async () => {
        const pods = daemonSets.flatMap(cloud.podsOf).filter(isAffected);
        const container = {
          name: 'link-status',
          ready: false,
          lastState: {
            terminated: { exitCode: 0, message: failWith('linkFault', { params: cause }).terminationMessage },
          },
        };
        const patch = { status: { containerStatuses: [container] } };
        for (const {
          metadata: { name },
        } of pods)
          await cloud.admin.mergePatch(Builtin.Pod, { namespace, name }, patch, { subresource: 'status' });
        await cloud.clock.advance(10_000);
        return pods.map(nodeOf);
      };
    }
    const mentions = (pod: KubeObject, text: string) => JSON.stringify(pod['spec']).includes(text);

    it('stops an MTU that the nodes lack at the canary, reports it, and rolls out the correction', async () => {
      const setMtu = (mtu: number) =>
        cloud.change({ neutron: { providerNetworks: [{ name: 'east', mtu }, { name: 'west' }] } });
      const cause = 'eth1 .*east .*1500.*9000';
      const report = breakLinks((pod) => mentions(pod, 'east:9000'), {
        interface: 'eth1',
        network: 'east',
        mtu: 1500,
        requiredMtu: 9000,
      });
      await setMtu(9000);
      await passSafely(600_000);
      const [canary, ...others] = await report();
      expect(others).toEqual([]);
      const problem = { reason: 'NodeLinkFault', message: expect.stringMatching(`Node/${canary} .*${cause}`) };
      expect(conditionOf(cloud.controlPlane(), 'ChassisAvailable')).toMatchObject(problem);
      expect(conditionOf(cloud.cr('OVNNetwork', 'c-ovn'), 'Stalled')).toMatchObject({ status: 'True', ...problem });

      await setMtu(1400);
      await waitSafely(() => listServing(eastController).filter((pod) => mentions(pod, 'east:1400')).length === 2);
      await waitSafely(() => isReady(cloud.controlPlane()));
    });

    it.each([
      { name: 'one gateway', broken: ['n2'] },
      { name: 'all gateways', broken: [...groups.east, ...groups.west] },
    ])('rolls out another uplink after $name lost the carrier', async ({ broken }) => {
      breakLinks((pod) => broken.includes(nodeOf(pod)) && mentions(pod, ':br-ex:eth1'), {
        interface: 'eth1',
        network: 'east',
      });
      await cloud.clock.advance(30_000);
      expect(isReady(cloud.controlPlane())).toBe(false);
      const corrected = nodeGroups.map((group) => ({
        ...group,
        networkMappings: [{ ...group.networkMappings[0], interface: 'eth2' }],
      }));
      await cloud.change({ nodeGroups: corrected });
      await cloud.waitFor(() => countWorkingGateways().join() === '2,2' && isReady(cloud.controlPlane()));
    });

    it('keeps both agents running on one gateway of each group during an OVN upgrade and its rollback', async () => {
      await rollOutSafely({ nodeRollout, release: '2026.2' });
      await rollOutSafely({ release: '2026.1' });
    });

    it('keeps both agents running on one gateway of each group across operator restarts and repeated applies', async () => {
      const ovnNetwork = { nodeRollout, podLabels };
      await rollOutSafely(ovnNetwork, async () => {
        for (const daemonSet of [ovs, eastController]) {
          const before = generationOf(daemonSet);
          await waitSafely(() => generationOf(daemonSet) !== before);
          await cloud.withOperatorStopped(() => cloud.change({ ovnNetwork }));
        }
      });
    });

    /** Starts a rollout that affects only the ovn-controller Pods of the group `east`. */
    async function changeEastGroup() {
      const before = generationOf(eastController);
      await cloud.change({ nodeGroups: [{ ...nodeGroups[0], availabilityZone: 'east' }, nodeGroups[1]] });
      await waitSafely(() => generationOf(eastController) !== before);
    }

    it.each([
      { name: 'a change of the Pods', node: 'first', ovnNetwork: { nodeRollout, podLabels } },
      { name: 'a change of the Pods', node: 'last', ovnNetwork: { nodeRollout, podLabels } },
      { name: 'an OVN upgrade', node: 'first', ovnNetwork: { nodeRollout, release: '2026.2' } },
    ])('postpones $name while ovn-controller starts on the $node gateway of a group', async ({ node, ovnNetwork }) => {
      const old = new Set(cloud.podsOf(eastController).map(({ metadata }) => metadata.uid));
      const isStarting = (pod: KubeObject) =>
        pod.metadata.name.startsWith(eastController) &&
        !old.has(pod.metadata.uid) &&
        (node === 'first' || cloud.updatedNodes(eastController).some((updated) => updated !== nodeOf(pod)));
      const finishStart = cloud.world.overridePodBehavior(isStarting, { neverReady: true });
      await changeEastGroup();
      await waitSafely(() => cloud.podsOf(eastController).some(isStarting));
      const before = generationOf(ovs);
      await rollOutSafely(ovnNetwork, async () => {
        await passSafely(60_000);
        expect(generationOf(ovs)).toBe(before);
        finishStart();
      });
    });

    /** Waits until all nodes have the new Pod label, and the cloud has only tolerated faults. */
    const waitForLabels = () =>
      waitSafely(
        () =>
          daemonSets.flatMap(cloud.podsOf).every(({ metadata }) => metadata.labels?.['team'] === podLabels.team) &&
          isSettled(cloud.controlPlane()),
      );

    it.each([{ podLabels }, { nodeRollout, podLabels }])(
      'updates all gateways safely if Open vSwitch is broken on another node (%j)',
      async (ovnNetwork) => {
        cloud.breakAgent(ovs, 'n1');
        await passSafely(180_000);
        await cloud.change({ ovnNetwork });
        await waitForLabels();
        expect(isReady(cloud.controlPlane())).toBe(false);
      },
    );

    async function addThirdGateway() {
      const selector = selecting('n1', ...groups.east);
      await cloud.changeWithApproval({ nodeGroups: [{ ...nodeGroups[0], selector }, nodeGroups[1]] });
      await cloud.waitFor(() => cloud.updatedNodes(eastController).length === 3 && isReady(cloud.controlPlane()));
    }

    it.each([[[ovs]], [[eastController]], [[ovs, eastController]]])(
      'updates two gateways safely while a third has the broken agents %j',
      async (broken) => {
        await addThirdGateway();
        for (const daemonSet of broken) cloud.breakAgent(daemonSet, 'n3');
        await passSafely(180_000);
        await cloud.change({ ovnNetwork: { nodeRollout, podLabels } });
        await waitForLabels();
      },
    );

    it.each([
      { broken: ovs, other: eastController },
      { broken: eastController, other: ovs },
    ])('updates $broken, but not $other, while the former is broken on a gateway', async ({ broken, other }) => {
      const repair = cloud.breakAgent(broken, 'n3');
      await passSafely(1000);
      const before = [broken, other].map(generationOf);
      await rollOutSafely({ nodeRollout, podLabels }, async () => {
        await passSafely(900_000);
        expect([broken, other].map((name, index) => generationOf(name) !== before[index])).toEqual([true, false]);
        repair();
      });
    });

    it('upgrades Open vSwitch on one working gateway at a time while ovn-controller is broken on a third', async () => {
      const selector = selecting('n1', ...groups.east);
      await cloud.change({ nodeGroups: [{ ...nodeGroups[0], selector }] });
      await cloud.waitFor(() => cloud.updatedNodes(eastController).length === 3 && isReady(cloud.controlPlane()));
      cloud.breakAgent(eastController, 'n3');
      const before = generationOf(eastController);
      await cloud.change({ ovnNetwork: { nodeRollout, release: '2026.2' } });
      await cloud.waitFor(() => {
        expect(countWorkingGateways()[0]).not.toBe(0);
        return generationOf(eastController) !== before;
      });
      expect(cloud.updatedNodes(ovs)).toEqual(nodes);
    });

    it('applies the revert of a change whose ovn-controller Pod cannot be created', async () => {
      const resources = { ovnController: { requests: { memory: '77Gi' } } };
      const isTooLarge = () => JSON.stringify(cloud.get(Builtin.DaemonSet, eastController)?.spec).includes('77Gi');
      cloud.world.api.admissionHooks.add(({ kind }, name) => {
        // The operator's dry run passes, as it does if another Pod takes the quota afterwards.
        if (kind === 'Pod' && name.startsWith(eastController) && !name.endsWith('-next') && isTooLarge())
          throw forbiddenError('pods', name, 'exceeded quota');
      });
      await cloud.change({ nodeGroups: [{ ...nodeGroups[0], resources }, nodeGroups[1]] });
      await passSafely(300_000);
      expect(cloud.podsOf(eastController)).toHaveLength(1);
      await cloud.change({ nodeGroups });
      await waitSafely(() => countWorkingGateways().join() === '2,2' && isReady(cloud.controlPlane()));
    });

    it('completes an upgrade that waits for a rollout of ovn-controller when a gateway is lost', async () => {
      const selector = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: nodes }] };
      await cloud.changeWithApproval({ nodeGroups: [{ ...nodeGroups[0], selector }] });
      await cloud.waitFor(() => cloud.updatedNodes(eastController).length === 5 && isReady(cloud.controlPlane()));
      await cloud.change({ nodeGroups: [{ ...nodeGroups[0], selector, availabilityZone: 'east' }] });
      await cloud.waitFor(() => cloud.updatedNodes(eastController).length === 1);
      await cloud.change({ ovnNetwork: { release: '2026.2' } });
      await cloud.clock.advance(5000);
      cloud.loseNode(
        listServing(eastController)
          .map(nodeOf)
          .find((node) => !cloud.updatedNodes(eastController).includes(node))!,
      );
      await cloud.waitFor(() =>
        JSON.stringify(cloud.get(Builtin.Deployment, 'c-ovn-northd')?.spec).includes(':2026.2'),
      );
    });

    it.each([ovs, eastController])('contains a failed canary of %s until the change is reverted', async (broken) => {
      const isFaulty = ({ metadata }: KubeObject) =>
        metadata.name.startsWith(broken) && metadata.labels?.['team'] !== undefined;
      cloud.world.overridePodBehavior(isFaulty, { neverReady: true });
      await cloud.change({ ovnNetwork: { podLabels } });
      await waitSafely(() => cloud.podsOf(broken).some(isFaulty));
      await passSafely(900_000);
      expect(cloud.podsOf(broken).filter(isFaulty)).toHaveLength(1);
      await cloud.change({ ovnNetwork: { podLabels: null } });
      await waitSafely(() => !cloud.podsOf(broken).some(isFaulty) && isReady(cloud.controlPlane()));
    });

    it.each([
      { broken: ovs, other: eastController },
      { broken: 'c-ovn-controller', other: ovs },
    ])('updates $other after two minutes if $broken is broken on all gateways', async ({ broken, other }) => {
      cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith(broken), { neverReady: true });
      await cloud.waitFor(() => countWorkingGateways().join() === '0,0');
      const [before, start] = [generationOf(other), cloud.clock.now()];
      await cloud.clock.advance(10_000);
      await cloud.change({ ovnNetwork: { podLabels } });
      await cloud.waitFor(() => generationOf(other) !== before);
      expect(Math.floor((cloud.clock.now() - start + 1000) / 60_000)).toBe(2);
    });

    it('does not update ovn-controller while its Pods are briefly unready, as during a restart of its database', async () => {
      const recover = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-ovn-controller'), {
        neverReady: true,
      });
      await cloud.waitFor(() => countWorkingGateways().join() === '0,0');
      const before = generationOf(eastController);
      await cloud.change({ ovnNetwork: { podLabels } });
      await cloud.clock.advance(90_000);
      expect(generationOf(eastController)).toBe(before);
      recover();
      await cloud.waitFor(() => generationOf(eastController) !== before);
    });

    it('makes a new change of ovn-controller wait for Open vSwitch, also if a node joins the group', async () => {
      const before = generationOf(ovs);
      await cloud.change({ ovnNetwork: { podLabels } });
      await waitSafely(() => generationOf(ovs) !== before);
      const generation = generationOf(eastController);
      await cloud.change({ nodeGroups: [{ ...nodeGroups[0], availabilityZone: 'east' }, nodeGroups[1]] });
      await waitSafely(() => cloud.updatedNodes(ovs).length === 2);
      expect(generationOf(eastController)).toBe(generation);

      const selector = {
        matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['n1', ...groups.east] }],
      };
      await cloud.changeWithApproval({ nodeGroups: [{ ...nodeGroups[0], selector }, nodeGroups[1]] });
      await waitSafely(() => groups.west.every((node) => cloud.updatedNodes(ovs).includes(node)));
      expect(generationOf(eastController)).toBe(generation);
      expect(cloud.podsOf('c-ovn-controller').map(nodeOf)).toEqual(['n1']);
      await waitSafely(() => cloud.updatedNodes(eastController).includes('n1'));
    });

    it.each([
      { name: 'is unreachable', fail: (node: string) => cloud.loseNode(node) },
      { name: 'has no ready Open vSwitch', fail: (node: string) => cloud.breakAgent(ovs, node) },
    ])('does not count a gateway that $name as available', async ({ fail }) => {
      const condition = () => conditionOf(cloud.controlPlane(), 'GatewayAvailable');
      const repair = fail('n2');
      await cloud.waitFor(() => numbersIn(condition()?.message)[0] === 3);
      for (const node of ['n3', 'n4', 'n5']) fail(node);
      await cloud.waitFor(() => condition()?.status === 'False');
      repair();
      await cloud.waitFor(() => condition()?.status === 'True');
    });
  });
});

it('restarts one gateway at a time if each has its own group', async () => {
  const gateways = ['n2', 'n3', 'n4'];
  const nodeGroups = gateways.map((name) => ({
    name,
    roles: ['gateway'],
    selector: { matchLabels: { 'kubernetes.io/hostname': name } },
    networkMappings: [{ providerNetwork: 'public', bridge: 'br-ex', interface: 'eth1' }],
  }));
  const controllers = gateways.map((name) => `c-ovn-controller-${name}`);
  const daemonSets = ['c-ovn-ovs', ...controllers];
  const listServing = (names: string[]) =>
    names.flatMap(cloud.podsOf).filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);
  const countWorking = () =>
    listServing(controllers).filter((pod) => listServing(['c-ovn-ovs']).map(nodeOf).includes(nodeOf(pod))).length;
  cloud = await startComputeCluster({ release: '2026.1' });
  await cloud.change({ nodeGroups, neutron: { providerNetworks: [{ name: 'public' }] } });
  await cloud.waitFor(() => countWorking() === 3 && isReady(cloud.controlPlane()));
  const existing = new Set(daemonSets.flatMap(cloud.podsOf).map(({ metadata }) => metadata.uid));
  cloud.world.overridePodBehavior(
    ({ metadata }) => !existing.has(metadata.uid) && daemonSets.includes(metadata.ownerReferences?.[0]?.name ?? ''),
    { readyAfterMs: 20_000 },
  );

  const nodeRollout = { maxUnavailable: '100%' };
  for (const ovnNetwork of [{ nodeRollout, podLabels: { team: 'a' } }, { release: '2026.2' }, { release: '2026.1' }]) {
    const before = daemonSets.map(generationOf);
    await cloud.change({ ovnNetwork });
    await cloud.waitFor(() => {
      expect(countWorking(), JSON.stringify(ovnNetwork)).toBeGreaterThanOrEqual(2);
      return daemonSets.every((name, index) => generationOf(name) !== before[index]) && isReady(cloud.controlPlane());
    });
  }
});

it('stops a rollout while more than half of the nodes are unreachable', async () => {
  cloud = await startComputeCluster();
  const [restore] = ['n2', 'n3', 'n4'].map(cloud.loseNode);
  await cloud.change({ nova: debug });
  await cloud.waitFor(() => conditionOf(nova(), 'Ready')?.reason === 'TooManyUnreachableNodes');
  expect(cloud.updatedNodes(compute)).toEqual([]);
  restore?.();
  await cloud.waitFor(() => cloud.updatedNodes(compute).join() === 'n1,n2' && isReady(nova()));
});

it.each([
  { networkPolicy: { nodeCIDRs: ['10.0.0.0/24'] }, isMentioned: true },
  { networkPolicy: undefined, isMentioned: false },
])('mentions Cilium for a node Pod that is not ready: $isMentioned', async ({ networkPolicy, isMentioned }) => {
  cloud = await startComputeCluster({ networkPolicy });
  cloud.breakCompute('n1');
  const message = () => conditionOf(nova(), 'Ready')?.message ?? '';
  await cloud.waitFor(() => message().includes('Node/n1'));
  expect(['nodeCIDRs', 'policyCIDRMatchMode'].map((term) => message().includes(term))).toEqual([
    isMentioned,
    isMentioned,
  ]);
});
