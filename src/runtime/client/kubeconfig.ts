/** Adapts `KubeConfig` of @kubernetes/client-node (ADR 5). */
import { accessSync, readFileSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { KubeConfig, type User } from '@kubernetes/client-node';
import type { Clock } from '../../kube/clock.ts';
import { KubeCredentials, type RequestCredentials } from './credentials.ts';
import { omitUndefined } from '../../kube/object.ts';

/**
 * Loads the API server's address and credentials. As in kubectl, the sources are tried in this order: the `kubeconfig`
 * option, KUBECONFIG, ~/.kube/config, the Pod's ServiceAccount.
 * @throws An error that names the file if it is missing or invalid.
 * @throws An error if the `context` option is set and no kubeconfig defines that context.
 */
export async function loadKubeConfig(options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env;
  const files = (options.kubeconfig ?? KUBECONFIG ?? '').split(delimiter).filter((file) => file !== '');
  if (files.length === 0 && KUBERNETES_SERVICE_HOST && KUBERNETES_SERVICE_PORT) return loadInPod(options);
  if (files.length === 0) files.push(homeKubeConfigPath());
  // As in kubectl, a list can name files that do not exist.
  const existing = files.filter((file) => !isMissing(file));
  if (existing.length === 0)
    throw new Error(
      `no kubeconfig found at ${files.join(delimiter)}. Set KUBECONFIG to the kubeconfig of your cluster`,
    );
  return loadKubeConfigFiles(existing, options);
}

/** Loads ~/.kube/config if a context is selected, and otherwise the Pod's ServiceAccount. */
async function loadInPod(options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const file = findHomeKubeConfig();
  if (file !== undefined && (options.context !== undefined || (await readKubeConfigFile(file)).currentContext))
    return loadKubeConfigFiles([file], options);
  if (options.context !== undefined)
    throw new Error(
      `the context ${options.context} does not exist, because this Pod has no kubeconfig. Set KUBECONFIG to the kubeconfig of your cluster, or omit --context to use the Pod's ServiceAccount`,
    );
  return loadServiceAccount(options);
}

const homeKubeConfigPath = (): string => join(homedir(), '.kube', 'config');

/** Returns the path of ~/.kube/config, unless it is missing. */
function findHomeKubeConfig(): string | undefined {
  try {
    const file = homeKubeConfigPath();
    accessSync(dirname(file));
    return isMissing(file) ? undefined : file;
  } catch {
    // The user of a Pod may have no home directory, or no permission to enter it.
    return undefined;
  }
}

/** Unlike `existsSync`, distinguishes a missing file from a file in a directory that cannot be read. */
function isMissing(file: string): boolean {
  try {
    accessSync(file);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}

export interface KubeConfigOptions {
  readonly clock: Clock;
  /** One file, or several separated as in PATH. The first file that defines a name takes precedence. */
  readonly kubeconfig?: string | undefined;
  /** Overrides the kubeconfig's current context. */
  readonly context?: string | undefined;
  /** The directory that contains the `var/run/secrets` of the Pod. Defaults to the root directory. */
  readonly podRootDir?: string;
}

/** The address and credentials for connecting to an API server. */
export interface KubeConnectionConfig {
  /** The URL of the API server, without a trailing slash. */
  readonly server: string;
  /** The name of the kubeconfig context. Not set for the ServiceAccount of a Pod. */
  readonly context?: string;
  /** The namespace of the kubeconfig context or of the operator's Pod. */
  readonly namespace: string | undefined;
  /** URL of an HTTP proxy. */
  readonly proxy: string | undefined;
  readonly credentials: KubeCredentials;
}

/**
 * Returns the primary IP family of the cluster's Services. A Pod reaches the API server through a Service of that
 * family, so no permission is needed. The server in a kubeconfig file can have any address, and gives IPv4.
 */
export function detectIPFamily({ server, context }: Pick<KubeConnectionConfig, 'server' | 'context'>): 'IPv4' | 'IPv6' {
  return context === undefined && new URL(server).hostname.startsWith('[') ? 'IPv6' : 'IPv4';
}

/** Returns the `KubeConfig` that the library's `Log`, `Exec` and `PortForward` need. Use it for one request. */
export function toLibraryConfig({ server, proxy, credentials }: KubeConnectionConfig): KubeConfig {
  const config = new KubeConfig();
  const cluster = {
    name: 'cluster',
    server,
    skipTLSVerify: server.startsWith('http:'),
    ...(proxy && { proxyUrl: proxy }),
  };
  config.loadFromClusterAndUser(cluster, { name: 'user' });
  const addAgent = config.applyToHTTPSOptions.bind(config);
  config.applyToHTTPSOptions = async (request: RequestOptions) => {
    const { headers, tls } = await credentials.get();
    await addAgent(Object.assign(request, tls, { headers: { ...headers } }));
  };
  return config;
}

function loadServiceAccount({ clock, podRootDir }: KubeConfigOptions): KubeConnectionConfig {
  const config = new KubeConfig();
  config.loadFromCluster(podRootDir);
  // The library selects plain HTTP for some ports, such as 8080. As in client-go, always use TLS.
  config.clusters = config.clusters.map((cluster) => ({
    ...cluster,
    server: cluster.server.replace(/^http:/, 'https:'),
  }));
  // The library caches the token for a minute, even after the API server has rejected it. Read the file directly.
  const { tokenFile } = config.users[0]!.authProvider.config as { tokenFile: string };
  const { namespace } = config.contexts[0]!;
  if (namespace === undefined)
    throw new Error(`cannot read the Pod's ServiceAccount: ${join(dirname(tokenFile), 'namespace')} does not exist`);
  return {
    server: config.clusters[0]!.server,
    namespace: namespace.trim() || undefined,
    proxy: undefined,
    credentials: new KubeCredentials(() => readCredentials(config, tokenFile), clock),
  };
}

/**
 * Loads the selected context from kubeconfig files.
 * @throws An error that names the files if one is unreadable, or if the context, its cluster or its user is missing.
 * @throws An error if the user has an auth provider other than `oidc`.
 */
async function loadKubeConfigFiles(
  files: readonly string[],
  options: KubeConfigOptions,
): Promise<KubeConnectionConfig> {
  const configs = await Promise.all(files.map(readKubeConfigFile));
  const fail = (problem: string): never => {
    throw new Error(`kubeconfig ${files.join(delimiter)}: ${problem}`);
  };
  // Look up an entry in each file in turn. As in kubectl, the first definition of a name takes precedence.
  // `KubeConfig.mergeConfig` is not used, because it rejects duplicate names.
  const find = <T>(contextClusterOrUser: string, name: string, get: (config: KubeConfig) => T | null): T =>
    configs.map(get).find(Boolean) ??
    fail(`the ${contextClusterOrUser} entry named ${name} is missing from the kubeconfig or is incomplete`);
  const current =
    options.context ??
    configs.map((each) => each.currentContext).find(Boolean) ??
    fail('current-context is not set. Select a context with kubectl config use-context');
  const context = find('context', current, (each) => each.getContextObject(current));
  const cluster = find('cluster', context.cluster, (each) => each.getCluster(context.cluster));
  const user: KubeConfigUser = context.user
    ? find('user', context.user, (each) => each.getUser(context.user))
    : { name: 'anonymous' };
  // The library ignores other providers, and would send anonymous requests. kubectl also supports only oidc.
  const provider = (user.authProvider as { name?: string } | undefined)?.name;
  if (provider !== undefined && provider !== 'oidc')
    fail(`the auth provider ${provider} of the user ${user.name} is not supported. Use an exec credential plugin`);
  const config = new KubeConfig();
  // The library accepts a plain HTTP server, such as `kubectl proxy`, only with `skipTLSVerify`.
  const skipTLSVerify = cluster.skipTLSVerify || cluster.server.startsWith('http:');
  config.loadFromClusterAndUser({ ...cluster, skipTLSVerify }, user);
  return {
    server: cluster.server,
    context: current,
    namespace: context.namespace,
    proxy: cluster.proxyUrl || undefined,
    credentials: new KubeCredentials(() => readCredentials(config, user.tokenFile), options.clock),
  };
}

async function readKubeConfigFile(file: string): Promise<KubeConfig> {
  // The operator does not load this package in a Pod.
  const { parse } = await import('yaml');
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
  return { headers, tls: omitUndefined({ ca, cert, key, servername, rejectUnauthorized }) };
}
