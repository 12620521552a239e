import { escapeControlCharacters } from '../../kube/sanitize.ts';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { apiVersionOf, Builtin, type KubeObject } from '../../kube/object.ts';
import type { Clock } from '../../kube/clock.ts';
import type { EventSpec } from '../../machines/engine/managed-resource.ts';
import { microTime } from '../../kube/time.ts';

interface EventSeries {
  readonly namespace: string;
  readonly name: string;
  count: number;
  writtenAt: number;
}

/** The number of distinct Events that are tracked for deduplication. */
const maxTrackedSeries = 1000;
/** The minimum interval between updates to the count of a repeated Event. */
const seriesUpdateIntervalMs = 5 * 60_000;

/**
 * Writes Kubernetes Events (events.k8s.io) in the background. Repeats of the same reason and message on one object
 * become a single Event with a count. A failed write is passed to `onError` and is not retried.
 */
export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #series = new Map<string, EventSeries>();
  readonly #pending = new Set<Promise<void>>();
  #createdCount = 0;

  constructor(options: EventRecorderOptions) {
    this.#options = options;
  }

  record(object: KubeObject, event: EventSpec, action: string): void {
    const promise = this.#write(object, event, action)
      .catch((error: unknown) => this.#options.onError(error))
      .finally(() => this.#pending.delete(promise));
    this.#pending.add(promise);
  }

  /** Resolves when every pending write has succeeded or failed. */
  async flush(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  async #write(object: KubeObject, event: EventSpec, action: string): Promise<void> {
    const { client, clock, identity } = this.#options;
    const now = clock.now();
    const line = escapeControlCharacters(event.message);
    const message = line.length > 1024 ? `${line.slice(0, 1023)}…` : line;
    const key = `${object.metadata.uid}/${event.reason}/${message}`;
    const existing = this.#series.get(key);
    if (existing !== undefined) {
      existing.count += 1;
      if (now - existing.writtenAt < seriesUpdateIntervalMs) return;
      existing.writtenAt = now;
      const series = { count: existing.count, lastObservedTime: microTime(now) };
      try {
        await client.mergePatch(Builtin.Event, { namespace: existing.namespace, name: existing.name }, { series });
        return;
      } catch (error) {
        // NotFound means that the Event has expired, because the API server deletes Events after an hour. Continue and
        // create a new one.
        if (!isApiError(error, 'NotFound')) throw error;
        this.#series.delete(key);
      }
    }
    const namespace = object.metadata.namespace ?? 'default';
    this.#createdCount += 1;
    const name = `${object.metadata.name}.${now.toString(16)}${this.#createdCount.toString(16).padStart(4, '0')}`;
    if (this.#series.size >= maxTrackedSeries) this.#series.delete(this.#series.keys().next().value ?? '');
    this.#series.set(key, { namespace, name, count: 1, writtenAt: now });
    await client.create(Builtin.Event, {
      apiVersion: apiVersionOf(Builtin.Event),
      kind: 'Event',
      metadata: { namespace, name },
      eventTime: microTime(now),
      reportingController: this.#options.controller,
      reportingInstance: identity,
      action,
      reason: event.reason,
      type: event.type,
      note: message,
      regarding: {
        apiVersion: object.apiVersion,
        kind: object.kind,
        namespace,
        name: object.metadata.name,
        uid: object.metadata.uid,
      },
    });
  }
}

export interface EventRecorderOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  /** The name of the operator. */
  readonly controller: string;
  /** The name of this process. It is unique among the operator's replicas. */
  readonly identity: string;
  readonly onError: (error: unknown) => void;
}
