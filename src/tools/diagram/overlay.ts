import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { WorkflowStatus } from '../../machines/engine/status/workflow-status.ts';
import { shortStateName, type DiagramLayout } from './geometry.ts';
import { liveFrameId, type GraphEdge, type StateMachineGraph } from './graph.ts';
import type { DiagramOverlay, EdgeAnnotation, StateAnnotation } from './svg.ts';
import { follow } from './visible-nodes.ts';
import { formatStepDuration } from '../diagnosis/duration.ts';
import { healthBySeverity, healthLabels, isFailure, type ResourceHealth } from '../diagnosis/health.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { listReplayFrames, stateAtFrame, type ReplayFrame } from '../diagnosis/history/replay.ts';
import { findLastWork, listStateVisits, type StateVisit } from '../diagnosis/history/visits.ts';
import { findBlockingStep, getBlockingObject } from '../diagnosis/root-cause.ts';
import { summarizeResource, type ResourceSummary } from '../diagnosis/summary.ts';

/** The state of a resource at one point in time, either now or after a recorded transition. */
export interface MachineMoment {
  readonly kind: KindDefinition;
  readonly cr: KubeObject;
  readonly state: string;
  readonly workflowStates: readonly string[];
  /** The health of the provisioning step in progress, or of the whole resource if no step is in progress. */
  readonly health: ResourceHealth;
  /** The object that blocks the provisioning region, as `Kind/name`. */
  readonly blocker?: string | undefined;
  /** The reasons of the current problems. */
  readonly reasons?: readonly string[];
  /** The types of the conditions that are False. */
  readonly unhealthySteps: readonly string[];
  /** The step that had the problem. Set only for a past moment, because the conditions identify the current one. */
  readonly pastCause?: string | undefined;
  readonly workflows: readonly WorkflowStatus[];
  /** The recorded transitions up to this point in time, oldest first. */
  readonly frames: readonly ReplayFrame[];
}

/** Returns the current state of a resource, computed only from its status. */
export function currentMoment(kind: KindDefinition, cr: KubeObject, summary: ResourceSummary): MachineMoment {
  const { conditions = [], workflows } = readStoredStatus(cr) ?? {};
  const blocker = getBlockingObject(summary);
  return {
    kind,
    cr,
    state: summary.state,
    workflowStates: summary.workflowStates ?? [],
    health: summary.health,
    blocker: blocker && `${blocker.kind}/${blocker.name}`,
    reasons: [...new Set(summary.problems.map(({ reason }) => reason))],
    unhealthySteps: conditions.filter(({ status }) => status === 'False').map(({ type }) => type),
    workflows: Array.isArray(workflows) ? workflows : [],
    frames: listReplayFrames(cr),
  };
}

/** Returns the state that the resource had after the transition `now.frames[index]`. */
export function pastMoment(now: MachineMoment, index: number): MachineMoment {
  const frames = now.frames.slice(0, index + 1);
  const recorded = stateAtFrame(now.frames, index, undefined) ?? now.state;
  // The last transition of a reconcile has the health that the resource reported afterward.
  const {
    health = isOperatingState(recorded) || recorded === 'Succeeded' ? 'done' : 'active',
    unhealthySteps = [],
    cause,
  } = now.frames.slice(index).find((frame) => frame.health !== undefined && frame.at === frames.at(-1)?.at) ?? {};
  return {
    kind: now.kind,
    cr: now.cr,
    state: recorded === 'Deleting' ? 'Deleting.Requested' : recorded,
    workflowStates: now.workflowStates.map((state) => stateAtFrame(now.frames, index, state.split('.')[0]) ?? state),
    health,
    blocker: cause,
    unhealthySteps,
    pastCause: unhealthySteps[0],
    workflows: [],
    frames,
  };
}

/** Returns the edge that represents a transition, or undefined if the state machine does not have the transition. */
export function findEdge(
  { edges }: StateMachineGraph,
  { from, to }: { readonly from: string; readonly to: string },
): GraphEdge | undefined {
  return edges.find(({ transitions }) => transitions.some((other) => other.from === from && other.to === to));
}

/** Prefixes the label of each blocked edge with `until`. A label such as `all healthy` would suggest a true guard. */
export function labelBlockedEdges(edges: readonly GraphEdge[], overlay: DiagramOverlay): GraphEdge[] {
  return edges.map((edge) =>
    overlay.edges?.[edge.id]?.mark === 'blocked' && edge.text !== '' ? { ...edge, text: `until ${edge.text}` } : edge,
  );
}

