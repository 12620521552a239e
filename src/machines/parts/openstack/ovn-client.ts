import type { V1Probe } from '@kubernetes/client-node';
import type { KubeObject } from '../../../kube/object.ts';
import type { Files } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import type { Ini } from '../../engine/text.ts';
import { shown as tlsOptionsIn } from '../data/raft.ts';
import { staleClientProbe } from '../data/stale-clients.ts';
import { transportOf } from '../data/transport.ts';

/** What a client of OVN's databases reads of their OVNNetwork. */
export interface Network {
  readonly name: string;
  readonly northboundDBAddresses?: string;
  readonly southboundDBAddresses?: string;
}

/** The options of Neutron that name them, and their keys in the Secret that all who may speak to these databases have. */
const credentials = { private_key: 'tls.key', certificate: 'tls.crt', ca_cert: 'ca.crt' } as const;

const directory = '/etc/openstack/ovn';
const path = (key: string): string => `${directory}/${key}`;
const file = (key: string): string => `ovn-${key}`;

/** The OVNNetwork that Neutron uses. */
export function networkOf<Spec>(scope: Scope<Spec>): Network {
  const { name, object } = scope.peer('network');
  return networkIn(name, object);
}

export function networkIn(name: string, object: KubeObject | undefined): Network {
  return { ...(object?.['status'] as Partial<Network> | undefined), name };
}

/** The client certificate exists only after the OVNNetwork has started, so the configuration omits it until then. */
function hasAddresses({ southboundDBAddresses }: Network): boolean {
  return southboundDBAddresses !== undefined;
}

/** Of `[ovn]`: where these databases are, and who it is that asks. */
export function ovnSection(network: Network, ...databases: readonly ('nb' | 'sb')[]): Ini[string] {
  const { northboundDBAddresses: nb = '', southboundDBAddresses: sb = '' } = network;
  const shown = hasAddresses(network) ? Object.entries(credentials) : [];
  const options = databases.flatMap((database) => [
    [`ovn_${database}_connection`, { nb, sb }[database]],
    ...shown.map(([option, key]) => [`ovn_${database}_${option}`, path(key)]),
  ]);
  return Object.fromEntries(options) as Ini[string];
}

/**
 * Returns the liveness probe that restarts a Neutron process after one of its databases was rebuilt, combined with
 * `httpProbe`. Returns nothing for standalone databases, which have one address and no log index.
 */
export function ovnLiveness(
  network: Network,
  databases: readonly ('nb' | 'sb')[],
  httpProbe?: V1Probe,
): { readonly liveness?: V1Probe } {
  const { northboundDBAddresses: nb = '', southboundDBAddresses: sb = '' } = network;
  if (!sb.includes(',')) return {};
  const tlsOptions = tlsOptionsIn(directory);
  const remotes = databases.map((database) => ({ database, addresses: { nb, sb }[database], tlsOptions }));
  return { liveness: staleClientProbe(remotes, httpProbe) };
}

/** Path → key of the Secret `-config`, of what those options name. */
export function ovnPaths(network: Network): Readonly<Record<string, string>> {
  if (!hasAddresses(network)) return {};
  return Object.fromEntries(Object.values(credentials).map((key) => [path(key), file(key)]));
}

export function ovnFiles(network: Network): Files {
  if (!hasAddresses(network)) return {};
  const { name } = network;
  const secret = transportOf({ name });
  return Object.fromEntries(
    Object.values(credentials).map((key) => [file(key), [{ secret, key, of: `OVNNetwork/${name}`, as: 'pem' }]]),
  );
}
