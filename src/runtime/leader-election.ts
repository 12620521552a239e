import type { KubeClient } from '../kube/client.ts';
import { ignoreApiError, ApiError } from '../kube/errors.ts';
import { apiVersionOf, Builtin, type ObjectRef, type Lease } from '../kube/object.ts';
import { sleep, type Clock, type Random } from '../kube/clock.ts';
import { isNewerResourceVersion } from './cache/store.ts';
import { microTime } from '../kube/time.ts';

/**
 * Elects at most one leader among several processes with a Lease, following the rules of client-go:
 *
 * - Timestamps in the Lease are never trusted. A candidate waits until the Lease has been unchanged for a full lease
 * duration on its own monotonic clock. A Lease with an empty holder can be acquired immediately.
 * - A leader stops leading when it misses the renew deadline, regardless of the Lease's content. The deadline is
 * shorter than the lease duration and starts before the renewal is sent. It therefore expires before another process
 * can take over.
 * - Every write has a resourceVersion precondition.
 * - After an etcd restore, the Lease may name this process although another one leads. A candidate therefore waits for
 * such a Lease to expire.
 *
 * Deleting a held Lease can result in two leaders for up to one renew deadline.
 */
export class LeaderElector {
  readonly #options: LeaderElectorOptions;
  readonly #ref: { namespace: string; name: string };
  /** The latest known Lease, and when this process last saw it change (in monotonic time). */
  #observed: { lease: Lease; changedAt: number } | undefined;
  /** True after an etcd restore rolls the Lease back, until the next write to the Lease. */
  #isRolledBack = false;
  /** True once this process has seen the Lease change. Until then, its holder may have died long ago. */
  #hasSeenChange = false;
  /** The monotonic time at which the last successful renewal was sent. Undefined while not leading. */
  #renewedAt: number | undefined;

  constructor(options: LeaderElectorOptions) {
    this.#options = options;
    this.#ref = { namespace: options.namespace, name: options.name };
  }

  /**
   * Returns true if this process is the leader and no other process can have taken over. Call it immediately before
   * each write to the API server.
   */
  isLeader(): boolean {
    return this.#renewedAt !== undefined && this.#now() < this.#renewedAt + TIMING.renewDeadlineMs;
  }

  /** The identity of the last observed leader. */
  get holder(): string | undefined {
    return this.#observed?.lease.spec?.holderIdentity || undefined;
  }

  /** Milliseconds since the last renewal was sent; undefined while not leading. */
  sinceRenewalMs(): number | undefined {
    return this.#renewedAt === undefined ? undefined : this.#now() - this.#renewedAt;
  }

