/** Compares the facts about a node with the requirements of a cloud. This module performs no I/O. */
import { failed, orPassed, passed, warning, type CheckResult, type Finding } from './result.ts';
import { pythonProgram } from '../../../../machines/engine/asset.ts';

export interface NodeRequirements {
  /** Undefined if the node runs no instances. */
  readonly virtType: 'kvm' | 'qemu' | undefined;
  readonly tunnelInterface: string | undefined;
  readonly migrationCIDR?: string | undefined;
  readonly tunnelMTU: number;
  /** True if the cloud has other nodes, which this node must reach through tunnels. */
  readonly hasPeers: boolean;
  readonly uplinks: readonly Uplink[];
  /** The components of this cloud that already run on the node. Their ports and interfaces are not conflicts. */
  readonly runningAgents: readonly string[];
}

interface Uplink {
  readonly interface: string;
  /** True if `interface` is an Open vSwitch bridge that the administrator provides. */
  readonly isExistingBridge?: boolean;
  readonly providerNetwork: string;
  readonly mtu: number;
}

interface NetworkInterface {
  readonly name: string;
  readonly mtu: number;
  /** The bond or bridge that contains the interface, or an empty string. */
  readonly master: string;
  /** The first global IP address, or an empty string. */
  readonly address: string;
  readonly hasHostIP: boolean;
  readonly hasRoutes: boolean;
  readonly hasGateway: boolean;
  readonly lacksCarrier: boolean;
  readonly isLinuxBridge: boolean;
}

/** The output of `inspect_node.py`. The lists contain those of the requested items that the script found. */
export interface NodeFacts {
  readonly hasKVM: boolean;
  readonly modules: readonly string[];
  readonly ports: readonly string[];
  readonly sockets: readonly string[];
  readonly readOnlyPaths: readonly string[];
  readonly interfaces: readonly NetworkInterface[];
  /** The first address in `migrationCIDR`, or an empty string. */
  readonly migrationAddress: string;
  /** Some of the node's interfaces, as suggestions for a wrong name. */
  readonly interfaceNames: readonly string[];
}

const stopListener = 'Stop the process that listens on this port, or use another node.';

/** The ports and Unix sockets that the node agents open on the host. */
const listeners = [
  {
    agent: 'ovs',
    port: '6081/udp',
    purpose: 'the Geneve tunnels of OVN',
    remedy: 'If the CNI plugin uses Geneve, as Cilium and Antrea can, change its tunnel port or switch it to VXLAN.',
  },
  {
    agent: 'ovs',
    socket: 'openvswitch/db.sock',
    purpose: 'Open vSwitch',
    remedy:
      'Stop Open vSwitch on the node. A CNI plugin that runs it, such as Kube-OVN, OVN-Kubernetes or Antrea, cannot share a node with the cloud.',
  },
  { agent: 'ovs', port: '6640/tcp', purpose: 'the Open vSwitch database', remedy: stopListener },
  {
    agent: 'libvirt',
    socket: 'libvirt/libvirt-sock',
    purpose: 'libvirt',
    remedy: 'Stop and disable libvirtd and its systemd sockets on the node.',
  },
  { agent: 'libvirt', port: '16514/tcp', purpose: 'live migration', remedy: stopListener },
  { agent: 'libvirt', port: '8022/tcp', purpose: 'cold migration', remedy: stopListener },
];

const inspectScript = pythonProgram(import.meta.url, 'scripts/inspect_node.py');

/** Returns the command that writes the `NodeFacts` of a node to `outputFile`. */
export function buildInspectCommand(node: NodeRequirements, hostIP: string, outputFile: string): string[] {
  const request = {
    interfaces: [node.tunnelInterface ?? [], 'br-tun', node.uplinks.map((uplink) => uplink.interface)].flat(),
    migrationCIDR: node.migrationCIDR,
    modules: ['openvswitch', 'geneve', 'tun', 'vhost_net'],
    paths: ['/var/lib/openvswitch', ...(node.virtType === undefined ? [] : ['/var/lib/libvirt', '/var/lib/nova'])],
    ports: listeners.flatMap(({ port }) => port ?? []),
    sockets: listeners.flatMap(({ socket }) => socket ?? []),
  };
  return ['python3', inspectScript, outputFile, hostIP, JSON.stringify(request)];
}

