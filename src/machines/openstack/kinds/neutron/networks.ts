/** The networks that Neutron offers: provider networks, MTUs and DNS. */

import * as z from 'zod';
import { mtuField, providerNetworkNameField } from '../../nodes/ovn-client.ts';
import { celValidations, dnsNameField, qualifiedNamePattern } from '../../../resources/field-validation.ts';
import type { IniSections } from '../../config/secret-encodings.ts';

const ethernetMtu = 1500;
const vlanIdField = z.int().min(1).max(4094);

const dnsServerMessage = 'each DNS server must be an IPv4 or IPv6 address, such as 192.0.2.53';

const providerNetworkSchema = z.strictObject({
  name: providerNetworkNameField.describe(
    'Name of the physical network, as in `openstack network create --provider-physical-network NAME`.',
  ),
  mtu: mtuField(1280)
    .optional()
    .describe(
      'MTU of the physical network in bytes. Must not exceed the MTU of the uplink interfaces. Defaults to 1500.',
    ),
  vlanRanges: z
    .array(
      z
        .strictObject({
          start: vlanIdField.describe('First VLAN ID of the range.'),
          end: vlanIdField.describe('Last VLAN ID of the range.'),
        })
        .meta(celValidations({ rule: 'self.start <= self.end', message: 'start must not be greater than end' })),
    )
    .max(8)
    .optional()
    .describe(
      'VLAN IDs from which Neutron selects one if an administrator creates a VLAN network without --provider-segment. An explicit VLAN ID can be outside these ranges.',
    ),
});

export const networkFields = {
  providerNetworks: z
    .array(providerNetworkSchema)
    .max(64)
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] })
    .default([{ name: 'physnet1' }])
    .describe(
      'Physical networks on which administrators can create flat and VLAN networks. To connect nodes to them, set networkMappings in a node group. Defaults to one network named physnet1.',
    ),
  // The minimum leaves tenant networks an MTU of at least 1280 bytes after the tunnel overhead, as IPv6 requires.
  tunnelMTU: mtuField(1358)
    .default(ethernetMtu)
    .describe(
      'MTU in bytes of the network that carries the tunnels between nodes. New tenant networks get an MTU that is 58 bytes smaller, or 78 in an IPv6 cluster. Defaults to 1500.',
    ),
  dnsServers: z
    .array(
      z
        .string()
        .max(45)
        .refine((address) => z.union([z.ipv4(), z.ipv6()]).safeParse(address).success, dnsServerMessage)
        .meta(celValidations({ rule: 'isIP(self)', message: dnsServerMessage })),
    )
    .max(4)
    .optional()
    .describe(
      'IP addresses of the DNS resolvers that DHCP announces to instances if their subnet specifies none. In a control plane with a host-local network, defaults to the gateway address of that network. Otherwise, DHCP announces no resolver by default.',
    ),
  dnsDomain: dnsNameField(
    128,
    qualifiedNamePattern,
    'dnsDomain must be a domain name with at least two labels, such as cloud.example.org',
  )
    .default('openstack.internal')
    .describe(
      'Domain of the internal DNS names of ports. Instances on the same network can resolve each other as NAME.DOMAIN. Defaults to openstack.internal.',
    ),
};

export type NetworksSpec = z.output<z.ZodObject<typeof networkFields>>;

/** Returns the MTUs that the networks need on the nodes, as the field `requiredMTU` of an OVNNetwork. */
export function toRequiredMtu({ providerNetworks, tunnelMTU }: NetworksSpec) {
  return {
    tunnelMTU,
    providerNetworks: providerNetworks.map(({ name, mtu = ethernetMtu }) => ({ name, mtu })),
  };
}

/** Returns the options for the section `[DEFAULT]` of `neutron.conf`. */
export function networkDefaults({ providerNetworks, tunnelMTU, dnsDomain }: NetworksSpec): IniSections[string] {
  return {
    service_plugins: 'ovn-router,trunk,qos,port_forwarding',
    dns_domain: `${dnsDomain}.`,
    // Use the largest MTU, because this option caps all networks. `ml2Options` sets the MTU of each network.
    global_physnet_mtu: Math.max(tunnelMTU, ...providerNetworks.map(({ mtu = ethernetMtu }) => mtu)),
  };
}

/** Returns the options for the section `[ml2]` of `ml2_conf.ini`. */
export function ml2Options({ providerNetworks, tunnelMTU }: NetworksSpec): IniSections[string] {
  return {
    // Enable the DNS extension driver. The OVN router plugin always advertises the DNS API extensions, and Neutron
    // discards DNS names if the driver is missing.
    extension_drivers: 'port_security,qos,dns_domain_keywords',
    path_mtu: tunnelMTU,
    physical_network_mtus: providerNetworks.map(({ name, mtu = ethernetMtu }) => `${name}:${mtu}`).join(','),
  };
}

/** Returns the sections of `ml2_conf.ini` for flat and VLAN networks. */
export function providerNetworkSections({ providerNetworks }: NetworksSpec): IniSections {
  const ranges = providerNetworks.flatMap(({ name, vlanRanges = [] }) =>
    vlanRanges.length === 0 ? [name] : vlanRanges.map(({ start, end }) => `${name}:${start}:${end}`),
  );
  return {
    ml2_type_flat: { flat_networks: providerNetworks.map(({ name }) => name).join(',') },
    ml2_type_vlan: { network_vlan_ranges: ranges.join(',') },
  };
}

/**
 * Returns the value of `[ovn] dns_servers`. If the spec has no IPv4 or no IPv6 server, adds `0.0.0.0` or `::`, which
 * means "announce no resolver". Neutron would otherwise announce the resolver of its own Pod, which instances cannot
 * reach.
 */
export function dnsServersOption({ dnsServers = [] }: NetworksSpec): string {
  const ipv6 = dnsServers.filter((address) => address.includes(':'));
  const ipv4 = dnsServers.filter((address) => !ipv6.includes(address));
  return [...(ipv4.length === 0 ? ['0.0.0.0'] : ipv4), ...(ipv6.length === 0 ? ['::'] : ipv6)].join(',');
}
