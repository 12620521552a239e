/** Passes `spec.httpProxy` to the containers of a service. */

import type { KubeObject } from '../../../kube/object.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type PodDefaults, type RenderContext } from '../../engine/render-context.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { httpProxyCredentials, httpProxyEnv, httpProxyOf } from '../../resources/network/http-proxy.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { configSecret } from '../config/config-secret.ts';

type Scope = RenderContext<unknown>;

const id = 'http-proxy';

const credentialRef = (secret: string, key: string) => ({ secret, key, providedBy: 'user', encoding: 'url' }) as const;

/** Returns the proxy URL with its credentials as a file, if it has any. */
export function proxyFiles({ cr }: Scope): FileTemplates {
  const { url = '', secretName } = httpProxyOf(cr) ?? {};
  if (secretName === undefined) return {};
  const [user, password] = [credentialRef(secretName, 'username'), credentialRef(secretName, 'password')];
  return { url: ['http://', user, ':', password, `@${url.slice('http://'.length)}`] };
}

export const proxyCredentials = httpProxyCredentials<unknown>(({ cr }) => httpProxyOf(cr));

/** The user's Secret, and the Secret `-http-proxy` with the percent-encoded credentials. */
export const httpProxySecrets: readonly ManagedResource<unknown>[] = [
  ...proxyCredentials,
  optionalResource(configSecret({ id, files: proxyFiles }), ({ cr }) =>
    httpProxyOf(cr)?.secretName === undefined ? 'spec.httpProxy.secretName is not set' : undefined,
  ),
];

/**
 * Adds the proxy variables to `env`. Returns `env` unchanged if the spec has no proxy.
 *
 * @param secretId The name suffix of the Secret that has `proxyFiles`.
 */
export function withHttpProxy(scope: Scope, env?: PodDefaults['env'], secretId = id): PodDefaults['env'] {
  const proxy = httpProxyOf(scope.cr);
  if (proxy === undefined) return env;
  const { secretName } = proxy;
  if (secretName === undefined) return { ...env, ...httpProxyEnv(proxy) };
  const digests = ['username', 'password'].map((key) => secretDigest(scope, credentialRef(secretName, key)));
  return {
    ...env,
    ...httpProxyEnv(proxy, { secret: managedResourceName(scope, secretId), key: 'url' }),
    // No program reads this variable. It restarts the Pods when the credentials change.
    PROXY_CREDENTIALS_DIGEST: scope.digest(digests.join()),
  };
}

/** Returns the variables with which the Job of another resource uses the proxy of `service`, if it has one. */
export function sharedProxyEnv(service: KubeObject | undefined): PodDefaults['env'] {
  const proxy = httpProxyOf(service);
  if (service === undefined || proxy === undefined) return undefined;
  const url = { secret: managedResourceName(service.metadata, id), key: 'url' };
  return httpProxyEnv(proxy, proxy.secretName === undefined ? proxy.url : url);
}
