/** A client for the public endpoints of a cloud. It verifies their certificates. */
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { sanitizeForTerminal } from '../../kube/sanitize.ts';

/** A user and a project in the default domain. */
export interface Credentials {
  readonly auth_url: string;
  readonly username: string;
  readonly password: string;
  readonly project_name: string;
}

export type ServiceType = 'compute' | 'network' | 'image' | 'block-storage';

/** Sends a GET request, or a request with a body. */
export type OpenStackApi = <T>(service: ServiceType, path: string, body?: object, method?: string) => Promise<T>;

interface Token {
  readonly catalog: readonly { type: string; endpoints: readonly { interface: string; url: string }[] }[];
}

export async function logIn(credentials: Credentials, ca: string, signal?: AbortSignal): Promise<OpenStackApi> {
  const send = async (url: string, token: string | undefined, body?: object, method = body ? 'POST' : 'GET') => {
    const headers = { 'Content-Type': 'application/json', ...(token && { 'X-Auth-Token': token }) };
    const options = {
      ca,
      method,
      headers,
      signal: AbortSignal.any([AbortSignal.timeout(120_000), ...(signal ? [signal] : [])]),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, options, resolve).on('error', reject).end(JSON.stringify(body));
    });
    const content = await text(response);
    if (response.statusCode! >= 300)
      throw new Error(
        `${method} ${url} failed with ${response.statusCode}: ${sanitizeForTerminal(content.slice(0, 500))}`,
      );
    return { headers: response.headers, value: JSON.parse(content) as unknown };
  };
  const domain = { id: 'default' };
  const user = { name: credentials.username, password: credentials.password, domain };
  const auth = {
    identity: { methods: ['password'], password: { user } },
    scope: { project: { name: credentials.project_name, domain } },
  };
  const login = await send(`${credentials.auth_url.replace(/\/v3$/, '')}/v3/auth/tokens`, undefined, {
    auth,
  });
  const { catalog } = (login.value as { token: Token }).token;
  return async <T>(service: ServiceType, path: string, body?: object, method?: string): Promise<T> => {
    const endpoints = catalog.find(({ type }) => type === service)?.endpoints;
    const base = endpoints?.find((endpoint) => endpoint.interface === 'public')?.url;
    if (base === undefined) throw new Error(`The catalog has no public endpoint for the service type ${service}.`);
    return (await send(base + path, String(login.headers['x-subject-token']), body, method)).value as T;
  };
}
