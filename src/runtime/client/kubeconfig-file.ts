/** Adapts `KubeConfig` of @kubernetes/client-node. Import this module lazily, because the library is large (ADR 36). */
import { readFileSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { delimiter, dirname, resolve } from 'node:path';
import { KubeConfig, type User } from '@kubernetes/client-node';
import { parse } from 'yaml';
import { KubeCredentials, type RequestCredentials } from './credentials.ts';
import type { KubeConfigOptions, KubeConnectionConfig } from './kubeconfig.ts';

/**
 * Loads the selected context from kubeconfig files.
 * @throws An error that names the files if one is unreadable, or if the context, its cluster or its user is missing.
 */
export function loadKubeConfigFiles(files: readonly string[], options: KubeConfigOptions): KubeConnectionConfig {
  const configs = files.map(readKubeConfigFile);
  const fail = (problem: string): never => {
    throw new Error(`kubeconfig ${files.join(delimiter)}: ${problem}`);
  };
  // Look up an entry in each file in turn. As in kubectl, the first definition of a name takes precedence.
  // `KubeConfig.mergeConfig` is not used, because it rejects duplicate names.
  const find = <T>(contextClusterOrUser: string, name: string, get: (config: KubeConfig) => T | null): T =>
    configs.map(get).find(Boolean) ??
    fail(`the ${contextClusterOrUser} entry named ${name} is missing from the kubeconfig or is incomplete`);
  const current =
    options.context ?? configs.map((each) => each.currentContext).find(Boolean) ?? fail('current-context is not set');
  const context = find('context', current, (each) => each.getContextObject(current));
  const cluster = find('cluster', context.cluster, (each) => each.getCluster(context.cluster));
  const user: KubeConfigUser = context.user
    ? find('user', context.user, (each) => each.getUser(context.user))
    : { name: 'anonymous' };
  const config = new KubeConfig();
  // The library accepts a plain HTTP server, such as `kubectl proxy`, only with `skipTLSVerify`.
  const skipTLSVerify = cluster.skipTLSVerify || cluster.server.startsWith('http:');
  config.loadFromClusterAndUser({ ...cluster, skipTLSVerify }, user);
  return {
    server: cluster.server,
    namespace: context.namespace,
    proxy: cluster.proxyUrl || undefined,
    credentials: new KubeCredentials(() => readCredentials(config, user.tokenFile), options.clock),
  };
}

function readKubeConfigFile(file: string): KubeConfig {
  const config = new KubeConfig();
  try {
    const document = parse(readFileSync(file, 'utf8'), { logLevel: 'error' }) as KubeConfigDocument | null;
    if (document === null) return config;
    config.loadFromFile(file, { onInvalidEntry: 'filter' });
    // @kubernetes/client-node drops `tokenFile`, and sends a missing password as the text "undefined".
    config.users = config.users.map((user): KubeConfigUser => {
      const tokenFile = document.users?.find(({ name }) => name === user.name)?.user?.tokenFile;
      return { ...user, password: user.password ?? '', tokenFile: tokenFile && resolve(dirname(file), tokenFile) };
    });
    return config;
  } catch (cause) {
    // Omit the YAML parser's message from the error. It quotes the kubeconfig and could reveal credentials.
    throw new Error(`cannot read kubeconfig ${file}: ${(cause as NodeJS.ErrnoException).code ?? 'invalid YAML'}`, {
      cause,
    });
  }
}

type KubeConfigUser = User & { readonly tokenFile?: string | undefined };

interface KubeConfigDocument {
  readonly users?: readonly { readonly name: string; readonly user?: { readonly tokenFile?: string } }[];
}

/**
 * Reads the certificate files, and runs the exec plugin or auth provider if the user has one. As in kubectl, a token
 * file takes precedence over a static token.
 */
async function readCredentials(config: KubeConfig, tokenFile: string | undefined): Promise<RequestCredentials> {
  const headers: Record<string, string> = {};
  const request: RequestOptions = { headers };
  await config.applyToHTTPSOptions(request);
  const { auth, ca, cert, key, servername, rejectUnauthorized } = request;
  if (auth) headers['Authorization'] ??= `Basic ${Buffer.from(auth).toString('base64')}`;
  // A token file usually ends with a newline, which is invalid in a header.
  if (tokenFile) headers['Authorization'] = `Bearer ${readFileSync(tokenFile, 'utf8').trim()}`;
  const tls = Object.entries({ ca, cert, key, servername, rejectUnauthorized }).filter(
    ([, value]) => value !== undefined,
  );
  return { headers, tls: Object.fromEntries(tls) };
}
