import { readFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Clock } from '../../kube/clock.ts';
import { KubeCredentials } from './credentials.ts';

/**
 * Loads the API server's address and credentials. The sources are tried in this order: the `kubeconfig` option,
 * KUBECONFIG, the Pod's ServiceAccount, ~/.kube/config.
 * @throws An error that names the file if it is missing or invalid.
 */
export async function loadKubeConfig(options: KubeConfigOptions): Promise<KubeConnectionConfig> {
  const env = options.env ?? process.env;
  const files = (options.kubeconfig ?? env['KUBECONFIG'] ?? '').split(delimiter).filter((file) => file !== '');
  if (files.length === 0 && env['KUBERNETES_SERVICE_HOST'] !== undefined) return fromServiceAccount(env, options);
  const { loadKubeConfigFiles } = await import('./kubeconfig-file.ts');
  return loadKubeConfigFiles(files.length > 0 ? files : [join(env['HOME'] ?? homedir(), '.kube', 'config')], options);
}

export interface KubeConfigOptions {
  readonly clock: Clock;
  /** One file, or several separated as in PATH. The first file that defines a name takes precedence. */
  readonly kubeconfig?: string | undefined;
  /** Overrides the kubeconfig's current context. */
  readonly context?: string | undefined;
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
  const read = async (file: string): Promise<string> => (await readFile(join(dir, file), 'utf8')).trim();
  const credentials = new KubeCredentials(
    async () => ({ headers: { Authorization: `Bearer ${await read('token')}` }, tls: { ca: await read('ca.crt') } }),
    options.clock,
  );
  return { server, namespace: (await read('namespace')) || undefined, proxy: undefined, credentials };
}
