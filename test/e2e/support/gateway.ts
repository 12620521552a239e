/** Access to the APIs through the Gateway of `cluster/gateway.sh`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent, fetch } from 'undici';
import { toolCacheDir } from '../../support/tools.ts';
import { waitFor } from './kubectl.ts';

/** The address of the Gateway. The host and the Pods can reach it, but they cannot resolve the public names. */
export const gatewayAddress = '10.90.0.1';
/** The CA certificate that signed the certificate of the Gateway. */
export const gatewayCaFile = join(toolCacheDir, 'clusters/node/gateway/ca.crt');

interface RequestOptions {
  /** A Buffer is sent as binary data, and any other value as JSON. */
  readonly body?: object | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends a request to the Gateway, whatever the host in `url` is. Throws if the status is 400 or higher. */
export async function requestThroughGateway(method: string, url: string, { body, headers }: RequestOptions = {}) {
  const dispatcher = new Agent({
    connect: {
      ca: readFileSync(gatewayCaFile),
      lookup: (_host, _options, callback) => callback(null, [{ address: gatewayAddress, family: 4 }]),
    },
  });
  const isBinary = Buffer.isBuffer(body);
  try {
    const response = await fetch(url, {
      dispatcher,
      method,
      headers: { ...(body && { 'Content-Type': `application/${isBinary ? 'octet-stream' : 'json'}` }), ...headers },
      ...(body && { body: isBinary ? body : JSON.stringify(body) }),
    });
    const content = Buffer.from(await response.arrayBuffer());
    if (response.status >= 400) throw new Error(`${method} ${url}: HTTP ${response.status}: ${content.toString()}`);
    return { headers: response.headers, content };
  } finally {
    await dispatcher.close();
  }
}

interface Token {
  readonly roles: readonly { readonly name: string }[];
  readonly catalog: readonly {
    readonly type: string;
    readonly endpoints: readonly { readonly interface: string; readonly url: string }[];
  }[];
}

export type OpenStackResource = Readonly<Record<string, unknown>> & { readonly id: string };

/**
 * A user of the public endpoints. A `path` starts with a service type from the catalog, such as
 * `network/v2.0/networks`. Each method throws if the API returns an error.
 */
export class PublicClient {
  readonly token: Token;
  readonly #logIn: () => Promise<PublicClient>;
  #tokenID: string;

  private constructor(tokenID: string, token: Token, logIn: () => Promise<PublicClient>) {
    this.#logIn = logIn;
    this.#tokenID = tokenID;
    this.token = token;
  }

  /** Authenticates as the user `name` in the project of the same name. */
  static async authenticate(identityUrl: string, name: string, password: string): Promise<PublicClient> {
    const domain = { id: 'default' };
    const identity = { methods: ['password'], password: { user: { name, domain, password } } };
    const body = { auth: { identity, scope: { project: { name, domain } } } };
    const { headers, content } = await requestThroughGateway('POST', `${identityUrl}/auth/tokens`, { body });
    const { token } = JSON.parse(content.toString()) as { token: Token };
    return new PublicClient(headers.get('X-Subject-Token') ?? '', token, () =>
      PublicClient.authenticate(identityUrl, name, password),
    );
  }

  /** Replaces the token, which a restore invalidates. */
  async logInAgain(): Promise<void> {
    this.#tokenID = (await this.#logIn()).#tokenID;
  }

  /** Returns the response body. */
  async request(method: string, path: string, { body, headers }: RequestOptions = {}): Promise<Buffer> {
    const [type, ...segments] = path.split('/');
    const { endpoints = [] } = this.token.catalog.find((service) => service.type === type) ?? {};
    const endpoint = endpoints.find((each) => each.interface === 'public');
    if (endpoint === undefined) throw new Error(`the catalog has no public endpoint of the type ${type}`);
    const options = { body, headers: { 'X-Auth-Token': this.#tokenID, ...headers } };
    return (await requestThroughGateway(method, [endpoint.url, ...segments].join('/'), options)).content;
  }

  /** Returns the JSON response, without an envelope such as `{ "server": … }`. */
  async json<T = OpenStackResource>(method: string, path: string, body?: object): Promise<T> {
    const { links: _, ...response } = JSON.parse(String(await this.request(method, path, { body }))) as {
      links?: unknown;
    };
    const values = Object.values(response);
    return (values.length === 1 ? values[0] : response) as T;
  }

  /** Waits until a resource has `status`, and returns it. Throws as soon as the resource has failed. */
  waitForStatus(path: string, status: string): Promise<OpenStackResource> {
    const poll = async () => {
      const resource = await this.json('GET', path);
      const current = String(resource['stack_status'] ?? resource['status']);
      if (/error|failed/i.test(current)) throw new Error(`${path} failed: ${JSON.stringify(resource)}`);
      return current === status && resource;
    };
    return waitFor(`${path} to be ${status}`, 120, poll, 1500);
  }

  /** Waits until a resource no longer exists. */
  async waitForDeletion(path: string): Promise<void> {
    const isDeleted = () =>
      this.request('GET', path).then(
        () => false,
        (error: Error) => error.message.includes('HTTP 404') || Promise.reject(error),
      );
    await waitFor(`${path} to be deleted`, 60, isDeleted, 1500);
  }
}