type NodeCheck = (node: NodeRequirements, facts: NodeFacts) => readonly Finding[];

const checkKVM: NodeCheck = ({ virtType }, { hasKVM }) => {
  if (virtType !== 'kvm') return [];
  if (hasKVM) return [passed('The kernel provides /dev/kvm.')];
  return [
    failed(
      'The kernel does not provide /dev/kvm.',
      'Enable hardware or nested virtualization and load kvm_intel or kvm_amd, or set spec.nova.virtType to qemu.',
    ),
  ];
};

const checkModules: NodeCheck = ({ virtType, hasPeers, tunnelInterface }, { modules }) => {
  const problems: Finding[] = [];
  const need = (name: string, report: typeof failed, impact: string): void => {
    if (!modules.includes(name))
      problems.push(
        report(
          `The module ${name} is missing, so ${impact}.`,
          `Install the package that provides ${name} for the running kernel.`,
        ),
      );
  };
  const hasKernelDatapath = modules.includes('openvswitch');
  if (hasPeers && tunnelInterface === undefined)
    need('openvswitch', failed, 'tunnels carry no traffic without a dedicated tunnelInterface');
  else need('openvswitch', warning, 'Open vSwitch uses the slower userspace datapath');
  if (hasKernelDatapath) need('geneve', hasPeers ? failed : warning, 'tunnels to other nodes carry no traffic');
  if (virtType !== undefined || !hasKernelDatapath) need('tun', failed, 'the node cannot create tap devices');
  if (virtType === 'kvm') need('vhost_net', warning, 'the network of instances is slower');
  return orPassed(problems, 'The required kernel modules are available.');
};

/** Returns the named interface, or by default the interface with the primary address of the node. */
function findInterface({ interfaces }: NodeFacts, name: string | undefined): NetworkInterface | undefined {
  return interfaces.find((link) => (name === undefined ? link.hasHostIP : link.name === name));
}

function reportMissingInterface(name: string, { interfaceNames }: NodeFacts): Finding {
  return failed(
    `The interface ${name} does not exist. The node has these interfaces: ${interfaceNames.join(', ')}.`,
    'Correct the name in spec.nodeGroups, or create the interface.',
  );
}

// The node agent applies the same rules to interfaces in configure_node_network.sh, which needs a running Open vSwitch.
const checkTunnelInterface: NodeCheck = ({ tunnelInterface: name, runningAgents }, facts) => {
  if (name === undefined) return [];
  const link = findInterface(facts, name);
  if (link === undefined) return [reportMissingInterface(name, facts)];
  // With the userspace datapath, the node agent moves the address to br-tun.
  const movedAddress = runningAgents.includes('ovs') ? findInterface(facts, 'br-tun')?.address : undefined;
  if (!link.address && !movedAddress)
    return [
      failed(`The tunnel interface ${name} has no IP address.`, 'Assign an address to it, or change tunnelInterface.'),
    ];
  if (!facts.modules.includes('openvswitch') && (link.hasHostIP || link.hasGateway || link.master !== ''))
    return [
      failed(
        `The node uses the tunnel interface ${name}, but the userspace datapath needs it exclusively.`,
        'Specify a dedicated tunnelInterface, or install the openvswitch kernel module.',
      ),
    ];
  return [passed(`The tunnel interface ${name} is usable.`)];
};

function checkExistingBridge(name: string, link: NetworkInterface | undefined, isOvsRunning: boolean): Finding {
  if (link?.isLinuxBridge === true)
    return failed(
      `The bridge ${name} is a Linux bridge, but OVN needs an Open vSwitch bridge.`,
      'Connect a veth pair to it. In networkMappings, specify the other end as interface, and a new name as bridge.',
    );
  if (link !== undefined) return passed(`The bridge ${name} exists.`);
  return (isOvsRunning ? failed : warning)(
    `The bridge ${name} does not exist.`,
    'Create it when the Open vSwitch Pod runs on the node, or set interface in networkMappings.',
  );
}