/** The diagram annotations of one state machine region. `states` and `edges` are keyed by ID. */
interface RegionOverlay {
  readonly states: Record<string, StateAnnotation>;
  readonly edges: Record<string, EdgeAnnotation>;
  readonly focus?: string | undefined;
  /** True if the next provisioning step has failed. An active workflow then usually waits for that step. */
  readonly hasFailedStep?: boolean;
}

/**
 * Builds the diagram overlay for one resource. In each region, it marks the completed states, the current state and the
 * transitions that the region waits for.
 */
export function buildResourceOverlay(
  graph: StateMachineGraph,
  moment: MachineMoment,
): DiagramOverlay & { readonly hasFailedStep: boolean } {
  const visits = listStateVisits(moment.kind, moment.cr, moment.frames);
  const provisioning = annotateProvisioning(graph, moment, visits);
  const workflows = moment.workflowStates.map((state) => annotateWorkflow(graph, moment, visits, state));
  const { hasFailedStep = false } = provisioning;
  const byPriority = hasFailedStep ? [provisioning, ...workflows] : [...workflows, provisioning];
  const { kind, metadata } = moment.cr;
  return {
    states: Object.fromEntries(byPriority.flatMap(({ states }) => Object.entries(states))),
    edges: Object.fromEntries(byPriority.flatMap(({ edges }) => Object.entries(edges))),
    hasFailedStep,
    focus: byPriority.find(({ focus }) => focus !== undefined)?.focus ?? moment.state,
    title: `${kind} ${metadata.namespace}/${metadata.name} is in state ${moment.state}`,
  };
}

/**
 * Returns the diagram annotations of the provisioning region. A provisioning state is named after the last completed
 * step, so work in progress and failures are drawn on the state after the current one.
 */
function annotateProvisioning(
  graph: StateMachineGraph,
  moment: MachineMoment,
  visits: readonly StateVisit[],
): RegionOverlay {
  const { state, health, reasons = [] } = moment;
  const blocker = reasons.length > 1 && isFailure(health) ? reasons.join(', ') : moment.blocker;
  const lane = graph.nodes.find(({ id }) => id === state)?.parent;
  const order = graph.nodes.filter(({ parent }) => lane !== undefined && parent === lane).map(({ id }) => id);
  const goal = order.find((id) => id === 'Ready' || id === 'Succeeded');
  const chain = goal === undefined ? order : order.slice(0, order.indexOf(goal) + 1);
  const { position, next, completed } = locateState(chain, moment);
  const unhealthy = completed.filter((step) => moment.unhealthySteps.includes(step));
  const cause = moment.pastCause ?? findBlockingStep(moment.cr, unhealthy) ?? unhealthy[0];
  const states = annotateCompletedSteps(moment, visits, completed, cause, next === undefined);
  const edges = markTakenEdges(chain.slice(0, position + 1), states);
  if (next === undefined) {
    states[state] = { health, note: health === 'done' ? 'current' : healthLabels[health], isCurrent: true };
    if (state === goal && health === 'done')
      states[liveFrameId] =
        reasons.length === 0
          ? { health, note: 'All steps are complete and healthy' }
          : { health: 'waiting', note: `Ready, with warnings: ${reasons.join(', ')}` };
    else if (lane !== undefined) states[lane] = { health, note: describeHealth(health, blocker) };
    const recovery = findEdge(graph, { from: state, to: state === 'Paused' ? 'Pending' : 'Ready' });
    if (recovery !== undefined) edges[recovery.id] = { mark: 'blocked', health };
    return { states, edges, focus: cause ?? recovery?.id };
  }
  const blocked = `${state}>${next}`;
  const work = health === 'done' ? 'active' : health;
  states[state] = { ...states[state], isCurrent: true };
  states[next] = { health: work, note: healthLabels[work] };
  states[lane ?? liveFrameId] = { health: work, note: describeHealth(work, blocker) };
  edges[blocked] = { mark: 'blocked', health: work };
  return { states, edges, focus: blocked, hasFailedStep: isFailure(work) };
}

function describeHealth(health: ResourceHealth, blocker: string | undefined): string {
  const label = healthLabels[health].replace(/^./, (first) => first.toUpperCase());
  return blocker === undefined ? label : `${label}${health === 'waiting' ? ' for' : ':'} ${blocker}`;
}

