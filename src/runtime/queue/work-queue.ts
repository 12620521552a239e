import type { Clock } from '../../kube/clock.ts';
import { DelayHeap } from './delay-heap.ts';
import { FairQueuing } from './fair-queuing.ts';

/** The priority of a queued key. Keys from the initial list are `low`, so recently changed objects go first. */
export type QueuePriority = 'normal' | 'low';

/**
 * A work queue with the guarantees of client-go's workqueue. Unlike in client-go, dequeuing a key cancels its delayed
 * add. The worker sees the current state and requeues the key if necessary.
 *
 * - A key is queued at most once, and is not dequeued again before `done`.
 * - A key that is added during processing is dequeued again after `done`, so no add is lost.
 * - If a key has several delayed adds, the earliest applies.
 * - The order is FIFO within a priority and a group (such as a namespace). Groups take turns, so a large group delays
 * another by only one key.
 * - A key that is added with both priorities gets the higher one.
 * - A group gets another worker only if the idle workers outnumber its own. It never has more than half of all workers,
 * so its hanging keys cannot block other groups.
 * - A persistently busy group is limited to one worker while other groups have work.
 * - While both priorities have queued keys, every fifth dequeued key has low priority. This prevents starvation.
 */
export class WorkQueue {
  readonly #clock: Clock;
  readonly #baseBackOffMs: number;
  readonly #maxBackOffMs: number;
  readonly #hooks: WorkQueueHooks;
  readonly #waiting = new Map<string, Entry>();
  readonly #lanes: Record<QueuePriority, RoundRobinQueue> = {
    normal: new RoundRobinQueue(),
    low: new RoundRobinQueue(),
  };
  readonly #groupOf: (key: string) => string;
  readonly #workers: number;
  readonly #fairQueuing: FairQueuing;
  /** The number of keys that are being processed, for each fairness group (such as a namespace). */
  readonly #activeByGroup = new Map<string, number>();
  /** The monotonic start time of each key in progress. */
  readonly #processing = new Map<string, number>();
  /** Keys added while they were being processed. */
  readonly #dirty = new Map<string, QueuePriority>();
  readonly #delayed = new DelayHeap<QueuePriority>();
  readonly #failures = new Map<string, number>();
  /** Keys that were dequeued before their back-off expired. */
  readonly #dequeuedEarly = new Set<string>();
  readonly #getters: ((key: string | undefined) => void)[] = [];
  readonly #drained = Promise.withResolvers<void>();
  #normalInARow = 0;
  #timer: { due: number; cancel: () => void } | undefined;
  #isShutDown = false;

  constructor(options: WorkQueueOptions) {
    this.#clock = options.clock;
    this.#baseBackOffMs = options.baseBackOffMs ?? 5;
    this.#maxBackOffMs = options.maxBackOffMs ?? 300_000;
    this.#hooks = options.hooks ?? {};
    this.#groupOf = options.groupOf ?? (() => '');
    this.#workers = options.workers ?? Number.POSITIVE_INFINITY;
    this.#fairQueuing = new FairQueuing(options.clock);
  }

  /** The number of queued keys, excluding delayed keys and keys in progress. */
  get length(): number {
    return this.#waiting.size;
  }

  /** The keys in progress and their monotonic start times. */
  get processing(): ReadonlyMap<string, number> {
    return this.#processing;
  }

  /** Waits for the next key. Callers are served in FIFO order. Resolves to undefined after `shutdown`. */
  get(): Promise<string | undefined> {
    if (this.#isShutDown) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#getters.push(resolve);
      this.#dispatch();
    });
  }

  /** Marks the processing of `key` as finished, whether or not it succeeded. */
  done(key: string): void {
    const startedAt = this.#processing.get(key);
    if (startedAt === undefined) return;
    this.#processing.delete(key);
    this.#adjustActiveCount(key, -1);
    const workedMs = this.#clock.monotonic() - startedAt;
    this.#fairQueuing.recordFinish(this.#groupOf(key), workedMs);
    this.#hooks.done?.(workedMs);
    const priority = this.#dirty.get(key);
    this.#dirty.delete(key);
    if (priority !== undefined) this.#enqueue(key, priority);
    this.#dispatch();
    this.#resolveIfDrained();
  }

  add(key: string, priority: QueuePriority = 'normal'): void {
    if (this.#isShutDown) return;
    const isProcessing = this.#processing.has(key);
    const before = isProcessing ? this.#dirty.get(key) : this.#waiting.get(key)?.priority;
    if (before === undefined) this.#hooks.added?.();
    if (before === 'normal' || before === priority) return;
    if (isProcessing) this.#dirty.set(key, priority);
    else this.#enqueue(key, priority);
  }

  addAfter(key: string, ms: number, priority: QueuePriority = 'normal'): void {
    if (this.#isShutDown) return;
    if (ms <= 0) return this.add(key, priority);
    const merged = this.#delayed.get(key) === 'normal' ? 'normal' : priority;
    this.#delayed.put(key, this.#clock.monotonic() + ms, merged);
    this.#scheduleTimer();
  }

  /**
   * Adds `key` after its back-off and returns that back-off in milliseconds. The back-off doubles with each failure
   * until `forget` is called.
   *
   * A watch event can trigger an attempt before the back-off expires. If that attempt fails, the back-off stays the
   * same. Otherwise, a burst of events during an outage would delay recovery by minutes.
   */
  addRateLimited(key: string): number {
    const previousFailures = this.#failures.get(key) ?? 0;
    const failures = this.#dequeuedEarly.has(key) ? Math.max(previousFailures - 1, 0) : previousFailures;
    this.#failures.set(key, failures + 1);
    const ms = Math.min(this.#baseBackOffMs * 2 ** failures, this.#maxBackOffMs);
    this.#hooks.retried?.();
    this.addAfter(key, ms, 'normal');
    return ms;
  }

  /** Resets the back-off of `key`. Call it after a success or when the object is deleted. */
  forget(key: string): void {
    this.#failures.delete(key);
    this.#dequeuedEarly.delete(key);
  }

  /** Returns how often `key` has failed since the last `forget`. Attempts during a back-off do not count. */
  failures(key: string): number {
    return this.#failures.get(key) ?? 0;
  }

  /** Stops dispatching and drops all queued keys. Resolves when no key is in progress. */
  shutdown(): Promise<void> {
    this.#isShutDown = true;
    this.#timer?.cancel();
    this.#waiting.clear();
    this.#dirty.clear();
    for (const resolve of this.#getters.splice(0)) resolve(undefined);
    this.#resolveIfDrained();
    return this.#drained.promise;
  }

  #enqueue(key: string, priority: QueuePriority): void {
    const entry = { key, priority, since: this.#waiting.get(key)?.since ?? this.#clock.monotonic() };
    // Record this entry as the current one for the key. Any older entry for the key in the low-priority queue becomes
    // stale and is skipped.
    this.#waiting.set(key, entry);
    this.#lanes[priority].push(this.#groupOf(key), entry);
    this.#dispatch();
  }

  /** Dispatches eligible keys to the callers that are waiting in `get`. */
  #dispatch(): void {
    while (this.#getters.length > 0) {
      const entry = this.#next();
      if (entry === undefined) return;
      this.#getters.shift()?.(this.#startProcessing(entry));
    }
  }

  #adjustActiveCount(key: string, change: 1 | -1): void {
    const group = this.#groupOf(key);
    const count = (this.#activeByGroup.get(group) ?? 0) + change;
    if (count === 0) this.#activeByGroup.delete(group);
    else this.#activeByGroup.set(group, count);
  }

  readonly #canStart = (group: string): boolean => {
    const activeWorkers = this.#activeByGroup.get(group) ?? 0;
    return (
      activeWorkers < this.#workers - this.#processing.size &&
      this.#fairQueuing.canUseAnotherWorker(group, activeWorkers)
    );
  };

  #startProcessing(entry: Entry): string {
    const now = this.#clock.monotonic();
    this.#waiting.delete(entry.key);
    if (this.#delayed.delete(entry.key)) this.#dequeuedEarly.add(entry.key);
    else this.#dequeuedEarly.delete(entry.key);
    this.#processing.set(entry.key, now);
    this.#adjustActiveCount(entry.key, 1);
    this.#fairQueuing.recordStart(this.#groupOf(entry.key));
    this.#hooks.started?.(now - entry.since);
    return entry.key;
  }

  #next(): Entry | undefined {
    const shouldPreferLow = this.#normalInARow >= NORMALS_PER_LOW;
    const [first, second] = shouldPreferLow ? (['low', 'normal'] as const) : (['normal', 'low'] as const);
    const take = (priority: QueuePriority) => this.#lanes[priority].take(this.#isCurrent, this.#canStart);
    const entry = take(first) ?? take(second);
    if (entry !== undefined) this.#normalInARow = entry.priority === 'normal' ? this.#normalInARow + 1 : 0;
    return entry;
  }

  readonly #isCurrent = (entry: Entry): boolean => this.#waiting.get(entry.key) === entry;

  /** Keeps a single timer running for the earliest delayed key. */
  #scheduleTimer(): void {
    const due = this.#delayed.nextDue();
    if (due === undefined || (this.#timer !== undefined && this.#timer.due <= due)) return;
    this.#timer?.cancel();
    const cancel = this.#clock.after(due - this.#clock.monotonic(), () => {
      this.#timer = undefined;
      for (const [key, priority] of this.#delayed.takeDue(this.#clock.monotonic())) this.add(key, priority);
      this.#scheduleTimer();
    });
    this.#timer = { due, cancel };
  }

  #resolveIfDrained(): void {
    if (this.#isShutDown && this.#processing.size === 0) this.#drained.resolve();
  }
}

