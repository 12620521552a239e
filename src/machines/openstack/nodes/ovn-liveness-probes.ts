/**
 * Liveness probes that reconnect clients after an OVN Raft cluster is rebuilt or restored.
 *
 * An OVSDB client remembers the highest Raft log index that it has received. It rejects every server with a lower index
 * ("clustered database server has stale data"). See docs/adr/0012-clusters-recover-without-the-operator.md.
 */
import type { V1Probe } from '@kubernetes/client-node';
import { asset, shellCommand } from '../../engine/asset.ts';

const northdScript = asset(import.meta.url, 'scripts/northd_liveness.sh');
const ovnControllerScript = asset(import.meta.url, 'scripts/ovn_controller_liveness.sh');
const ovsdbClientScript = asset(import.meta.url, 'scripts/ovsdb_client_liveness.sh');

/** The name, the global table and the port of each database. */
const databases = { nb: ['OVN_Northbound', 'NB_Global', 6641], sb: ['OVN_Southbound', 'SB_Global', 6642] };

/**
 * Returns the liveness command for ovn-northd. For each disconnected database, it resets the remembered Raft log index,
 * so that ovn-northd can reconnect to a rebuilt cluster.
 */
export function northdLivenessCommand(controlSocket: string): string[] {
  return shellCommand(northdScript, controlSocket);
}

/**
 * Returns the liveness command for ovn-controller. While the database is disconnected, it resets the remembered Raft
 * log index, so that ovn-controller can reconnect to a rebuilt cluster.
 */
export function ovnControllerLivenessCommand(openVSwitchDbAddress: string, tlsOptions: readonly string[]): string[] {
  return shellCommand(ovnControllerScript, openVSwitchDbAddress, ...tlsOptions);
}

/**
 * Returns a liveness probe that restarts a Python OVSDB client when the client cannot reconnect. The library has no
 * command to reset its state. The probe fails if a database accepts new connections but the process is not connected to
 * it. The probe passes while the database itself is down.
 *
 * @param remotes The databases, each with its comma-separated server addresses, such as `ssl:10.96.0.7:6642`.
 * @param tlsOptions The command-line options for the client certificate.
 * @param httpProbe The container's HTTP liveness probe. The returned probe sends the same request and keeps the same
 * timing.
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
  // Extend the timeout for the probe script, which pauses 1 s between its connection checks and needs up to 3 s for
  // each database.
  const timeoutSeconds = (httpProbe?.timeoutSeconds ?? 5) + 1 + 3 * remotes.length;
  return { ...timing, timeoutSeconds, exec: { command } };
}
