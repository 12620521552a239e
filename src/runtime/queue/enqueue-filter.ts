import type { KubeObject } from '../../kube/object.ts';
import type { ReconcileTrigger } from '../../machines/engine/status/stored-status.ts';
import type { QueuePriority, WorkQueue } from './work-queue.ts';

/** The priority and delay with which a key is enqueued, and the reason for it. */
export interface EnqueueOptions {
  readonly priority: QueuePriority;
  readonly afterMs: number;
  readonly trigger: ReconcileTrigger;
}

/** The maximum number of buffered events per key. Further events are enqueued without filtering. */
const maxBufferedPerKey = 200;

/**
 * Enqueues keys for watch events, but drops events caused by a reconcile's own writes.
 *
 * A write's watch event often arrives before its response. The filter therefore buffers a key's events during the
 * reconcile. Afterwards it compares them with the written resourceVersions. If a write response is lost, its event
 * counts as an external change.
 */
export class EnqueueFilter {
  readonly #queue: WorkQueue;
  readonly #buffered = new Map<string, (EnqueueOptions & { readonly version: string })[]>();
  readonly #triggers = new Map<string, ReconcileTrigger>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  /**
   * Enqueues `key` for a watch event, or buffers the event if that key is being reconciled. `changed` is the current
   * object, or undefined if it was deleted.
   */
  add(key: string, changed: KubeObject | undefined, options: EnqueueOptions): void {
    const buffered = this.#buffered.get(key);
    if (changed === undefined || buffered === undefined || buffered.length >= maxBufferedPerKey)
      this.#enqueue(key, options);
    else buffered.push({ ...options, version: versionOf(changed) });
  }

  /**
   * Returns and clears the trigger (the recorded cause of the reconcile) of a dequeued key. If there is none, an
   * earlier reconcile requeued the key, so the result is `Timer`.
   */
  takeTrigger(key: string): ReconcileTrigger {
    const trigger = this.#triggers.get(key) ?? { type: 'Timer' };
    this.#triggers.delete(key);
    return trigger;
  }

  /** Records `trigger` as the cause of the next reconcile of `key`, unless a cause is already recorded. */
  setDefaultTrigger(key: string, trigger: ReconcileTrigger): void {
    if (!this.#triggers.has(key)) this.#triggers.set(key, trigger);
  }

  #enqueue(key: string, { priority, afterMs, trigger }: EnqueueOptions): void {
    // Record why the key is enqueued. An immediate watch event overwrites an earlier cause, but a resync or a delayed
    // event does not.
    if (trigger.type === 'Watch' && afterMs === 0) this.#triggers.set(key, trigger);
    else this.setDefaultTrigger(key, trigger);
    this.#queue.addAfter(key, afterMs, priority);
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
      for (const options of externalChanges) this.#enqueue(key, options);
    }
  }
}

function versionOf({ metadata: { uid, resourceVersion } }: KubeObject): string {
  return `${uid} ${resourceVersion}`;
}