/** Returns the position of the current state in the chain of steps, the next step, and the steps to annotate. */
function locateState(chain: readonly string[], { state, unhealthySteps }: MachineMoment) {
  // A failed operation stopped at its first unhealthy step.
  const failedAt = state === 'Failed' ? chain.findIndex((step) => unhealthySteps.includes(step)) : -1;
  if (failedAt >= 0) return { position: failedAt, next: undefined, completed: chain.slice(0, failedAt + 1) };
  const position = chain.includes(state) ? chain.indexOf(state) : chain.length - 1;
  const next = chain[position + 1];
  return { position, next, completed: chain.slice(0, next === undefined ? position : position + 1) };
}

/**
 * Marks the edges between the states of `path` as taken, which draws them green. An edge into a failing step stays
 * unmarked, because green would suggest success.
 */
function markTakenEdges(path: readonly string[], states: RegionOverlay['states']): RegionOverlay['edges'] {
  const edges: RegionOverlay['edges'] = {};
  for (const [index, to] of path.slice(1).entries())
    if (!isFailure(states[to]?.health)) edges[`${path[index]}>${to}`] = { mark: 'taken' };
  return edges;
}

/**
 * Returns the annotation of each completed step: its duration, or a note if the step is no longer healthy. `cause` is
 * the unhealthy step that keeps the resource from being Ready. It is drawn as failed only if `isCause` is true.
 */
function annotateCompletedSteps(
  { health, unhealthySteps: unhealthy }: MachineMoment,
  visits: readonly StateVisit[],
  completed: readonly string[],
  cause: string | undefined,
  isCause: boolean,
): Record<string, StateAnnotation> {
  const annotate = (step: string): StateAnnotation => {
    if (unhealthy.includes(step) && health === 'active')
      return step === cause ? { health, note: healthLabels.active } : { note: healthLabels.waiting };
    if (isCause && step === cause && isFailure(health)) return { health, note: healthLabels[health] };
    if (unhealthy.includes(step)) return { health: 'waiting', note: healthLabels.waiting };
    return annotateDone(findLastWork(visits, step));
  };
  return Object.fromEntries(completed.map((step) => [step, annotate(step)]));
}

function annotateDone(visit: StateVisit | undefined): StateAnnotation {
  const ms = visit?.end === undefined ? 0 : visit.end - visit.start;
  return { health: 'done', note: ms < 100 ? 'done' : `took ${formatStepDuration(ms)}` };
}

/** Returns the edge with which a workflow began a transition that passed several states, possibly the initial one. */
function findFirstEdge(graph: StateMachineGraph, sources: readonly (string | undefined)[], to: string) {
  const leadsTo = follow(graph, to, 'to', 'from');
  const source = sources.find((id) => id !== undefined && leadsTo.has(id));
  const [edge, other] = graph.edges.filter(
    (each) => each.from === source && each.direction === 'forward' && leadsTo.has(each.to),
  );
  return other === undefined ? edge : undefined;
}

function annotateWorkflow(
  graph: StateMachineGraph,
  moment: MachineMoment,
  visits: readonly StateVisit[],
  state: string,
): RegionOverlay {
  const { parent: workflow = '', category = 'idle' } = graph.nodes.find(({ id }) => id === state) ?? {};
  if (category === 'idle') return { states: { [state]: { note: 'current', isCurrent: true } }, edges: {} };
  const history = visits.filter(({ entry }) => entry.workflow === workflow);
  const initial = graph.nodes.find(({ parent, isInitial }) => parent === workflow && isInitial)?.id;
  const run = history.slice(history.findLastIndex((visit) => visit.state === initial) + 1);
  const states: Record<string, StateAnnotation> = {};
  const edges: Record<string, EdgeAnnotation> = {};
  const isPlanned = (id: string): boolean => graph.nodes.find((node) => node.id === id)?.category !== 'fault';
  for (const visit of run) {
    const { from, to } = visit.entry;
    const edge = findEdge(graph, visit.entry) ?? findFirstEdge(graph, [from, initial], to);
    // Do not mark an edge into a fault state as taken. Taken edges are green, which would suggest progress.
    if (edge !== undefined && isPlanned(to)) edges[edge.id] = { mark: 'taken' };
    if (visit.isAbandoned) states[to] = { ...(visit.hasFailed && { health: 'failed' }), note: 'abandoned' };
    else states[to] = isPlanned(to) ? annotateDone(visit) : { note: 'earlier' };
  }
  const health = workflowHealth(category, moment.health);
  // Find the transitions that the workflow waits for. Exclude those that lead to a fault state.
  const awaited = graph.edges.filter(({ from, to }) => from === state && isPlanned(to));
  for (const { id } of awaited) edges[id] = { mark: 'blocked', health };
  const status = moment.workflows.find(({ name }) => name === workflow);
  states[state] = { health, note: health === 'waiting' ? 'blocked' : healthLabels[health], isCurrent: true };
  states[workflow] = { health, note: status === undefined ? shortStateName(state) : describeProgress(status, health) };
  return { states: { ...(status && numberLaterSteps(graph, state, status)), ...states }, edges, focus: state };
}

