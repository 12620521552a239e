/**
 * Listeners and addresses for the IP family of the cluster's Services (ADR 22). An IPv4 cluster gets only IPv4
 * listeners, because its hosts may have no IPv6. Loopback listeners use 127.0.0.1, which every Pod has.
 */

import type { RenderContext } from '../../engine/render-context.ts';

/** The part of a `RenderContext` that determines the IP family. */
export type IPFamilyScope = Pick<RenderContext<unknown>, 'settings'>;

/** Returns true if the Services of the cluster have IPv6 addresses. The Pods may also have IPv4 addresses. */
export function usesIPv6({ settings }: IPFamilyScope): boolean {
  return settings.ipFamily === 'IPv6';
}

/** Returns the address with which a server listens on all addresses of its Pod. On Linux, `::` also accepts IPv4. */
export function wildcardAddress(scope: IPFamilyScope): string {
  return usesIPv6(scope) ? '::' : '0.0.0.0';
}

/** Returns `wildcardAddress` with a port, such as `[::]:5000`. */
export function listenAddress(scope: IPFamilyScope, port: number): string {
  return `${urlHost(wildcardAddress(scope))}:${port}`;
}

/** Returns a hostname or an IP address in the form that a port can follow. An IPv6 address gets brackets. */
export function urlHost(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}
