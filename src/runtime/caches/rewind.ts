import type { Logger } from 'pino';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { resourceName, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import { isNewer } from './store.ts';

/** The object of which an older version was seen than before. */
export interface Undone {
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
export class Rewind {
  readonly #options: RewindOptions;
  #why: string | undefined;
  #contradicts = false;
  /** When all was listed anew last, and how often in a row that did not last a minute. */
  #mendedAt = Number.NEGATIVE_INFINITY;
  #inVain = 0;
  #hasEnded = false;
  #waiting: ((isOver: boolean) => void)[] = [];

  constructor(options: RewindOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.end(), { once: true });
  }

  /** In words for a person, from when it is noticed until everything is listed anew. */
  get problem(): string | undefined {
    if (this.#why === undefined) return undefined;
    const now = this.#contradicts
      ? 'The API server still serves cached objects from before the restore. Restart every kube-apiserver'
      : 'The operator is relisting all objects';
    return `etcd was restored to an earlier state (${this.#why}). ${now}`;
  }

  /** Resolves to true when what is known may be believed, to false when this process ends before. */
  async settled(): Promise<boolean> {
    if (this.#hasEnded || this.#why === undefined) return !this.#hasEnded;
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Nobody waits any more. */
  end(): void {
    this.#hasEnded = true;
    this.#tellWaiting(false);
  }

  /** `about` is what proved it, if it was one object. Again while it is being mended: nothing. */
  notice(why: string, about?: Undone): void {
    const { log, signal, onNoticed } = this.#options;
    if (this.#why !== undefined || signal.aborted) return;
    this.#why = why;
    onNoticed();
    log.warn({ cause: why }, 'Detected that etcd was restored to an earlier state. Relisting all objects');
    void this.#mend(about);
  }

  async #mend(about: Undone | undefined): Promise<void> {
    const { relist, onMended, clock, log, signal } = this.#options;
    // Servers that do not agree would have everything listed without end.
    this.#inVain = clock.monotonic() - this.#mendedAt < 60_000 ? this.#inVain + 1 : 0;
    if (this.#inVain > 1) await sleep(clock, Math.min(FIRST_PAUSE_MS * 2 ** this.#inVain, LONGEST_PAUSE_MS), signal);
    for (let pause = FIRST_PAUSE_MS; ;) {
      let verdict = await this.#ask(about);
      if (verdict === 'agrees') {
        await relist();
        // There may be several API servers, and one that was left running.
        verdict = await this.#ask(about);
      }
      if (signal.aborted) return;
      if (verdict === 'agrees') break;
      if (verdict === 'contradicts' && !this.#contradicts) {
        this.#contradicts = true;
        log.error(this.problem);
      }
      await sleep(clock, pause, signal);
      // One that does not answer is being started anew, perhaps.
      if (verdict === 'contradicts') pause = Math.min(pause * 2, LONGEST_PAUSE_MS);
    }
    this.#why = undefined;
    this.#contradicts = false;
    this.#mendedAt = clock.monotonic();
    log.info('Finished relisting all objects after the etcd restore');
    onMended();
    this.#tellWaiting(true);
  }

  /** Whether the API server's cache, out of which it lists, is ahead of etcd. It may be behind; asked first, it is never ahead by right. */
  async #ask(about: Undone | undefined): Promise<'agrees' | 'contradicts' | 'unknown'> {
    // What was listed as it is now was not out of such a cache.
    if (about === undefined) return 'agrees';
    const { client, signal } = this.#options;
    const { type, ref } = about;
    const versionOf = async (isCached: boolean): Promise<string | undefined> => {
      try {
        return (await client.get(type, ref, { isCached, signal })).metadata.resourceVersion;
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
      return isNewer(cached, live) ? 'contradicts' : 'agrees';
    } catch {
      // It is asked again.
      return 'unknown';
    }
  }

  #tellWaiting(isOver: boolean): void {
    for (const resolve of this.#waiting.splice(0)) resolve(isOver);
  }
}

export interface RewindOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly log: Logger;
  /** Aborts when this process ends. */
  readonly signal: AbortSignal;
  /** Lists everything anew; resolves when that is done. */
  readonly relist: () => Promise<void>;
  readonly onNoticed: () => void;
  readonly onMended: () => void;
}

const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 15_000;

/**
 * The same client, but each object it hands out is compared with the version that was known when it was asked for.
 * The server answers from its present state: an older version proves that this state went back.
 */
export function comparing(
  client: KubeClient,
  known: (type: ResourceType, ref: ObjectRef) => KubeObject | undefined,
  notice: (why: string, about: Undone) => void,
): KubeClient {
  const compared = async <T extends KubeObject>(
    type: ResourceType,
    ref: ObjectRef,
    ask: () => Promise<T>,
  ): Promise<T> => {
    const before = known(type, ref)?.metadata.resourceVersion;
    const object = await ask();
    const { resourceVersion: version, namespace, name } = object.metadata;
    if (before !== undefined && version !== undefined && isNewer(before, version)) {
      const what = `${resourceName(type)} ${namespace === undefined ? name : `${namespace}/${name}`}`;
      notice(`${what} has resourceVersion ${version}, which is older than the previously observed ${before}`, {
        type,
        ref: refOf(ref),
      });
    }
    return object;
  };
  return {
    get: (type, ref, options) => compared(type, ref, () => client.get(type, ref, options)),
    list: (type, options) => client.list(type, options),
    watch: (type, options) => client.watch(type, options),
    create: (type, object, options) => compared(type, object.metadata, () => client.create(type, object, options)),
    apply: (type, object, options) => compared(type, object.metadata, () => client.apply(type, object, options)),
    replace: (type, object, options) => compared(type, object.metadata, () => client.replace(type, object, options)),
    mergePatch: (type, ref, patch, options) => compared(type, ref, () => client.mergePatch(type, ref, patch, options)),
    delete: (type, ref, options) => client.delete(type, ref, options),
  };
}

function refOf({ namespace, name }: ObjectRef): ObjectRef {
  return namespace === undefined ? { name } : { namespace, name };
}