/** Numbers the remaining steps of a workflow, unless it branches or counts something else, such as cluster members. */
function numberLaterSteps(graph: StateMachineGraph, state: string, { step, total }: WorkflowStatus) {
  const reachable = follow(graph, state, 'from', 'to');
  const later = graph.nodes.filter(({ id, category }) => id !== state && reachable.has(id) && category === 'planned');
  const endsRun = graph.nodes.some(({ id, isOutcome }) => isOutcome && reachable.has(id));
  if (!endsRun || later.length !== total - step) return {};
  return Object.fromEntries(later.map(({ id }, index) => [id, { note: `step ${step + index + 1}` }]));
}

/**
 * Returns the health to show for an active workflow. A workflow in a fault state has failed. Any other workflow is
 * `waiting` while the resource has failed or is waiting, because the workflow cannot advance then.
 */
export function workflowHealth(category: 'planned' | 'fault', resourceHealth: ResourceHealth): ResourceHealth {
  if (category === 'fault') return isFailure(resourceHealth) ? resourceHealth : 'failed';
  if (resourceHealth === 'paused') return 'paused';
  return isFailure(resourceHealth) || resourceHealth === 'waiting' ? 'waiting' : 'active';
}

function describeProgress({ category, step, total, message }: WorkflowStatus, health: ResourceHealth): string {
  return category === 'fault'
    ? message
    : `${health === 'waiting' ? 'Blocked at step' : 'Step'} ${step} of ${total}: ${message}`;
}

/** Builds an overlay that shows the number of resources in each state, colored by the least healthy of them. */
export function buildStateCountOverlay(
  graph: StateMachineGraph,
  summaries: readonly ResourceSummary[],
): DiagramOverlay {
  const states = graph.nodes.flatMap(({ id, category }): [string, StateAnnotation][] => {
    const members = summaries.filter(({ state, workflowStates }) => state === id || workflowStates?.includes(id));
    const worst = healthBySeverity.find((health) => members.some((member) => member.health === health));
    if (worst === undefined) return [];
    const note = `${members.length} ${members.length === 1 ? 'resource' : 'resources'}`;
    if (category === 'idle') return [[id, { note }]];
    return [[id, { note, health: category === undefined ? worst : workflowHealth(category, worst) }]];
  });
  return { states: Object.fromEntries(states) };
}

/** Returns the number of resources in each state of the machine, including states with no resources. */
export function countResourcesByState(kind: KindDefinition, geometry: DiagramLayout, resources: readonly KubeObject[]) {
  const states = geometry.nodes.filter(({ type, isOutcome }) => type === 'state' && !isOutcome).map(({ id }) => id);
  const counts: Record<string, number> = Object.fromEntries(states.map((state) => [state, 0]));
  for (const cr of resources) {
    const { state: provisioning, workflowStates = [] } = summarizeResource(kind, cr);
    for (const state of [provisioning, ...workflowStates]) counts[state] = (counts[state] ?? 0) + 1;
  }
  return counts;
}

/** Builds an overlay that numbers the states of a plan. Each path lists the state IDs of one region in order. */
export function buildPathOverlay(paths: readonly (readonly string[])[], isHeld: boolean): DiagramOverlay {
  const { states, edges }: RegionOverlay = { states: {}, edges: {} };
  for (const path of paths)
    path.forEach((id, index) => {
      const visits = path.flatMap((each, position) => (each === id ? position + 1 : []));
      const isStop = isHeld && id === path.at(-1);
      states[id] = isStop
        ? { health: 'waiting', note: 'last state' }
        : { health: 'active', note: `step ${visits.slice(0, 3).join(', ')}` };
      edges[`${path[index - 1] ?? `${id.split('.')[0]}.Idle`}>${id}`] = { mark: 'taken' };
    });
  return { states, edges, title: 'Predicted path through the state machine' };
}
