import type { Clock } from '../../kube/clock.ts';
import type { FirstPassReport } from '../leader-info.ts';

/** The pass stops waiting for the remaining resources when none of them was reconciled for this long. */
const stallTimeoutMs = 10_000;
/** Keeps the report well below the size limit of an annotation. */
const maxReportedResources = 1000;

/**
 * Tracks the custom resources whose status this process has not confirmed since it became the leader. The pass is over
 * when none remains, or when the remaining ones keep failing or hang. The report then names them.
 */
export class FirstPass {
  readonly #clock: Clock;
  readonly #onChange: (report: FirstPassReport) => void;
  /** Each entry is a new object, so that a reconcile cannot confirm an entry that was added after its start. */
  readonly #pending = new Map<string, { readonly uid: string }>();
  #finishedAt: string | undefined;
  #cancelStallTimer = (): void => {};

  constructor(clock: Clock, onChange: (report: FirstPassReport) => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  /** Requires a reconcile of `key` that starts after this call. */
  require(key: string, uid: string): void {
    this.#pending.set(key, { uid });
  }

  /** Call it before a reconcile. Returns the function that confirms the status, or undefined if `key` is not pending. */
  begin(key: string): (() => void) | undefined {
    const entry = this.#pending.get(key);
    if (entry === undefined) return undefined;
    return () => {
      if (this.#pending.get(key) === entry) this.#pending.delete(key);
      this.update();
    };
  }

  /** Reports the progress. Call it once after the initial calls of `require`. */
  update(): void {
    this.stop();
    if (this.#pending.size === 0 || this.#finishedAt !== undefined) this.#finish();
    else this.#cancelStallTimer = this.#clock.after(stallTimeoutMs, () => this.#finish());
  }

  stop(): void {
    this.#cancelStallTimer();
  }

  #finish(): void {
    if (this.#pending.size > maxReportedResources) return;
    this.#finishedAt ??= new Date(this.#clock.now()).toISOString();
    this.#onChange({ finishedAt: this.#finishedAt, pending: [...this.#pending.values()].map(({ uid }) => uid) });
  }
}
