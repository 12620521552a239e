/** Finds the API server and the credentials for it in the same places as kubectl. */
import { accessSync, existsSync, readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import type { Clock } from '../../kube/clock.ts';
import type { KubeCredentials } from './credentials.ts';
import type { KubeContext } from './kubeconfig-files.ts';
import { findProxyInEnvironment, parseProxyUrl } from './proxy.ts';
import { createCredentials } from './user-credentials.ts';

/**
 * Loads the API server's address and credentials. As in kubectl, it reads the `kubeconfig` option, or else KUBECONFIG,
 * or else ~/.kube/config. If they select no context, it uses the Pod's ServiceAccount.
 * @throws An error that names the file if it is missing or invalid.
 * @throws An error if the `context` option is set and no kubeconfig defines that context.
 */
export async function loadKubeConfig(options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const { KUBECONFIG = '', KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  const podServer = host && port ? `https://${isIPv6(host) ? `[${host}]` : host}:${port}` : undefined;
  const named = options.kubeconfig ? [options.kubeconfig] : KUBECONFIG.split(delimiter).filter(Boolean);
  const files = named.length > 0 ? named : podServer === undefined ? [homeKubeConfigPath()] : findHomeKubeConfig();
  const existing = files.filter((file) => !isMissing(file));
  // The operator does not load the YAML parser in a Pod.
  const context =
    existing.length === 0 ? undefined : (await import('./kubeconfig-files.ts')).readContext(existing, options.context);
  if (context !== undefined) return loadContext(context, podServer !== undefined, options);

  const needsFile = (options.kubeconfig && existing.length === 0) || (options.isOperator && named.length > 0);
  if (podServer !== undefined && !needsFile) return loadServiceAccount(podServer, options);
  throw new Error(
    existing.length === 0
      ? `no kubeconfig found at ${files.join(delimiter)}. Set KUBECONFIG to the kubeconfig of your cluster`
      : `kubeconfig ${existing.join(delimiter)}: current-context is not set. Select a context with kubectl config use-context`,
  );
}

function loadContext(context: KubeContext, isInPod: boolean, options: KubeConfigOptions): KubeConnectionConfig {
  const { name, namespace, cluster, user } = context;
  const url = URL.parse(cluster.server.includes('://') ? cluster.server : `http://${cluster.server}`);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new Error(`kubeconfig: the server of the context ${name} is not a valid URL`);
  const server = url.origin + url.pathname.replace(/\/$/, '');
  const proxy = cluster['proxy-url'];
  return {
    server,
    context: name,
    namespace: namespace ?? (isInPod && !options.isOperator ? readPodNamespace(options) : undefined),
    proxy: proxy ? parseProxyUrl(proxy, `proxy-url of the context ${name}`) : findProxyInEnvironment(server),
    credentials: createCredentials({ ...cluster, server }, user, options.clock),
  };
}

function loadServiceAccount(server: string, options: KubeConfigOptions): KubeConnectionConfig {
  if (options.context !== undefined)
    throw new Error(
      `the context ${options.context} does not exist, because this Pod has no kubeconfig. Set KUBECONFIG to the kubeconfig of your cluster, or omit --context to use the Pod's ServiceAccount`,
    );
  const file = (name: string): string => serviceAccountFile(name, options);
  if (!existsSync(file('namespace')))
    throw new Error(`cannot read the Pod's ServiceAccount: ${file('namespace')} does not exist`);
  const cluster = { server, 'certificate-authority': file('ca.crt') };
  return {
    server,
    namespace: readPodNamespace(options),
    proxy: options.isOperator ? undefined : findProxyInEnvironment(server),
    credentials: createCredentials(cluster, { tokenFile: file('token') }, options.clock),
  };
}

function readPodNamespace(options: KubeConfigOptions): string | undefined {
  const file = serviceAccountFile('namespace', options);
  if (!existsSync(file)) return undefined;
  return (!options.isOperator && process.env['POD_NAMESPACE']) || readFileSync(file, 'utf8').trim() || undefined;
}

function serviceAccountFile(name: string, { podRootDir = '/' }: KubeConfigOptions): string {
  return join(podRootDir, 'var/run/secrets/kubernetes.io/serviceaccount', name);
}

const homeKubeConfigPath = (): string => join(homedir(), '.kube', 'config');

/** Returns the path of ~/.kube/config, unless its directory is inaccessible. */
function findHomeKubeConfig(): string[] {
  try {
    const file = homeKubeConfigPath();
    accessSync(dirname(file));
    return [file];
  } catch {
    // The user of a Pod may have no home directory, or no permission to enter it.
    return [];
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
  /** The path of one file. */
  readonly kubeconfig?: string | undefined;
  /** Overrides the kubeconfig's current context. */
  readonly context?: string | undefined;
  /**
   * Makes the ServiceAccount independent of variables that a webhook may add to every Pod, such as HTTPS_PROXY. It also
   * never replaces a named kubeconfig, because the operator would then manage another cluster.
   */
  readonly isOperator?: boolean;
  /** The directory that contains the `var/run/secrets` of the Pod. Defaults to the root directory. */
  readonly podRootDir?: string;
}

/** The address and credentials for connecting to an API server. */
export interface KubeConnectionConfig {
  /** The URL of the API server, without a trailing slash. */
  readonly server: string;
  /** The name of the kubeconfig context. Not set for the ServiceAccount of a Pod. */
  readonly context?: string;
  /** The namespace of the kubeconfig context or of the Pod. */
  readonly namespace: string | undefined;
  /** The URL of an HTTP, HTTPS or SOCKS5 proxy. It can contain a password. */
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
