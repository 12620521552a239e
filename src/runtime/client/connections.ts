import { createSecureContext } from 'node:tls';
import { Agent, ProxyAgent, type Dispatcher } from 'undici';
import type { ClientTlsOptions } from './credentials.ts';

/** Keep-alive connections to one server with one set of certificates. */
export interface ConnectionPools {
  readonly tls: ClientTlsOptions;
  /** A bounded pool. Requests beyond the limit are queued. */
  readonly forRequests: Dispatcher;
  /** An unbounded pool, because each watch occupies a connection for its whole duration. */
  readonly forWatches: Dispatcher;
  /** A separate pool, because a leader exits if its renewal waits behind slow requests for ten seconds. */
  readonly forLeases: Dispatcher;
}

/** Creates the pools. `limit` is the maximum number of connections for requests. */
export function createConnectionPools(
  tls: ClientTlsOptions,
  proxy: string | undefined,
  limit: number,
): ConnectionPools {
  // Share one TLS context among all connections, so that the certificates are parsed only once.
  const secureContext = createSecureContext(tls);
  return { tls, forRequests: createAgent(limit), forWatches: createAgent(undefined), forLeases: createAgent(limit) };

  function createAgent(connections: number | undefined): Dispatcher {
    // Disable HTTP/2, which undici 8 negotiates by default. For the operator's requests it costs more than it saves.
    const connect = {
      ...tls,
      secureContext,
      allowH2: false,
      timeout: 10_000,
      keepAlive: true,
      keepAliveInitialDelay: 30_000,
    };
    const options = {
      ...(connections !== undefined && { connections }),
      allowH2: false,
      keepAliveTimeout: 60_000,
      // Disable undici's timeouts. `HttpKubeClient` enforces its own, and a watch can be idle for a long time.
      headersTimeout: 0,
      bodyTimeout: 0,
    };
    if (proxy === undefined) return new Agent({ ...options, connect });
    return new ProxyAgent({ ...options, uri: proxy, requestTls: connect });
  }
}

/** Closes the pools in the background after their in-flight requests finish. */
export function drainConnectionPools(connections: ConnectionPools): void {
  for (const agent of [connections.forRequests, connections.forWatches, connections.forLeases]) {
    agent.close().catch(() => {
      // Ignore the error, which means that the pool was already closed.
    });
  }
}
