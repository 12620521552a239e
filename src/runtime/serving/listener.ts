import { createServer, type RequestListener, type Server } from 'node:http';
import type { Socket } from 'node:net';

/** What a listener gives to all who come, together or each. */
export interface ConnectionLimits {
  /** Beyond them the oldest of whoever has most makes room: who asks seldom, as a kubelet does, is always let in. */
  readonly maxConnections: number;
  /** Until a request has been told, its header and all of it. */
  readonly headerTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** In which nothing moves: who asked does not read. A stream that lives has a heartbeat. */
  readonly idleTimeoutMs: number;
}

const defaultLimits: ConnectionLimits = {
  maxConnections: 512,
  headerTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  idleTimeoutMs: 60_000,
};

/** An HTTP server that costs little whoever connects. */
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
