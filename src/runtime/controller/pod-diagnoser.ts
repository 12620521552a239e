import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import type { Clock } from '../../kube/clock.ts';
import type { KubeEvent } from '../../kube/object.ts';
import type { PendingDiagnosis } from '../../machines/engine/managed-resource.ts';
import { listEventsForObject } from './list-events.ts';
import { checkReplacement } from './replacement-check.ts';
import type { PodReplacement, ReplacementVerdict } from '../../machines/engine/pod-replacement.ts';

/**
 * How long to wait for a workload's Pods before reading Events. Pods normally appear immediately. If one is still
 * missing after this time, admission probably rejected it.
 */
const gracePeriodMs = 5_000;
const pollIntervalMs = 30_000;
/** A change waits for the verdict on its replacement, so a failed check is repeated sooner. */
const retryIntervalMs = 1_000;
/** A check that fails for this long holds the change, so that the operator resumes its other work. */
const retryPeriodMs = 20_000;
/** The length of the operator's startup period. A new process reconciles every resource once within this time. */
const startupWindowMs = 30_000;

/** The Event reasons for Pod creation by a workload and for a failed probe. */
const relevantReasons = new Set(['FailedCreate', 'SuccessfulCreate', 'Unhealthy']);

interface Diagnosis {
  readonly target: PendingDiagnosis;
  readonly nextPollAt: number;
  readonly message?: string | undefined;
  readonly failingSince?: number;
  readonly verdict?: ReplacementVerdict | undefined;
}

/**
 * Explains why admission rejects the Pods of a workload or Job, or why a Pod's probe fails. Only Events contain this
 * information, and there are too many Events to watch. The diagnoser polls them, but only while the problem has no
 * other explanation. It also polls `checkReplacement` while the replacement of a Pod is pending.
 */
export class PodDiagnoser {
  readonly #client: Pick<KubeClient, 'list' | 'get' | 'create'>;
  readonly #clock: Clock;
  /**
   * Maps a custom resource key to its diagnoses. Each diagnosis holds a workload or Pod and the result of its latest
   * Event poll.
   */
  readonly #diagnoses = new Map<string, readonly Diagnosis[]>();
  readonly #startedAt: number;

  constructor(client: Pick<KubeClient, 'list' | 'get' | 'create'>, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  /** Returns the latest Event message that explains the workload or Pod with this UID. */
  messageFor(uid: string): string | undefined {
    return this.#find(uid)?.message;
  }

  verdictFor(key: string): ReplacementVerdict | undefined {
    return this.#find(key)?.verdict;
  }

  #find(uid: string): Diagnosis | undefined {
    for (const diagnoses of this.#diagnoses.values()) {
      const found = diagnoses.find(({ target }) => target.uid === uid);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /**
   * Sets the workloads and Pods to diagnose for the custom resource `key`. Then runs the Event polls that are due.
   * Returns true if a message or a verdict changed.
   */
  async refresh(key: string, pending: readonly PendingDiagnosis[], signal: AbortSignal): Promise<boolean> {
    const previous = this.#diagnoses.get(key) ?? [];
    if (pending.length === 0) {
      this.forget(key);
      return false;
    }
    const now = this.#clock.now();
    const diagnoses = await Promise.all(
      pending.map(async (target): Promise<Diagnosis> => {
        const existing = previous.find((diagnosis) => diagnosis.target.uid === target.uid);
        if (existing !== undefined && existing.nextPollAt > now) return existing;
        if (target.replacement !== undefined)
          return { target, ...(await this.#checkReplacement(target.namespace, target.replacement, existing, signal)) };
        // Skip the grace period for a workload that already lacked Pods when this process started.
        const predatesStartup =
          now < this.#startedAt + startupWindowMs && (target.createdAt ?? now) + gracePeriodMs < this.#startedAt;
        if (existing === undefined && !predatesStartup) return { target, nextPollAt: now + gracePeriodMs };
        const message = await this.#readLatestMessage(target, signal);
        return { target, nextPollAt: now + pollIntervalMs, message };
      }),
    );
    this.#diagnoses.set(key, diagnoses);
    return diagnoses.some(({ target, message, verdict }) => {
      const before = previous.find((diagnosis) => diagnosis.target.uid === target.uid);
      return message !== before?.message || !isDeepStrictEqual(verdict, before?.verdict);
    });
  }

  /** Stops polling Events for the custom resource `key` and discards the results. */
  forget(key: string): void {
    this.#diagnoses.delete(key);
  }

  /**
   * Returns the milliseconds until the next Event poll for the custom resource `key`, or undefined if it has nothing to
   * diagnose.
   */
  waitMs(key: string): number | undefined {
    const times = (this.#diagnoses.get(key) ?? []).map(({ nextPollAt }) => nextPollAt);
    return times.length === 0 ? undefined : Math.max(0, Math.min(...times) - this.#clock.now());
  }

  async #checkReplacement(
    namespace: string,
    replacement: PodReplacement,
    existing: Diagnosis | undefined,
    signal: AbortSignal,
  ): Promise<Omit<Diagnosis, 'target'>> {
    const { verdict: previous = {}, failingSince = this.#clock.now() } = existing ?? {};
    const after = (ms: number) => ({ nextPollAt: this.#clock.now() + ms });
    try {
      const verdict = await checkReplacement(this.#client, namespace, replacement, signal);
      return { verdict, ...after(verdict === undefined ? retryIntervalMs : pollIntervalMs) };
    } catch (error) {
      if (!isApiError(error)) throw error;
      // Keep a hold through a failed check, but do not let a change start on an old verdict.
      if (Object.keys(previous).length > 0) return { verdict: previous, ...after(pollIntervalMs) };
      if (this.#clock.now() < failingSince + retryPeriodMs) return { failingSince, ...after(retryIntervalMs) };
      return { verdict: { rejection: error.message }, ...after(pollIntervalMs) };
    }
  }

  async #readLatestMessage(target: PendingDiagnosis, signal: AbortSignal): Promise<string | undefined> {
    try {
      const events = await listEventsForObject(this.#client, target, signal);
      const relevant = events.filter(({ reason = '' }) => relevantReasons.has(reason));
      const [last] = relevant.sort((a, b) => lastObservedAt(b) - lastObservedAt(a));
      return last?.reason === 'SuccessfulCreate' ? undefined : last?.note?.trim();
    } catch (error) {
      // Ignore API errors. Events only add detail to the status, which is correct without them.
      if (isApiError(error)) return undefined;
      throw error;
    }
  }
}

function lastObservedAt({ series, deprecatedLastTimestamp, eventTime, metadata }: KubeEvent): number {
  const text = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return Date.parse(text ?? '') || 0;
}
