import { createServer, type RequestListener, type Server } from 'node:http';
import type { Socket } from 'node:net';

/** Limits on the number and duration of an HTTP server's connections. */
export interface ConnectionLimits {
  /**
   * The maximum number of open connections. Above it, the server finds the client with the most connections and closes
   * that client's oldest one. Infrequent clients, such as the kubelet, can therefore always connect.
   */
  readonly maxConnections: number;
  /**
   * The time allowed for receiving the request headers. `requestTimeoutMs` is the time allowed for the complete
   * request.
   */
  readonly headerTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /**
   * The server closes a connection after this long without traffic, for example when the client stops reading.
   * Streaming responses send heartbeats to stay open.
   */
  readonly idleTimeoutMs: number;
}

const defaultLimits: ConnectionLimits = {
  maxConnections: 512,
  headerTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  idleTimeoutMs: 60_000,
};

/** Creates an HTTP server with limits on the number and duration of connections. */
export function createLimitedHttpServer(listener: RequestListener, limits: Partial<ConnectionLimits> = {}): Server {
  const { maxConnections, headerTimeoutMs, requestTimeoutMs, idleTimeoutMs } = { ...defaultLimits, ...limits };
  const options = {
    maxHeaderSize: 16_384,
    headersTimeout: headerTimeoutMs,
    requestTimeout: requestTimeoutMs,
    keepAliveTimeout: 10_000,
    connectionsCheckingInterval: Math.min(1_000, headerTimeoutMs),
  };
  const server = createServer(options, listener);
  server.timeout = idleTimeoutMs;
  const socketsByAddress = new Map<string, Set<Socket>>();
  let openCount = 0;
  server.on('connection', (socket: Socket) => {
    const address = socket.remoteAddress ?? '';
    const sockets = socketsByAddress.get(address) ?? new Set<Socket>();
    socketsByAddress.set(address, sockets.add(socket));
    openCount++;
    socket.once('close', () => {
      openCount--;
      sockets.delete(socket);
      if (sockets.size === 0 && socketsByAddress.get(address) === sockets) socketsByAddress.delete(address);
    });
    if (openCount > maxConnections) findSocketToEvict(socketsByAddress)?.destroy();
  });
  return server;
}

function findSocketToEvict(socketsByAddress: ReadonlyMap<string, ReadonlySet<Socket>>): Socket | undefined {
  let largest: ReadonlySet<Socket> = new Set();
  for (const sockets of socketsByAddress.values()) if (sockets.size > largest.size) largest = sockets;
  return [...largest].find((socket) => !socket.destroyed);
}
