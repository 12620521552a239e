import type { RenderContext, PodDefaults } from '../../engine/render-context.ts';
import { getExternalServer } from './external-server.ts';
import { isHighlyAvailable, usesClusteredDependency } from '../config/availability.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { jobLoggingEnv } from '../config/logging.ts';

/** The connect timeout after which a client tries the next proxy address of a MariaDB cluster. */
export const databaseFailoverTimeoutSeconds = 1;

const databaseQueryTimeouts = 'read_timeout=20&write_timeout=20';

/**
 * Short client timeouts for clustered servers, so that a client switches to another server soon after a node is lost.
 * Without them, the kernel keeps the dead connection open for about 15 minutes. Clients of a single server keep the
 * defaults, which allow long queries.
 */
const clusterTimeouts = {
  database: {
    connection_parameters: `connect_timeout=${databaseFailoverTimeoutSeconds}&${databaseQueryTimeouts}`,
  },
  messaging: { heartbeat_timeout_threshold: 15 },
  // The OVSDB client sends a keepalive probe after this many idle milliseconds, and waits equally long for the reply.
  network: { ovsdb_probe_interval: 10_000 },
};

/** Returns a service's client timeout options for one dependency, such as the database. */
export function clusterClientTimeouts<Spec>(
  scope: RenderContext<Spec>,
  dependency: keyof typeof clusterTimeouts,
): IniSections[string] {
  return usesClusteredDependency(scope, dependency) ? clusterTimeouts[dependency] : {};
}

/**
 * Returns a service's timeout options for its database. An external server can also fail over. It keeps the default
 * connect timeout, because it has only one address and can be further away.
 */
export function databaseClientTimeouts<Spec>(scope: RenderContext<Spec>): IniSections[string] {
  return scope.hasDependency('database') && getExternalServer(scope) !== undefined && isHighlyAvailable(scope)
    ? { connection_parameters: databaseQueryTimeouts }
    : clusterClientTimeouts(scope, 'database');
}

/**
 * How long a client skips an unresponsive Memcached server. The upstream default is 300 s, even if the server returns
 * sooner.
 */
const memcachedDeadRetrySeconds = 3;

/**
 * Returns `[keystone_authtoken]` and `[cache]` options that limit how long a service waits for Keystone and Memcached.
 */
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

/**
 * Environment variables that remove the database read and write timeouts for a Job, because one migration step can take
 * an hour. The variables override the configuration files.
 */
const jobDatabaseTimeoutEnv = (ownSection: string) =>
  Object.fromEntries(
    ['DATABASE', 'API_DATABASE', 'PLACEMENT_DATABASE', ownSection.toUpperCase()].map((section) => [
      `OS_${section}__CONNECTION_PARAMETERS`,
      'connect_timeout=10',
    ]),
  );

/**
 * Returns the keystoneauth `timeout` option for calls to another API. It limits the connection attempt and each read.
 * Without a timeout, an unresponsive API would eventually block all threads of its callers.
 */
export function apiCallTimeoutOptions<Spec>(scope: RenderContext<Spec>, seconds: number): IniSections[string] {
  return { timeout: apiTimeout(scope, seconds) };
}

/**
 * Returns the timeout for API calls. Without high availability, the minimum is 30 s, because a retry would only reach
 * the same busy Pod.
 */
function apiTimeout<Spec>(scope: RenderContext<Spec>, seconds: number): number {
  return isHighlyAvailable(scope) ? seconds : Math.max(seconds, 30);
}

/**
 * TCP keepalive sysctls for Pods that must tolerate the loss of a node.
 *
 * They make the kernel close all idle connections to a lost node after 8 s. Without them, a request times out on each
 * pooled connection in turn. A transaction from the lost node would also keep its locks for two hours.
 */
export const tcpKeepaliveSysctls = Object.entries({ time: '3', intvl: '1', probes: '5' }).map(([name, value]) => ({
  name: `net.ipv4.tcp_keepalive_${name}`,
  value,
}));

/**
 * Returns the Pod settings that every OpenStack service uses: TCP keepalive sysctls for high availability, the
 * timeout settings for a database that can fail over, and the log format of Jobs.
 */
export function servicePodDefaults<Spec>(scope: RenderContext<Spec>, databaseSection = 'database'): PodDefaults {
  const jobEnv = {
    ...('connection_parameters' in databaseClientTimeouts(scope) && jobDatabaseTimeoutEnv(databaseSection)),
    ...jobLoggingEnv(scope),
  };
  return {
    sysctls: isHighlyAvailable(scope) ? tcpKeepaliveSysctls : undefined,
    jobEnv: Object.keys(jobEnv).length === 0 ? undefined : jobEnv,
  };
}
