/**
 * Liveness probes that reconnect the clients of a rebuilt or restored OVN Raft cluster.
 *
 * An OVSDB client keeps the highest Raft log index that it has seen in memory, and rejects every server with a lower
 * index ("clustered database server has stale data"). See docs/adr/0030-ovn-client-recovery-and-upgrade-order.md.
 */
import type { V1Probe } from '@kubernetes/client-node';
import { asset, shellCommand } from '../engine/asset.ts';

const northdScript = asset(import.meta.url, 'scripts/northd_liveness.sh');
const ovnControllerScript = asset(import.meta.url, 'scripts/ovn_controller_liveness.sh');
const ovsdbClientScript = asset(import.meta.url, 'scripts/ovsdb_client_liveness.sh');

/** The name, the global table and the port of each database. */
const databases = { nb: ['OVN_Northbound', 'NB_Global', 6641], sb: ['OVN_Southbound', 'SB_Global', 6642] };

/** Returns a liveness command for ovn-northd that resets the log index of each disconnected database. */
export function northdLivenessCommand(controlSocket: string): string[] {
  return shellCommand(northdScript, controlSocket);
}

/** Returns a liveness command for ovn-controller that resets its log index while it is disconnected. */
export function ovnControllerLivenessCommand(openVSwitchDbAddress: string, tlsOptions: readonly string[]): string[] {
  return shellCommand(ovnControllerScript, openVSwitchDbAddress, ...tlsOptions);
}

/**
 * Returns a liveness probe for a client of the Python OVSDB library, which has no reset command. The probe fails if the
 * process has no connection to a database that accepts a new client. It passes while the database is down.
 *
 * @param remotes The databases, each with its comma-separated member addresses, such as `ssl:10.96.0.7:6642`.
 * @param tlsOptions The command-line options for the client certificate.
 * @param httpProbe An HTTP liveness probe of the same container. Its request and its timing are kept.
 */
export function staleOvsdbClientProbe(
  remotes: readonly { readonly database: 'nb' | 'sb'; readonly addresses: string }[],
  tlsOptions: readonly string[],
  httpProbe?: V1Probe,
): V1Probe {
  const { httpGet, ...timing } = httpProbe ?? { periodSeconds: 10, failureThreshold: 6 };
  const url = httpGet && `${(httpGet.scheme ?? 'HTTP').toLowerCase()}://127.0.0.1:${httpGet.port}${httpGet.path}`;
  const checks = remotes.flatMap(({ database, addresses }) => [...databases[database], addresses]);
  const command = shellCommand(ovsdbClientScript, url ?? '', tlsOptions.join(' '), ...checks);
  // One second between the samples, and three seconds for each database.
  const timeoutSeconds = (httpProbe?.timeoutSeconds ?? 5) + 1 + 3 * remotes.length;
  return { ...timing, timeoutSeconds, exec: { command } };
}