const checkUplinks: NodeCheck = ({ uplinks, runningAgents }, facts) =>
  uplinks.map(({ interface: name, isExistingBridge }) => {
    const link = findInterface(facts, name);
    if (isExistingBridge === true) return checkExistingBridge(name, link, runningAgents.includes('ovs'));
    if (link === undefined) return reportMissingInterface(name, facts);
    const subject = `The uplink interface ${name}`;
    const remedy =
      'In networkMappings, specify an interface that has no addresses or routes and is not part of a bond or bridge.';
    const isAttached = link.master === 'ovs-system' && runningAgents.includes('ovs');
    if (link.address !== '') return failed(`${subject} has the address ${link.address}.`, remedy);
    if (link.master !== '' && !isAttached) return failed(`${subject} belongs to ${link.master}.`, remedy);
    if (link.hasRoutes) return failed(`${subject} has routes.`, remedy);
    if (link.lacksCarrier) return warning(`${subject} has no carrier.`, 'Check the cable and the switch port.');
    return passed(`${subject} is usable.`);
  });

const checkMigrationNetwork: NodeCheck = ({ virtType, migrationCIDR }, { migrationAddress }) => {
  if (virtType === undefined || migrationCIDR === undefined) return [];
  if (migrationAddress !== '') return [passed(`The node receives migrations at ${migrationAddress}.`)];
  return [
    failed(
      `No active interface has an address in ${migrationCIDR}.`,
      'Assign an address to the node, or correct migrationCIDR in spec.nodeGroups.',
    ),
  ];
};

const checkMTU: NodeCheck = ({ tunnelInterface, tunnelMTU, uplinks, hasPeers }, facts) => {
  const compare = (name: string | undefined, mtu: number, field: string, report = failed): Finding[] => {
    const link = findInterface(facts, name);
    if (link === undefined) return [];
    const message = `The interface ${link.name} has the MTU ${link.mtu}, and ${field} is ${mtu}.`;
    return [
      link.mtu >= mtu
        ? passed(message)
        : report(message, `Raise the MTU of the interface and its network, or lower ${field}.`),
    ];
  };
  return [
    ...compare(tunnelInterface, tunnelMTU, 'spec.neutron.tunnelMTU', hasPeers ? failed : warning),
    ...uplinks.flatMap((uplink) =>
      compare(uplink.interface, uplink.mtu, `spec.neutron.providerNetworks[${uplink.providerNetwork}].mtu`),
    ),
  ];
};

const checkConflicts: NodeCheck = ({ virtType, runningAgents }, { ports, sockets }) =>
  orPassed(
    listeners
      .filter(({ agent }) => !runningAgents.includes(agent) && (agent === 'ovs' || virtType !== undefined))
      .filter(({ port, socket }) => (port === undefined ? sockets.includes(socket) : ports.includes(port)))
      .map(({ port, socket, purpose, remedy }) =>
        failed(
          `The ${port === undefined ? `socket ${socket}` : `port ${port}`} is in use, but the cloud needs it for ${purpose}.`,
          remedy,
        ),
      ),
    'No conflict with the CNI plugin or other software was found.',
  );

const checkHostPaths: NodeCheck = (_, { readOnlyPaths }) =>
  orPassed(
    readOnlyPaths.map((path) =>
      failed(`${path} is on a read-only file system.`, 'Mount a writable directory at this path, or use another node.'),
    ),
    'The state directories are on writable file systems.',
  );

const nodeChecks = {
  KVM: checkKVM,
  'Kernel modules': checkModules,
  'Tunnel interface': checkTunnelInterface,
  Uplinks: checkUplinks,
  Migration: checkMigrationNetwork,
  MTU: checkMTU,
  Conflicts: checkConflicts,
  'Host paths': checkHostPaths,
};

export function evaluateNode(node: NodeRequirements, facts: NodeFacts): CheckResult[] {
  return Object.entries(nodeChecks).flatMap(([check, run]) =>
    run(node, facts).map((finding) => Object.assign({ check }, finding)),
  );
}
