/** The advice for a failed step of `scripts/ssh_checks.py`. It suggests a setting only if the site lacks it. */

import type { Agent, NodeGroup, Site } from './site.ts';

/** The objects that a step has tested, as far as it knew them when it failed. */
export interface Subject {
  /** The compute node of the instance. */
  readonly node?: string;
  readonly gatewayNode?: string;
  readonly providerNetwork?: string;
  /** The prerequisite that the cloud lacks. */
  readonly missing?: 'image' | 'network';
}

interface Advice {
  readonly text: string;
  /** A command that shows more. */
  readonly command?: string;
}

interface Hop {
  readonly name: string;
  readonly advise: (site: Site, subject: Subject) => Advice;
}

const hops: Readonly<Record<string, Hop>> = {
  schedule: { name: 'scheduling', advise: adviseOnScheduling },
  binding: {
    name: 'port binding',
    advise: (site, { node }) =>
      adviseOnAgent(site, site.controller, node, 'Check its log and the log of Neutron for the port.'),
  },
  boot: {
    name: 'the start of the virtual machine',
    advise: (site, { node }) =>
      adviseOnAgent(
        site,
        site.compute,
        node,
        'Check its log, and that the image is bootable and uses a serial console.',
      ),
  },
  dhcp: {
    name: 'DHCP',
    advise: (site, { node }) =>
      adviseOnAgent(site, site.controller, node, 'It serves DHCP. Check that the guest has booted and uses DHCP.'),
  },
  metadata: {
    name: 'metadata',
    advise: (site, { node }) =>
      adviseOnAgent(site, site.metadata, node, "Check its log, and the log of Nova's metadata API."),
  },
  gateway: { name: 'the gateway', advise: adviseOnGateway },
  external: { name: 'the external network', advise: adviseOnUplink },
  ssh: { name: 'the SSH login', advise: adviseOnLogin },
};

export const isHop = (step: string): boolean => Object.hasOwn(hops, step);

/** Returns the lines that state what to do about a failed step, or '' if there is no advice. */
export function adviseOnStep(site: Site, step: string, subject: Subject): string {
  if (subject.missing !== undefined) return `${adviseOnInventory(site, subject.missing)}\n`;
  const hop = hops[step];
  if (hop === undefined) return '';
  const { text, command } = hop.advise(site, subject);
  return `The first hop that failed is ${hop.name}. ${text}\n${command === undefined ? '' : `  ${command}\n`}`;
}

function withPodList({ namespace }: Site, { component }: Agent, text: string): Advice {
  return { text, command: `kubectl get pods -n ${namespace} -o wide -l app.kubernetes.io/component=${component}` };
}

function adviseOnAgent(site: Site, agent: Agent, node = 'the compute node', ifReady: string): Advice {
  const pods = agent.pods.filter((pod) => pod.node === node);
  if (pods.length > 0) {
    const state = pods.some(({ isReady }) => isReady) ? `is ready. ${ifReady}` : 'is not ready.';
    return withPodList(site, agent, `The ${agent.name} on ${node} ${state}`);
  }
  const lacksLabel = agent.labeledNodes?.every(({ name }) => name !== node) === true;
  const fix = lacksLabel ? ` Add the label ${agent.label} to the node.` : '';
  return withPodList(site, agent, `No ${agent.name} runs on ${node}.${fix}`);
}

function adviseOnScheduling(site: Site): Advice {
  const { compute } = site;
  if (compute.pods.some(({ isReady }) => isReady))
    return {
      text: 'A nova-compute is ready. Check that its service is enabled, and that its node has 1 GiB of free memory and room for the image.',
      command: `kubectl openstack shell -n ${site.namespace} -- openstack compute service list`,
    };
  const fix = compute.labeledNodes?.length === 0 ? ` Add the label ${compute.label} to a node.` : '';
  return withPodList(site, compute, `No nova-compute is ready.${fix}`);
}

const findMapping = ({ networkMappings }: NodeGroup, network: string | undefined) =>
  networkMappings?.find(({ providerNetwork }) => providerNetwork === network);

const joinNames = (named: readonly { readonly name: string }[]): string => named.map(({ name }) => name).join(' or ');

