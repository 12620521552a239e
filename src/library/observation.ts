/** The part of the engine's observations that the users of the library read and write. */
import type { Action, ManagedResource } from '../machines/engine/managed-resource.ts';
import type { RenderContext } from '../machines/engine/render-context.ts';

/** The health of an object. The engine derives the conditions, the Events and the history from it. */
export interface Observation {
  /**
   * Only `ready` completes the step. `progressing` is a change that is under way, `blocked` is a wait for something that
   * the custom resource does not control, and `failed` is an error.
   */
  readonly health: 'ready' | 'progressing' | 'blocked' | 'failed';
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

/** Returns the status to report while a pending action must wait, or undefined if it may run. It must be pure. */
export type Hold<Spec> = (pending: {
  readonly scope: RenderContext<Spec>;
  readonly managed: Pick<ManagedResource<unknown>, 'id' | 'type'>;
  readonly action: Pick<Action, 'verb'>;
}) => Pick<Observation, 'reason' | 'message' | 'stalled' | 'requeueAt'> | undefined;
