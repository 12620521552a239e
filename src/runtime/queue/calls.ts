import type { KubeObject } from '../../kube/object.ts';
import type { QueuePriority, WorkQueue } from './queue.ts';

/** How soon a resource is to be looked at. */
export interface EnqueueOptions {
  readonly priority: QueuePriority;
  readonly afterMs: number;
}

/** Of one key. Who writes more often than that has it looked at again anyway. */
const maxBufferedPerKey = 200;

/**
 * Puts calls for a look into the queue, but for echoes: what a reconcile has written is no news to it, and the watch often
 * tells of it before the answer does. So what comes while a key is worked on is held until it is known which versions that
 * work has written. One whose answer got lost is news.
 */
export class EnqueueFilter {
  readonly #queue: WorkQueue;
  readonly #buffered = new Map<string, (EnqueueOptions & { readonly version: string })[]>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  /** `changed`: the object as it is now; undefined where it is gone. */
  add(key: string, changed: KubeObject | undefined, { priority, afterMs }: EnqueueOptions): void {
    const buffered = this.#buffered.get(key);
    if (changed === undefined || buffered === undefined || buffered.length >= maxBufferedPerKey)
      this.#queue.addAfter(key, afterMs, priority);
    else buffered.push({ version: versionOf(changed), priority, afterMs });
  }

  /** Holds the calls for `key` while `work` runs, which tells of the answer to each of its writes. */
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