function adviseOnGateway(site: Site, { providerNetwork = 'the provider network' }: Subject): Advice {
  const { controller, gatewaySetting } = site;
  const place = `in spec.nodeGroups of ${site.groupOwner}`;
  const mapping = `a network mapping for ${providerNetwork}`;
  const gateways = site.groups.filter(({ gateway }) => gateway === true);
  const connected = site.groups.filter((group) => findMapping(group, providerNetwork) !== undefined);
  const groups = gateways.filter((group) => connected.includes(group));
  if (groups.length === 0) {
    if (gateways.length > 0) return { text: `Add ${mapping} to the group ${joinNames(gateways)} ${place}.` };
    if (connected.length > 0) return { text: `Add ${gatewaySetting} to the group ${joinNames(connected)} ${place}.` };
    return { text: `Add ${gatewaySetting} and ${mapping} to a group ${place}.` };
  }
  if (!site.hasAppliedGroups) return { text: `The operator has not applied the gateways ${place} yet.` };

  const isGatewayGroup = (group: string): boolean => groups.some(({ name }) => name === group);
  const pods = controller.pods.filter(({ group }) => isGatewayGroup(group));
  if (pods.length === 0) {
    const lacksNode = controller.labeledNodes?.every((node) => !node.groups.some(isGatewayGroup)) === true;
    const fix = lacksNode ? ` No node with the label ${controller.label} belongs to that group.` : '';
    return withPodList(site, controller, `No ovn-controller runs in the gateway group ${joinNames(groups)}.${fix}`);
  }
  const unready = pods.filter(({ isReady }) => !isReady).map(({ node }) => node);
  const text =
    unready.length > 0
      ? `The ovn-controller is not ready on these gateway nodes: ${unready.join(', ')}.`
      : `The gateways of ${providerNetwork} are configured and ready. Check the logs of their ovn-controller, of ovn-northd and of Neutron.`;
  return withPodList(site, controller, text);
}

function adviseOnUplink(
  { controller, groups }: Site,
  { node, gatewayNode = 'the gateway node', providerNetwork }: Subject,
): Advice {
  const pod = controller.pods.find((each) => each.node === gatewayNode);
  const group = groups.find(({ name }) => name === pod?.group);
  const mapping = group && findMapping(group, providerNetwork);
  if (mapping?.hostLocal !== undefined)
    return {
      text: `Check that the subnet is ${mapping.hostLocal.cidr}, and that the firewall of ${gatewayNode} allows this range. Other hosts need a route to it through that node.`,
    };
  const uplink = mapping === undefined ? 'the uplink' : (mapping.interface ?? `the uplink of ${mapping.bridge}`);
  const tunnel = node === gatewayNode ? '' : `, and the tunnel between ${node} and ${gatewayNode} (UDP port 6081)`;
  return {
    text: `Check that the switch port of ${uplink} on ${gatewayNode} carries this network. Then check the addresses of the subnet${tunnel}.`,
  };
}

function adviseOnLogin(
  { tunnelMtu = 0, checkedMtu = 0 }: Site,
  { node, gatewayNode = 'the gateway node' }: Subject,
): Advice {
  const text =
    "Check the image's SSH server. If the connection is refused, also check for a firewall that rejects port 22.";
  if (node === gatewayNode) return { text };
  const devices = checkedMtu >= tunnelMtu ? 'the switches between' : 'the interfaces and the switches of';
  return {
    text: `${text} If it hangs, check that ${devices} ${node} and ${gatewayNode} support an MTU of ${tunnelMtu}.`,
  };
}

function adviseOnInventory({ inventories }: Site, missing: 'image' | 'network'): string {
  const declared = inventories.flatMap(({ metadata, spec: { images = [], networks = [] } = {} }) => {
    const entries =
      missing === 'image'
        ? images.map(({ name, visibility }) => ({ name, lacks: visibility === 'public' ? [] : ['visibility: public'] }))
        : networks.map(({ name, routerExternal, subnets = [] }) => ({
            name,
            lacks: [
              ...(routerExternal === true ? [] : ['routerExternal: true']),
              ...(subnets.length > 0 ? [] : ['a subnet']),
            ],
          }));
    return entries.map((entry) => ({ ...entry, inventory: `OpenStackInventory/${metadata.name}` }));
  });
  const [closest] = declared.toSorted((a, b) => a.lacks.length - b.lacks.length);
  if (closest === undefined) return 'Declare one in an OpenStackInventory.';
  const { name, lacks, inventory } = closest;
  return lacks.length === 0
    ? `${inventory} declares the ${missing} ${name}. Check the status of that inventory.`
    : `Declare one in ${inventory}. Its ${missing} ${name} lacks ${lacks.join(' and ')}.`;
}
