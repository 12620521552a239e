/** The gates of the current workflow states (ADR 2). */

import { applyGates } from './gate.ts';
import { claimedLockGate } from './lock.ts';
import type { ActionGate, GateSubject, ResourceObservation } from './managed-resource.ts';
import type { Workflow, WorkflowState } from './workflow.ts';

/**
 * Adds gates to every state of a workflow, for the resources that only other states list in `runs`. A gate should close
 * only for the actions that must keep that order, such as the update to a new image, so that drift is still repaired.
 */
export function withRunOrder<Spec, State extends string, GuardName extends string>(
  workflow: Workflow<Spec, State, GuardName>,
  ...gates: readonly ActionGate<NoInfer<Spec>>[]
): Workflow<Spec, State, GuardName> {
  const states = { ...workflow.states } as Record<State, WorkflowState<State, GuardName, Spec>>;
  const listed = Object.values<(typeof states)[State]>(states).flatMap(({ runs = [] }) => runs);
  for (const name in states) {
    const state = states[name];
    const outOfTurn = new Set(listed.filter((id) => state.runs?.includes(id) !== true));
    const added = gates.map((gate): ActionGate<Spec> => ({
      name: gate.name,
      until: (pending) => (outOfTurn.has(pending.declarationId) ? gate.until(pending) : undefined),
    }));
    states[name] = { ...state, gates: [...(state.gates ?? []), ...added] };
  }
  return { ...workflow, states };
}

/**
 * Applies the gates and the locks of the current workflow states to the action of a resource. The action is assigned to
 * the first workflow whose state runs the resource, if there is one.
 */
export function applyWorkflowGates(
  workflows: readonly Workflow<unknown>[],
  target: Omit<GateSubject<unknown>, 'observation'>,
  observation: ResourceObservation,
): ResourceObservation {
  if (observation.action === undefined) return observation;
  return workflows.reduce((current, workflow) => {
    const { gates = [], runs, lock } = workflow.states[target.scope.workflowState(workflow)] ?? {};
    if (runs?.includes(target.declarationId) !== true) return applyGates(gates, target, current);
    return applyGates(lock ? [...gates, claimedLockGate(lock)] : gates, target, {
      workflow: workflow.name,
      ...current,
    });
  }, observation);
}
