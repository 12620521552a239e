import type { KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import type { GuardResult } from '../../../../machines/engine/machine/guards.ts';
import { evaluateGuard, getGuards } from '../../../../machines/engine/machine/next-state.ts';
import { readStoredStatus } from '../../../../machines/engine/status/stored-status.ts';
import { healthBySeverity } from '../../../diagnosis/health.ts';
import { summarizeChild } from '../../../diagnosis/children.ts';
import { shortStateName } from '../../../diagram/geometry.ts';
import type { GraphEdge, GraphNode } from '../../../diagram/graph.ts';
import { laneTitle, type DiagramOverlay, type StateAnnotation } from '../../../diagram/svg.ts';
import { formatStepDuration } from '../../../diagnosis/duration.ts';
import type { ReplayFrame } from '../../../diagnosis/history/replay.ts';
import { findLastWork, listStateVisits, type StateVisit } from '../../../diagnosis/history/visits.ts';
import { html, type Html } from '../../../markup/html.ts';
import { findEdge, type MachineMoment } from '../../../diagram/overlay.ts';
import {
  renderElapsedSince,
  renderFacts,
  renderHealthBadge,
  renderHealthIcon,
  renderIconLink,
  renderTimestamp,
  type Fact,
} from '../components.ts';
import { linkifyResourceNames } from '../linkify.ts';
import { listStateResources, renderSection, renderStateWork } from '../state-work.ts';
import { findVisibleResource } from '../../access/visibility.ts';
import type { ResourceTabContext } from './tab.ts';

export interface MachineDetailsView {
  /** The ID of the state or the edge to describe. */
  readonly subject: string;
  /** True if the user selected `subject`. If false, `subject` was chosen automatically. */
  readonly isSelected: boolean;
  readonly overlay: DiagramOverlay;
  readonly moment: MachineMoment;
  /** The past transition that the user is viewing. Undefined if the page shows the current state. */
  readonly frame: ReplayFrame | undefined;
  /** Returns the URL that selects a state or an edge, or that clears the selection. */
  readonly link: (id: string | undefined) => string;
}

interface Details {
  readonly title: Html;
  readonly description: string;
  /** The status message of the state, if it has one. */
  readonly message?: Html | undefined;
  readonly facts: readonly Fact[];
  /** The edges whose guards the details panel lists. */
  readonly edges: readonly GraphEdge[];
  /** The ID of the state whose effects, holds and Kubernetes objects the details panel lists. */
  readonly step: string;
  /** True if the resource is in this state or waits for this transition. */
  readonly isCurrent: boolean;
}

const maxListedObjects = 4;

/** Renders the inspector of one state or transition, with its timing, guards, attempts, objects, effects and holds. */
export function renderMachineDetails(tab: ResourceTabContext, view: MachineDetailsView): Html {
  const { nodes, edges } = tab.geometry;
  const edge = edges.find(({ id }) => id === view.subject);
  const node = nodes.find(({ id }) => id === view.subject);
  const details = edge === undefined ? node && describeState(tab, view, node) : describeEdge(tab, view, edge);
  if (details === undefined) return html``;
  return html`<section
    class="card details ${view.isSelected ? 'selected' : ''}"
    id="details"
    aria-label="Details"
    tabindex="0"
    data-in-place
  >
    <div class="card-header">
      <h2>${details.title}</h2>
      ${view.isSelected && renderIconLink('details-close', 'x', 'Close details', view.link(undefined))}
    </div>
    ${details.message && html`<p class="callout"><span>${details.message}</span></p>`}
    <div class="details-columns">
      <div>
        <p class="note">${details.description}</p>
        ${renderFacts(details.facts)}
      </div>
      ${view.frame === undefined ? html`${renderGuards(tab, view, details)}${renderAttempts(tab, details)}${renderObjects(tab, details)}` : html`<p class="note">The history records transitions and their causes. Guard values and objects are shown only for the current state.</p>`}
      ${renderStateWork(tab.kind, tab.geometry, details.step, typeof tab.evaluation === 'string' ? [] : tab.evaluation.unusedResources)}
    </div>
  </section>`;
}

function describeState(tab: ResourceTabContext, view: MachineDetailsView, node: GraphNode): Details {
  const annotation = view.overlay.states?.[node.id] ?? {};
  const { isCurrent = false } = annotation;
  const message = view.frame === undefined ? renderStatusMessage(tab, view, node.id) : undefined;
  // A transition that passes several states has no edge of its own.
  const entry = view.frame?.to === node.id && !findEdge(tab.geometry, view.frame) ? view.frame : undefined;
  return {
    title: renderStateTitle(node, annotation),
    // The message of a workflow is a more specific description of its state.
    description: message && !tab.kind.stepNames.includes(node.id) ? '' : describeNode(tab, node),
    message,
    facts: [
      ...describeVisits(tab, view, node, isCurrent),
      ['Entered from', entry && shortStateName(entry.from)],
      ...(entry ? describeLastUse(tab, view, entry) : []),
    ],
    edges: listRelevantEdges(tab, view, node.id),
    step: node.id,
    isCurrent,
  };
}

function describeVisits(
  tab: ResourceTabContext,
  view: MachineDetailsView,
  node: GraphNode,
  isCurrent: boolean,
): Fact[] {
  const visits = listStateVisits(tab.kind, tab.cr, view.moment.frames);
  const [own, work] = [visits.filter(({ state }) => state === node.id), findLastWork(visits, node.id)];
  const isStep = tab.kind.stepNames.includes(node.id);
  const hasTime = (isCurrent || !isStep) && !node.isOutcome;
  return [
    ['Step duration', isStep && renderVisitDuration(tab, view, work)],
    ['Time in state', hasTime && (renderVisitDuration(tab, view, own.at(-1)) || 'No visit recorded')],
    ['Result', work?.isAbandoned === true && 'Left before its work was done'],
    ['Failed attempts', String(work?.failedAttempts || '')],
    ['Recorded visits', own.length > 1 && String(own.length)],
  ];
}

function renderStateTitle({ id, isFinal }: GraphNode, { health, note, isCurrent }: StateAnnotation): Html {
  const label =
    health === 'done' && note !== 'current' ? 'done' : note === 'blocked' || note === 'abandoned' ? note : undefined;
  return html`<span class="note">${isCurrent ? 'Current state' : isFinal ? 'Final state' : 'State'}</span>
    ${shortStateName(laneTitle(id))} ${health !== undefined && renderHealthBadge(health, label)}`;
}

/** Returns the edges whose guards the details panel lists for the state `id`. */
function listRelevantEdges(
  { kind, geometry: { edges } }: ResourceTabContext,
  { overlay, moment }: MachineDetailsView,
  id: string,
): GraphEdge[] {
  const isForward = ({ direction }: GraphEdge): number => Number(direction === 'forward');
  const outgoing = edges.filter(({ from }) => from === id);
  if (!kind.stepNames.includes(id)) return outgoing.toSorted((a, b) => isForward(b) - isForward(a));
  // If a completed step has failed later, list the guard that blocks the return to Ready. The step's own guard is still
  // true, so it would not explain the failure.
  if (moment.state === 'Degraded' && moment.unhealthySteps.includes(id))
    return edges.filter((edge) => edge.to === 'Ready' && overlay.edges?.[edge.id]?.mark === 'blocked');
  return [...edges.filter(({ to }) => to === id), ...outgoing].filter(isForward);
}

function renderStatusMessage(tab: ResourceTabContext, { moment }: MachineDetailsView, id: string): Html | undefined {
  const step = tab.diagnosis.steps.find(
    ({ name, healthy, progress }) => name === id && !healthy && progress !== 'todo',
  );
  const message = step?.message ?? moment.workflows.find(({ name, state }) => `${name}.${state}` === id)?.message;
  return message === undefined ? undefined : linkify(tab, message);
}

function describeEdge(tab: ResourceTabContext, view: MachineDetailsView, edge: GraphEdge): Details {
  const { mark, health } = view.overlay.edges?.[edge.id] ?? {};
  const taken = view.moment.frames.findLast((frame) => findEdge(tab.geometry, frame) === edge);
  const source = listStateVisits(tab.kind, tab.cr, view.moment.frames).findLast(({ state, end }) =>
    mark === 'blocked' ? state === edge.from : state === taken?.from && end === Date.parse(taken.at),
  );
  const isBlocked = mark === 'blocked';
  const work = findWorkingState(tab, edge);
  return {
    title: html`<span class="note">${isBlocked ? 'Next transition' : 'Transition'}</span>
      ${edge.transitions.some(({ from }) => from !== edge.from) && taken === undefined ? `${laneTitle(edge.from)} and other states` : shortStateName(laneTitle(taken?.from ?? edge.from))}
      → ${shortStateName(edge.to)} ${health !== undefined && renderHealthBadge(health)}`,
    description: work === undefined ? '' : describeNode(tab, work),
    facts: [
      ['Blocked by', isBlocked && renderBlocker(tab, view, edge)],
      [
        isBlocked ? 'Waiting' : `Time in ${shortStateName(source?.state ?? '')}`,
        renderVisitDuration(tab, view, source),
      ],
      ...(isBlocked ? [] : describeLastUse(tab, view, taken)),
    ],
    edges: [edge],
    step: work?.id ?? edge.to,
    isCurrent: isBlocked,
  };
}

/**
 * Returns the state whose work must finish before an edge is taken. That is the source of an edge that leaves a step of
 * a workflow, and the target of any other edge.
 */
function findWorkingState(tab: ResourceTabContext, { from, to }: GraphEdge): GraphNode | undefined {
  const [source, target] = [from, to].map((id) => tab.geometry.nodes.find((node) => node.id === id));
  return source?.category === 'planned' ? source : target;
}

/**
 * Returns the description of a state. For Ready and the provisioning steps, the description states a result that may
 * not have been reached yet, so it gets the prefix `Goal:`.
 */
function describeNode({ kind }: ResourceTabContext, { id, description }: GraphNode): string {
  return id === 'Ready' || kind.stepNames.includes(id) ? `Goal: ${description}` : description;
}

function describeLastUse(
  tab: ResourceTabContext,
  { frame }: MachineDetailsView,
  taken: ReplayFrame | undefined,
): Fact[] {
  if (taken === undefined) return [['Last taken', 'Not in the recorded history']];
  return [
    [taken === frame ? 'Time' : 'Last taken', renderTimestamp(taken.at)],
    ['Cause', linkify(tab, taken.reason)],
    ['Trigger', describeTrigger(taken.trigger)],
  ];
}

export function describeTrigger(trigger: ReplayFrame['trigger']): string {
  return trigger?.change === undefined ? (trigger?.type ?? '') : `${trigger.object} ${trigger.change.toLowerCase()}`;
}

function renderBlocker(tab: ResourceTabContext, { frame, moment }: MachineDetailsView, edge: GraphEdge): Html | false {
  const object = (frame === undefined ? evaluateEdgeGuard(tab, edge)?.object : undefined) ?? moment.blocker;
  return object !== undefined && html`<strong id="blocker">${linkify(tab, object)}</strong>`;
}

function renderVisitDuration(tab: ResourceTabContext, { frame }: MachineDetailsView, visit: StateVisit | undefined) {
  if (visit === undefined) return '';
  const start = new Date(visit.start).toISOString();
  if (visit.end !== undefined)
    return html`${formatStepDuration(visit.end - visit.start)}, from ${renderTimestamp(start)}`;
  return frame === undefined
    ? renderElapsedSince(start, tab.context.view.now())
    : html`since ${renderTimestamp(start)}`;
}

/**
 * Evaluates the guard of an edge. Returns undefined if the edge has no single named guard, or if the resource could not
 * be evaluated.
 */
function evaluateEdgeGuard({ kind, evaluation }: ResourceTabContext, { label }: GraphEdge): GuardResult | undefined {
  return typeof evaluation === 'string' || !getGuards(kind).has(label)
    ? undefined
    : evaluateGuard(kind, label, evaluation.machineInput);
}

function renderGuards(
  tab: ResourceTabContext,
  { link }: MachineDetailsView,
  { edges, message: stateMessage }: Details,
): Html | '' {
  const items = edges.flatMap((edge) => {
    const result = evaluateEdgeGuard(tab, edge);
    if (result === undefined) return [];
    const { satisfied, path, value, expected, message } = result;
    const isOnlyEdge = edges.length === 1;
    return html`<li class="${satisfied ? 'satisfied' : 'unsatisfied'}">
      <span class="tag">${String(satisfied)}</span>
      <div>
        <a href="${link(edge.id)}">${edge.label}</a>
        ${!isOnlyEdge && html`<span class="note">→ ${shortStateName(edge.to)}</span>`}
        ${isOnlyEdge && stateMessage === undefined && message !== edge.label && html`<p>${linkify(tab, message)}</p>`}
        ${isOnlyEdge && path.endsWith('.progress') && html`<p class="note"><code>${path}</code> is <code>${value}</code>${!satisfied && html`, expected <code>${expected}</code>`}</p>`}
      </div>
    </li>`;
  });
  return items.length === 0
    ? ''
    : html`<div>
        <h3>${items.length === 1 ? 'Guard' : 'Guards'}</h3>
        <ul class="guards">
          ${items}
        </ul>
      </div>`;
}

/** Returns the objects that a step or a workflow state manages. */
function listStateObjects({ kind, children }: ResourceTabContext, state: string): KubeObject[] {
  const ids = kind.managedResources.map(({ id }) => id).sort((a, b) => b.length - a.length);
  const declared = listStateResources(kind, state);
  return children.shown.filter(({ metadata }) => {
    const component = metadata.labels?.[Label.component] ?? '';
    return declared.some(({ id }) => id === findDeclarationId(ids, component));
  });
}

/** `ids` must be sorted by length, longest first. One declaration can expand to several objects, such as `compute-gpu`. */
function findDeclarationId(ids: readonly string[], component: string): string | undefined {
  return ids.find((id) => component === id || component.startsWith(`${id}-`));
}

/** Renders the failed attempts of the Jobs of a state, including those of the custom resources that it manages. */
function renderAttempts(tab: ResourceTabContext, { step, isCurrent }: Details): Html | '' {
  const ids = listStateResources(tab.kind, step).map(({ id }) => id);
  const items = [tab.cr, ...listStateObjects(tab, step)].flatMap((owner) => {
    const { attempts = {}, retryAt } = readStoredStatus(owner)?.machine ?? {};
    const retry = retryAt && html`, next retry <time datetime="${retryAt}" data-until>${retryAt}</time>`;
    return Object.entries(attempts)
      .filter(([job]) => owner !== tab.cr || (ids.length === 0 ? isCurrent : findDeclarationId(ids, job)))
      .map(
        ([job, { failures }]) => html`Job/${owner.metadata.name}-${job}: <strong>${failures} failed</strong>${retry}`,
      );
  });
  return renderSection('Attempts', items);
}

/**
 * Renders the Kubernetes objects of a state and the dependency that it waits for, least healthy first. A current state
 * that is not a provisioning step also lists all other objects that are not ready.
 */
function renderObjects(tab: ResourceTabContext, { step, isCurrent }: Details): Html | '' {
  const { children, context, authorizer, diagnosis, summary } = tab;
  const status = diagnosis.steps.find(({ name }) => name === step);
  const awaited = status?.reason === 'DependencyNotReady' ? status.involvedObject : undefined;
  const dependency = awaited && findVisibleResource(context.view, authorizer, summary.namespace, awaited)?.cr;
  const unready = (isCurrent && status === undefined ? children.shown : []).filter(
    (object) => summarizeChild(object, context.view).health !== 'done',
  );
  const objects = [...new Set([...(dependency ? [dependency] : []), ...listStateObjects(tab, step), ...unready])]
    .map((object) => summarizeChild(object, context.view, summary.problems))
    .sort((a, b) => Number(a.message === undefined) - Number(b.message === undefined))
    .sort((a, b) => healthBySeverity.indexOf(a.health) - healthBySeverity.indexOf(b.health));
  if (objects.length === 0) return '';
  const remaining = objects.length - maxListedObjects;
  return html`<div>
    <h3>Objects</h3>
    <ul class="objects">
      ${objects.slice(0, maxListedObjects).map(
        ({ kind: objectKind, name, health, message = '' }) =>
          html`<li class="${health}">
            ${renderHealthIcon(health)}
            <div>${linkify(tab, `${objectKind}/${name}`)} <span class="note" title="${message}">${message}</span></div>
          </li>`,
      )}
    </ul>
    ${remaining > 0 && html`<p class="note">The Resources tab lists ${remaining} more.</p>`}
  </div>`;
}

function linkify({ context, authorizer, cr }: ResourceTabContext, message: string): Html {
  return linkifyResourceNames(context, authorizer, cr, message);
}
