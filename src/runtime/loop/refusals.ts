import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import type { Clock } from '../../kube/ports.ts';
import type { PendingDiagnosis } from '../../machines/engine/child.ts';
import { listEventsForObject, type KubeEvent } from './events.ts';

/** A Pod is mostly made at once; what is not there after this long was not let in. */
const gracePeriodMs = 5_000;
const pollIntervalMs = 30_000;
/** By then a new process has looked at all that there is. */
const startupWindowMs = 30_000;

/** Of a workload that makes Pods, and of a Pod whose probe fails. */
const relevantReasons = new Set(['FailedCreate', 'SuccessfulCreate', 'Unhealthy']);

interface Diagnosis {
  readonly target: PendingDiagnosis;
  readonly nextPollAt: number;
  readonly message?: string;
}

/**
 * Why the cluster lets no Pod of a workload or a Job in, and what the probe of a Pod says that is not ready. Only Events say so, which are too many to be watched: they are
 * asked for where nothing else explains what is missing, and only for as long.
 */
export class PodEventDiagnoser {
  readonly #client: Pick<KubeClient, 'list'>;
  readonly #clock: Clock;
  /** Resource → what is not explained of it. */
  readonly #diagnoses = new Map<string, readonly Diagnosis[]>();
  readonly #startedAt: number;

  constructor(client: Pick<KubeClient, 'list'>, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  /** What was said last about this workload. */
  messageFor(uid: string): string | undefined {
    for (const diagnoses of this.#diagnoses.values()) {
      const found = diagnoses.find(({ target }) => target.uid === uid);
      if (found !== undefined) return found.message;
    }
    return undefined;
  }

  /** Exactly these are not explained now. Asks where it is time to; true where there is another answer. */
  async refresh(key: string, pending: readonly PendingDiagnosis[], signal: AbortSignal): Promise<boolean> {
    const previous = this.#diagnoses.get(key) ?? [];
    if (pending.length === 0) {
      this.#diagnoses.delete(key);
      return false;
    }
    const now = this.#clock.now();
    const diagnoses = await Promise.all(
      pending.map(async (target): Promise<Diagnosis> => {
        const existing = previous.find((diagnosis) => diagnosis.target.uid === target.uid);
        // What lacks Pods as this process begins has lacked them for long enough.
        const predatesStartup =
          now < this.#startedAt + startupWindowMs && (target.createdAt ?? now) + gracePeriodMs < this.#startedAt;
        if (existing === undefined && !predatesStartup) return { target, nextPollAt: now + gracePeriodMs };
        if (existing !== undefined && existing.nextPollAt > now) return existing;
        const message = await this.#readLatestMessage(target, signal);
        return { target, nextPollAt: now + pollIntervalMs, ...(message === undefined ? {} : { message }) };
      }),
    );
    this.#diagnoses.set(key, diagnoses);
    return diagnoses.some(
      ({ target, message }) => message !== previous.find((diagnosis) => diagnosis.target.uid === target.uid)?.message,
    );
  }

  /** How long until it is worth looking again. */
  waitMs(key: string): number | undefined {
    const times = (this.#diagnoses.get(key) ?? []).map(({ nextPollAt }) => nextPollAt);
    return times.length === 0 ? undefined : Math.max(0, Math.min(...times) - this.#clock.now());
  }

  async #readLatestMessage(target: PendingDiagnosis, signal: AbortSignal): Promise<string | undefined> {
    try {
      const events = await listEventsForObject(this.#client, target, signal);
      const relevant = events.filter(({ reason = '' }) => relevantReasons.has(reason));
      const [last] = relevant.sort((a, b) => lastObservedAt(b) - lastObservedAt(a));
      return last?.reason === 'SuccessfulCreate' ? undefined : last?.note?.trim();
    } catch (error) {
      // Without an answer the rest is still true.
      if (isApiError(error)) return undefined;
      throw error;
    }
  }
}

function lastObservedAt({ series, deprecatedLastTimestamp, eventTime, metadata }: KubeEvent): number {
  const text = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return Date.parse(text ?? '') || 0;
}
