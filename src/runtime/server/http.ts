import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Express, NextFunction } from 'express';
import helmet from 'helmet';
import type { Registry } from '@prometheus-io/client';
import { type Clock, sleep } from '../../kube/clock.ts';
import type { HealthCheck } from './health-checks.ts';
import { createLimitedHttpServer } from './connection-limits.ts';
import { describeRequestFailure, type RequestFailure } from './request-failure.ts';

/** Serves /healthz, /readyz, /metrics and any mounted routes. Resolves when the server is listening. */
export async function startHealthAndMetricsServer(options: HealthServerOptions): Promise<HttpServer> {
  let cachedMetrics = { at: -Infinity, text: Promise.resolve('') };
  const sendMetrics = async (response: ServerResponse): Promise<void> => {
    const at = options.clock.monotonic();
    // Cache the metrics text. Computing it visits every custom resource, and clients can call this endpoint without a
    // rate limit.
    if (at - cachedMetrics.at >= metricsCacheMs) cachedMetrics = { at, text: options.metrics.metrics() };
    sendText(response, 200, await cachedMetrics.text, options.metrics.contentType);
  };
  const app = options.mount === undefined ? undefined : await createApp(options.mount, options.onError);
  return serve(options, async (request, response) => {
    const path = request.method === 'GET' || request.method === 'HEAD' ? request.url?.split('?')[0] : undefined;
    if (path === '/healthz') sendCheckResults(response, options.health);
    else if (path === '/readyz') sendCheckResults(response, options.readiness);
    else if (path === '/metrics') await sendMetrics(response);
    else if (app === undefined) sendText(response, 404, 'Not Found\n');
    else app(request, response);
  });
}

/** How long a /metrics response is reused. */
const metricsCacheMs = 1_000;

/**
 * Starts an HTTP server with only the routes that `mount` adds, without health or metrics endpoints. Resolves when the
 * server is listening. The first request calls `mount`, so an unused web UI needs no memory.
 */
export function startWebServer(options: ListenOptions & { readonly mount: MountRoutes }): Promise<HttpServer> {
  let app: Promise<RequestListener> | undefined;
  return serve(options, async (request, response) => {
    // Discard a failed attempt, so that the next request tries again.
    app ??= createApp(options.mount, options.onError).catch((error: unknown) => {
      app = undefined;
      throw error;
    });
    (await app)(request, response);
  });
}

async function createApp(mount: MountRoutes, onError: ListenOptions['onError']): Promise<RequestListener> {
  const { default: express } = await import('express');
  const app = express();
  app.disable('x-powered-by');
  await mount(app);
  return app.use((error: unknown, request: IncomingMessage, response: ServerResponse, _next: NextFunction) =>
    failRequest(error, request, response, onError),
  );
}

/** Reports an unexpected error, and ends the response unless a route has already done so. */
function failRequest(
  error: unknown,
  request: IncomingMessage,
  response: ServerResponse,
  onError: ListenOptions['onError'],
): void {
  onError?.(describeRequestFailure(error, request));
  if (!response.headersSent) sendText(response, 500, 'Internal Server Error\n');
  else if (!response.writableEnded) response.destroy();
}

async function serve(
  { clock, host = '127.0.0.1', port: requestedPort = 8080, onError }: ListenOptions,
  handle: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
): Promise<HttpServer> {
  const setSecurityHeaders = helmet({
    contentSecurityPolicy: { useDefaults: false, directives: cspDirectives },
    strictTransportSecurity: false,
    // Use `same-origin` rather than `no-referrer`. With `no-referrer`, browsers send `Origin: null` even for the web
    // UI's own forms.
    referrerPolicy: { policy: 'same-origin' },
  });
  const server = createLimitedHttpServer((request, response) =>
    setSecurityHeaders(request, response, () => {
      handle(request, response).catch((error: unknown) => failRequest(error, request, response, onError));
    }),
  );
  await listen(server, requestedPort, host);
  const { address, port, family } = server.address() as AddressInfo;
  return {
    port,
    url: `http://${family === 'IPv6' ? `[${address}]` : address}:${port}`,
    close: (graceMs = 1_000) => close(server, clock, graceMs),
  };
}

export interface ListenOptions {
  readonly clock: Clock;
  /** The address to listen on. Defaults to the loopback address. */
  readonly host?: string;
  /** Defaults to 8080. Use 0 for any free port. */
  readonly port?: number;
  /** Called for each unexpected error. A route that sends its own error response must also pass the error to `next`. */
  readonly onError?: (failure: RequestFailure) => void;
}

/** Adds routes to an Express application. It may return a promise. */
type MountRoutes = (app: Express) => unknown;

export interface HealthServerOptions extends ListenOptions {
  /** Liveness checks. The process should be restarted if one fails. */
  readonly health: HealthChecks;
  /** Readiness checks. The process should receive no traffic while one fails. */
  readonly readiness: HealthChecks;
  readonly metrics: Pick<Registry, 'contentType' | 'metrics'>;
  /** Adds further routes to the server. */
  readonly mount?: MountRoutes;
}

export type HealthChecks = Readonly<Record<string, HealthCheck>>;

export interface HttpServer {
  readonly port: number;
  readonly url: string;
  /**
   * Stops accepting connections and closes idle ones immediately. Active connections are closed after their response or
   * after `graceMs`.
   */
  close(graceMs?: number): Promise<void>;
}

/** The Content Security Policy. It forbids external resources and inline scripts and styles. */
const cspDirectives = {
  'default-src': ["'none'"],
  'script-src': ["'self'"],
  'style-src': ["'self'"],
  'img-src': ["'self'", 'data:'],
  'connect-src': ["'self'"],
  'base-uri': ["'none'"],
  'form-action': ["'self'"],
  'frame-ancestors': ["'none'"],
};

/** Responds in the format of kube-apiserver: one line per check, with status 503 if any check fails. */
function sendCheckResults(response: ServerResponse, checks: HealthChecks): void {
  const results = Object.entries(checks).map(([name, check]) => ({ name, reason: check() }));
  const lines = results.map(({ name, reason }) =>
    reason === undefined ? `[+]${name} ok` : `[-]${name} failed: ${reason}`,
  );
  sendText(response, results.some(({ reason }) => reason !== undefined) ? 503 : 200, `${lines.join('\n')}\n`);
}

function sendText(response: ServerResponse, status: number, text: string, type = 'text/plain; charset=utf-8'): void {
  response.statusCode = status;
  response.setHeader('Content-Type', type).setHeader('Cache-Control', 'no-store').end(text);
}

function listen(server: Server, port: number, host: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const advice =
        error.code === 'EADDRINUSE'
          ? 'the port is already in use. Choose another port with the operator flag --http-port (metrics and health checks) or --web-port (web UI)'
          : error.message;
      reject(new Error(`cannot listen on ${host}:${port} (${error.code}): ${advice}`, { cause: error }));
    });
    // As in Kubernetes components, a wildcard means all IP families. Without a host, Node.js uses those that exist.
    server.listen(port, ['0.0.0.0', '::'].includes(host) ? undefined : host, () => {
      server.removeAllListeners('error');
      resolve();
    });
  });
}

async function close(server: Server, clock: Clock, graceMs: number): Promise<void> {
  const closed = new AbortController();
  const done = new Promise<void>((resolve) => server.close(() => resolve()));
  void done.then(() => closed.abort());
  // Wait until all connections have closed or `graceMs` has passed, then close any that remain.
  await Promise.race([done, sleep(clock, graceMs, closed.signal)]);
  server.closeAllConnections();
  await done;
}
