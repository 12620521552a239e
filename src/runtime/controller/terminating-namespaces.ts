import type { Clock } from '../../kube/clock.ts';

/**
 * Tracks the namespaces that the API server has reported as terminating. Such a namespace rejects new objects. Without
 * this tracking, each custom resource in it would retry until it is deleted.
 */
export class TerminatingNamespaces {
  readonly #options: TerminatingNamespacesOptions;
  /** When each namespace was last reported as terminating, in monotonic milliseconds. */
  readonly #reportedAt = new Map<string, number>();

  constructor(options: TerminatingNamespacesOptions) {
    this.#options = options;
  }

  /** Records that a namespace is terminating. Calls `onTerminating` only the first time. */
  add(namespace: string): void {
    const isNew = !this.#reportedAt.has(namespace);
    this.#reportedAt.set(namespace, this.#options.clock.monotonic());
    if (isNew) this.#options.onTerminating(namespace);
  }

  /** Returns true if the namespace is marked as terminating. `add` sets the mark and `remove` clears it. */
  has(namespace: string): boolean {
    return this.#reportedAt.has(namespace);
  }

  /**
   * Returns true if the namespace was reported within the last minute. This is the fallback when the operator lacks
   * permission to read Namespaces.
   */
  wasRecentlyReported(namespace: string): boolean {
    return this.#options.clock.monotonic() - (this.#reportedAt.get(namespace) ?? -Infinity) < RECENT_MS;
  }

  /** Clears the terminating mark of a namespace, for example after it was recreated with the same name. */
  remove(namespace: string): void {
    this.#reportedAt.delete(namespace);
  }
}

export interface TerminatingNamespacesOptions {
  readonly clock: Clock;
  readonly onTerminating: (namespace: string) => void;
}

const RECENT_MS = 60_000;