  /**
   * Acquires the Lease, calls `onStartedLeading`, and renews the Lease until the signal aborts or leadership is lost.
   *
   * Aborting the signal releases the Lease, and another process may take over immediately. Therefore abort only after
   * all work has finished. Resolves after the release or after `onStoppedLeading`, and never rejects. The method can be
   * called again afterwards.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, onStartedLeading, onStoppedLeading } = this.#options;
    while (!signal.aborted && !(await this.#attempt(signal))) {
      const isRenewed = this.#hasSeenChange && this.holder !== undefined && this.#msUntilExpiry() > 0;
      this.#options.onStandby?.(isRenewed ? this.#observed?.lease : undefined);
      await sleep(clock, this.#msUntilNextAttempt(), signal);
    }
    if (signal.aborted) return this.#release();
    onStartedLeading();
    while (!signal.aborted && this.isLeader()) {
      await sleep(clock, Math.min(TIMING.retryMs, this.#msUntilRenewDeadline()), signal);
      if (!signal.aborted && this.isLeader()) await this.#attempt(signal);
    }
    if (signal.aborted && this.isLeader()) return this.#release();
    this.#renewedAt = undefined;
    onStoppedLeading();
  }

  /**
   * Makes one attempt to acquire or renew the Lease. The attempt is canceled when the signal aborts or the renew
   * deadline passes.
   */
  async #attempt(signal: AbortSignal): Promise<boolean> {
    const attempt = new AbortController();
    const stop = (): void => attempt.abort();
    signal.addEventListener('abort', stop, { once: true });
    try {
      const limitMs = this.#renewedAt === undefined ? TIMING.renewDeadlineMs : this.#msUntilRenewDeadline();
      const request = this.#acquireOrRenew(attempt.signal);
      const timeout = sleep(this.#options.clock, limitMs, attempt.signal).then(() => {
        if (attempt.signal.aborted) return false;
        throw new ApiError('Timeout', `The request to acquire or renew Lease ${this.#name} timed out`);
      });
      // Ignore the rejection of the promise that loses the race.
      for (const promise of [request, timeout]) promise.catch(() => undefined);
      return await Promise.race([request, timeout]);
    } catch (error) {
      if (!signal.aborted) this.#options.onError(error);
      return false;
    } finally {
      stop();
      signal.removeEventListener('abort', stop);
    }
  }

  async #acquireOrRenew(signal: AbortSignal): Promise<boolean> {
    // The leader's copy of the Lease is normally current, so it renews without reading first. This saves one request.
    if (this.#renewedAt !== undefined && (await this.#write(this.#observed!.lease, signal))) return true;
    const lease = await this.#read(signal);
    if (signal.aborted) return false;
    if (lease !== undefined) this.#observe(lease);
    if (lease === undefined || !this.#isHeldByAnother(lease)) return this.#write(lease, signal);
    this.#renewedAt = undefined;
    return false;
  }

  /** Writes this process's identity to the Lease. Returns false on a conflict or if the response arrives too late. */
  async #write(lease: Lease | undefined, signal: AbortSignal): Promise<boolean> {
    const sentAt = this.#now();
    const request = this.#send(this.#buildClaimedLease(lease), signal);
    const written = await ignoreApiError(request, 'Conflict', 'AlreadyExists', 'NotFound');
    if (written === undefined || signal.aborted) return false;
    this.#observe(written);
    this.#renewedAt = sentAt;
    return true;
  }

  #buildClaimedLease(lease: Lease | undefined): Lease {
    const { identity, clock, annotations } = this.#options;
    const time = microTime(clock.now());
    const previousSpec = lease?.spec ?? {};
    const isHeldBySelf = previousSpec.holderIdentity === identity;
    return {
      ...lease,
      apiVersion: apiVersionOf(Builtin.Lease),
      kind: 'Lease',
      metadata: {
        ...(lease?.metadata ?? this.#ref),
        ...(annotations && { annotations: { ...lease?.metadata.annotations, ...annotations() } }),
      },
      spec: {
        ...previousSpec,
        holderIdentity: identity,
        leaseDurationSeconds: Math.ceil(TIMING.durationMs / 1_000),
        acquireTime: isHeldBySelf ? (previousSpec.acquireTime ?? time) : time,
        renewTime: time,
        leaseTransitions: (previousSpec.leaseTransitions ?? 0) + (isHeldBySelf || lease === undefined ? 0 : 1),
      },
    };
  }

  #send(lease: Lease, signal: AbortSignal): Promise<Lease> {
    const { client } = this.#options;
    const isNew = lease.metadata.resourceVersion === undefined;
    return isNew ? client.create(Builtin.Lease, lease, { signal }) : client.replace(Builtin.Lease, lease, { signal });
  }

  #read(signal: AbortSignal): Promise<Lease | undefined> {
    return ignoreApiError(this.#options.client.get(Builtin.Lease, this.#ref, { signal }), 'NotFound');
  }

  /** Releases the Lease. It is read first, because an in-flight renewal may or may not have succeeded. */
  async #release(): Promise<void> {
    this.#renewedAt = undefined;
    const limit = new AbortController();
    const cancel = this.#options.clock.after(TIMING.retryMs, () => limit.abort());
    try {
      const lease = await this.#read(limit.signal);
      if (lease?.spec?.holderIdentity !== this.#options.identity) return;
      const time = microTime(this.#options.clock.now());
      const spec = { ...lease.spec, holderIdentity: '', leaseDurationSeconds: 1, acquireTime: time, renewTime: time };
      await this.#send({ ...lease, spec }, limit.signal);
    } catch (error) {
      // A failed release is only reported, because another process can take over when the Lease expires.
      this.#options.onError(error);
    } finally {
      cancel();
    }
  }

  #observe(lease: Lease): void {
    const [version = '0', previousVersion = '0'] = [lease, this.#observed?.lease].map(
      (each) => each?.metadata.resourceVersion,
    );
    if (isNewerResourceVersion(previousVersion, version)) {
      this.#isRolledBack = true;
      this.#observed = { lease, changedAt: this.#now() };
      this.#options.onVersionRegression?.(
        `Lease ${this.#name} has resourceVersion ${version}, which is older than the previously observed ${previousVersion}`,
        this.#ref,
      );
      return;
    }
    if (version !== previousVersion) this.#isRolledBack = false;
    const hasChanged = JSON.stringify(lease.spec) !== JSON.stringify(this.#observed?.lease.spec);
    this.#hasSeenChange ||= hasChanged && this.#observed !== undefined;
    this.#observed = { lease, changedAt: hasChanged ? this.#now() : this.#observed!.changedAt };
  }

  #isHeldByAnother({ spec }: Lease): boolean {
    const isHeldBySelf = spec?.holderIdentity === this.#options.identity;
    const isValidHolder = isHeldBySelf && !(this.#isRolledBack && this.#renewedAt === undefined);
    return !!spec?.holderIdentity && !isValidHolder && this.#msUntilExpiry() > 0;
  }

  /** Returns the time until the observed Lease expires, based on the duration that its holder set. */
  #msUntilExpiry(): number {
    if (this.#observed === undefined) return 0;
    const { lease, changedAt } = this.#observed;
    return changedAt + (lease.spec?.leaseDurationSeconds ?? 0) * 1_000 - this.#now();
  }

  #msUntilNextAttempt(): number {
    const retryMs = TIMING.retryMs * (1 + JITTER * this.#options.random.fraction());
    const msUntilExpiry = this.#msUntilExpiry();
    return msUntilExpiry > 0 ? Math.min(retryMs, msUntilExpiry) : retryMs;
  }

  #msUntilRenewDeadline(): number {
    return (this.#renewedAt ?? -Infinity) + TIMING.renewDeadlineMs - this.#now();
  }

  get #name(): string {
    return `${this.#ref.namespace}/${this.#ref.name}`;
  }

  #now(): number {
    return this.#options.clock.monotonic();
  }
}

