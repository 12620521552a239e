/** The declaration of a Job. */

import type { Blocker } from '../../engine/gate.ts';
import type { JobInputs, CheckpointPatch } from '../../engine/checkpoint.ts';
import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import type { ResultType } from '../pods/result.ts';
import type { ContainerOptions } from '../pods/pod-spec.ts';
import type { FailurePolicy } from './job-failure.ts';

/** The reason why a value, such as the inputs of a Job, cannot be computed yet. */
export interface BlockedResult {
  readonly blocked: Blocker;
}

export function isBlocked(inputs: JobInputs | BlockedResult): inputs is BlockedResult {
  return typeof inputs['blocked'] === 'object';
}

export interface JobOptions<Spec> extends FailurePolicy<Spec> {
  /**
   * What waits for the Job.
   *
   * - `step`, the default: its step is done when the Job has passed.
   * - `check`: in addition, the operator accepts a changed spec only when the Job has passed.
   * - `background`: nothing. The Job never affects Ready or Stalled.
   */
  readonly role?: 'step' | 'check' | 'background';
  /**
   * Returns the inputs that identify a run, or the reason why they cannot be computed yet. The Job runs once for each
   * set of inputs. Use values such as the image, the database and password digests, never the rendered Pod.
   */
  readonly inputs: (scope: RenderContext<Spec>) => JobInputs | BlockedResult;
  /** The container is named after `id`, which distinguishes it from injected sidecars. */
  readonly container: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name'>;
  /**
   * Returns additional entries to save when the Job succeeds. They go into the checkpoint, the operator's persisted
   * record of completed Jobs.
   */
  readonly checkpointOnSuccess?: (scope: RenderContext<Spec>, inputs: JobInputs) => CheckpointPatch;
  /**
   * The result that a successful run reports. The checkpoint keeps it. If `missingMessage` is set, a run without a valid
   * result fails, and the status reports that text as the cause.
   */
  readonly result?: { readonly type: ResultType<unknown>; readonly missingMessage?: string };
  /** For a Job that can be recorded as complete without a run: the status message while no Job exists. */
  readonly skippedMessage?: string;
  /** Another resource in the same reconcile step that must complete before this Job starts. */
  readonly after?: ManagedResource<Spec>;
  /** Returns a reason to delete an unfinished Job at once. Unless a gate is closed, the Job then runs again. */
  readonly cancel?: (
    scope: RenderContext<Spec>,
    job: { readonly inputs: JobInputs | undefined; readonly hasStarted: boolean },
  ) => string | undefined;
  /** The name of a lock. Jobs of the same custom resource that use the same lock run one at a time. */
  readonly mutex?: string;
  /**
   * Set if the Job must not be interrupted. It then has no deadline. Also wrap it in `withMigrationBudget`, which
   * blocks the eviction of its Pod.
   */
  readonly isMigration?: true;
  /** For a run-once operation, whose Jobs would accumulate. By default, a finished Job stays. */
  readonly ttlSecondsAfterFinished?: number;
}

/** A declared Job in one reconcile. */
export interface JobState<Spec> {
  readonly scope: RenderContext<Spec>;
  readonly options: JobOptions<Spec>;
  readonly resource: ManagedResource<Spec>;
  readonly involvedObject: ResourceObservation['involvedObject'];
  readonly desired: JobInputs;
  /** The inputs of the Job's last successful run, as the operator persisted them. */
  readonly recorded: JobInputs | undefined;
  readonly pods: readonly CachedPod[];
}
