import { readFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import type { Clock } from '../../kube/clock.ts';
import { KubeCredentials, type KubeconfigCluster, type KubeconfigUser } from './credentials.ts';

/**
 * Loads the API server's address and credentials. The sources are tried in this order: the `kubeconfig` option,
 * KUBECONFIG, the Pod's ServiceAccount, ~/.kube/config.
 * @throws An error that names the file if it is missing or invalid.
 */
export async function loadKubeConfig(options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const env = options.env ?? process.env;
  const files = (options.kubeconfig ?? env['KUBECONFIG'] ?? '').split(delimiter).filter((file) => file !== '');
  if (files.length > 0) return fromFiles(files, options);
  if (env['KUBERNETES_SERVICE_HOST'] !== undefined) return fromServiceAccount(env, options);
  return fromFiles([join(env['HOME'] ?? homedir(), '.kube', 'config')], options);
}

export interface KubeConfigOptions {
  readonly clock: Clock;
  /** One file, or several separated as in PATH. The first file that defines a name takes precedence. */
  readonly kubeconfig?: string;
  /** Overrides the kubeconfig's current context. */
  readonly context?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly serviceAccountDir?: string;
}

/** The address and credentials for connecting to an API server. */
export interface KubeConnectionConfig {
  /** The URL of the API server, without a trailing slash. */
  readonly server: string;
  /** The namespace of the kubeconfig context or of the operator's Pod. */
  readonly namespace: string | undefined;
  /** URL of an HTTP proxy. */
  readonly proxy: string | undefined;
  readonly credentials: KubeCredentials;
}

async function fromServiceAccount(
  env: Readonly<Record<string, string | undefined>>,
  options: KubeConfigOptions,
): Promise<KubeConnectionConfig> {
  const dir = options.serviceAccountDir ?? '/var/run/secrets/kubernetes.io/serviceaccount';
  const host = env['KUBERNETES_SERVICE_HOST']!;
  const server = `https://${isIPv6(host) ? `[${host}]` : host}:${env['KUBERNETES_SERVICE_PORT'] ?? '443'}`;
  const namespace = (await readFile(join(dir, 'namespace'), 'utf8')).trim();
  const cluster = { server, 'certificate-authority': join(dir, 'ca.crt') };
  return buildConnectionConfig(cluster, { tokenFile: join(dir, 'token') }, namespace, options.clock);
}

async function fromFiles(files: readonly string[], options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const configs = await Promise.all(files.map(readConfig));
  const fileList = files.join(delimiter);
  const current = options.context ?? configs.map((config) => config['current-context']).find(Boolean);
  if (!current) throw new Error(`kubeconfig ${fileList}: current-context is not set`);
  const context = findEntry('context', current);
  const cluster = findEntry('cluster', context.cluster);
  const user = context.user ? findEntry('user', context.user) : {};
  return buildConnectionConfig(cluster, user, context.namespace, options.clock);

  function findEntry<K extends 'context' | 'cluster' | 'user'>(kind: K, name: string): Entry[K] {
    const entries = configs.flatMap((config): Partial<Entry & { name: string }>[] => config[`${kind}s`] ?? []);
    const found = entries.find((entry) => entry.name === name)?.[kind];
    if (found === undefined) throw new Error(`kubeconfig ${fileList}: ${kind} ${name} does not exist`);
    return found as Entry[K];
  }
}

function buildConnectionConfig(
  cluster: KubeconfigCluster,
  user: KubeconfigUser,
  namespace: string | undefined,
  clock: Clock,
): KubeConnectionConfig {
  return {
    server: cluster.server.replace(/(?<!\/)\/+$/, ''),
    namespace: namespace || undefined,
    proxy: cluster['proxy-url'] || undefined,
    credentials: new KubeCredentials(cluster, user, clock),
  };
}

interface Entry {
  cluster: KubeconfigCluster;
  user: KubeconfigUser;
  context: { cluster: string; user?: string; namespace?: string };
}

interface ConfigFile {
  'current-context'?: string;
  clusters?: { name: string; cluster: KubeconfigCluster }[];
  users?: { name: string; user: KubeconfigUser }[];
  contexts?: { name: string; context: Entry['context'] }[];
}

/** Reads a kubeconfig file and makes the paths in it absolute. */
async function readConfig(file: string): Promise<ConfigFile> {
  let config: ConfigFile;
  try {
    config = ((await parse(await readFile(file, 'utf8'), { logLevel: 'error' })) ?? {}) as ConfigFile;
  } catch (cause) {
    throw new Error(`cannot read kubeconfig ${file}`, { cause });
  }
  for (const { cluster } of config.clusters ?? []) makeAbsolute(cluster, ['certificate-authority']);
  for (const { user } of config.users ?? []) makeAbsolute(user, ['client-certificate', 'client-key', 'tokenFile']);
  return config;

  function makeAbsolute<K extends string>(entry: { [key in K]?: string } | undefined, keys: readonly K[]): void {
    for (const key of keys) {
      if (entry?.[key]) entry[key] = resolve(dirname(file), entry[key]);
    }
  }
}
