import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import type { Clock } from '../../kube/clock.ts';
import type { PendingDiagnosis } from '../../machines/engine/managed-resource.ts';
import type { ImagePull } from '../../machines/engine/render-context.ts';
import { readImagePull } from './image-pull-events.ts';
import { lastObservedAt, listEventsForObject } from './list-events.ts';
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
  readonly imagePull?: ImagePull | undefined;
  readonly failingSince?: number;
  readonly verdict?: ReplacementVerdict | undefined;
}

/**
 * Explains why admission rejects the Pods of a workload or Job, why a Pod's probe fails, or which image a Pod waits
 * for. Only Events contain this information, and there are too many Events to watch. The diagnoser polls them, but only
 * while the problem has no other explanation. It also polls `checkReplacement` while the replacement of a Pod is
 * pending.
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

  imagePullFor(uid: string): ImagePull | undefined {
    return this.#find(uid)?.imagePull;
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
    const findPrevious = ({ uid, isForImagePull }: PendingDiagnosis) =>
      previous.find(({ target }) => target.uid === uid && target.isForImagePull === isForImagePull);
    const diagnoses = await Promise.all(
      pending.map(async (target): Promise<Diagnosis> => {
        const existing = findPrevious(target);
        if (existing !== undefined && existing.nextPollAt > now) return existing;
        if (target.replacement !== undefined)
          return { target, ...(await this.#checkReplacement(target.namespace, target.replacement, existing, signal)) };
        if (existing === undefined && !this.#isOverdue(target, now)) return { target, nextPollAt: now + gracePeriodMs };
        return { target, nextPollAt: now + pollIntervalMs, ...(await this.#readEvents(target, existing, signal)) };
      }),
    );
    this.#diagnoses.set(key, diagnoses);
    const resultOf = (diagnosis?: Diagnosis) => [diagnosis?.message, diagnosis?.verdict, diagnosis?.imagePull];
    return diagnoses.some((each) => !isDeepStrictEqual(resultOf(each), resultOf(findPrevious(each.target))));
  }

  /**
   * Returns true if the first poll needs no grace period. That applies to a workload that already lacked Pods when this
   * process started, and to an older Pod whose deadline depends on its image pull.
   */
  #isOverdue({ createdAt = Infinity, isForImagePull }: PendingDiagnosis, now: number): boolean {
    if (isForImagePull === true) return createdAt + gracePeriodMs <= now;
    return now < this.#startedAt + startupWindowMs && createdAt + gracePeriodMs < this.#startedAt;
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

  async #readEvents(
    target: PendingDiagnosis,
    existing: Diagnosis | undefined,
    signal: AbortSignal,
  ): Promise<Pick<Diagnosis, 'message' | 'imagePull'>> {
    try {
      const events = await listEventsForObject(this.#client, target, signal);
      if (target.isForImagePull === true) return { imagePull: readImagePull(events) };
      const relevant = events.filter(({ reason = '' }) => relevantReasons.has(reason));
      const [last] = relevant.sort((a, b) => lastObservedAt(b) - lastObservedAt(a));
      return { message: last?.reason === 'SuccessfulCreate' ? undefined : last?.note?.trim() };
    } catch (error) {
      // Ignore API errors. Events only add detail to the status, which is correct without them.
      if (isApiError(error)) return { imagePull: existing?.imagePull };
      throw error;
    }
  }
}
