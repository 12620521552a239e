/** Turns the cluster and user entries of a kubeconfig into the credentials of a request. */
import { readFileSync } from 'node:fs';
import type { Clock } from '../../kube/clock.ts';
import { lazy } from '../../kube/memoize.ts';
import { omitUndefined } from '../../kube/object.ts';
import { KubeCredentials, type RequestCredentials } from './credentials.ts';
import type { ClusterEntry, UserEntry } from './kubeconfig-files.ts';

/**
 * Returns credentials that read the user's files, or run the user's exec plugin or auth provider, when needed.
 * @throws An error if the user has an auth provider other than `oidc`, which kubectl also rejects.
 */
export function createCredentials(cluster: ClusterEntry, user: UserEntry, clock: Clock): KubeCredentials {
  const provider = user['auth-provider'];
  if (provider && provider.name !== 'oidc')
    throw new Error(`kubeconfig: the auth provider ${provider.name} is not supported. Use an exec credential plugin`);
  const getOidcProvider = lazy(async () => (await import('./oidc-provider.ts')).createOidcProvider(provider?.config));
  return new KubeCredentials(async () => {
    const headers = toImpersonationHeaders(user);
    // As in kubectl, no credential is sent over plain HTTP, for example to `kubectl proxy`.
    if (cluster.server.startsWith('http:')) return { headers, tls: {} };
    const ca = readPem(cluster['certificate-authority-data'], cluster['certificate-authority']);
    const tls = omitUndefined({
      ca,
      cert: readPem(user['client-certificate-data'], user['client-certificate']),
      key: readPem(user['client-key-data'], user['client-key']),
      servername: cluster['tls-server-name'] || undefined,
      rejectUnauthorized: cluster['insecure-skip-tls-verify'] ? false : undefined,
    });
    const Authorization = readAuthorization(user) ?? (provider ? await (await getOidcProvider())() : undefined);
    if (Authorization !== undefined) return { headers: { ...headers, Authorization }, tls };
    // As in kubectl, any other credential takes precedence over the plugin.
    if (!user.exec || tls.cert !== undefined) return { headers, tls };
    const { runExecPlugin } = await import('./exec-plugin.ts');
    const { token, cert, key, expiresAt } = await runExecPlugin(user.exec, cluster, ca);
    return {
      headers: { ...headers, ...(token && { Authorization: `Bearer ${token}` }) },
      tls: { ...tls, ...(cert && { cert, key }) },
      expiresAt,
    };
  }, clock);
}

function readPem(base64: string | null | undefined, file: string | null | undefined): Buffer | undefined {
  if (base64) return Buffer.from(base64, 'base64');
  return file ? readFileSync(file) : undefined;
}

/** As in kubectl, a token file takes precedence over a static token. */
function readAuthorization({ token, tokenFile, username, password }: UserEntry): string | undefined {
  // A token file usually ends with a newline, which is invalid in a header.
  if (tokenFile) return `Bearer ${readFileSync(tokenFile, 'utf8').trim()}`;
  if (token) return `Bearer ${token.trim()}`;
  return username ? `Basic ${Buffer.from(`${username}:${password ?? ''}`).toString('base64')}` : undefined;
}

function toImpersonationHeaders(user: UserEntry): RequestCredentials['headers'] {
  // Node.js sends each character of a header as one byte, and the API server expects UTF-8.
  const encode = (value: string): string => Buffer.from(value).toString('latin1');
  const headers: Record<string, string | string[]> = {};
  if (user.as) headers['Impersonate-User'] = encode(user.as);
  if (user['as-uid']) headers['Impersonate-Uid'] = encode(user['as-uid']);
  if (user['as-groups']) headers['Impersonate-Group'] = user['as-groups'].map(encode);
  for (const [name, values] of Object.entries(user['as-user-extra'] ?? {}))
    headers[`Impersonate-Extra-${encodeURIComponent(name)}`] = values.map(encode);
  return headers;
}
