import type { Logger } from 'pino';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { qualifiedResourceName, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import { isNewerResourceVersion } from './store.ts';

/** The object of which an older version was seen than before. */
export interface VersionRegression {
  readonly type: ResourceType;
  readonly ref: ObjectRef;
}

/**
 * What is done when the cluster's state has gone back in time: etcd was restored from a copy, and what we know was undone.
 *
 * A watch tells nothing of it. What does, and calls `notice`: a list, a live object, the answer to a write or the Lease
 * with a version that is smaller than one seen before. Then everything is listed anew, and no resource is worked on
 * before that is done. Measured on a real kube-apiserver 1.36 with etcd 3.6:
 *
 * |                                  | kube-apiserver started anew        | left running                                  |
 * | -------------------------------- | ---------------------------------- | --------------------------------------------- |
 * | a watch that was open            | ends                               | stays open, and silent                        |
 * | a watch from the undone future   | accepted, silent, no bookmark      | the same                                      |
 * | a list, with or without a limit  | as restored, its version smaller   | *the undone future*, out of its cache, for ever |
 * | get, and the answer to a write   | as restored                        | as restored                                   |
 * | a renewal of a Lease             | Conflict; the Lease is older       | the same                                      |
 *
 * So one that was left running contradicts itself, and only its restart mends that. It is asked again after a pause that
 * grows to 15 s, and `problem` tells what a person has to do.
 */
export class EtcdRestoreDetector {
  readonly #options: EtcdRestoreDetectorOptions;
  #reason: string | undefined;
  #isServerCacheStale = false;
  /** When all was listed anew last, and how often in a row that did not last a minute. */
  #recoveredAt = Number.NEGATIVE_INFINITY;
  #repeatCount = 0;
  #isStopped = false;
  #waiters: ((isRecovered: boolean) => void)[] = [];

  constructor(options: EtcdRestoreDetectorOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.stop(), { once: true });
  }

  /** In words for a person, from when it is noticed until everything is listed anew. */
  get problem(): string | undefined {
    if (this.#reason === undefined) return undefined;
    const detail = this.#isServerCacheStale
      ? 'The API server still serves cached objects from before the restore. Restart every kube-apiserver'
      : 'The operator is relisting all objects';
    return `etcd was restored to an earlier state (${this.#reason}). ${detail}`;
  }

  /** Resolves to true when what is known may be believed, to false when this process ends before. */
  async waitUntilConsistent(): Promise<boolean> {
    if (this.#isStopped || this.#reason === undefined) return !this.#isStopped;
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Nobody waits any more. */
  stop(): void {
    this.#isStopped = true;
    this.#resolveWaiters(false);
  }

  /** `about` is what proved it, if it was one object. Again while it is being mended: nothing. */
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
    // Servers that do not agree would have everything listed without end.
    this.#repeatCount = clock.monotonic() - this.#recoveredAt < 60_000 ? this.#repeatCount + 1 : 0;
    if (this.#repeatCount > 1)
      await sleep(clock, Math.min(INITIAL_BACKOFF_MS * 2 ** this.#repeatCount, MAX_BACKOFF_MS), signal);
    for (let delayMs = INITIAL_BACKOFF_MS; ;) {
      let verdict = await this.#checkServerCache(regression);
      if (verdict === 'agrees') {
        await relist();
        // There may be several API servers, and one that was left running.
        verdict = await this.#checkServerCache(regression);
      }
      if (signal.aborted) return;
      if (verdict === 'agrees') break;
      if (verdict === 'contradicts' && !this.#isServerCacheStale) {
        this.#isServerCacheStale = true;
        log.error(this.problem);
      }
      await sleep(clock, delayMs, signal);
      // One that does not answer is being started anew, perhaps.
      if (verdict === 'contradicts') delayMs = Math.min(delayMs * 2, MAX_BACKOFF_MS);
    }
    this.#reason = undefined;
    this.#isServerCacheStale = false;
    this.#recoveredAt = clock.monotonic();
    log.info('Finished relisting all objects after the etcd restore');
    onRecovered();
    this.#resolveWaiters(true);
  }

  /** Whether the API server's cache, out of which it lists, is ahead of etcd. It may be behind; asked first, it is never ahead by right. */
  async #checkServerCache(regression: VersionRegression | undefined): Promise<'agrees' | 'contradicts' | 'unknown'> {
    // What was listed as it is now was not out of such a cache.
    if (regression === undefined) return 'agrees';
    const { client, signal } = this.#options;
    const { type, ref } = regression;
    const versionOf = async (isCached: boolean): Promise<string | undefined> => {
      try {
        return (await client.get(type, ref, { allowStale: isCached, signal })).metadata.resourceVersion;
      } catch (error) {
        if (isApiError(error, 'NotFound')) return undefined;
        throw error;
      }
    };
    try {
      const cached = await versionOf(true);
      const live = await versionOf(false);
      if (cached === undefined) return 'agrees';
      // It may just have been deleted.
      if (live === undefined) return 'unknown';
      return isNewerResourceVersion(cached, live) ? 'contradicts' : 'agrees';
    } catch {
      // It is asked again.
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
  /** Aborts when this process ends. */
  readonly signal: AbortSignal;
  /** Lists everything anew; resolves when that is done. */
  readonly relist: () => Promise<void>;
  readonly onDetected: () => void;
  readonly onRecovered: () => void;
}

const INITIAL_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 15_000;

/**
 * The same client, but each object it hands out is compared with the version that was known when it was asked for.
 * The server answers from its present state: an older version proves that this state went back.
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
      const label = `${qualifiedResourceName(type)} ${namespace === undefined ? name : `${namespace}/${name}`}`;
      onRegression(
        `${label} has resourceVersion ${version}, which is older than the previously observed ${cachedVersion}`,
        {
          type,
          ref: refOf(ref),
        },
      );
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

function refOf({ namespace, name }: ObjectRef): ObjectRef {
  return namespace === undefined ? { name } : { namespace, name };
}
