/**
 * The meaning of a workflow state for the health of the resource.
 *
 * - `idle`: the workflow has nothing to do.
 * - `planned`: a requested change is in progress.
 * - `fault`: something has failed, for example a cluster has lost its quorum.
 */
export type WorkflowStateCategory = 'idle' | 'planned' | 'fault';

/** The progress of a workflow. `step` is the number of the current step, and `total` is the number of steps. */
export interface WorkflowProgress {
  readonly step: number;
  readonly total: number;
  /** One sentence without a final period. It appears in the status, so it must not contain Secret data. */
  readonly message?: string | undefined;
}

/** An entry of `status.workflows`, which describes a workflow that is not idle. */
export interface WorkflowStatus extends WorkflowProgress {
  readonly name: string;
  readonly state: string;
  readonly category: Exclude<WorkflowStateCategory, 'idle'>;
  readonly message: string;
}
