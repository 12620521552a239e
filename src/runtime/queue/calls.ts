import type { KubeObject } from '../../kube/object.ts';
import type { Priority, WorkQueue } from './queue.ts';

/** How soon a resource is to be looked at. */
export interface Urgency {
  readonly priority: Priority;
  readonly afterMs: number;
}

/** Of one key. Who writes more often than that has it looked at again anyway. */
const mostHeld = 200;

/**
 * Puts calls for a look into the queue, but for echoes: what a reconcile has written is no news to it, and the watch often
 * tells of it before the answer does. So what comes while a key is worked on is held until it is known which versions that
 * work has written. One whose answer got lost is news.
 */
export class Calls {
  readonly #queue: WorkQueue;
  readonly #held = new Map<string, (Urgency & { readonly version: string })[]>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  /** `changed`: the object as it is now; undefined where it is gone. */
  add(key: string, changed: KubeObject | undefined, { priority, afterMs }: Urgency): void {
    const held = this.#held.get(key);
    if (changed === undefined || held === undefined || held.length >= mostHeld)
      this.#queue.addAfter(key, afterMs, priority);
    else held.push({ version: versionOf(changed), priority, afterMs });
  }

  /** Holds the calls for `key` while `work` runs, which tells of the answer to each of its writes. */
  async during<Result>(key: string, work: (wrote: (object: KubeObject) => void) => Promise<Result>): Promise<Result> {
    const written = new Set<string>();
    this.#held.set(key, []);
    try {
      return await work((object) => written.add(versionOf(object)));
    } finally {
      const news = this.#held.get(key)?.filter(({ version }) => !written.has(version)) ?? [];
      this.#held.delete(key);
      for (const { priority, afterMs } of news) this.#queue.addAfter(key, afterMs, priority);
    }
  }
}

function versionOf({ metadata: { uid, resourceVersion } }: KubeObject): string {
  return `${uid} ${resourceVersion}`;
}
