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

/** Returns a CIDR range in canonical form and without host bits: `10.0.0.5/24` becomes `10.0.0.0/24`. Keeps invalid text. */
export function maskAddressRange(range: string): string {
  const [text, length = ''] = range.split('/');
  const address = canonicalIPAddress(text);
  if (address === undefined || !/^\d+$/.test(length)) return range;
  const maskGroups = (groups: readonly number[], bits: number): number[] =>
    groups.map(
      (group, index) => group - (group % 2 ** Math.min(bits, Math.max(0, (index + 1) * bits - Number(length)))),
    );
  if (isIP(address) === 4) return `${maskGroups(address.split('.').map(Number), 8).join('.')}/${length}`;
  // A URL never writes the last groups as an IPv4 address.
  const [head = [], tail = []] = new URL(`http://[${address}]`).hostname
    .slice(1, -1)
    .split('::')
    .map((part) => (part === '' ? [] : part.split(':').map((group) => Number.parseInt(group, 16))));
  const groups = [...head, ...Array<number>(8 - head.length - tail.length).fill(0), ...tail];
  const masked = maskGroups(groups, 16).map((group) => group.toString(16));
  return `${canonicalIPAddress(masked.join(':'))}/${length}`;
}
