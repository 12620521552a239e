/** An API server that only records its clients, and proxies that lead to it. All listen on the loopback interface. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';

export interface ConnectionServers {
  readonly port: number;
  readonly httpProxy: string;
  readonly socksProxy: string;
  /** The identity of each request to the API server. */
  readonly requests: Record<string, unknown>[];
  /** The target of each tunnel. The proxies connect every tunnel to the API server, and resolve no name. */
  readonly tunnels: string[];
  /** One promise for each refused tunnel. It resolves when the client closes the connection. */
  readonly refusals: Promise<unknown>[];
}

/** The API server rejects the token `stale`. The HTTP proxy requires the user `me` with the password `p@ss`. */
export async function startConnectionServers(tls: { cert: Buffer; key: Buffer }): Promise<ConnectionServers> {
  const requests: Record<string, unknown>[] = [];
  const tunnels: string[] = [];
  const refusals: Promise<unknown>[] = [];
  const isAccepted = ({ url = '', headersDistinct, headers, socket }: IncomingMessage): boolean => {
    requests.push({
      ...Object.fromEntries(
        Object.entries(headersDistinct).filter(([name]) => /^(authorization|impersonate)/.test(name)),
      ),
      prefix: url.slice(0, url.indexOf('/api')),
      serverName: (socket as TLSSocket).servername,
      certificate: (socket as TLSSocket).getPeerX509Certificate()?.subject,
    });
    return headers.authorization !== 'Bearer stale';
  };
  const api = createHttpsServer({ ...tls, requestCert: true, rejectUnauthorized: false }, (request, response) => {
    response.writeHead(isAccepted(request) ? 200 : 401, { 'Content-Type': 'application/json' });
    response.end(request.url?.includes('watch=') ? '{"type":"ADDED","object":{}}\n' : '{"metadata":{},"items":[]}');
  });
  api.on('upgrade', (request, socket) => {
    if (!isAccepted(request)) return void socket.end('HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n');
    const key = `${request.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: v4.channel.k8s.io\r\nSec-WebSocket-Accept: ${createHash('sha1').update(key).digest('base64')}\r\n\r\n`,
    );
  });
  const port = await listen(api);

  const openTunnel = (socket: Socket, target: string, reply: string | Buffer): void => {
    tunnels.push(target);
    socket.write(reply);
    socket.pipe(connect(port, '127.0.0.1').on('error', () => socket.destroy())).pipe(socket);
  };
  const http = createHttpServer().on('connect', ({ url = '', headers }, socket: Socket) => {
    if (headers['proxy-authorization'] === `Basic ${btoa('me:p@ss')}`)
      openTunnel(socket, url, 'HTTP/1.1 200 OK\r\n\r\n');
    else {
      refusals.push(once(socket.resume(), 'end'));
      socket.write('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    }
  });
  // RFC 1928, without authentication. The request has the target's name at byte 5, followed by the port.
  const socks = createServer((socket) =>
    socket.once('data', () => {
      socket.write(Buffer.from([5, 0]));
      socket.once('data', (request: Buffer) => {
        const target = `${request.subarray(5, -2).toString()}:${request.readUInt16BE(request.length - 2)}`;
        openTunnel(socket, target, Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
      });
    }),
  );
  const httpProxy = `http://me:p%40ss@127.0.0.1:${await listen(http)}`;
  return { port, httpProxy, socksProxy: `socks5://127.0.0.1:${await listen(socks)}`, requests, tunnels, refusals };
}

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}
