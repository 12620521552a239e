import type { Clock } from '../../kube/ports.ts';

/**
 * Namespaces that the API server has said are being deleted. It refuses whatever is new there, so that each resource in
 * it would be refused again and again until the namespace controller comes to it.
 */
export class TerminatingNamespaces {
  readonly #options: TerminatingNamespacesOptions;
  /** When it was said last (monotonic milliseconds). */
  readonly #reportedAt = new Map<string, number>();

  constructor(options: TerminatingNamespacesOptions) {
    this.#options = options;
  }

  /** Told once of each; `onEnding` hears of it the first time. */
  add(namespace: string): void {
    const isNew = !this.#reportedAt.has(namespace);
    this.#reportedAt.set(namespace, this.#options.clock.monotonic());
    if (isNew) this.#options.onTerminating(namespace);
  }

  /** Nobody has said yet that it goes on, or is another one. */
  has(namespace: string): boolean {
    return this.#reportedAt.has(namespace);
  }

  /** Said within the last minute: for those who may not ask the namespace itself. */
  wasRecentlyReported(namespace: string): boolean {
    return this.#options.clock.monotonic() - (this.#reportedAt.get(namespace) ?? -Infinity) < RECENT_MS;
  }

  /** The namespace that has the name now is not being deleted. */
  remove(namespace: string): void {
    this.#reportedAt.delete(namespace);
  }
}

export interface TerminatingNamespacesOptions {
  readonly clock: Clock;
  readonly onTerminating: (namespace: string) => void;
}

const RECENT_MS = 60_000;
