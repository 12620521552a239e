import type { RenderContext } from '../engine/scope.ts';
import type { IniSections } from '../engine/text.ts';
import { isHighlyAvailable, usesClusteredDependency } from './availability.ts';

/** Seconds after which the next address of a cluster of MariaDB is tried. */
export const databaseFailoverTimeoutSeconds = 1;

/**
 * A lost node does not close its connections, so the kernel keeps them open for about 15 minutes. Clients of a cluster time
 * out earlier and connect to another member. Clients of a single server keep the defaults, which also allow long queries.
 */
const clusterTimeouts = {
  database: {
    connection_parameters: `connect_timeout=${databaseFailoverTimeoutSeconds}&read_timeout=20&write_timeout=20`,
  },
  messaging: { heartbeat_timeout_threshold: 15 },
  // Milliseconds until it asks, and as many for the answer.
  network: { ovsdb_probe_interval: 10_000 },
};

/** For the section by which a service calls what it uses so. */
export function clusterClientTimeouts<Spec>(
  scope: RenderContext<Spec>,
  dependency: keyof typeof clusterTimeouts,
): IniSections[string] {
  return usesClusteredDependency(scope, dependency) ? clusterTimeouts[dependency] : {};
}

/** Seconds for which a Memcached that did not answer is done without; 300 by default, however soon it is back. */
const memcachedDeadRetrySeconds = 3;

/** Options of `[keystone_authtoken]` and `[cache]` that bound the wait for Keystone and Memcached. */
export function tokenValidationTimeouts<Spec>(scope: RenderContext<Spec>): {
  authtoken: IniSections[string];
  cache: IniSections[string];
} {
  return {
    authtoken: {
      http_connect_timeout: apiTimeout(scope, 10),
      memcache_pool_dead_retry: memcachedDeadRetrySeconds,
      memcache_pool_socket_timeout: 1,
    },
    cache: { memcache_dead_retry: memcachedDeadRetrySeconds },
  };
}

/** The environment of a Job, which wins over its files: one step of a migration may take an hour. */
export function jobDatabaseTimeoutEnv<Spec>(scope: RenderContext<Spec>): Readonly<Record<string, string>> | undefined {
  if (!usesClusteredDependency(scope, 'database')) return undefined;
  const sections = ['DATABASE', 'API_DATABASE', 'PLACEMENT_DATABASE'];
  return Object.fromEntries(sections.map((section) => [`OS_${section}__CONNECTION_PARAMETERS`, 'connect_timeout=10']));
}

/**
 * The keystoneauth `timeout` of a section that configures calls to another API. It applies to the connection and to each read.
 * Without it, an unresponsive API would eventually occupy all threads of its callers.
 */
export function apiCallTimeoutOptions<Spec>(scope: RenderContext<Spec>, seconds: number): IniSections[string] {
  return { timeout: apiTimeout(scope, seconds) };
}

/** Without high availability, a retry reaches the same Pod, so callers wait at least 30 s for an API that is only busy. */
function apiTimeout<Spec>(scope: RenderContext<Spec>, seconds: number): number {
  return isHighlyAvailable(scope) ? seconds : Math.max(seconds, 30);
}

/**
 * For the Pods of services, proxies and members of MariaDB: the kernel finds all idle connections to a lost node dead after
 * 8 s. Else a request waits for one of each pool after the other, and a transaction from there keeps its locks for two hours.
 */
export function tcpKeepaliveSysctls<Spec>(scope: RenderContext<Spec>): { sysctls?: { name: string; value: string }[] } {
  if (!isHighlyAvailable(scope) && (scope.cr.spec as { galeraEnabled?: boolean }).galeraEnabled !== true) return {};
  const settings = Object.entries({ time: '3', intvl: '1', probes: '5' });
  return { sysctls: settings.map(([name, value]) => ({ name: `net.ipv4.tcp_keepalive_${name}`, value })) };
}
