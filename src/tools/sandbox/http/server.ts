import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Writable } from 'node:stream';
import type { AddressInfo } from 'node:net';
import { validateLoopbackHeaders } from '../../../kube/loopback.ts';
import { methodNotAllowedError, StatusError } from '../status-errors.ts';
import type { SimulatedCluster } from '../cluster.ts';
import { handleFaultApiRequest } from './fault-api.ts';
import { buildDiscoveryResponse } from './discovery.ts';
import { handleWithApiFaults } from './fault-injection.ts';
import { loadBuiltInShapes } from './openapi/built-in-shapes.ts';
import { readRequestBody, parseResourcePath } from './request.ts';
import { type ResourceRequest, handleResourceRequest, type ResourceResponse } from './resource-handlers.ts';
import { handleReview } from './reviews.ts';
import { errorToStatusResponse } from './status.ts';
import { unsupportedKindError } from './unsupported-kinds.ts';

export interface SandboxHttpOptions {
  readonly world: SimulatedCluster;
  /** The TCP port to listen on. The default, 0, selects a free port. */
  readonly port?: number;
}

/**
 * Serves the simulated cluster's Kubernetes API on loopback, for kubectl and other clients. There is no authentication,
 * but cross-site browser requests are rejected.
 */
export interface SandboxHttpServer {
  readonly url: string;
  /** Stops the server and closes all connections, including watches. */
  close(): Promise<void>;
}

export async function startSandboxHttpServer({ world, port = 0 }: SandboxHttpOptions): Promise<SandboxHttpServer> {
  const { registry } = world.api;
  registry.setBuiltInShapes(
    await loadBuiltInShapes(registry.all().flatMap(({ type, custom }) => (custom ? [] : [type]))),
  );
  const server = createServer((request, response) => {
    routeRequest(world, request, response).catch((error: unknown) => sendError(response, error));
  });
  // Disable the timeout, because a watch can be idle for a long time.
  server.requestTimeout = 0;
  // Use a long keep-alive timeout, so that the client closes idle connections first. If the server closes a connection
  // first, a request in flight can be lost.
  server.keepAliveTimeout = 90_000;
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const { port: boundPort } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${boundPort}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

async function routeRequest(
  world: SimulatedCluster,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const rejectionReason = validateLoopbackHeaders(request.headers);
  if (rejectionReason !== undefined) throw new StatusError('Forbidden', rejectionReason, 403);
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://sandbox');
  const path = pathname.length > 1 ? pathname.replace(/\/$/, '') : pathname;
  const { accept = '' } = request.headers;
  const method = request.method ?? 'GET';
  const { registry } = world.api;
  const isRead = isReadRequest(request);
  if (isRead && (await serveMetadata(world, path, accept, response))) return;
  const review = handleReview(method, path);
  if (review !== undefined) return sendJson(response, 201, review);
  const faultApiResponse = handleFaultApiRequest(world.faults, method, path);
  if (faultApiResponse !== undefined) return sendJson(response, 200, faultApiResponse);
  const target = parseResourcePath(path);
  if (target === undefined || !registry.all().some(({ type }) => type.group === target.group)) {
    if (!isRead && buildDiscoveryResponse(path, accept, registry.all()) !== undefined) throw methodNotAllowedError();
    const unsupportedError = target && unsupportedKindError(target);
    if (unsupportedError !== undefined) throw unsupportedError;
    return sendText(response, 404, '404 page not found\n');
  }
  return serveResource(world, target, searchParams, request, response);
}

const isReadRequest = ({ method }: IncomingMessage): boolean => method === 'GET' || method === 'HEAD';

/** Serves the health, discovery and OpenAPI paths. Returns false if the path is none of them. */
async function serveMetadata(
  { api: { registry } }: SimulatedCluster,
  path: string,
  accept: string,
  response: ServerResponse,
): Promise<boolean> {
  const discovery = buildDiscoveryResponse(path, accept, registry.all());
  if (HEALTH_PATHS.has(path)) sendText(response, 200, 'ok');
  else if (discovery !== undefined) sendJson(response, 200, discovery.body, discovery.contentType);
  else if (path === '/openapi/v2') {
    // Serve an empty OpenAPI v2 document. kubectl uses v2 only to validate the items of a List. Without a schema,
    // kubectl leaves that validation to the server.
    response.writeHead(200, { 'content-type': 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf' }).end();
  } else if (path.startsWith('/openapi/')) {
    // Import the OpenAPI module on first use, because it depends on a large library.
    const { getOpenApiDocument } = await import('./openapi/openapi.ts');
    const document = await getOpenApiDocument(path, registry.all());
    if (document !== undefined) sendJson(response, 200, document);
  }
  return response.headersSent;
}

async function serveResource(
  world: SimulatedCluster,
  target: ResourceRequest['target'],
  query: URLSearchParams,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const disconnected = new AbortController();
  response.once('close', () => disconnected.abort());
  const body = isReadRequest(request) ? { contentType: undefined, text: '' } : await readRequestBody(request);
  const call: ResourceRequest = {
    method: request.method ?? 'GET',
    target,
    query,
    accept: request.headers.accept,
    userAgent: request.headers['user-agent'],
    body,
    signal: disconnected.signal,
    warn: (warning) => void response.appendHeader('Warning', `299 - ${JSON.stringify(warning)}`),
  };
  const handle = () => handleResourceRequest(world.api, call);
  await sendResponse(response, await handleWithApiFaults(world.api, world.faults, call, handle));
}

async function sendResponse(response: ServerResponse, reply: ResourceResponse): Promise<void> {
  if (reply.text !== undefined) return sendText(response, reply.code, reply.text);
  if (reply.events === undefined) return sendJson(response, reply.code, reply.body);
  response.writeHead(200, { 'content-type': 'application/json', 'transfer-encoding': 'chunked' });
  response.flushHeaders();
  await streamEvents(response, reply.events);
}

/** Writes one JSON line per event, with backpressure. Returns when the events end or the client disconnects. */
export async function streamEvents(response: Writable, events: AsyncIterable<unknown>): Promise<void> {
  let resume = (): void => {};
  for (const name of ['drain', 'close']) response.on(name, () => resume());
  for await (const event of events) {
    if (response.destroyed) return;
    if (!response.write(`${JSON.stringify(event)}\n`)) await new Promise<void>((resolve) => (resume = resolve));
  }
  response.end();
}

function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const { code, body } = errorToStatusResponse(error);
  sendJson(response, code, body);
}

function sendJson(response: ServerResponse, code: number, body: object, contentType = 'application/json'): void {
  response.writeHead(code, { 'content-type': contentType }).end(JSON.stringify(body));
}

function sendText(response: ServerResponse, code: number, body: string): void {
  response.writeHead(code, { 'content-type': 'text/plain; charset=utf-8' }).end(body);
}

const HEALTH_PATHS = new Set(['/healthz', '/livez', '/readyz']);
