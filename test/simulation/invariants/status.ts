import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../../src/tools/sandbox/store/store.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import {
  descendantStates,
  transitionsOf as outgoingTransitionsOf,
} from '../../../src/machines/engine/machine/machine.ts';
import { isOperatingState, provisioningState } from '../../../src/machines/engine/machine/state-value.ts';
import { getCompiledMachine } from '../../../src/machines/engine/machine/next-state.ts';
import {
  getPath,
  isDataDeletedWithResource,
  formatKindAndName,
  findSucceededJob,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';
import { createReadinessVerifier } from './ready.ts';
import { Annotation, API_GROUP } from '../../../src/machines/openstack/operator.ts';
import type { Run, RunTransition } from '../../../src/machines/engine/status/run.ts';

interface StatusCondition {
  type: string;
  status: string;
  observedGeneration?: number;
  lastTransitionTime: string;
}

/**
 * Checks invariants I8 (a resource reports Ready only when it is ready), I13 (state changes follow the transitions
 * of the state machine) and I19 (a planned change is not reported as a failure).
 */
export function createStatusChecker(ctx: InvariantContext): InvariantChecker {
  const verifier = createReadinessVerifier(ctx);
  const transitionsByKind = new Map<string, Set<string>>();
  let hasUserDisrupted = false;
  const isFaultFree = (): boolean => !hasUserDisrupted && !ctx.hasScriptedFaults() && ctx.faultCount() === 0;

  function transitionsOf(kind: KindDefinition): Set<string> {
    const cached = transitionsByKind.get(kind.declaration.kind);
    if (cached !== undefined) return cached;
    const transitions = descendantStates(getCompiledMachine(kind).root).flatMap(outgoingTransitionsOf);
    const found = new Set(transitions.map(({ from, to }) => `${from} → ${to}`));
    transitionsByKind.set(kind.declaration.kind, found);
    return found;
  }

  function checkTransitions(kind: KindDefinition, before: KubeObject, after: KubeObject): void {
    const report = (message: string): void => ctx.reportViolation('I13', `${formatKindAndName(after)}: ${message}`);
    const from = provisioningState(getPath(before, 'status', 'machine', 'value')) ?? 'Pending';
    const to = provisioningState(getPath(after, 'status', 'machine', 'value')) ?? 'Pending';
    let currentState = from;
    const workflowStates = new Map<string, string>();
    for (const step of newHistoryEntries(before, after)) {
      // An entry of a workflow can span several transitions, so it is compared with the states in the status.
      if (step.workflow !== undefined) {
        const state = workflowStates.get(step.workflow) ?? workflowStateOf(before, step.workflow) ?? step.from;
        if (state !== step.from) report(`it was in ${state} and left ${step.from}`);
        workflowStates.set(step.workflow, step.to);
        continue;
      }
      if (!transitionsOf(kind).has(`${step.from} → ${step.to}`))
        report(`the state machine has no transition ${step.from} → ${step.to}`);
      if (!isSameOrNested(currentState, step.from)) report(`it was in ${currentState} and left ${step.from}`);
      currentState = step.to;
    }
    if (!isSameOrNested(to, currentState)) report(`it entered ${currentState} but reports ${to}`);
    for (const [workflow, state] of workflowStates)
      if (state !== workflowStateOf(after, workflow)) report(`it entered ${state} but does not report it`);
    for (const condition of conditionsOf(after)) {
      const old = conditionsOf(before).find((candidate) => candidate.type === condition.type);
      if (old?.status === condition.status && old.lastTransitionTime !== condition.lastTransitionTime)
        report(`${condition.type} changed its lastTransitionTime without changing its status`);
    }
  }

  return {
    onObjectChanged: (event, request) => {
      const { type, object, previous } = event;
      hasUserDisrupted ||= ctx.isUserWrite() && !isPlannedChange(event);
      verifier.recordChange(object, request !== undefined);
      if (object.kind === 'Pod') verifier.recordPodChange(object);
      if (object.kind === 'Pod' && ctx.isUserWrite()) verifier.recordPodDisruption();
      const job = findSucceededJob(ctx, object);
      if (job !== undefined) verifier.recordJobSuccess(job);
      const kind = ctx.kinds.find((candidate) => candidate.declaration.kind === object.kind);
      if (kind !== undefined && type === 'DELETED' && isDataDeletedWithResource(previous ?? object))
        verifier.clearHistory(object);
      if (kind === undefined || previous === undefined || type !== 'MODIFIED') return;
      if (isDeepStrictEqual(previous['status'], object['status'])) return;
      if (reportsReady(object)) verifier.recordReady(object);
      if (request === undefined) return;
      checkTransitions(kind, previous, object);
      const misreport = findMisreportedChange(previous, object, isFaultFree());
      if (misreport !== undefined) ctx.reportViolation('I19', `${formatKindAndName(object)} ${misreport}`);
      if (reportsReady(object) && !reportsReady(previous)) {
        const problem = verifier.findUnreadyReason(kind, object);
        if (problem !== undefined)
          ctx.reportViolation('I8', `${formatKindAndName(object)} reports Ready, but ${problem}`);
      }
      const observed = conditionsOf(object).find((condition) => condition.type === 'Ready')?.observedGeneration ?? 0;
      if (observed > (object.metadata.generation ?? 0))
        ctx.reportViolation('I8', `${formatKindAndName(object)} has observed a generation that does not exist yet`);
    },
  };
}

/**
 * Returns true if a user's write is a supported way to request a change. That is a new or edited custom resource, or a
 * new or edited Secret that the operator does not manage. A pause or any other write can cause a fault.
 */
function isPlannedChange({ type, object, previous }: StoreEvent): boolean {
  const { deletionTimestamp, annotations, labels } = object.metadata;
  if (type === 'DELETED' || deletionTimestamp !== undefined) return false;
  if (!object.apiVersion.startsWith(`${API_GROUP}/`)) {
    const isUserSecret = object.kind === 'Secret' && labels?.[Label.managedBy] === undefined;
    return isUserSecret || (type === 'ADDED' && ['Namespace', 'CustomResourceDefinition'].includes(object.kind));
  }
  const isStatusKept = previous === undefined || isDeepStrictEqual(previous['status'], object['status']);
  return isStatusKept && annotations?.[Annotation.paused] === undefined;
}

/** Describes how a new status misreports a planned change or a fault. Returns undefined if the status is correct. */
function findMisreportedChange(before: KubeObject, after: KubeObject, isFaultFree: boolean): string | undefined {
  const [from, to] = [before, after].map((cr) => provisioningState(getPath(cr, 'status', 'machine', 'value')));
  const isTrue = (name: string) => conditionsOf(after).some(({ type, status }) => type === name && status === 'True');
  for (const state of ['Progressing', 'Degraded'])
    if ((to === state) !== isTrue(state)) return `is in ${to}, which contradicts its ${state} condition`;
  // The deadline of a wait sets only the Stalled condition (ADR 6).
  const isOverdue = conditionsOf(after).some((each) => getPath(each, 'reason') === 'WaitDeadlineExceeded');
  if (to === 'Progressing' && isTrue('Stalled') && !isOverdue) return 'is stalled, but reports a planned change';
  if (to === 'Degraded' && isTrue('Ready')) return 'is Degraded and Ready';
  if (!isFaultFree) return undefined;
  const cause = String(getPath(after, 'status', 'waitingFor'));
  if (to === 'Degraded' || getPath(after, 'status', 'incident', 'isReported') === true)
    return `reports a failure during a planned change: ${cause}`;
  const isRunning = isOperatingState(to) || to === 'Paused' || after.metadata.deletionTimestamp !== undefined;
  return isOperatingState(from) && !isRunning ? `moved backward from ${from} to ${to}: ${cause}` : undefined;
}

/** Returns true if the Ready condition is True for the current generation. */
function reportsReady(cr: KubeObject): boolean {
  const ready = conditionsOf(cr).find((condition) => condition.type === 'Ready');
  return ready?.status === 'True' && ready.observedGeneration === cr.metadata.generation;
}

function conditionsOf(object: KubeObject): readonly StatusCondition[] {
  return (getPath(object, 'status', 'conditions') ?? []) as StatusCondition[];
}

/**
 * Returns true if two state paths are equal or one contains the other. Nested states count because a transition to a
 * parent state, such as Deleting, enters a substate.
 */
function isSameOrNested(state: string, outer: string): boolean {
  return state === outer || state.startsWith(`${outer}.`) || outer.startsWith(`${state}.`);
}

function workflowStateOf(cr: KubeObject, workflow: string): string | undefined {
  const state = getPath(cr, 'status', 'machine', 'value', workflow);
  return typeof state === 'string' ? `${workflow}.${state}` : undefined;
}

/** Returns the transitions that a status write has added to the history. */
function newHistoryEntries(before: KubeObject, after: KubeObject): readonly RunTransition[] {
  const listTransitions = (cr: KubeObject): RunTransition[] =>
    ['run', 'incident']
      .flatMap((field) => (getPath(cr, 'status', field) as Run | undefined)?.transitions ?? [])
      .sort((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0));
  const next = (listTransitions(before).at(-1)?.sequence ?? -1) + 1;
  return listTransitions(after).filter(({ sequence = 0 }) => sequence >= next);
}
