import type { KubeObject } from '../../kube/object.ts';
import type { Priority, WorkQueue } from './queue.ts';

/** Why a resource is to be looked at, and how soon. */
export interface Call {
  /** What has changed, as it is now; undefined: it is gone. */
  readonly about: KubeObject | undefined;
  readonly priority: Priority;
  readonly afterMs: number;
}

/**
 * Puts calls into the queue, but for echoes. A reconcile looks again after each answer of the server, so that version is no
 * news to it; the watch often tells of it before the answer does. What comes while a key is worked on is held until it is
 * known which versions were answers. One whose answer got lost is news.
 */
export class Calls {
  readonly #queue: WorkQueue;
  readonly #held = new Map<string, Call[]>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  add(key: string, call: Call): void {
    const held = this.#held.get(key);
    if (held === undefined) this.#queue.addAfter(key, call.afterMs, call.priority);
    else held.push(call);
  }

  /** Holds the calls for `key` while `work` runs, which tells of each answer that it gets. */
  async during<Result>(
    key: string,
    work: (answered: (object: KubeObject) => void) => Promise<Result>,
  ): Promise<Result> {
    const [held, answers] = [new Array<Call>(), new Set<string>()];
    this.#held.set(key, held);
    try {
      return await work((object) => answers.add(versionOf(object)));
    } finally {
      this.#held.delete(key);
      for (const call of held) if (call.about === undefined || !answers.has(versionOf(call.about))) this.add(key, call);
    }
  }
}

function versionOf({ metadata: { uid, resourceVersion } }: KubeObject): string {
  return `${uid} ${resourceVersion}`;
}
