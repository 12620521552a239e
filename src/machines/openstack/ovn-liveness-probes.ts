/**
 * Liveness probes that reconnect the clients of a rebuilt or restored OVN Raft cluster.
 *
 * An OVSDB client keeps the highest Raft log index that it has seen in memory, and rejects every server with a lower
 * index ("clustered database server has stale data"). See docs/adr/0030-ovn-client-recovery-and-upgrade-order.md.
 */
import type { V1Probe } from '@kubernetes/client-node';

/** The connection details of an OVN database. */
export interface OvsdbRemote {
  readonly database: 'nb' | 'sb';
  /** The comma-separated member addresses, such as `ssl:10.96.0.7:6642`, or a shell expression that yields them. */
  readonly addresses: string;
  /** The command-line options for the client certificate. */
  readonly tlsOptions: readonly string[];
}

const databases = {
  nb: { name: 'OVN_Northbound', globalTable: 'NB_Global', port: 6641 },
  sb: { name: 'OVN_Southbound', globalTable: 'SB_Global', port: 6642 },
};

/** Returns a shell command that prints the global options of a database, and fails if no leader responds in time. */
function dumpGlobalOptions({ database, addresses, tlsOptions }: OvsdbRemote): string {
  const { name, globalTable } = databases[database];
  return `ovsdb-client --timeout=3 ${tlsOptions.join(' ')} dump "${addresses}" ${name} ${globalTable} options 2>/dev/null`;
}

/** Returns a liveness command for ovn-northd that resets the log index of each disconnected database. */
export function northdLivenessCommand(controlSocket: string): string[] {
  const script = `ctl="ovn-appctl -t ${controlSocket}"
for db in nb sb; do
  status=$($ctl $db-connection-status)
  [ "$status" = connected ] || $ctl $db-cluster-state-reset
done`;
  return ['sh', '-ec', script];
}

/**
 * Returns a liveness command for ovn-controller that resets its log index while it is disconnected. The reset waits until
 * northd has written to the database, because ovn-controller removes the flows of its node if the database is empty.
 */
export function ovnControllerLivenessCommand(southbound: OvsdbRemote): string[] {
  const script = `ctl="ovn-appctl -t ovn-controller"
status=$($ctl connection-status)
if [ "$status" != connected ] && ${dumpGlobalOptions(southbound)} | grep -q northd_internal_version; then
  $ctl sb-cluster-state-reset
fi`;
  return ['sh', '-ec', script];
}

/**
 * Returns a liveness probe for a client of the Python OVSDB library, which has no reset command. The probe fails if the
 * process has no connection to a database that accepts a new client. It passes while the database is down.
 *
 * A stale client connects briefly on each retry, so a connection counts only if it lasts for one second. It must also
 * belong to the user of the container, because a Pod on the host network sees the connections of ovn-controller.
 *
 * @param httpProbe An HTTP liveness probe of the same container. Its request and its timing are kept.
 */
export function staleOvsdbClientProbe(remotes: readonly OvsdbRemote[], httpProbe?: V1Probe): V1Probe {
  const { httpGet, ...timing } = httpProbe ?? { periodSeconds: 10, failureThreshold: 6 };
  const url = httpGet && `${(httpGet.scheme ?? 'HTTP').toLowerCase()}://127.0.0.1:${httpGet.port}${httpGet.path}`;
  const checks = remotes.map((remote) => {
    const { name, port } = databases[remote.database];
    return `if ! echo "$lasting" | grep -q ':${port.toString(16).toUpperCase()} ' && ${dumpGlobalOptions(remote)} >/dev/null; then
  echo "${name} is available, but this process is not connected to it"; exit 1
fi`;
  });
  const script = [
    ...(url === undefined ? [] : [`curl -fsSk --noproxy '*' -A kube-probe -o /dev/null ${url}`]),
    `connections() { cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v uid="$(id -u)" '$4 == "01" && $8 == uid { print $3, $10 }' | sort -u; }`,
    'lasting=$({ connections; sleep 1; connections; } | sort | uniq -d)',
    ...checks,
  ];
  // One second between the samples, and three seconds for each database.
  const timeoutSeconds = (httpProbe?.timeoutSeconds ?? 5) + 1 + 3 * remotes.length;
  return { ...timing, timeoutSeconds, exec: { command: ['sh', '-ec', script.join('\n')] } };
}
