import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { buildLiveObject, createRenderContext } from '../../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { Builtin } from '../../../../kube/object.ts';
import { selectorLabels } from '../../../engine/ownership.ts';
import { findMisconfiguredNodes } from '../../nodes/node-network-diagnosis.ts';
import { nodeNetworkSidecar } from './network-sidecars.ts';
import { openStackOperator } from '../../operator.ts';
import { failWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { readResult } from '../../../../../test/support/results.ts';
import { reportResultScript } from '../../../resources/pods/result.ts';

/**
 * Simulates a node. `eth0` has the node's address, `eth1` is unused, `eth2` has a tunnel address, `eth3` is in a bond, and
 * `eth4` has no address but carries the default route. Open vSwitch rejects `eth5`, like the parent of a macvlan.
 */
const ipStub = `
for last; do :; done
case "$*" in
  '-o link show') printf '1: lo: <UP>\\n2: eth0: <UP>\\n3: eth1@if9: <>\\n4: tap0123abcd-ef: <BROADCAST,UP>\\n' ;;
  '-o monitor link') printf '5: tapdddddddd-01: <BROADCAST,PROMISC>\\n6: tapdddddddd-02: <BROADCAST,PROMISC,UP>\\n' ;;
  '-o link show dev eth3') echo '5: eth3: <UP> mtu 1500 master bond0 state UP' ;;
  *'link show dev eth'[0-5]) echo "2: $last: <UP> mtu 1500 link/ether 02:00:00:00:00:01 brd ff:ff:ff:ff:ff:ff" ;;
  *'link show dev '*) exit 1 ;;
  '-o address show dev eth0 '*) echo '2: eth0 inet 10.0.0.5/24 scope global' ;;
  '-o address show dev eth2 '*) echo '4: eth2 inet 10.9.0.5/24 scope global' ;;
  '-4 route show table all') echo 'default via inet6 fe80::1 dev eth4 proto bgp' ;;
esac`;

/** `$PORTS` and `$BRIDGE` are the port and the bridge that an earlier run has created. The administrator has created `br-site` and `br-netdev`. */
const vsctlStub = `
shift 3
case "$*" in
  *'find Port'*) echo "$PORTS" ;;
  *'find Bridge'*) echo "$BRIDGE" ;;
  "port-to-br $PORTS") echo "$BRIDGE" ;;
  'br-exists br-site' | 'br-exists br-netdev' | "br-exists $BRIDGE") ;;
  'get Bridge br-netdev datapath_type') echo netdev ;;
  'get Bridge'*) echo '""' ;;
  port-to-br* | br-exists* | list-ports*) exit 1 ;;
  'get Interface eth5 error') echo 'could not add network device eth5 to ofproto (Device or resource busy)' ;;
  get*) echo '[]' ;;
esac`;

function configure(
  group: Parameters<typeof nodeNetworkSidecar>[0],
  { datapath = 'system', PORTS = '', BRIDGE = '' } = {},
) {
  const shell = new ShellScriptRunner({ ip: ipStub, 'ovs-vsctl': vsctlStub });
  onTestFinished(() => shell.dispose());
  shell.write('datapath', datapath);
  const { env } = nodeNetworkSidecar(group, { image: '', mounts: [], southbound: { mounts: [], tlsArgs: [] } });
  const { status } = shell.run(
    `${reportResultScript}${readFileSync(`${import.meta.dirname}/scripts/configure_node_network.sh`, 'utf8')}wait`,
    { '/run/openvswitch/': '', '/dev/termination-log': 'message' },
    { ...(env as Record<string, string>), HOST_IP: '10.0.0.5', READY_FILE: shell.path('ready'), PORTS, BRIDGE },
  );
  const changes = shell
    .calls()
    .map((call) => call.replace(/^ovs-vsctl( --\S+){3}/, 'ovs-vsctl'))
    .filter((call) => !call.includes('ovs-uplink-test'))
    .filter((call) => /^(ovs-vsctl|ip).* (set|remove|add-br|del-br|del-port|replace|delete) /.test(call));
  const result = readResult(shell.path('message'));
  expect(result?.code).toBe(status === 0 ? undefined : 'badNetwork');
  return { status, changes, message: result ? `${result.message}\n` : '' };
}

const uplink = (name: string, bridge = 'br-ex') => ({ providerNetwork: `net-${name}`, bridge, interface: name });

describe('the network settings of a node', () => {
  it('make the node a gateway with a bridge, an uplink and a tunnel address', () => {
    const group = { gateway: true, availabilityZone: 'a', tunnelInterface: 'eth2', networkMappings: [uplink('eth1')] };
    expect(configure(group)).toEqual({
      status: 0,
      message: '',
      changes: [
        expect.stringMatching(/add-br br-ex .*datapath_type=system .*add-port br-ex eth1/),
        'ip link set dev eth1 up',
        'ovs-vsctl set Open_vSwitch . external_ids:ovn-encap-ip="10.9.0.5" external_ids:ovn-bridge-mappings="net-eth1:br-ex" external_ids:ovn-cms-options="enable-chassis-as-gw,availability-zones=a"',
      ],
    });
  });

  it('remove a mapping and the gateway role that the group no longer has', () => {
    expect(configure({}, { PORTS: 'eth1', BRIDGE: 'br-ex' }).changes).toEqual([
      'ovs-vsctl del-port eth1',
      'ovs-vsctl del-br br-ex',
      'ovs-vsctl set Open_vSwitch . external_ids:ovn-encap-ip="10.0.0.5" external_ids:ovn-bridge-mappings="" external_ids:ovn-cms-options=""',
    ]);
  });

  it('keep an unchanged mapping when the Pod restarts', () => {
    const { status, changes } = configure({ networkMappings: [uplink('eth1')] }, { PORTS: 'eth1', BRIDGE: 'br-ex' });
    expect(status).toBe(0);
    expect(changes.filter((call) => call.includes('del-'))).toEqual([]);
  });

  it('map an existing bridge without changing it', () => {
    expect(configure({ networkMappings: [{ providerNetwork: 'a', bridge: 'br-site' }] }).changes).toEqual([
      expect.stringMatching(/^ovs-vsctl set Open_vSwitch .*ovn-bridge-mappings="a:br-site"/),
    ]);
  });

  it('hand a bridge and its uplink over to the administrator when its mapping loses the interface', () => {
    const group = { networkMappings: [{ providerNetwork: 'a', bridge: 'br-ex' }] };
    expect(configure(group, { PORTS: 'eth1', BRIDGE: 'br-ex' }).changes).toEqual([
      'ovs-vsctl remove Port eth1 external_ids openstack-operator',
      'ovs-vsctl remove Bridge br-ex external_ids openstack-operator',
      expect.stringContaining('ovn-bridge-mappings="a:br-ex"'),
    ]);
  });

  it.each([
    { mapping: { providerNetwork: 'a', bridge: 'br-none' }, cause: 'does not exist' },
    { mapping: { providerNetwork: 'a', bridge: 'br-netdev' }, cause: 'has the datapath type netdev' },
    { mapping: uplink('eth1', 'br-site'), cause: 'does not belong to the operator' },
  ])('are rejected without any change if the bridge $cause', ({ mapping, cause }) => {
    const result = configure({ networkMappings: [mapping] }, { PORTS: 'old0', BRIDGE: 'br-old' });
    expect(result).toEqual({ status: 1, changes: [], message: expect.stringContaining(cause) });
  });

  it.each([
    { name: 'eht1', cause: 'eht1 does not exist. The node has these interfaces: eth0 eth1\n' },
    { name: 'eth0', cause: 'has the address 10.0.0.5/24' },
    { name: 'eth3', cause: 'belongs to bond0' },
    { name: 'eth4', cause: 'routes' },
    { name: 'eth5', cause: 'resource busy' },
  ])('are rejected without any change if the second uplink is $name', ({ name, cause }) => {
    const group = { networkMappings: [uplink('eth1'), uplink(name, 'br-b')] };
    const result = configure(group, { PORTS: 'old0', BRIDGE: 'br-old' });
    expect(result).toEqual({ status: 1, changes: [], message: expect.stringContaining(cause) });
  });

  it.each([
    { tunnelInterface: 'eht2', datapath: 'system', cause: 'does not exist' },
    { tunnelInterface: 'eth1', datapath: 'system', cause: 'has no IP address' },
    { tunnelInterface: 'eth0', datapath: 'netdev', cause: 'has the address of the node' },
  ])('are rejected if the tunnel interface $cause', ({ tunnelInterface, datapath, cause }) => {
    const result = configure({ tunnelInterface }, { datapath });
    expect(result).toEqual({ status: 1, changes: [], message: expect.stringContaining(cause) });
  });

  it('move the tunnel address to a bridge and repair tap devices with the userspace datapath', () => {
    expect(configure({ tunnelInterface: 'eth2' }, { datapath: 'netdev' }).changes).toEqual([
      expect.stringMatching(/add-br br-tun .*hwaddr="02:00:00:00:00:01" .*add-port br-tun eth2/),
      'ip link set dev br-tun up',
      'ip address replace 10.9.0.5/24 dev br-tun',
      'ip address delete 10.9.0.5/24 dev eth2',
      expect.stringContaining('ovn-encap-ip="10.9.0.5"'),
      'ip link set dev tapdddddddd-01 up',
    ]);
  });
});

describe('a node that has rejected its settings', () => {
  const rejection = failWith('badNetwork', { outcome: 'rejected', message: 'it failed\n' }).terminationMessage;
  const podOn = (nodeName: string, message: string, ready = false) =>
    buildLiveObject(Builtin.Pod, `pod-${nodeName}`, {
      metadata: {
        labels: {
          ...selectorLabels({ kind: 'OVNNetwork', name: 'a' }, 'controller'),
          [openStackOperator.labels.nodeGroup]: 'gw',
        },
      },
      nodeName,
      status: {
        containerStatuses: [{ name: 'node-network', ready, lastState: { terminated: { exitCode: 1, message } } }],
      },
    });
  const objects = [
    podOn('n2', rejection),
    podOn('n1', rejection),
    podOn('crashed', 'it failed'),
    podOn('recovered', rejection, true),
  ];
  const scope = createRenderContext<unknown>({ kind: 'OVNNetwork', spec: {}, objects });

  it('is reported with its group and the cause', () => {
    expect(findMisconfiguredNodes(scope, 'controller')).toEqual({
      nodes: ['n1', 'n2'],
      reason: 'NodeNetworkInvalid',
      message: expect.stringMatching(/^Node\/n1 .*'gw', because it failed\. .*Node\/n2$/),
    });
  });

  it('is not reported for another group', () => {
    expect(findMisconfiguredNodes(scope, 'controller', 'default')).toBeUndefined();
  });
});