export interface LeaderElectorOptions {
  /** Returns the annotations that the leader sets with each write to the Lease. */
  readonly annotations?: () => Readonly<Record<string, string>>;
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly namespace: string;
  readonly name: string;
  /**
   * The holder name that this process writes to the Lease. No other process may ever have used it. A restarted process
   * would otherwise inherit its predecessor's Lease.
   */
  readonly identity: string;
  /** Called after each attempt that did not acquire the Lease. `lease` is set if another process is renewing it. */
  readonly onStandby?: (lease: Lease | undefined) => void;
  readonly onStartedLeading: () => void;
  /**
   * Called when this process loses leadership. It is not called when the process releases the Lease during a clean
   * shutdown.
   */
  readonly onStoppedLeading: () => void;
  /** Called when the Lease has an older resourceVersion than previously observed, which indicates an etcd restore. */
  readonly onVersionRegression?: (reason: string, ref: ObjectRef) => void;
  /** Called after a failed attempt. The elector retries automatically. */
  readonly onError: (error: unknown) => void;
}

/**
 * The default timing of leader election in client-go. `durationMs` must exceed `renewDeadlineMs`, and `renewDeadlineMs`
 * must exceed `retryMs` plus its jitter.
 */
const TIMING = {
  /** The lease duration: how long the Lease must stay unchanged before another process may acquire it. */
  durationMs: 15_000,
  /** How long a leader remains the leader after its last renewal. */
  renewDeadlineMs: 10_000,
  /** The delay between attempts to acquire or renew the Lease. */
  retryMs: 2_000,
};

/** The maximum random delay that is added between attempts to acquire the Lease, as a fraction of `retryMs`. */
const JITTER = 0.2;