export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly baseBackOffMs?: number;
  readonly maxBackOffMs?: number;
  readonly hooks?: WorkQueueHooks;
  /** Returns the fairness group of a key, such as its namespace. By default, all keys are in one group. */
  readonly groupOf?: (key: string) => string;
  /** The number of workers. If set, no single group of keys (see `groupOf`) can occupy all of them. */
  readonly workers?: number;
}

/** Callbacks that feed the work queue metrics. */
export interface WorkQueueHooks {
  /** Called when a key is added that was not already queued. */
  added?(): void;
  started?(waitedMs: number): void;
  done?(workedMs: number): void;
  retried?(): void;
}

const NORMALS_PER_LOW = 4;

interface Entry {
  readonly key: string;
  readonly priority: QueuePriority;
  readonly since: number;
}

/** Serves groups round-robin, and the entries of each group in FIFO order. */
class RoundRobinQueue {
  /** The map's insertion order is the round-robin order. */
  readonly #groups = new Map<string, FifoQueue>();

  push(group: string, entry: Entry): void {
    const fifo = this.#groups.get(group) ?? new FifoQueue();
    this.#groups.set(group, fifo);
    fifo.push(entry);
  }

  /**
   * Removes and returns the next entry in round-robin order. Skips groups for which `canStart` is false, and discards
   * entries for which `isCurrent` is false.
   */
  take(isCurrent: (entry: Entry) => boolean, canStart: (group: string) => boolean): Entry | undefined {
    for (const [group, fifo] of this.#groups) {
      if (!canStart(group)) continue;
      const entry = fifo.take(isCurrent);
      this.#groups.delete(group);
      if (entry === undefined) continue;
      this.#groups.set(group, fifo);
      return entry;
    }
    return undefined;
  }
}

/** A FIFO queue with amortized constant-time operations. `Array.prototype.shift` would move all remaining entries. */
class FifoQueue {
  #entries: Entry[] = [];
  #head = 0;

  push(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Removes and returns the first entry for which `isCurrent` is true. Discards the entries before it. */
  take(isCurrent: (entry: Entry) => boolean): Entry | undefined {
    while (this.#head < this.#entries.length) {
      const entry = this.#entries[this.#head++]!;
      if (this.#head * 2 > this.#entries.length) {
        this.#entries = this.#entries.slice(this.#head);
        this.#head = 0;
      }
      if (isCurrent(entry)) return entry;
    }
    return undefined;
  }
}
