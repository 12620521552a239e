import { BlockList, isIP, SocketAddress } from 'node:net';

/** Returns an IP address in canonical form (RFC 5952), or undefined if the text is not an IP address. */
export function canonicalIPAddress(address = ''): string | undefined {
  const version = isIP(address);
  if (version === 6) return new SocketAddress({ address, family: 'ipv6' }).address;
  return version === 4 ? address : undefined;
}

/** Returns a function that tests whether an IP address is in one of the CIDR ranges. Invalid text matches nothing. */
export function matchAddressRanges(ranges: readonly string[]): (address: string) => boolean {
  const familyOf = (address: string) => (isIP(address) === 6 ? 'ipv6' : 'ipv4');
  const list = new BlockList();
  for (const [network = '', length] of ranges.map((range) => range.split('/')))
    if (isIP(network) !== 0 && Number(length) <= (isIP(network) === 6 ? 128 : 32))
      list.addSubnet(network, Number(length), familyOf(network));
  return (address) => list.check(address, familyOf(address));
}
