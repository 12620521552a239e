import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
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
 * Serves the web UI on a loopback port. The first browser that opens `signInUrl` receives a session cookie, and only
 * requests with that cookie are forwarded. The token never reaches the browser. Port 0 selects a free port.
 *
 * Browsers send a cookie to all ports of its host, so the UI has a random name below `.localhost`. `signInUrl` only
 * redirects to that name, because other users can read the URL in the command line of the browser.
 */
export async function startSignInProxy(
  upstream: Upstream,
  requestedPort: number,
  command: string,
): Promise<{ signInUrl: string; close: () => void }> {
  const { port, close } = await listenOnLoopback(requestedPort, handle);
  const [address, host] = [`127.0.0.1:${port}`, `${randomBytes(16).toString('hex')}.localhost:${port}`];
  const signInPath = `/open/${randomBytes(16).toString('hex')}`;
  const session = `${cookieName}=${randomBytes(32).toString('hex')}`;
  const signInAgain = `This browser is not signed in. Run '${command} ui' again.`;
  let [isLinkUsed, isCookieSent] = [false, false];

  function handle(request: IncomingMessage, response: ServerResponse): void {
    const { url = '', headers } = request;
    if (!isSameSecret(headers.host ?? '', host)) {
      if (isLinkUsed || !isSameSecret(url, signInPath)) return sendText(response, 401, signInAgain);
      isLinkUsed = true;
      return sendText(response.setHeader('Location', `http://${host}${signInPath}`), 303, 'Signing in');
    }
    if (headers.origin !== undefined && headers.origin !== `http://${host}`)
      return sendText(response, 403, `Cross-origin requests from ${headers.origin} are not allowed`);
    const cookies = headers.cookie?.split(/; */) ?? [];
    const hasSession = cookies.some((cookie) => isSameSecret(cookie, session));
    if (isSameSecret(url, signInPath) && (hasSession || !isCookieSent)) {
      isCookieSent = true;
      // After an HTTP redirect, the navigation would still be cross-site, and the browser would omit the cookie.
      response
        .setHeader('Set-Cookie', `${session}; Path=/; HttpOnly; SameSite=Strict`)
        .setHeader('Refresh', '0; url=/');
      return sendText(response, 200, 'Signing in');
    }
    if (!hasSession) return sendText(response, 401, signInAgain);
    headers.cookie = cookies.filter((cookie) => !cookie.startsWith(`${cookieName}=`)).join('; ');
    // The operator receives the request as from a port forward.
    headers.host = address;
    if (headers.origin !== undefined) headers.origin = `http://${address}`;
    forward(upstream, request, response).catch(({ message }: Error) => {
      if (response.headersSent) response.destroy();
      else sendText(response, 502, `The operator is unreachable. Reload the page to try again.\n${message}`);
    });
  }
  return { signInUrl: `http://${address}${signInPath}`, close };
}

const cookieName = 'web-ui-proxy';

/** Browsers resolve `.localhost` to both loopback addresses, so no other program may have the port on either one. */
async function listenOnLoopback(requestedPort: number, listener: RequestListener) {
  const [ipv4, ipv6] = [createServer(), createServer()];
  const close = (): void => [ipv4, ipv6].forEach((server) => server.close().closeAllConnections());
  const fail = ({ code }: NodeJS.ErrnoException): never => {
    close();
    throw new CommandError(`Cannot listen on port ${requestedPort} (${code}). Select another port with --port.`);
  };
  await once(ipv4.listen(requestedPort, '127.0.0.1'), 'listening').catch(fail);
  const { port } = ipv4.address() as AddressInfo;
  await once(ipv6.listen(port, '::1'), 'listening').catch((error: NodeJS.ErrnoException) => {
    const lacksIPv6 = error.code === 'EADDRNOTAVAIL' || error.code === 'EAFNOSUPPORT';
    if (!lacksIPv6) fail(error);
  });
  for (const server of [ipv4, ipv6]) server.on('request', listener);
  return { port, close };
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
