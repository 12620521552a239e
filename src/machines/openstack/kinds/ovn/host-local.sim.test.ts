import type { V1PodSpec } from '@kubernetes/client-node';
import { afterEach, expect, it } from 'vitest';
import { nodeOf, startComputeCluster, type ComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { programDirectory } from '../../../engine/programs.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const mapping = { providerNetwork: 'physnet1', bridge: 'br-ex' };
const gateways = (name: string, connection: object) => ({
  name,
  selector: { matchLabels: { role: name } },
  roles: ['compute', 'gateway'],
  networkMappings: [{ ...mapping, ...connection }],
});
const local = gateways('gw', { hostLocal: { cidr: '172.30.0.70/26' } });

const setRole = (name: string, role: string | null) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels: { role } } });
const gatewayPods = () => cloud.podsOf('c-ovn-controller-gw');
const isRefused = () => conditionOf(cloud.cr('OVNNetwork', 'c-ovn'), 'Stalled')?.reason === 'HostLocalNetworkShared';
const waitForGateway = (node: string) =>
  cloud.waitFor(() => cloud.updatedNodes('c-ovn-controller-gw').join() === node && isReady(cloud.controlPlane()));

async function startWithGateway(): Promise<void> {
  cloud = await startComputeCluster({}, ['n1', 'n2']);
  await setRole('n1', 'gw');
  await cloud.change({ nodeGroups: [local] });
  await waitForGateway('n1');
}

it('runs the router on its node, and announces its DNS server unless the spec has one', async () => {
  await startWithGateway();
  const pod = gatewayPods()[0]?.['spec'] as V1PodSpec;
  expect(pod.dnsPolicy).toBe('Default');
  expect(pod.containers.find(({ name }) => name === 'node-network')).toMatchObject({
    image: expect.stringContaining('/neutron-metadata-agent:'),
    command: expect.arrayContaining([`${programDirectory}/host_local_network.py`]),
    volumeMounts: expect.arrayContaining([expect.objectContaining({ mountPath: programDirectory })]),
  });
  const dnsServers = () => (cloud.cr('Neutron', 'c-neutron')!['spec'] as { dnsServers?: string[] }).dnsServers;
  expect(dnsServers()).toEqual(['172.30.0.65']);
  await cloud.change({ neutron: { dnsServers: ['192.0.2.53'] } });
  await cloud.waitFor(() => dnsServers()?.join() === '192.0.2.53');
});

it('keeps its Pod while the operator restarts and a second node joins, and then moves to that node', async () => {
  await startWithGateway();
  const pods = () => gatewayPods().map((pod) => `${nodeOf(pod)} ${pod.metadata.uid}`);
  const before = pods();
  await cloud.withOperatorStopped(() => setRole('n2', 'gw'));
  await cloud.waitFor(isRefused);
  expect(pods()).toEqual(before);

  await setRole('n1', null);
  await waitForGateway('n2');
});

it('refuses a second group with a mapping of the same network', async () => {
  await startWithGateway();
  await cloud.change({ nodeGroups: [local, gateways('edge', { interface: 'eth1' })] });
  await cloud.waitFor(isRefused);
  expect(cloud.get(Builtin.DaemonSet, 'c-ovn-controller-edge')).toBeUndefined();
  expect(gatewayPods().map(nodeOf)).toEqual(['n1']);
});
