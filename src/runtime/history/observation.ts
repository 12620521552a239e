import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { provisioningState } from '../../machines/engine/machine/state-value.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { assessHealth } from '../../machines/engine/status/health.ts';
import type { Run } from '../../machines/engine/status/run.ts';
import {
  readStoredStatus,
  type CustomResourceStatus,
  type TransitionRecord,
} from '../../machines/engine/status/stored-status.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';

/** The result of one reconcile, as the history needs it. */
export interface HistoryInput {
  readonly kind: KindDefinition;
  /** The custom resource with its stored status. */
  readonly cr: KubeObject;
  /** The status that is about to be written. */
  readonly status: CustomResourceStatus;
  readonly transitions: readonly TransitionRecord[];
  /** Undefined if the spec is invalid. */
  readonly observed?: Pick<ObservedState, 'availability' | 'pauseCause' | 'targetVersion' | 'isRefused'>;
  /** The unfinished run of the child custom resource that blocks this one. */
  readonly childRun?: Run | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export type RunObservation = ReturnType<typeof observeRun>;

export const maxMessageBytes = 300;
/** The reasons with which the engine declines to apply a spec. */
const refusalReasons: readonly string[] = ['InvalidSpec', 'ImageNotAllowed', 'ChangeHeld'];

/** Returns the status of a condition, or undefined if the condition is absent. */
export function conditionStatus(status: CustomResourceStatus | undefined, type: string): string | undefined {
  return status?.conditions.find((condition) => condition.type === type)?.status;
}

/** Adds the facts that the history derives from the old and the new status. */
export function observeRun(input: HistoryInput) {
  const { kind, cr, status, observed, childRun, now } = input;
  const previous = readStoredStatus(cr);
  const state = provisioningState(status.machine.value) ?? '';
  const isReady = conditionStatus(status, 'Ready') === 'True';
  const { health } = assessHealth(kind, {
    ...status,
    state,
    isReady,
    isStalled: conditionStatus(status, 'Stalled') === 'True',
    isPaused: state === 'Paused',
    isRetrying: status.machine.attempts !== undefined,
  });
  const newFailures = Object.entries(status.machine.attempts ?? {}).map(([id, { key, failures }]) => {
    const before = previous?.machine.attempts?.[id];
    // A count that starts above 1 comes from the Job that an earlier run has left behind.
    return before?.key === key ? Math.max(0, failures - before.failures) : Number(failures === 1);
  });
  return {
    ...input,
    previous,
    state,
    health,
    isReady,
    at: new Date(now).toISOString(),
    message: truncateMessage(status.waitingFor ?? status.workflows?.[0]?.message ?? '', maxMessageBytes),
    isUnavailable: conditionStatus(status, 'Available') === 'False',
    isFaulty: state === 'Degraded' || state === 'Failed' || health === 'failed' || health === 'actionRequired',
    isRefused:
      observed?.isRefused === true ||
      refusalReasons.includes(status.cause?.reason ?? '') ||
      childRun?.outcome === 'Refused',
    failedAttempts: newFailures.reduce((sum, count) => sum + count, 0),
  };
}
