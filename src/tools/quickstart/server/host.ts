/** Inspects the server on which the command runs. */
import { execFileSync } from 'node:child_process';
import { getServers } from 'node:dns';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { matchAddressRanges } from '../../../kube/ip-address.ts';
import type { Node } from '../../../kube/node-fit.ts';

/** The directories in which the node agents keep their state. */
export const stateDirectories: readonly string[] = ['/var/lib/nova', '/var/lib/libvirt', '/var/lib/openvswitch'];

const floatingRanges = ['172.30.0.0/24', '172.24.4.0/24', '192.168.233.0/24', '10.233.250.0/24'];

/** Returns the address of the node, if this computer has it. Prefers IPv4. */
export function findLocalAddress({ status }: Node): string | undefined {
  const local = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  const addresses = (status?.addresses ?? []).map(({ address }) => address).filter((text) => local.includes(text));
  return addresses.find((address) => !address.includes(':')) ?? addresses[0];
}

/** On x86-64, some hosts offer the device only for paravirtualized guests, so the CPU must have the extension too. */
export function hasKvm(): boolean {
  return (
    existsSync('/dev/kvm') && (process.arch !== 'x64' || /\b(vmx|svm)\b/.test(readFileSync('/proc/cpuinfo', 'utf8')))
  );
}

/** A directory that the user cannot read counts as used. */
export function listUsedStateDirectories(): string[] {
  return stateDirectories.filter((path) => {
    try {
      return existsSync(path) && readdirSync(path).length > 0;
    } catch {
      return true;
    }
  });
}

/** Returns the addresses, routes, routers and name servers of this computer, as CIDR ranges. */
export function listUsedRanges(): string[] {
  const output = execFileSync('ip', ['-json', '-4', 'route', 'show', 'table', 'all'], { encoding: 'utf8' });
  const routes = JSON.parse(output) as { dst: string; gateway?: string }[];
  return [...routes.flatMap(({ dst, gateway }) => [dst, gateway ?? 'default']), ...getServers()]
    .filter((range) => range !== 'default')
    .map((range) => (range.includes('/') ? range : `${range}/32`));
}

/** Returns a range for floating IPs. The node agent checks it again at each start. */
export function selectFloatingRange(used: readonly string[]): string {
  const contains = (outer: string, inner: string): boolean => matchAddressRanges([outer])(inner.split('/')[0]!);
  const range = floatingRanges.find((free) => !used.some((other) => contains(free, other) || contains(other, free)));
  if (range !== undefined) return range;
  throw new Error(
    `This server uses all of ${floatingRanges.join(', ')}. Write the manifest from the sample yourself, with another range.`,
  );
}
