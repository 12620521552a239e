import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { validateLoopbackHeaders } from '../../../kube/loopback.ts';
import { CommandError } from '../../command.ts';

/** The web UI of the operator, and the user's token for it. */
export interface Upstream {
  readonly connect: () => Promise<Duplex>;
  readonly getToken: () => Promise<string>;
}

/** Sends an authenticated request on a new connection. Resolves when the response headers arrive. */
export async function requestUpstream(
  upstream: Upstream,
  options: RequestOptions,
  body?: Readable,
): Promise<IncomingMessage> {
  const token = await upstream.getToken();
  const connection = await upstream.connect();
  return new Promise((resolve, reject) => {
    const request = httpRequest({ ...options, createConnection: () => connection }, resolve);
    request.on('error', reject).once('close', () => connection.destroy());
    request.setHeader('Authorization', `Bearer ${token}`).setHeader('Connection', 'close');
    if (body === undefined) request.end();
    else body.pipe(request);
  });
}

/**
 * Serves the web UI on a loopback port. The first request for `signInUrl` receives a session cookie, and only requests
 * with that cookie are forwarded. The token never reaches the browser. Port 0 selects a free port.
 */
export async function startSignInProxy(
  upstream: Upstream,
  requestedPort: number,
  command: string,
): Promise<{ signInUrl: string; close: () => void }> {
  const server = createServer().listen(requestedPort, '127.0.0.1');
  await once(server, 'listening').catch(({ code }: NodeJS.ErrnoException) => {
    throw new CommandError(`Cannot listen on port ${requestedPort} (${code}). Select another port with --port.`);
  });
  const { port } = server.address() as AddressInfo;
  const signInPath = `/open/${randomBytes(16).toString('hex')}`;
  // Browsers share cookies between the ports of a host.
  const session = `web-ui-proxy-${port}=${randomBytes(32).toString('hex')}`;
  let isLinkUsed = false;
  server.on('request', (request, response) => {
    const { url = '', headers } = request;
    const rejection = validateLoopbackHeaders(headers);
    if (rejection !== undefined) return sendText(response, 403, rejection);
    const cookies = headers.cookie?.split(/; */) ?? [];
    const hasSession = cookies.some((cookie) => isSameSecret(cookie, session));
    if (isSameSecret(url, signInPath) && (hasSession || !isLinkUsed)) {
      isLinkUsed = true;
      // After an HTTP redirect, the navigation would still be cross-site, and the browser would omit the cookie.
      response
        .setHeader('Set-Cookie', `${session}; Path=/; HttpOnly; SameSite=Strict`)
        .setHeader('Refresh', '0; url=/');
      return sendText(response, 200, 'Signing in');
    }
    if (!hasSession) return sendText(response, 401, `This browser is not signed in. Run '${command} ui' again.`);
    headers.cookie = cookies.filter((cookie) => !cookie.startsWith('web-ui-proxy-')).join('; ');
    forward(upstream, request, response).catch(({ message }: Error) => {
      if (response.headersSent) response.destroy();
      else sendText(response, 502, `The operator is unreachable. Reload the page to try again.\n${message}`);
    });
  });
  return { signInUrl: `http://127.0.0.1:${port}${signInPath}`, close: () => server.close().closeAllConnections() };
}

async function forward(upstream: Upstream, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url: path, headers } = request;
  const closed = new AbortController();
  response.once('close', () => closed.abort());
  const result = await requestUpstream(upstream, { method, path, headers, signal: closed.signal }, request);
  await pipeline(result, response.writeHead(result.statusCode ?? 502, result.headers));
}

function isSameSecret(text: string, secret: string): boolean {
  return Buffer.byteLength(text) === secret.length && timingSafeEqual(Buffer.from(text), Buffer.from(secret));
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response
    .writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8', 'Cache-Control': 'no-store' })
    .end(`${text}\n`);
}
