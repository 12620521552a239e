import type { V1Probe } from '@kubernetes/client-node';
import * as z from 'zod';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { staleOvsdbClientProbe } from './ovn-liveness-probes.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { CertificateSecretID } from '../tls/certificate-secrets.ts';
import { transportSecretName } from '../tls/transport-certificate.ts';
import { patternStringField } from '../../resources/field-validation.ts';
import type { ContainerMount } from '../../resources/pods/pod-spec.ts';
import type { IniSections } from '../config/secret-encodings.ts';

/** The spec of a kind that connects to OVN. */
export interface OvnClientSpec {
  /** The name of the OVNNetwork resource. */
  readonly ovnRef?: string | undefined;
}

/** The name of a provider network. Neutron and the bridge mappings of OVN use the same name. */
export const providerNetworkNameField = patternStringField(
  32,
  /^[A-Za-z][-A-Za-z0-9_]*$/,
  'the name of a provider network must start with a letter and contain only letters, digits, hyphens and underscores, such as physnet1',
);

/** An MTU in bytes. */
export const mtuField = (minimum: number) => z.int().min(minimum).max(9216);

/** The name and database addresses of an OVNNetwork, as clients read them from its status. */
export interface OvnConnectionInfo {
  readonly name: string;
  readonly northboundDBAddresses?: string | undefined;
  readonly southboundDBAddresses?: string | undefined;
}

/** Maps each Neutron OVN TLS option, by its suffix, to a key in the client certificate's Secret. */
const tlsOptionKeys = { private_key: 'tls.key', certificate: 'tls.crt', ca_cert: 'ca.crt' } as const;

const tlsDirectory = '/etc/openstack/ovn';
const mountPathFor = (key: string): string => `${tlsDirectory}/${key}`;
const configKeyFor = (key: string): string => `ovn-${key}`;

/** Returns the connection details of the OVNNetwork that a resource depends on. */
export function getOvnConnectionInfo<Spec>(scope: RenderContext<Spec>): OvnConnectionInfo {
  const { name, object } = scope.dependency('network');
  return ovnConnectionInfoFromStatus(name, object);
}

/** Blocks the configuration until the OVNNetwork has reported the addresses of its databases. */
export function checkOvnAddresses<Spec>(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const { northboundDBAddresses, southboundDBAddresses } = getOvnConnectionInfo(scope);
  if (northboundDBAddresses !== undefined && southboundDBAddresses !== undefined) return undefined;
  const { kind, name, object } = scope.dependency('network');
  const message = `${kind}/${name} ${object === undefined ? 'does not exist' : 'has not reported the addresses of its databases yet'}`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
}

export function ovnConnectionInfoFromStatus(
  name: string,
  object: StoredResource<unknown, OvnConnectionInfo> | undefined,
): OvnConnectionInfo {
  return { ...object?.status, name };
}

/**
 * Returns true once the OVNNetwork has published its database addresses. Until then, the configuration omits the client
 * certificate, which may not exist yet.
 */
function hasAddresses({ southboundDBAddresses }: OvnConnectionInfo): boolean {
  return southboundDBAddresses !== undefined;
}

/** Returns the `[ovn]` options for the given databases: their addresses and the paths of the client certificate. */
export function ovnConfigSection(
  network: OvnConnectionInfo,
  ...databases: readonly ('nb' | 'sb')[]
): IniSections[string] {
  const { northboundDBAddresses: nb = '', southboundDBAddresses: sb = '' } = network;
  const tlsEntries = hasAddresses(network) ? Object.entries(tlsOptionKeys) : [];
  const options = databases.flatMap((database) => [
    [`ovn_${database}_connection`, { nb, sb }[database]],
    ...tlsEntries.map(([option, key]) => [`ovn_${database}_${option}`, mountPathFor(key)]),
  ]);
  return Object.fromEntries(options) as IniSections[string];
}

/**
 * Returns a liveness probe for a Python client of OVN. The probe restarts a process that cannot reconnect after the OVN database
 * cluster is rebuilt. It also runs `httpProbe`. Standalone OVN databases do not have this problem, so their clients get
 * no such probe.
 */
export function ovnClientLivenessProbe(
  network: OvnConnectionInfo,
  databases: readonly ('nb' | 'sb')[],
  httpProbe?: V1Probe,
): { readonly liveness?: V1Probe } {
  const { northboundDBAddresses: nb = '', southboundDBAddresses: sb = '' } = network;
  if (!sb.includes(',')) return {};
  const remotes = databases.map((database) => ({ database, addresses: { nb, sb }[database] }));
  return { liveness: staleOvsdbClientProbe(remotes, ovnTlsArgs(tlsDirectory), httpProbe) };
}

/** Maps the container path of each OVN client TLS file to its key in the `-config` Secret. */
export function ovnClientCertificatePaths(network: OvnConnectionInfo): Readonly<Record<string, string>> {
  if (!hasAddresses(network)) return {};
  return Object.fromEntries(Object.values(tlsOptionKeys).map((key) => [mountPathFor(key), configKeyFor(key)]));
}

/**
 * Returns the name of the Secret from which a node agent gets `key`: `tls.key`, `tls.crt` or `ca.crt`. Only the
 * southbound database accepts the chassis certificate. `ca.crt` always holds the CA of the servers.
 */
export function chassisSecretName(network: OvnConnectionInfo, key: string): string {
  const { chassis, transport } = CertificateSecretID;
  return managedResourceName(network, key === 'ca.crt' ? transport : chassis);
}

/** Returns the OVN key, certificate and CA of a control plane Pod or of a chassis, as files for a config Secret. */
export function ovnClientCertificateFiles(network: OvnConnectionInfo, client?: 'chassis'): FileTemplates {
  if (!hasAddresses(network)) return {};
  return Object.fromEntries(
    Object.values(tlsOptionKeys).map((key) => {
      const secret = client === 'chassis' ? chassisSecretName(network, key) : transportSecretName(network);
      return [configKeyFor(key), [{ secret, key, owner: `OVNNetwork/${network.name}`, encoding: 'pem' }]];
    }),
  );
}

const transportCertificateDirectory = '/etc/ovn-transport';

/** Mounts the certificate that the OVN databases and their clients use for mutual TLS. */
export function ovnCertificateMount<Spec>(scope: RenderContext<Spec>): ContainerMount {
  return { path: transportCertificateDirectory, secret: transportSecretName(scope) };
}

/**
 * Returns the TLS command-line options that all OVN and OVSDB commands accept, for the certificate files in
 * `directory`.
 */
export function ovnTlsArgs(
  directory = transportCertificateDirectory,
  caFile = `${directory}/ca.crt`,
): readonly string[] {
  return [`--private-key=${directory}/tls.key`, `--certificate=${directory}/tls.crt`, `--ca-cert=${caFile}`];
}
