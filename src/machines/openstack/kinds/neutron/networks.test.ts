import { expect, it } from 'vitest';
import * as z from 'zod';
import { dnsServersOption, ml2Options, networkDefaults, networkFields, providerNetworkSections } from './networks.ts';

const parse = (spec: object) => z.object(networkFields).parse(spec);

it('gives each network its own MTU, below a global limit that allows the largest one', () => {
  const spec = parse({ tunnelMTU: 1450, providerNetworks: [{ name: 'a' }, { name: 'b', mtu: 9000 }] });
  expect(networkDefaults(spec)).toMatchObject({ global_physnet_mtu: 9000 });
  expect(ml2Options(spec)).toMatchObject({ path_mtu: 1450, physical_network_mtus: 'a:1500,b:9000' });
});

it('allows flat and VLAN networks on every provider network, with or without VLAN ranges', () => {
  const vlanRanges = [100, 300].map((start) => ({ start, end: start + 9 }));
  expect(providerNetworkSections(parse({ providerNetworks: [{ name: 'a' }, { name: 'b', vlanRanges }] }))).toEqual({
    ml2_type_flat: { flat_networks: 'a,b' },
    ml2_type_vlan: { network_vlan_ranges: 'a,b:100:109,b:300:309' },
  });
});

it.each([
  { dnsServers: undefined, option: '0.0.0.0,::' },
  { dnsServers: ['192.0.2.53', '192.0.2.54'], option: '192.0.2.53,192.0.2.54,::' },
  { dnsServers: ['2001:db8::53'], option: '0.0.0.0,2001:db8::53' },
])('never falls back to the cluster DNS if dnsServers is $dnsServers', ({ dnsServers, option }) => {
  expect(dnsServersOption(parse({ dnsServers }))).toBe(option);
});
