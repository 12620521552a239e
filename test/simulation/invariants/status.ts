import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../../src/kube/object.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import {
  descendantStates,
  transitionsOf as outgoingTransitionsOf,
} from '../../../src/machines/engine/machine/machine.ts';
import { provisioningState } from '../../../src/machines/engine/machine/state-value.ts';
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

interface StatusCondition {
  type: string;
  status: string;
  observedGeneration?: number;
  lastTransitionTime: string;
}

/**
 * Checks invariants I8 (a resource reports Ready only when it is ready) and I13 (state changes follow the transitions
 * of the state machine).
 */
export function createStatusChecker(ctx: InvariantContext): InvariantChecker {
  const verifier = createReadinessVerifier(ctx);
  const transitionsByKind = new Map<string, Set<string>>();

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
    for (const step of newHistoryEntries(before, after)) {
      if (!transitionsOf(kind).has(`${step.from} → ${step.to}`))
        report(`the state machine has no transition ${step.from} → ${step.to}`);
      if ('workflow' in step) continue;
      if (!isSameOrNested(currentState, step.from) && !areReadyOrDegraded(currentState, step.from))
        report(`it was in ${currentState} and left ${step.from}`);
      currentState = step.to;
    }
    if (!isSameOrNested(to, currentState) && !areReadyOrDegraded(to, currentState))
      report(`it entered ${currentState} but reports ${to}`);
    for (const condition of conditionsOf(after)) {
      const old = conditionsOf(before).find((candidate) => candidate.type === condition.type);
      if (old?.status === condition.status && old.lastTransitionTime !== condition.lastTransitionTime)
        report(`${condition.type} changed its lastTransitionTime without changing its status`);
    }
  }

  return {
    onObjectChanged: ({ type, object, previous }, request) => {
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

/**
 * Returns true if each of the two states is Ready or Degraded. The status history can omit transitions between Ready
 * and Degraded. `status.outages` records lasting outages instead.
 */
function areReadyOrDegraded(left: string, right: string): boolean {
  return [left, right].every((state) => state === 'Ready' || state === 'Degraded');
}

interface HistoryEntry {
  readonly from: string;
  readonly to: string;
}

/**
 * Returns the history entries that were appended. The history is bounded, so its oldest entries may have been dropped.
 */
function newHistoryEntries(before: KubeObject, after: KubeObject): readonly HistoryEntry[] {
  const old = (getPath(before, 'status', 'machine', 'history') ?? []) as HistoryEntry[];
  const current = (getPath(after, 'status', 'machine', 'history') ?? []) as HistoryEntry[];
  for (let dropped = 0; dropped < old.length; dropped++) {
    const kept = old.slice(dropped);
    if (isDeepStrictEqual(kept, current.slice(0, kept.length))) return current.slice(kept.length);
  }
  return current;
}
