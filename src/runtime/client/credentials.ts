import type { ConnectionOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../kube/clock.ts';
import { isApiError } from '../../kube/errors.ts';

/**
 * Caches the client credentials and the server's CA. They are reloaded every minute, because tokens and certificates
 * rotate. If loading fails, the previous values are used and the next call retries.
 *
 * The credentials of an exec plugin are instead kept until they expire or are rejected, because the plugin may prompt.
 */
export class KubeCredentials {
  readonly #load: () => Promise<RequestCredentials>;
  readonly #clock: Clock;
  #cached: CacheEntry | undefined;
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
    if (cached !== undefined && this.#isFresh(cached)) return cached.identity;
    this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
    try {
      return await this.#reading;
    } catch (error) {
      if (cached === undefined || cached.identity.expiresAt !== undefined) throw error;
      return cached.identity;
    }
  }

  /**
   * Calls `send` with the current credentials, and expires them if it fails with the reason Unauthorized. If an exec
   * plugin then returns other credentials, `send` is called again. The server has not executed the first request.
   */
  async authenticate<T>(send: (identity: RequestCredentials) => Promise<T>, mayRepeat = true): Promise<T> {
    const identity = await this.get();
    try {
      return await send(identity);
    } catch (error) {
      if (!isApiError(error, 'Unauthorized')) throw error;
      // A concurrent request may have replaced the credentials already.
      if (this.#cached?.identity === identity) this.expire();
      if (!mayRepeat || identity.expiresAt === undefined || isDeepStrictEqual(await this.get(), identity)) throw error;
      return this.authenticate(send, false);
    }
  }

  /** Returns credentials that trust the same server, but authenticate only with `token`. */
  withToken(token: string): KubeCredentials {
    return new KubeCredentials(async () => {
      const { cert: _cert, key: _key, ...tls } = (await this.get()).tls;
      return { headers: token === '' ? {} : { Authorization: `Bearer ${token}` }, tls };
    }, this.#clock);
  }

  /** Makes the next `get` reload the credentials. */
  expire(): void {
    if (this.#cached !== undefined) this.#cached.readAt = undefined;
  }

  #isFresh({ identity: { expiresAt }, readAt }: CacheEntry): boolean {
    if (readAt === undefined) return false;
    return expiresAt === undefined ? this.#clock.monotonic() - readAt < MAX_AGE_MS : this.#clock.now() < expiresAt;
  }

  async #read(): Promise<RequestCredentials> {
    const { tls, ...others } = await this.#load();
    const previousTls = this.#cached?.identity.tls;
    const identity = {
      ...others,
      tls: previousTls !== undefined && isDeepStrictEqual(previousTls, tls) ? previousTls : tls,
    };
    this.#cached = { identity, readAt: this.#clock.monotonic() };
    return identity;
  }
}

/** The authentication headers and TLS options for a request. */
export interface RequestCredentials {
  readonly headers: Readonly<Record<string, string | string[]> & { Authorization?: string }>;
  readonly tls: ClientTlsOptions;
  /** Set only for the credentials of an exec plugin. In milliseconds since the epoch, or Infinity. */
  readonly expiresAt?: number;
}

interface CacheEntry {
  readonly identity: RequestCredentials;
  /** Undefined after `expire`. */
  readAt: number | undefined;
}

/** TLS options with the names that node:tls uses. Certificates and keys are in PEM format. */
export type ClientTlsOptions = Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;

/** How long credentials are cached. The kubelet and client-go allow an old token to be used for the same period. */
const MAX_AGE_MS = 60_000;
