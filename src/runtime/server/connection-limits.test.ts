import type { Server } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { createLimitedHttpServer, type ConnectionLimits } from './connection-limits.ts';

let server: Server;
let sockets: Socket[] = [];

afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  sockets = [];
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

async function listen(limits: Partial<ConnectionLimits>): Promise<void> {
  server = createLimitedHttpServer((_request, response) => void response.end('answered'), limits);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
}

/** Connects from a loopback address. `received` resolves to all data from the server when the connection closes. */
async function open(localAddress: string, request = ''): Promise<{ received: Promise<string> }> {
  const socket = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', localAddress });
  sockets.push(socket);
  let text = '';
  const received = new Promise<string>((resolve) => {
    socket.on('data', (chunk: Buffer) => (text += chunk.toString()));
    socket.on('error', () => {});
    socket.on('close', () => resolve(text));
  });
  await new Promise<void>((resolve) => socket.once('connect', resolve));
  if (request !== '') socket.write(request);
  return { received };
}

const count = (): Promise<number> =>
  new Promise((resolve, reject) => server.getConnections((error, found) => (error ? reject(error) : resolve(found))));

describe('an HTTP server with connection limits', () => {
  it('enforces the connection limit and still serves a new client', async () => {
    await listen({ maxConnections: 10 });
    for (let index = 0; index < 50; index++) await open('127.0.0.2');
    const { received } = await open('127.0.0.3', 'GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
    expect(await received).toContain('answered');
    expect(await count()).toBeLessThanOrEqual(10);
  });

  it.each([
    { description: 'sends nothing', request: '' },
    { description: 'does not finish its headers', request: 'GET / HTTP/1.1\r\nHost: x\r\n' },
    { description: 'does not finish its body', request: 'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n1' },
  ])('closes a connection that $description', async ({ request }) => {
    await listen({ headerTimeoutMs: 100, requestTimeoutMs: 100, idleTimeoutMs: 300 });
    const { received } = await open('127.0.0.2', request);
    await received;
    expect(await count()).toBe(0);
  });

  it('rejects a request whose headers are larger than 16 KiB', async () => {
    await listen({});
    const { received } = await open('127.0.0.2', `GET / HTTP/1.1\r\nHost: x\r\nA: ${'a'.repeat(20_000)}\r\n\r\n`);
    expect(await received).toContain('431');
  });
});
