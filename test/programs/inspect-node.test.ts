/** Runs the node script of `preflight` as an unprivileged user in new network, mount and PID namespaces. */
import { expect, it } from 'vitest';
import {
  buildInspectCommand,
  evaluateNode,
  type NodeFacts,
  type NodeRequirements,
} from '../../src/tools/cli/commands/preflight/node-checks.ts';
import { runSubprocess } from './subprocess.ts';
import { hostCommand } from '../support/programs.ts';

const computeNode: NodeRequirements = {
  virtType: 'kvm',
  tunnelInterface: 'eth2',
  tunnelMTU: 1500,
  hasPeers: true,
  uplinks: [{ interface: 'eth1', providerNetwork: 'physnet1', mtu: 1500 }],
  runningAgents: [],
};

/** The interfaces, sockets and mounts are real. Files replace the kernel's lists of modules and devices. */
const prepareNode = `
mount -t tmpfs none /mnt
mount -t tmpfs none /sys/module
mkdir /mnt/upper /mnt/work /mnt/openvswitch /mnt/libvirt
mount -t overlay -o lowerdir=/usr/lib,upperdir=/mnt/upper,workdir=/mnt/work none /usr/lib
modules=/lib/modules/$(uname -r)
mkdir -p $modules
printf 'kernel/net/%s.ko.xz: kernel/lib/crc.ko.xz\n' openvswitch geneve >$modules/modules.dep
echo kernel/drivers/net/tun.ko >$modules/modules.builtin
printf '232 kvm\n238 vhost-net\n' >/mnt/misc
mount --bind /mnt/misc /proc/misc
for n in 0 1 2; do ip link add eth$n up type veth peer name veth$n; ip link set veth$n up; done
ip address add 192.0.2.10/24 dev eth0
ip address add 198.51.100.10/24 dev eth2
ip route add default via 192.0.2.1
listen() { python3 -c "import os, signal, socket; s = socket.socket(socket.AF_$1); s.bind($2); s.listen(); os.fork() or signal.pause()"; }
`;

const runScript = 'setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; cat /mnt/facts';
const openVSwitch = `listen UNIX "'/mnt/openvswitch/db.sock'"`;
const kernelTunnel = 'ip link add cni up type vxlan id 1 dstport 6081';
const bridge = (name: string) => `ip link add ${name} type bridge; ip link set eth1 master ${name}`;
const existingBridge = { uplinks: [{ interface: 'br-ex', isExistingBridge: true, providerNetwork: 'a', mtu: 1500 }] };
const noModule = (name: string) => `sed -i /${name}/d $modules/modules.*`;

it.each<[setup: string, requirements: Partial<NodeRequirements>, problems: string[]]>([
  ['', {}, []],
  [': >/mnt/misc', {}, ['failed KVM', 'warning Kernel modules.*vhost_net']],
  [': >/mnt/misc', { virtType: 'qemu' }, []],
  [noModule('geneve'), {}, ['failed Kernel modules.*geneve']],
  [noModule('openvswitch'), {}, ['warning Kernel modules']],
  [noModule('openvswitch'), { tunnelInterface: undefined }, ['failed Kernel modules']],
  [noModule('openvswitch'), { tunnelInterface: 'eth0' }, ['warning Kernel modules', 'failed Tunnel interface']],
  ['ip address flush dev eth2', {}, ['failed Tunnel interface']],
  ['ip link delete eth1', {}, ['failed Uplinks.*eth0, eth2']],
  ['ip address add 203.0.113.1/24 dev eth1', {}, ['failed Uplinks.*203.0.113.1']],
  ['ip route add 203.0.113.0/24 dev eth1', {}, ['failed Uplinks.*routes']],
  [bridge('cni0'), {}, ['failed Uplinks.*cni0']],
  ['', { migrationCIDR: '198.51.100.0/24' }, []],
  ['ip address add 2001:db8::1/64 dev eth2 nodad', { migrationCIDR: '2001:db8::/64' }, []],
  ['', { migrationCIDR: '203.0.113.0/24' }, ['failed Migration.*203.0.113.0/24']],
  ['ip link set eth2 down', { migrationCIDR: '198.51.100.0/24' }, ['failed Migration']],
  ['ip link add br-ex type veth; ip address add 203.0.113.1/24 dev br-ex', existingBridge, []],
  ['', existingBridge, ['warning Uplinks.*br-ex']],
  ['', { ...existingBridge, runningAgents: ['ovs'] }, ['failed Uplinks.*br-ex']],
  [bridge('br-ex'), existingBridge, ['failed Uplinks.*Linux bridge']],
  ['ip link set veth1 down', {}, ['warning Uplinks']],
  ['ip link set eth1 mtu 1499', {}, ['failed MTU.*physnet1']],
  ['ip link set eth0 mtu 1450', { tunnelInterface: undefined }, ['failed MTU.*eth0.*1450']],
  [kernelTunnel, {}, ['failed Conflicts.*6081']],
  [openVSwitch, {}, ['failed Conflicts.*db.sock']],
  [`listen INET "('', 16514)"`, {}, ['failed Conflicts.*16514']],
  [`listen INET "('', 16514)"`, { virtType: undefined }, []],
  [[openVSwitch, kernelTunnel, bridge('ovs-system')].join('; '), { runningAgents: ['ovs'] }, []],
  ['mount --bind -o ro /etc /etc', {}, []],
  [
    'mount -t tmpfs none /var/lib; mount --mkdir -t tmpfs -o ro none /var/lib/libvirt',
    {},
    ['failed Host paths.*/var/lib/libvirt'],
  ],
])('after `%s`, a node with %o has the problems %j', async (setup, requirements, problems) => {
  const node = { ...computeNode, ...requirements };
  const shell = ['sh', '-ec', [prepareNode, setup, runScript].join('\n'), 'sh'];
  const command = [
    'unshare',
    '--net',
    '--pid',
    '--mount-proc',
    '--kill-child',
    ...shell,
    ...hostCommand(buildInspectCommand(node, '192.0.2.10', '/mnt/facts')),
  ];
  const { code, stdout, stderr } = await runSubprocess(command, '', { PATH: '/usr/sbin:/usr/bin' });
  expect(code, stderr).toBe(0);
  const results = evaluateNode(node, JSON.parse(stdout) as NodeFacts).filter(({ status }) => status !== 'passed');
  expect(results.map(({ status, check, message }) => `${status} ${check} ${message}`)).toEqual(
    problems.map((pattern) => expect.stringMatching(pattern)),
  );
});
