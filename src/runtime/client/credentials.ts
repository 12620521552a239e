import { readFile } from 'node:fs/promises';
import type { RequestOptions } from 'node:https';
import type { Clock } from '../../kube/clock.ts';

/**
 * Provides the client credentials and the server's CA from a kubeconfig. Files are reread every minute, because tokens
 * and certificates rotate. If a read fails, the previous values are used and the next call retries.
 */
export class KubeCredentials {
  readonly #cluster: KubeconfigCluster;
  readonly #user: KubeconfigUser;
  readonly #clock: Clock;
  readonly #authenticate: (requestOptions: RequestOptions) => Promise<void>;
  #cached: { identity: RequestCredentials; readAt: number } | undefined;
  #reading: Promise<RequestCredentials> | undefined;

  constructor(cluster: KubeconfigCluster, user: KubeconfigUser, clock: Clock) {
    this.#cluster = cluster;
    this.#user = user;
    this.#clock = clock;
    this.#authenticate = authenticatorFor(user);
  }

  /** Returns the current credentials. The `tls` object keeps its identity until its content changes. */
  async get(): Promise<RequestCredentials> {
    const cached = this.#cached;
    if (cached !== undefined && this.#clock.monotonic() - cached.readAt < MAX_AGE_MS) return cached.identity;
    this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
    try {
      return await this.#reading;
    } catch (error) {
      if (cached === undefined) throw error;
      return cached.identity;
    }
  }

  /** Returns the credentials of another user for the same server. */
  forUser(user: KubeconfigUser): KubeCredentials {
    return new KubeCredentials(this.#cluster, user, this.#clock);
  }

  /** Makes the next `get` reload the credentials. Call it when the server rejects them. */
  expire(): void {
    if (this.#cached !== undefined) this.#cached.readAt = -Infinity;
  }

  async #read(): Promise<RequestCredentials> {
    const cluster = this.#cluster;
    const user = this.#user;
    const [ca, cert, key, token] = await Promise.all([
      readFileOrBase64(cluster['certificate-authority'], cluster['certificate-authority-data']),
      readFileOrBase64(user['client-certificate'], user['client-certificate-data']),
      readFileOrBase64(user['client-key'], user['client-key-data']),
      user.tokenFile ? readFile(user.tokenFile, 'utf8') : user.token,
    ]);
    const authOptions: RequestOptions = { headers: {} };
    await this.#authenticate(authOptions);
    const headers = { ...(authOptions.headers as Record<string, string>) };
    if (user.username) headers['Authorization'] = `Basic ${btoa(`${user.username}:${user.password ?? ''}`)}`;
    if (token) headers['Authorization'] = `Bearer ${token.trim()}`;
    if (user.as) headers['Impersonate-User'] = user.as;
    const tls: ClientTlsOptions = omitUndefined({
      ca,
      cert: cert ?? authOptions.cert?.toString(),
      key: key ?? authOptions.key?.toString(),
      servername: cluster['tls-server-name'],
      rejectUnauthorized: cluster['insecure-skip-tls-verify'] === true ? false : undefined,
    });
    const previousTls = this.#cached?.identity.tls;
    const identity = { headers, tls: previousTls !== undefined && isSameTls(previousTls, tls) ? previousTls : tls };
    this.#cached = { identity, readAt: this.#clock.monotonic() };
    return identity;
  }
}

/** The authentication headers and TLS options for a request. */
export interface RequestCredentials {
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: ClientTlsOptions;
}

/** TLS options with the names that node:tls uses. Certificates and keys are in PEM format. */
export interface ClientTlsOptions {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly servername?: string;
  readonly rejectUnauthorized?: boolean;
}

/** A `cluster` entry of a kubeconfig, with absolute paths. */
export interface KubeconfigCluster {
  server: string;
  'certificate-authority'?: string;
  'certificate-authority-data'?: string;
  'insecure-skip-tls-verify'?: boolean;
  'tls-server-name'?: string;
  'proxy-url'?: string;
}

/** A `user` entry of a kubeconfig, with absolute paths. */
export interface KubeconfigUser {
  token?: string;
  tokenFile?: string;
  username?: string;
  password?: string;
  as?: string;
  'client-certificate'?: string;
  'client-certificate-data'?: string;
  'client-key'?: string;
  'client-key-data'?: string;
  exec?: object;
  'auth-provider'?: object;
}

/** How long credentials are cached. This matches how long the kubelet and client-go allow an old token to be used. */
const MAX_AGE_MS = 60_000;

/**
 * Delegates `exec` plugins and legacy `auth-provider` users to @kubernetes/client-node. The library is loaded on
 * demand, because its exec_auth module uses 9 MB of memory, and 84 MB with the legacy providers.
 */
function authenticatorFor(user: KubeconfigUser): (requestOptions: RequestOptions) => Promise<void> {
  if (user.exec !== undefined) {
    const load = once(async () => {
      const { ExecAuth } = await import('@kubernetes/client-node/dist/exec_auth.js');
      return new ExecAuth();
    });
    return async (requestOptions) =>
      (await load()).applyAuthentication({ name: 'user', exec: user.exec }, requestOptions);
  }
  if (user['auth-provider'] !== undefined) {
    const load = once(async () => {
      const { KubeConfig } = await import('@kubernetes/client-node/dist/config.js');
      const config = new KubeConfig();
      const cluster = { name: 'cluster', server: 'https://unused', skipTLSVerify: false };
      config.loadFromClusterAndUser(cluster, { name: 'user', authProvider: user['auth-provider'] });
      return config;
    });
    return async (requestOptions) => (await load()).applyToHTTPSOptions(requestOptions);
  }
  return () => Promise.resolve();
}

function once<V>(create: () => Promise<V>): () => Promise<V> {
  let promise: Promise<V> | undefined;
  return () => (promise ??= create());
}

async function readFileOrBase64(file: string | undefined, data: string | undefined): Promise<string | undefined> {
  if (data) return Buffer.from(data, 'base64').toString('utf8');
  return file ? readFile(file, 'utf8') : undefined;
}

function omitUndefined<V extends object>(object: V): { [K in keyof V]?: NonNullable<V[K]> } {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as never;
}

function isSameTls(a: ClientTlsOptions, b: ClientTlsOptions): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
