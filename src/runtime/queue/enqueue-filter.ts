import type { KubeObject } from '../../kube/object.ts';
import type { QueuePriority, WorkQueue } from './work-queue.ts';

/** The priority and delay with which a key is enqueued. */
export interface EnqueueOptions {
  readonly priority: QueuePriority;
  readonly afterMs: number;
}

/** The maximum number of buffered events per key. Further events are enqueued without filtering. */
const maxBufferedPerKey = 200;

/**
 * Enqueues keys for watch events, except for events that a reconcile's own writes caused.
 *
 * The watch event often arrives before the response to the write. Events for a key are therefore buffered during its
 * reconcile, until the written versions are known. If a response is lost, the event counts as an external change.
 */
export class EnqueueFilter {
  readonly #queue: WorkQueue;
  readonly #buffered = new Map<string, (EnqueueOptions & { readonly version: string })[]>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  /** Enqueues `key` or buffers the event. `changed` is the current object, or undefined if it was deleted. */
  add(key: string, changed: KubeObject | undefined, { priority, afterMs }: EnqueueOptions): void {
    const buffered = this.#buffered.get(key);
    if (changed === undefined || buffered === undefined || buffered.length >= maxBufferedPerKey)
      this.#queue.addAfter(key, afterMs, priority);
    else buffered.push({ version: versionOf(changed), priority, afterMs });
  }

  /**
   * Buffers the events for `key` while `reconcile` runs. `reconcile` must pass the response of each write to
   * `recordWrite`.
   */
  async runReconcile<Result>(
    key: string,
    reconcile: (recordWrite: (object: KubeObject) => void) => Promise<Result>,
  ): Promise<Result> {
    const written = new Set<string>();
    this.#buffered.set(key, []);
    try {
      return await reconcile((object) => written.add(versionOf(object)));
    } finally {
      const externalChanges = this.#buffered.get(key)?.filter(({ version }) => !written.has(version)) ?? [];
      this.#buffered.delete(key);
      for (const { priority, afterMs } of externalChanges) this.#queue.addAfter(key, afterMs, priority);
    }
  }
}

function versionOf({ metadata: { uid, resourceVersion } }: KubeObject): string {
  return `${uid} ${resourceVersion}`;
}
