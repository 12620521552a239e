import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { StubApiServer, stubDeployment, stubObjectRef } from '../../../test/support/stub-api-server.ts';
import { Builtin } from '../../kube/object.ts';
import { systemClock } from '../system.ts';
import { HttpKubeClient } from './client.ts';

let api: StubApiServer;
beforeEach(async () => {
  api = await StubApiServer.start();
});
afterEach(() => api.stop());

it('cancels a request that waits for a connection, and never sends it', async () => {
  const client = api.clientFor({ connections: 1 });
  const { handler } = api;
  const blocked = new Promise<Parameters<typeof handler>>((resolve) => (api.handler = (...args) => resolve(args)));
  const first = client.get(Builtin.Deployment, stubObjectRef);
  const cancellation = new AbortController();
  const second = client.delete(Builtin.Deployment, stubObjectRef, { signal: cancellation.signal });
  const exchange = await blocked;
  cancellation.abort();
  await expect(second).rejects.toMatchObject({ reason: 'Network' });
  api.handler = handler;
  handler(...exchange);
  await first;
  await client.get(Builtin.Deployment, stubObjectRef);
  expect(api.received.map(({ method }) => method)).toEqual(['GET', 'GET']);
});

it('connects through the proxy of the kubeconfig', async () => {
  const { access } = api.clientFor();
  const { port } = api.server.address() as AddressInfo;
  // The proxy answers a plain request itself, and connects a tunnel to the API server.
  const proxy = createServer((request, response) => api.handler(request, response));
  proxy.on('connect', (_, socket: Socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(connect(port, '127.0.0.1')).pipe(socket);
  });
  let proxyConnections = 0;
  proxy.on('connection', () => proxyConnections++);
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const client = new HttpKubeClient(
    { ...access, proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` },
    { fieldManager: 'test', clock: systemClock },
  );
  api.clients.push(client);
  expect(await client.get(Builtin.Deployment, stubObjectRef)).toEqual(stubDeployment);
  expect(proxyConnections).toBe(1);
});
