/** Records how each run of a workflow ended, in `status.outcomes` (ADR 58). */

import type { MachineValue } from '../machine/state-value.ts';
import type { ObservedState } from '../observe.ts';
import { stateCategory, type Workflow } from '../workflow.ts';
import type { CustomResourceStatus, TransitionRecord } from './stored-status.ts';
import { truncateMessage } from './truncate.ts';
import type { OutcomeRecord } from './workflow-status.ts';

const maxOutcomes = 10;

interface OutcomeInput {
  readonly previous: CustomResourceStatus | undefined;
  readonly value: MachineValue;
  readonly transitions: readonly TransitionRecord[];
  readonly observed: Pick<ObservedState, 'machineInput' | 'workflowRequests'>;
  /** Describes a problem that needs user action, or an error that has lasted long enough to count as an outage. */
  readonly problem: string | undefined;
  readonly isReady: boolean;
  readonly time: string;
}

type Result = Pick<OutcomeRecord, 'outcome' | 'state' | 'message'>;

/**
 * Returns `status.outcomes` and the related fields of `status.machine`. A workflow can become idle while its last
 * rollout is still running, so the result of a run stays in `pendingOutcomes` until the resource is Ready.
 */
export function updateOutcomes(workflows: readonly Workflow<never>[], input: OutcomeInput) {
  const { previous, value, time, problem } = input;
  const [outcomes, pending]: [OutcomeRecord[], OutcomeRecord[]] = [[...(previous?.outcomes ?? [])], []];
  // The workflows that create the first cluster members and credentials are part of the first deployment.
  for (const workflow of previous?.machine.checkpoint?.provisioned === undefined ? [] : workflows) {
    const isOwn = (record: OutcomeRecord): boolean => record.workflow === workflow.name;
    const add = (list: OutcomeRecord[], result: Result | undefined) =>
      result && list.push({ workflow: workflow.name, ...result, time, message: truncateMessage(result.message, 300) });
    const last = outcomes.findLast(isOwn);
    if (stateCategory(workflow, String(value[workflow.name])) !== 'idle') {
      add(outcomes, findFailure(workflow, input, last));
      continue;
    }
    const ended = findEnd(workflow, input, last) ?? previous?.machine.pendingOutcomes?.find(isOwn);
    if (input.isReady) add(outcomes, ended);
    else if (ended !== undefined) {
      pending.push({ workflow: workflow.name, time, ...ended });
      if (problem !== undefined && last?.outcome !== 'Failed')
        add(outcomes, { outcome: 'Failed', state: ended.state, message: problem });
    }
  }
  const machine = { ...(pending.length > 0 && { pendingOutcomes: pending }), ...trackRequests(workflows, input) };
  return { outcomes: outcomes.slice(-maxOutcomes), machine };
}

/** Returns the result of the run that has ended in this reconcile, if there is one. */
function findEnd(workflow: Workflow<never>, input: OutcomeInput, last?: Result): Result | undefined {
  const { name, states } = workflow;
  const state = input.transitions
    .flatMap((transition) => (transition.workflow === name ? transition.from.slice(name.length + 1) : []))
    .findLast((from) => stateCategory(workflow, from) !== 'idle');
  if (state === undefined) return undefined;
  // A fault that interrupted no run, such as the restart of a cluster member, is an outage and has no outcome.
  if (stateCategory(workflow, state) === 'fault' && last?.outcome !== 'Failed') return undefined;
  const { mark, isOriginal } = readRequest(workflow, input);
  // The withdrawal of a refused request is not a new run.
  if (mark === 'refused' && isOriginal) return undefined;
  return states[state]?.rollsBack === true || (mark === 'changed' && isOriginal)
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
  const { mark, isRefused } = readRequest(workflow, input);
  if (isRefused) return mark === 'refused' ? undefined : { outcome: 'Refused', state, message: problem ?? message };
  if (last?.outcome === 'Failed' || mark === 'refused') return undefined;
  if (category === 'fault') return before?.category === 'planned' ? { outcome: 'Failed', state, message } : undefined;
  return problem === undefined ? undefined : { outcome: 'Failed', state, message: problem };
}

/**
 * Compares the request of a workflow with its entry in `status.machine.requests`. The entry is the hash of the request
 * when the workflow was last idle. During a run, the mark `changed` or `refused` can follow it.
 */
function readRequest({ name }: Workflow<never>, { previous, observed }: OutcomeInput) {
  const { hash, isRefused = false } = observed.workflowRequests?.[name] ?? {};
  const [original = hash, mark] = previous?.machine.requests?.[name]?.split(' ') ?? [];
  return { hash, isRefused, original, mark, isOriginal: hash === original };
}

/** Returns the field `status.machine.requests`, which is omitted if no workflow declares a `request`. */
function trackRequests(workflows: readonly Workflow<never>[], input: OutcomeInput) {
  const entries = workflows.flatMap((workflow): [string, string][] => {
    const { hash, isRefused, original, mark, isOriginal } = readRequest(workflow, input);
    if (hash === undefined) return [];
    if (stateCategory(workflow, String(input.value[workflow.name])) === 'idle') return [[workflow.name, hash]];
    const nextMark = isRefused ? 'refused' : isOriginal ? mark : 'changed';
    return [[workflow.name, [original, nextMark].join(' ').trim()]];
  });
  return entries.length === 0 ? {} : { requests: Object.fromEntries(entries) };
}
