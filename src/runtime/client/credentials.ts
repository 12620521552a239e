import type { ConnectionOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../kube/clock.ts';

/**
 * Caches the client credentials and the server's CA. They are reloaded every minute, because tokens and certificates
 * rotate. If loading fails, the previous values are used and the next call retries.
 */
export class KubeCredentials {
  readonly #load: () => Promise<RequestCredentials>;
  readonly #clock: Clock;
  #cached: { identity: RequestCredentials; readAt: number } | undefined;
  #reading: Promise<RequestCredentials> | undefined;

  constructor(load: () => Promise<RequestCredentials>, clock: Clock) {
    this.#load = load;
    this.#clock = clock;
  }

  /**
   * Returns the current credentials. The same `tls` object is returned until its content changes, so callers can
   * compare it by reference.
   */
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

  /** Returns credentials that trust the same server, but authenticate only with `token`. */
  withToken(token: string): KubeCredentials {
    return new KubeCredentials(async () => {
      const { cert: _cert, key: _key, ...tls } = (await this.get()).tls;
      return { headers: token === '' ? {} : { Authorization: `Bearer ${token}` }, tls };
    }, this.#clock);
  }

  /** Makes the next `get` reload the credentials. Call it when the server rejects them. */
  expire(): void {
    if (this.#cached !== undefined) this.#cached.readAt = -Infinity;
  }

  async #read(): Promise<RequestCredentials> {
    const { headers, tls } = await this.#load();
    const previousTls = this.#cached?.identity.tls;
    const identity = {
      headers,
      tls: previousTls !== undefined && isDeepStrictEqual(previousTls, tls) ? previousTls : tls,
    };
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
export type ClientTlsOptions = Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;

/** How long credentials are cached. The kubelet and client-go allow an old token to be used for the same period. */
const MAX_AGE_MS = 60_000;
