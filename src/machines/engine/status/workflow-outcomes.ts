/** Records how each run of a workflow ended, in `status.outcomes` (ADR 58). */

import type { MachineValue } from '../machine/state-value.ts';
import type { ObservedState } from '../observe.ts';
import { stateCategory, type Workflow } from '../workflow.ts';
import type { CustomResourceStatus, TransitionRecord } from './stored-status.ts';
import { truncateMessage } from './truncate.ts';
import type { OutcomeRecord } from './workflow-status.ts';

const maxOutcomes = 10;

/** A suffix in `status.machine.requests`. It marks a run during which the request differed from the recorded one. */
const changedSuffix = ' changed';

interface OutcomeInput {
  readonly previous: CustomResourceStatus | undefined;
  readonly value: MachineValue;
  readonly transitions: readonly TransitionRecord[];
  readonly observed: Pick<ObservedState, 'machineInput' | 'workflowRequests'>;
  /** Describes a problem that needs user action, or an error that has lasted long enough to count as an outage. */
  readonly problem: string | undefined;
  readonly time: string;
}

type Result = Pick<OutcomeRecord, 'outcome' | 'state' | 'message'>;

/** Returns the new value of `status.outcomes`. */
export function updateOutcomes(workflows: readonly Workflow<never>[], input: OutcomeInput): OutcomeRecord[] {
  const { previous, value, time } = input;
  const { outcomes = [] } = previous ?? {};
  // The workflows that create the first cluster members and credentials are part of the first deployment.
  if (previous?.machine.checkpoint?.provisioned === undefined) return [...outcomes];
  const added = workflows.flatMap((workflow) => {
    const last = outcomes.findLast((each) => each.workflow === workflow.name);
    const isIdle = stateCategory(workflow, String(value[workflow.name])) === 'idle';
    const result = (isIdle ? findEnd : findFailure)(workflow, input, last);
    return result ? { workflow: workflow.name, time, ...result, message: truncateMessage(result.message, 300) } : [];
  });
  return [...outcomes, ...added].slice(-maxOutcomes);
}

/** Returns the result of the run that has ended in this reconcile, if there is one. */
function findEnd(workflow: Workflow<never>, input: OutcomeInput, last?: Result): Result | undefined {
  const { name, states } = workflow;
  const state = input.transitions
    .flatMap((transition) => (transition.workflow === name ? transition.from.slice(name.length + 1) : []))
    .findLast((from) => stateCategory(workflow, from) !== 'idle');
  if (state === undefined || states[state]?.refuses === true) return undefined;
  // A fault that interrupted no run, such as the restart of a cluster member, is an outage and has no outcome.
  if (stateCategory(workflow, state) === 'fault' && last?.outcome !== 'Failed') return undefined;
  const isReverted =
    input.previous?.machine.requests?.[name] === input.observed.workflowRequests?.[name] + changedSuffix;
  return states[state]?.rollsBack === true || isReverted
    ? { outcome: 'RolledBack', state, message: 'The change was withdrawn or reverted' }
    : { outcome: 'Completed', state, message: 'The requested change is complete' };
}

/** Returns the result of an active run that has just been refused or has just failed. */
function findFailure(workflow: Workflow<never>, input: OutcomeInput, last?: Result): Result | undefined {
  const { previous, observed, problem } = input;
  const [before, current] = [previous?.workflows, observed.machineInput.activeWorkflows].map((active) =>
    active?.find(({ name }) => name === workflow.name),
  );
  if (current === undefined) return undefined;
  const { state, category, message } = current;
  if (workflow.states[state]?.refuses === true)
    return before?.state === state ? undefined : { outcome: 'Refused', state, message: problem ?? message };
  if (category === 'fault') return before?.category === 'planned' ? { outcome: 'Failed', state, message } : undefined;
  const isRecorded = last?.outcome === 'Failed' && last.state === state;
  return problem === undefined || isRecorded ? undefined : { outcome: 'Failed', state, message: problem };
}

/** Returns the field `status.machine.requests`, which is omitted if no workflow declares a `request`. */
export function trackRequests(workflows: readonly Workflow<never>[], { previous, value, observed }: OutcomeInput) {
  const entries = workflows.flatMap((workflow) => {
    const { name } = workflow;
    const [request, state] = [observed.workflowRequests?.[name], String(value[name])];
    if (request === undefined) return [];
    const recorded =
      stateCategory(workflow, state) === 'idle' ? request : (previous?.machine.requests?.[name] ?? request);
    const original = recorded.replace(changedSuffix, '');
    const hasChanged = recorded !== request && workflow.states[state]?.refuses !== true;
    return [[name, hasChanged ? original + changedSuffix : original] as const];
  });
  return entries.length === 0 ? {} : { requests: Object.fromEntries(entries) };
}
