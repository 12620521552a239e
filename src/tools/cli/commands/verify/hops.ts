/** The advice for each step of `scripts/ssh_checks.py` that tests a hop. */

interface Hop {
  readonly name: string;
  readonly advice: string;
  /** The arguments of a kubectl command that shows more. */
  readonly command?: string;
}

const listAgents = (component: string): string => `get pods -o wide -l app.kubernetes.io/component=${component}`;

const hops: Readonly<Record<string, Hop>> = {
  schedule: {
    name: 'scheduling',
    advice: 'Check that a compute node is up and enabled, and has 1 GiB of free memory and room for the image.',
    command: 'openstack shell -- openstack compute service list',
  },
  binding: {
    name: 'port binding',
    advice: 'Check that the compute node has the label openstack.k8s.io/network, and that its ovn-controller is ready.',
    command: listAgents('controller'),
  },
  boot: {
    name: 'the start of the virtual machine',
    advice: 'Check the log of nova-compute, and that the image is bootable and uses a serial console.',
    command: 'openstack logs nova',
  },
  dhcp: {
    name: 'DHCP',
    advice: 'Check that the guest has booted. Then check the ovn-controller of its node, which serves DHCP.',
    command: listAgents('controller'),
  },
  metadata: {
    name: 'metadata',
    advice: "Check the metadata agent on the compute node, and then Nova's metadata API.",
    command: listAgents('metadata-agent'),
  },
  gateway: {
    name: 'the gateway',
    advice: 'Check that a node of a group with the role gateway has a ready ovn-controller.',
    command: listAgents('controller'),
  },
  external: {
    name: 'the external network',
    advice:
      "Check that the switch port of the gateway node carries this VLAN, and that networkMappings names its interface. Then check the subnet's addresses, and the tunnel between the two nodes (UDP port 6081).",
  },
  ssh: {
    name: 'the SSH login',
    advice:
      "Check the image's SSH server. If the connection is refused, also check for a firewall that rejects port 22. If it hangs, compare spec.neutron.tunnelMTU with the MTU of the nodes.",
  },
};

/** Returns the lines that name the hop of a step and what to check next, or undefined if the step tests no hop. */
export function describeFailedHop(step: string, namespace: string): string | undefined {
  const hop = hops[step];
  if (hop === undefined) return undefined;
  const command = hop.command?.replace(/^\S+ \S+/, `  kubectl $& -n ${namespace}`);
  return `The first hop that failed is ${hop.name}. ${hop.advice}\n${command === undefined ? '' : `${command}\n`}`;
}
