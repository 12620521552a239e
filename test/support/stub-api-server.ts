import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ApiError } from '../../src/kube/errors.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { HttpKubeClient, type HttpKubeClientOptions, type ApiRequestInfo } from '../../src/runtime/client/client.ts';
import { KubeCredentials } from '../../src/runtime/client/credentials.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { MANAGED_BY } from '../../src/machines/openstack/operator.ts';

export const stubObjectRef = { namespace: 'openstack', name: 'keystone' };
export const stubDeployment: KubeObject = {
  apiVersion: 'apps/v1',
  kind: Builtin.Deployment.kind,
  metadata: stubObjectRef,
};

/**
 * An HTTP server that records requests and responds with the test's `handler`. It also creates Kubernetes clients that
 * connect to it.
 */
export class StubApiServer {
  readonly server: Server;
  handler: (request: IncomingMessage, response: ServerResponse) => void = (_, response) =>
    sendJson(response, 200, stubDeployment);
  readonly received: (Pick<IncomingMessage, 'method' | 'url' | 'headers'> & { readonly body: unknown })[] = [];
  /** The requests of this server's Kubernetes clients, as reported to `onRequest`. */
  readonly requests: ApiRequestInfo[] = [];
  connections = 0;
  readonly clients: HttpKubeClient[] = [];

  private constructor() {
    this.server = createServer((request, response) => {
      let text = '';
      request.on('data', (chunk: Buffer) => (text += chunk.toString()));
      request.on('end', () => {
        const { method, url, headers } = request;
        this.received.push({ method, url, headers, body: text === '' ? undefined : JSON.parse(text) });
        this.handler(request, response);
      });
    });
    this.server.on('connection', () => this.connections++);
  }

  static async start(): Promise<StubApiServer> {
    const api = new StubApiServer();
    await new Promise<void>((resolve) => api.server.listen(0, '127.0.0.1', resolve));
    return api;
  }

  async stop(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  clientFor(
    options: Partial<HttpKubeClientOptions> = {},
    headers: () => Record<string, string> = () => ({}),
    path = '',
  ): HttpKubeClient {
    const url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}${path}`;
    const access = {
      server: url,
      namespace: undefined,
      proxy: undefined,
      credentials: new KubeCredentials(() => Promise.resolve({ headers: headers(), tls: {} }), systemClock),
    };
    const client = new HttpKubeClient(access, {
      fieldManager: MANAGED_BY,
      clock: systemClock,
      onRequest: (info) => this.requests.push(info),
      ...options,
    });
    this.clients.push(client);
    return client;
  }
}

export function sendJson(
  response: ServerResponse,
  code: number,
  body: object,
  headers: Record<string, string> = {},
): void {
  response.writeHead(code, { 'Content-Type': 'application/json', ...headers }).end(JSON.stringify(body));
}

/** Returns the error with which a request is rejected. */
export async function captureApiError(promise: Promise<unknown>): Promise<ApiError> {
  return (await promise.catch((error: unknown) => error)) as ApiError;
}
