/** Derives the visits of states from the recorded transitions. All views take their step times from here. */

import type { KubeObject } from '../../../kube/object.ts';
import { goalState, type KindDefinition } from '../../../machines/engine/kind.ts';
import { isOperatingState } from '../../../machines/engine/machine/state-value.ts';
import { getTransitionHistory, listRuns, type RunTransition } from '../../../machines/engine/status/run.ts';
import { stateCategory, type Workflow } from '../../../machines/engine/workflow.ts';
import { isFailure } from '../health.ts';

/** A period that one region of a state machine spent in one state. The times are in epoch milliseconds. */
export interface StateVisit {
  readonly state: string;
  /** The transition into the state. */
  readonly entry: RunTransition;
  /**
   * The step or the state that the operator worked on. Undefined if it was idle. A provisioning state is named after
   * the last completed step, so its work is the next step.
   */
  readonly work: string | undefined;
  readonly start: number;
  /** Undefined if the region is still in the state. */
  end?: number;
  failedAttempts: number;
  /** True if the work had a fault at some time. */
  hasFailed: boolean;
  /** True if the region left the state before its work was done. */
  isAbandoned: boolean;
}

/** Returns one visit for each transition, oldest first. A complete history also has the first visit of `Pending`. */
export function listStateVisits(
  kind: KindDefinition,
  cr: KubeObject,
  transitions: readonly RunTransition[] = getTransitionHistory(cr),
): StateVisit[] {
  const current = new Map<string | undefined, StateVisit>();
  return [...listCreation(cr), ...transitions].map((entry) => {
    const [start, previous] = [Date.parse(entry.at), current.get(entry.workflow)];
    if (previous) Object.assign(previous, { end: start, isAbandoned: abandonsWork(kind, cr, previous, entry) });
    // The history records only the compound state `Deleting`.
    const state = entry.to === 'Deleting' ? 'Deleting.Requested' : entry.to;
    const work = findWork(kind, entry);
    const visit = { state, entry, work, start, failedAttempts: 0, hasFailed: false, isAbandoned: false };
    current.set(entry.workflow, visit);
    for (const affected of listAffectedVisits(kind, cr, [...current.values()], entry)) {
      affected.failedAttempts += entry.failedAttempts ?? 0;
      affected.hasFailed ||= isFailure(entry.health) || affected.failedAttempts > 0;
    }
    return visit;
  });
}

/** Returns the latest visit that worked on a step or a workflow state. A resume passes all steps again without work. */
export function findLastWork(visits: readonly StateVisit[], id: string): StateVisit | undefined {
  const own = visits.filter(({ work }) => work === id);
  return own.findLast(({ entry, start, end }) => entry.workflow !== undefined || end !== start) ?? own.at(-1);
}

/** Returns true for the work on a provisioning step, as opposed to a workflow or the time in an operating state. */
export const isStepVisit = ({ state, work }: StateVisit): boolean => work !== undefined && work !== state;

function listCreation(cr: KubeObject): RunTransition[] {
  const runs = listRuns(cr);
  const [first] = runs;
  if ((first?.type !== 'Deployment' && first?.type !== 'Operation') || runs.some(({ truncated }) => truncated))
    return [];
  const later = first.transitions.reduce((sum, { failedAttempts = 0 }) => sum + failedAttempts, 0);
  const failedAttempts = Math.max(0, first.failedAttempts - later);
  return [{ at: first.startTime, from: '', to: 'Pending', reason: 'The custom resource was created', failedAttempts }];
}

function findWorkflowState(
  { plan }: KindDefinition,
  id: string,
): { workflow: Workflow<never>; name: string } | undefined {
  const [region, name = ''] = id.split('.');
  const workflow = plan.workflows?.find((each) => each.name === region);
  return workflow && { workflow, name };
}

function findWork(kind: KindDefinition, { to }: RunTransition): string | undefined {
  const state = findWorkflowState(kind, to);
  if (state !== undefined) return stateCategory(state.workflow, state.name) === 'idle' ? undefined : to;
  if (['Progressing', 'Degraded', 'Paused'].includes(to)) return to;
  const chain = ['Pending', ...kind.stepNames, goalState(kind)];
  return chain.includes(to) ? chain[chain.indexOf(to) + 1] : undefined;
}

/**
 * Returns the visits that have the failures after `entry`. A workflow state has them if it runs the failed object, or
 * if neither a provisioning step nor another workflow does.
 */
function listAffectedVisits(kind: KindDefinition, cr: KubeObject, visits: readonly StateVisit[], entry: RunTransition) {
  const object = entry.cause?.split('/')[1] ?? '';
  const working = visits.filter(({ work }) => work !== undefined);
  const owners = working.filter(({ state }) => {
    const found = findWorkflowState(kind, state);
    return found?.workflow.states[found.name]?.runs?.some((id) => object.startsWith(`${cr.metadata.name}-${id}`));
  });
  const isExplained = owners.length > 0 || working.some(isStepVisit);
  return working.filter((visit) => !isExplained || visit.entry.workflow === undefined || owners.includes(visit));
}

/** Returns a workflow state and all states that can follow it. */
function listOnwardStates({ states }: Workflow<never>, name: string): string[] {
  const found = new Set([name]);
  for (const each of found) for (const { target } of states[each]?.transitions ?? []) found.add(target);
  return [...found];
}

function abandonsWork(kind: KindDefinition, cr: KubeObject, visit: StateVisit, exit: RunTransition): boolean {
  if (isStepVisit(visit)) return exit.to !== visit.work && exit.to !== 'Paused' && !isOperatingState(exit.to);
  const [from, to] = [visit.state, exit.to].map((id) => findWorkflowState(kind, id));
  if (from === undefined || to === undefined || stateCategory(from.workflow, from.name) !== 'planned') return false;
  const { workflow } = from;
  const onward = (name: string): string[] => listOnwardStates(workflow, name);
  const isRollback = (name: string): boolean => onward(name).every((each) => workflow.states[each]?.rollsBack);
  const category = stateCategory(workflow, to.name);
  if (category === 'fault') return true;
  // Finished work and withdrawn work both lead to the initial state.
  if (category === 'idle') return !isRollback(from.name) && endsRolledBackRun(cr, exit);
  if (onward(from.name).includes(to.name) || onward(to.name).includes(from.name)) return false;
  // The workflow has changed to another branch. Only the last state of a branch can be done then.
  return onward(from.name).length > 1 || isRollback(from.name) !== isRollback(to.name);
}

function endsRolledBackRun(cr: KubeObject, exit: RunTransition): boolean {
  return listRuns(cr).some(({ outcome, transitions }) => {
    const last = transitions.findLast(({ workflow }) => workflow !== undefined);
    return outcome === 'RolledBack' && last?.at === exit.at && last.from === exit.from;
  });
}
