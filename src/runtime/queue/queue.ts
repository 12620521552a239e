import type { Clock } from '../../kube/ports.ts';
import { DelayHeap } from './delay-heap.ts';
import { FairQueuing } from './shares.ts';

/** `low` is for the initial list: it must not keep what changes now waiting. */
export type QueuePriority = 'normal' | 'low';

/**
 * The keys that need work, with client-go's promises, but that a key that is handed out waits for no later time any more:
 * whoever works on it sees all there is, and says when to look again.
 *
 * - a key waits once, however often it is added, and is never handed out again before `done`;
 * - a key added while it is being worked on is handed out again after `done`: nothing added is lost;
 * - of several delayed adds of a key the earliest counts;
 * - first in, first out within a priority and a group; groups take turns, so that one of a thousand keys keeps another of
 *   one key waiting for one; a key added with both priorities has the higher one;
 * - a group has another worker only while it has fewer than are free: never more than half of them, so that a key of
 *   another group begins though all that this one has takes for ever;
 * - a group that keeps more than one worker busy for long has one, while others have something to do;
 * - while both priorities wait, every fifth key handed out is a low one, so low keys always move.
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
  /** How many keys of each group are being worked on. */
  readonly #activeByGroup = new Map<string, number>();
  /** When work on a key began. */
  readonly #processing = new Map<string, number>();
  /** Keys added while they were being processed. */
  readonly #dirty = new Map<string, QueuePriority>();
  readonly #delayed = new DelayHeap<QueuePriority>();
  readonly #failures = new Map<string, number>();
  /** Keys that were handed out before their back-off was over. */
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

  /** Keys waiting now: neither delayed nor being processed. */
  get length(): number {
    return this.#waiting.size;
  }

  /** Keys being worked on, and since when (monotonic). */
  get processing(): ReadonlyMap<string, number> {
    return this.#processing;
  }

  /** The next key, once there is one; callers are served in turn. Undefined after `shutdown`. */
  get(): Promise<string | undefined> {
    if (this.#isShutDown) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#getters.push(resolve);
      this.#dispatch();
    });
  }

  /** Work on `key` has ended, well or not. */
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
   * Adds `key` after its own back-off, which doubles each time that it was waited for in vain, until `forget`. What is tried
   * sooner, because something has happened, does not wait longer for it: when a server that failed is well again, nobody
   * should wait for minutes because much has happened meanwhile. Returns the back-off in milliseconds.
   */
  addRateLimited(key: string, priority: QueuePriority = 'normal'): number {
    const previousFailures = this.#failures.get(key) ?? 0;
    const failures = this.#dequeuedEarly.has(key) ? Math.max(previousFailures - 1, 0) : previousFailures;
    this.#failures.set(key, failures + 1);
    const ms = Math.min(this.#baseBackOffMs * 2 ** failures, this.#maxBackOffMs);
    this.#hooks.retried?.();
    this.addAfter(key, ms, priority);
    return ms;
  }

  /** The next back-off of `key` is the shortest again. Call it when work on a key went well or the key is gone. */
  forget(key: string): void {
    this.#failures.delete(key);
    this.#dequeuedEarly.delete(key);
  }

  /** How often `key` failed since it was last forgotten, but for what was tried before its time. */
  failures(key: string): number {
    return this.#failures.get(key) ?? 0;
  }

  /** Hands out nothing more and drops what waits. Resolves when nothing is being processed any more. */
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
    // An entry of the same key in the low lane is stale from now on: see `#isCurrent`.
    this.#waiting.set(key, entry);
    this.#lanes[priority].push(this.#groupOf(key), entry);
    this.#dispatch();
  }

  /** Who waits for a key gets one that may begin. */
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

  /** One timer, for the earliest delayed key. */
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
  /** Whose a key is, such as a namespace; by default all are of one group. */
  readonly groupOf?: (key: string) => string;
  /** How many ask for keys, where no group is to have all of them. */
  readonly workers?: number;
}

/** What happened, for metrics. */
export interface WorkQueueHooks {
  /** A key that was not waiting yet was added. */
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

/** The groups in turn, and of each the first. */
class RoundRobinQueue {
  /** Who is next is the first here. */
  readonly #groups = new Map<string, FifoQueue>();

  push(group: string, entry: Entry): void {
    const fifo = this.#groups.get(group) ?? new FifoQueue();
    this.#groups.set(group, fifo);
    fifo.push(entry);
  }

  /** The first entry for which `isCurrent`, of a group that `mayBegin`; those before it are dropped. */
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

/** First in, first out, in constant time; an array's own `shift` moves all that is behind. */
class FifoQueue {
  #entries: Entry[] = [];
  #head = 0;

  push(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** The first entry for which `isCurrent`; those before it are dropped. */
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
