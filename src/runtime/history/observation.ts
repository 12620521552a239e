import type { KubeObject } from '../../kube/object.ts';
import { parseSpec, type KindDefinition } from '../../machines/engine/kind.ts';
import { managedResourceName } from '../../machines/engine/render-context.ts';
import { provisioningState } from '../../machines/engine/machine/state-value.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { assessHealth } from '../../machines/engine/status/health.ts';
import type { ClusterSnapshot } from '../../machines/engine/cluster-snapshot.ts';
import type { EventSpec } from '../../machines/engine/managed-resource.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { ifOpen, type Run } from '../../machines/engine/status/run.ts';
import {
  readStoredStatus,
  type CustomResourceStatus,
  type StoredResource,
  type TransitionRecord,
} from '../../machines/engine/status/stored-status.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';

/** The result of one reconcile, as the history needs it. */
export interface HistoryInput {
  readonly kind: KindDefinition;
  /** The custom resource with its stored status. */
  readonly cr: StoredResource;
  /** The status that is about to be written. */
  readonly status: CustomResourceStatus;
  readonly transitions: readonly TransitionRecord[];
  /** Undefined if the spec is invalid. */
  readonly observed?: ObservedState;
  readonly snapshot?: ClusterSnapshot;
  /** The Event about a deleted object that this reconcile has recreated. */
  readonly repair?: EventSpec | undefined;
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

/** Returns the unfinished change of the child custom resource that keeps the resource from being Ready. */
function findChildRun({ snapshot, cr, status: { cause } }: HistoryInput): Run | undefined {
  const child = cause?.needs === 'Dependency' ? snapshot?.getCustomResource(cause.kind, cause.name) : undefined;
  return child && getControllerRef(child)?.uid === cr.metadata.uid ? ifOpen(readStoredStatus(child)?.run) : undefined;
}

/** Returns the child custom resources that still exist, although the spec no longer has them. */
function listRemovedChildren({ kind, cr, snapshot }: HistoryInput): StoredResource[] {
  const { namespace = '', uid } = cr.metadata;
  const spec =
    snapshot && kind.managedResources.some(({ isDesired }) => isDesired) && parseSpec(kind, cr['spec'] ?? {});
  if (typeof spec !== 'object') return [];
  return kind.managedResources.flatMap(({ id, type, isDesired }) => {
    const ref = { namespace, name: managedResourceName(cr.metadata, id) };
    const child = isDesired?.(spec) === false ? snapshot?.lookup.get<KubeObject>(type, ref) : undefined;
    return child !== undefined && getControllerRef(child)?.uid === uid ? child : [];
  });
}

/** Returns the number of transitions that have been recorded, including those that were dropped since. */
export function countTransitions({ run, incident, machine }: StoredResource['status'] = {}): number {
  const ends = [run, incident].map((each) => (each?.transitions.at(-1)?.sequence ?? -1) + 1);
  return Math.max(machine?.recorder?.transitionCount ?? 0, ...ends);
}

/** Adds the facts that the history derives from the old and the new status. */
export function observeRun(input: HistoryInput) {
  const { kind, cr, status, observed, now } = input;
  const childRun = findChildRun(input);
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
    childRun,
    removedChildren: listRemovedChildren(input),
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

/** Returns true if the resource has no work left, and no problem. */
export function isSettled({ isReady, isUnavailable, state }: RunObservation): boolean {
  return state === 'Failed' || (isReady && !isUnavailable && state !== 'Paused');
}
