/** The HTTP proxy through which Pods reach servers outside the cluster (ADR 23). */

import * as z from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { userSecret } from '../data/secret.ts';
import { patternStringField, secretNameField, withoutTrailingDot } from '../field-validation.ts';

export const httpProxyField = z
  .strictObject({
    url: patternStringField(
      253,
      /^http:\/\/[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\.?:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3})$/,
      'url must have the form http://HOST:PORT, with a port below 65000. For credentials, set secretName',
    ).describe('URL of the proxy for both HTTP and HTTPS requests, such as http://proxy.example.org:3128.'),
    noProxy: z
      .array(
        patternStringField(
          253,
          /^\.?[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\.?$/,
          'each entry of noProxy must be a hostname, a domain such as .example.org or an IPv4 address, without a wildcard, port or prefix length',
        ),
      )
      .max(32)
      .optional()
      .describe(
        'Hostnames, domains and IPv4 addresses that are reached directly. Services in the cluster and localhost never use the proxy.',
      ),
    secretName: secretNameField()
      .optional()
      .describe('Name of a Secret with the keys `username` and `password`, for basic authentication to the proxy.'),
  })
  .optional()
  .describe('HTTP proxy for requests to servers outside the cluster. A change restarts the Pods of the services.');

export type HttpProxy = NonNullable<z.output<typeof httpProxyField>>;

/** Returns `spec.httpProxy` of a custom resource of any kind. */
export function httpProxyOf(object: KubeObject | undefined): HttpProxy | undefined {
  const resource: StoredResource<{ readonly httpProxy: HttpProxy }> | undefined = object;
  return resource?.spec?.httpProxy;
}

/** Every internal URL that the operator renders has a host name that ends in `.svc`. */
const internalHosts = ['localhost', '127.0.0.1', '.svc', '.cluster.local'];

/** Returns the variables that Python and libcurl read. `url` replaces the proxy's URL with one that has credentials. */
export function httpProxyEnv<Value = never>(proxy: HttpProxy, url: Value | string = proxy.url) {
  // Python compares the text of the names, so an entry with a trailing dot would not match a URL without one.
  const direct = (proxy.noProxy ?? []).flatMap((host) => [...new Set([host, withoutTrailingDot(host)])]);
  return { http_proxy: url, https_proxy: url, no_proxy: [...internalHosts, ...direct].join(',') };
}

/** Declares the user's Secret with the credentials of the proxy. */
export function httpProxyCredentials<Spec>(
  getProxy: (scope: RenderContext<Spec>) => HttpProxy | undefined,
): ManagedResource<Spec>[] {
  return Object.entries({ 'proxy-user': 'username', 'proxy-key': 'password' } as const).map(([id, key]) =>
    userSecret<Spec>({
      id,
      name: (_, scope) => getProxy(scope)?.secretName,
      key,
      field: 'httpProxy.secretName',
    }),
  );
}

export function httpProxyEgressRule({ url }: HttpProxy): object {
  const [host = '', port] = url.slice('http://'.length).split(':');
  return serverEgressRule(host, Number(port));
}

/** Returns the egress rule for a server. A policy cannot name a host, so it then restricts only the port. */
export function serverEgressRule(host: string, port: number): object {
  const ports = [{ protocol: 'TCP', port }];
  return z.ipv4().safeParse(host).success ? { to: [{ ipBlock: { cidr: `${host}/32` } }], ports } : { ports };
}
