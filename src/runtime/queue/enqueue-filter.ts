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
 * Enqueues keys for watch events, except for events that a reconcile's own writes caused.
 *
 * The watch event often arrives before the response to the write. Events for a key are therefore buffered during its
 * reconcile, until the written versions are known. If a response is lost, the event counts as an external change.
 */
export class EnqueueFilter {
  readonly #queue: WorkQueue;
  readonly #buffered = new Map<string, (EnqueueOptions & { readonly version: string })[]>();
  readonly #triggers = new Map<string, ReconcileTrigger>();

  constructor(queue: WorkQueue) {
    this.#queue = queue;
  }

  /** Enqueues `key` or buffers the event. `changed` is the current object, or undefined if it was deleted. */
  add(key: string, changed: KubeObject | undefined, options: EnqueueOptions): void {
    const buffered = this.#buffered.get(key);
    if (changed === undefined || buffered === undefined || buffered.length >= maxBufferedPerKey)
      this.#enqueue(key, options);
    else buffered.push({ ...options, version: versionOf(changed) });
  }

  /** Returns and forgets the trigger of a dequeued key. A key without one was requeued by an earlier reconcile. */
  takeTrigger(key: string): ReconcileTrigger {
    const trigger = this.#triggers.get(key) ?? { type: 'Timer' };
    this.#triggers.delete(key);
    return trigger;
  }

  /** Records the trigger for the next reconcile of `key`, unless it already has one. */
  setDefaultTrigger(key: string, trigger: ReconcileTrigger): void {
    if (!this.#triggers.has(key)) this.#triggers.set(key, trigger);
  }

  #enqueue(key: string, { priority, afterMs, trigger }: EnqueueOptions): void {
    // A resync or a delayed event does not replace the change that the key is already queued for.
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
