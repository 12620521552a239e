import type { KubeObject } from '../../kube/object.ts';
import { toKubernetesTime } from '../../kube/time.ts';
import { parseSpec, type KindDefinition } from '../../machines/engine/kind.ts';
import { managedResourceName } from '../../machines/engine/render-context.ts';
import { provisioningState } from '../../machines/engine/machine/state-value.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { isFault, isLoss, needsAction, readProblems, type Problem } from '../../machines/engine/status/problem.ts';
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

/** Returns the problems that keep an incident open: the faults and the lost capabilities of a resource that is in use. */
function listDisrupting({ kind, cr, status, repair }: HistoryInput, isRefused: boolean): Problem[] {
  const { run, incident } = cr.status ?? {};
  const problems = readProblems({ kind: cr.kind, status });
  const hasFailedInUse = problems.some(isFault) && conditionStatus(readStoredStatus(cr), 'Available') === 'True';
  const isNew =
    run === undefined ? status.machine.checkpoint?.provisioned === undefined : ifOpen(run)?.type === 'Deployment';
  if (kind.plan.operation || (isNew && !hasFailedInUse && ifOpen(incident) === undefined)) return [];
  // A refused edit leaves the service as it was. Its owner repeats the refusal as a consequence.
  const isRefusal = (problem: Problem): boolean => isRefused && (needsAction(problem) || problem.cause !== undefined);
  const found = problems.filter((problem) => isLoss(problem) || (isFault(problem) && !isRefusal(problem)));
  // The list describes the replacement of a deleted object. During a change, the operator may have deleted it.
  if (repair === undefined || ifOpen(run) !== undefined) return found;
  const deletion = { severity: 'Failing', reason: repair.reason, message: repair.message } as const;
  return found.map((problem) =>
    isLoss(problem) && problem.cause === undefined ? { ...problem, ...deletion } : problem,
  );
}

/** Returns the end of the periods that a reconcile ends. It is the time of the condition `Available`, if that changes. */
function getEndTime(previous: CustomResourceStatus | undefined, { status, now }: HistoryInput): string {
  const available = status.conditions.find(
    (condition) => condition.type === 'Available' && condition.status !== 'False',
  );
  return available && conditionStatus(previous, 'Available') === 'False'
    ? available.lastTransitionTime
    : toKubernetesTime(now);
}

/** Adds the facts that the history derives from the old and the new status. */
export function observeRun(input: HistoryInput) {
  const { cr, status, observed, snapshot, now } = input;
  const childRun = findChildRun(input);
  const previous = readStoredStatus(cr);
  const problems = readProblems({ kind: cr.kind, status });
  const state = provisioningState(status.machine.value) ?? '';
  const isDeleting = cr.metadata.deletionTimestamp !== undefined || snapshot?.namespaceTerminating === true;
  const isRefused =
    observed?.isRefused === true ||
    refusalReasons.includes(status.cause?.reason ?? '') ||
    childRun?.outcome === 'Refused';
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
    problems,
    disrupting: isDeleting ? [] : listDisrupting(input, isRefused),
    at: new Date(now).toISOString(),
    endTime: getEndTime(previous, input),
    message: truncateMessage(status.waitingFor ?? status.workflows?.[0]?.message ?? '', maxMessageBytes),
    isFaulty: state === 'Failed' || problems.some(isFault),
    isDeleting,
    isRefused,
    failedAttempts: newFailures.reduce((sum, count) => sum + count, 0),
  };
}

/** Returns true if the resource has no work left. Missing evidence is no work. */
export function isSettled(status: CustomResourceStatus | undefined): boolean {
  const state = provisioningState(status?.machine.value);
  return state === 'Failed' || state === 'Ready' || (conditionStatus(status, 'Ready') === 'True' && state !== 'Paused');
}
