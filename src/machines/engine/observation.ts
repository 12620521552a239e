/** What a kind says about one of its objects. The building blocks and the engine derive everything else. */

/**
 * The health of an object.
 *
 * - `ready`: it matches the desired state. No other value completes a step.
 * - `progressing`: a change is in progress.
 * - `failed`: the last attempt failed.
 * - `absent`: it has not been created yet.
 * - `lost`: it existed, but was deleted or is no longer valid.
 * - `blocked`: it is waiting for something that this custom resource does not control.
 */
export type Health = 'ready' | 'progressing' | 'failed' | 'absent' | 'lost' | 'blocked';

/** The health of an object and its cause. The engine derives the conditions, the Events and the history from it. */
export interface Observation {
  readonly health: Health;
  /** A CamelCase reason for the status condition. */
  readonly reason: string;
  /** One sentence without a final period that names the object and its state. It must not contain Secret data. */
  readonly message: string;
  /** True if a user must act. */
  readonly stalled?: boolean;
  /** True if the problem ends a run-once operation in the state `Failed`. */
  readonly isFinal?: boolean;
  /** The time at which to reconcile again even if no object changes, in milliseconds since the epoch. */
  readonly requeueAt?: number;
}
