import type { Logger } from 'pino';
import type { KubeClient } from '../../kube/client.ts';
import { refOf, qualifiedResourceName, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/clock.ts';
import { isNewerResourceVersion } from './store.ts';
import { ignoreApiError } from '../../kube/errors.ts';

/** Identifies an object that the API server returned with an older resourceVersion than before. */
export interface VersionRegression {
  readonly type: ResourceType;
  readonly ref: ObjectRef;
}

/**
 * Recovers from an etcd restore, which rolls the cluster back to a state that is older than the operator's cache.
 *
 * A watch does not reveal a restore. Callers invoke `reportRegression` when a list, a live read, a write response or
 * the Lease has a lower resourceVersion than one observed before. The detector then relists everything, and no
 * reconcile starts until that is done.
 *
 * Measured on kube-apiserver 1.36 with etcd 3.6:
 * - An open watch closes if the API server is restarted. Otherwise it stays open and delivers nothing.
 * - A watch from a rolled-back version is accepted, but delivers no events or bookmarks.
 * - A list, with or without a limit, returns the restored state and a lower version if the API server is restarted.
 * Otherwise it returns the pre-restore state from the watch cache indefinitely.
 * - A get and a write response always return the restored state.
 * - A Lease renewal always fails with Conflict, and the Lease is older.
 *
 * An API server that was not restarted is therefore inconsistent until it is restarted. The detector checks it with a
 * backoff of up to 15 s, and `problem` describes the required action.
 */
export class EtcdRestoreDetector {
  readonly #options: EtcdRestoreDetectorOptions;
  #reason: string | undefined;
  #isServerCacheStale = false;
  /**
   * When the last recovery from an etcd restore finished, in monotonic time. `#repeatCount` counts consecutive
   * recoveries that were less than a minute apart.
   */
  #recoveredAt = Number.NEGATIVE_INFINITY;
  #repeatCount = 0;
  #isStopped = false;
  #waiters: ((isRecovered: boolean) => void)[] = [];

  constructor(options: EtcdRestoreDetectorOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.stop(), { once: true });
  }

  /** Describes a detected etcd restore for the administrator. Undefined again once the relist is complete. */
  get problem(): string | undefined {
    if (this.#reason === undefined) return undefined;
    const detail = this.#isServerCacheStale
      ? 'The API server still serves objects that it cached before etcd was restored. Restart every kube-apiserver'
      : 'The operator is reloading all Kubernetes objects from the API server';
    return `etcd was restored to an earlier state (${this.#reason}). ${detail}`;
  }

  /** Resolves to true when the cache can be trusted, or to false if the operator stops first. */
  async waitUntilConsistent(): Promise<boolean> {
    if (this.#isStopped || this.#reason === undefined) return !this.#isStopped;
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Resolves all current and future `waitUntilConsistent` calls with false. */
  stop(): void {
    this.#isStopped = true;
    this.#resolveWaiters(false);
  }

  /**
   * Starts a recovery unless one is in progress. `regression` identifies the object that revealed the restore, if a
   * single object did.
   */
  reportRegression(reason: string, regression?: VersionRegression): void {
    const { log, signal, onDetected } = this.#options;
    if (this.#reason !== undefined || signal.aborted) return;
    this.#reason = reason;
    onDetected();
    log.warn({ cause: reason }, 'Detected that etcd was restored to an earlier state. Relisting all objects');
    void this.#recover(regression);
  }

  async #recover(regression: VersionRegression | undefined): Promise<void> {
    const { relist, onRecovered, clock, log, signal } = this.#options;
    // Back off if recoveries repeat within a minute. API servers that return different versions would otherwise cause
    // endless relists.
    this.#repeatCount = clock.monotonic() - this.#recoveredAt < 60_000 ? this.#repeatCount + 1 : 0;
    if (this.#repeatCount > 1)
      await sleep(clock, Math.min(INITIAL_BACKOFF_MS * 2 ** this.#repeatCount, MAX_BACKOFF_MS), signal);
    for (let delayMs = INITIAL_BACKOFF_MS; ;) {
      let verdict = await this.#checkServerCache(regression);
      if (verdict === 'consistent') {
        await relist();
        // Check the API server's watch cache again after the relist. Another API server may have served that list from
        // a stale, pre-restore cache.
        verdict = await this.#checkServerCache(regression);
      }
      if (signal.aborted) return;
      if (verdict === 'consistent') break;
      if (verdict === 'staleCache' && !this.#isServerCacheStale) {
        this.#isServerCacheStale = true;
        log.error(this.problem);
      }
      await sleep(clock, delayMs, signal);
      // Double the delay only if the server's watch cache is stale. An unreachable server may be restarting, so it is
      // retried at the same interval.
      if (verdict === 'staleCache') delayMs = Math.min(delayMs * 2, MAX_BACKOFF_MS);
    }
    this.#reason = undefined;
    this.#isServerCacheStale = false;
    this.#recoveredAt = clock.monotonic();
    log.info('Finished relisting all objects after the etcd restore');
    onRecovered();
    this.#resolveWaiters(true);
  }

  /**
   * Checks whether the API server's watch cache, which serves lists, is ahead of etcd. The cache is read first, so a
   * healthy cache can be behind etcd but never ahead.
   */
  async #checkServerCache(regression: VersionRegression | undefined): Promise<'consistent' | 'staleCache' | 'unknown'> {
    // If `regression` is undefined, a list revealed the etcd restore. Lists therefore already return the restored
    // state.
    if (regression === undefined) return 'consistent';
    const { client, signal } = this.#options;
    const { type, ref } = regression;
    const versionOf = async (isCached: boolean): Promise<string | undefined> => {
      const object = await ignoreApiError(client.get(type, ref, { allowStale: isCached, signal }), 'NotFound');
      return object?.metadata.resourceVersion;
    };
    try {
      const cached = await versionOf(true);
      const live = await versionOf(false);
      if (cached === undefined) return 'consistent';
      // The check is inconclusive if the object is missing from etcd. It may have been deleted between the two reads.
      if (live === undefined) return 'unknown';
      return isNewerResourceVersion(cached, live) ? 'staleCache' : 'consistent';
    } catch {
      // A failed read is inconclusive. The caller repeats the check.
      return 'unknown';
    }
  }

  #resolveWaiters(isRecovered: boolean): void {
    for (const resolve of this.#waiters.splice(0)) resolve(isRecovered);
  }
}

export interface EtcdRestoreDetectorOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly log: Logger;
  /** Aborts when the operator stops. */
  readonly signal: AbortSignal;
  /** Relists all objects. Resolves when the lists are complete. */
  readonly relist: () => Promise<void>;
  readonly onDetected: () => void;
  readonly onRecovered: () => void;
}

const INITIAL_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 15_000;

/**
 * Wraps a client to detect an etcd restore. The wrapper compares each response with the object that was cached before
 * the request. An older resourceVersion in the response proves a restore.
 */
export function withVersionRegressionCheck(
  client: KubeClient,
  getCached: (type: ResourceType, ref: ObjectRef) => KubeObject | undefined,
  onRegression: (reason: string, regression: VersionRegression) => void,
): KubeClient {
  const checked = async <T extends KubeObject>(
    type: ResourceType,
    ref: ObjectRef,
    request: () => Promise<T>,
  ): Promise<T> => {
    const cachedVersion = getCached(type, ref)?.metadata.resourceVersion;
    const object = await request();
    const { resourceVersion: version, namespace, name } = object.metadata;
    if (cachedVersion !== undefined && version !== undefined && isNewerResourceVersion(cachedVersion, version)) {
      const objectName = `${qualifiedResourceName(type)} ${namespace === undefined ? name : `${namespace}/${name}`}`;
      const reason = `${objectName} has resourceVersion ${version}, which is older than the previously observed ${cachedVersion}`;
      onRegression(reason, { type, ref: refOf(object) });
    }
    return object;
  };
  return {
    get: (type, ref, options) => checked(type, ref, () => client.get(type, ref, options)),
    list: (type, options) => client.list(type, options),
    watch: (type, options) => client.watch(type, options),
    create: (type, object, options) => checked(type, object.metadata, () => client.create(type, object, options)),
    apply: (type, object, options) => checked(type, object.metadata, () => client.apply(type, object, options)),
    replace: (type, object, options) => checked(type, object.metadata, () => client.replace(type, object, options)),
    mergePatch: (type, ref, patch, options) => checked(type, ref, () => client.mergePatch(type, ref, patch, options)),
    delete: (type, ref, options) => client.delete(type, ref, options),
  };
}
