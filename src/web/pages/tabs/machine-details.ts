import type { KubeObject } from '../../../kube/object.ts';
import { Label } from '../../../machines/engine/annotations.ts';
import type { GuardResult } from '../../../machines/engine/machine/guards.ts';
import { evaluateGuard, getGuards } from '../../../machines/engine/machine/next-state.ts';
import { summarizeChild } from '../../../diagnosis/children.ts';
import { shortStateName } from '../../../diagram/geometry.ts';
import type { GraphEdge, GraphNode } from '../../../diagram/graph.ts';
import { laneTitle, type DiagramOverlay } from '../../../diagram/svg.ts';
import { formatStepDuration } from '../../../diagnosis/duration.ts';
import { listStateVisits, type ReplayFrame, type StateVisit } from '../../../diagnosis/history/replay.ts';
import { html, type Html } from '../../../markup/html.ts';
import { findEdge, type MachineMoment } from '../../../diagram/overlay.ts';
import { renderElapsedSince, renderHealthBadge, renderHealthIcon, renderIcon, renderTimestamp } from '../components.ts';
import { describeTrigger } from '../history.ts';
import { linkifyResourceNames } from '../linkify.ts';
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

type Fact = readonly [label: string, value: Html | string | false | undefined];

interface Details {
  readonly title: Html;
  readonly description: string;
  /** The status message of the state, if it has one. */
  readonly message?: Html | undefined;
  readonly facts: readonly Fact[];
  /** The edges whose guards the details panel lists. */
  readonly edges: readonly GraphEdge[];
  /** The ID of the state whose Kubernetes objects the details panel lists. */
  readonly step: string;
  /** True if the resource is in this state or waits for this transition. */
  readonly isCurrent: boolean;
}

const maxListedObjects = 8;

/** Renders the details panel for one state or transition, with its timing, guards and Kubernetes objects. */
export function renderMachineDetails(tab: ResourceTabContext, view: MachineDetailsView): Html {
  const { nodes, edges } = tab.geometry;
  const edge = edges.find(({ id }) => id === view.subject);
  const node = nodes.find(({ id }) => id === view.subject);
  const details = edge === undefined ? node && describeState(tab, view, node) : describeEdge(tab, view, edge);
  if (details === undefined) return html``;
  const facts = details.facts.filter(([, value]) => value !== undefined && value !== false && value !== '');
  return html`<section
    class="card details ${view.isSelected ? 'selected' : ''}"
    id="details"
    aria-label="Details"
    tabindex="0"
    data-in-place
  >
    <div class="card-header">
      <h2>${details.title}</h2>
      ${view.isSelected && html`<a class="button icon-only" id="details-close" href="${view.link(undefined)}" aria-label="Close details" title="Close details">${renderIcon('x')}</a>`}
    </div>
    ${details.message && html`<p class="callout">${details.message}</p>`}
    <div class="details-columns">
      <div>
        <p class="note">${details.description}</p>
        <dl class="facts">
          ${facts.map(
            ([label, value]) =>
              html`<dt>${label}</dt>
                <dd>${value}</dd>`,
          )}
        </dl>
      </div>
      ${view.frame === undefined ? html`${renderGuards(tab, view, details)}${renderObjects(tab, details)}` : html`<p class="note">The history records transitions and their causes. Guard values and objects are shown only for the current state.</p>`}
    </div>
  </section>`;
}

function describeState(tab: ResourceTabContext, view: MachineDetailsView, node: GraphNode): Details {
  const { health, note, isCurrent = false } = view.overlay.states?.[node.id] ?? {};
  const visits = listStateVisits(tab.cr, view.moment.frames);
  const own = visits.filter(({ state }) => state === node.id);
  const isStep = tab.kind.stepNames.includes(node.id);
  // A provisioning state is named after the last completed step. The duration of a step is therefore the time that the
  // resource spent in the preceding state.
  const chain = ['Pending', ...tab.kind.stepNames];
  const work = visits.findLast(
    ({ state, next }) => state === chain[chain.indexOf(node.id) - 1] && (next ?? node.id) === node.id,
  );
  return {
    title: html`<span class="note">${isCurrent ? 'Current state' : 'State'}</span> ${laneTitle(node.id)}
      ${health !== undefined && renderHealthBadge(health, health === 'done' && note !== 'current' ? 'done' : undefined)}`,
    description: describeNode(tab, node),
    message: view.frame === undefined ? renderStatusMessage(tab, view, node.id) : undefined,
    facts: [
      ['Step duration', isStep && renderVisitDuration(tab, view, work)],
      ['Time in state', (isCurrent || !isStep) && (renderVisitDuration(tab, view, own.at(-1)) || 'No visit recorded')],
      ['Recorded visits', own.length > 1 && String(own.length)],
    ],
    edges: listRelevantEdges(tab, view, node.id),
    step: node.id,
    isCurrent,
  };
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
  const source = listStateVisits(tab.cr, view.moment.frames).findLast(({ state, next }) =>
    mark === 'blocked' ? state === edge.from : state === taken?.from && next === taken.to,
  );
  const isBlocked = mark === 'blocked';
  return {
    title: html`<span class="note">${isBlocked ? 'Next transition' : 'Transition'}</span>
      ${edge.transitions.length > 1 && taken === undefined ? `${laneTitle(edge.from)} and other states` : shortStateName(laneTitle(taken?.from ?? edge.from))}
      → ${shortStateName(edge.to)} ${health !== undefined && renderHealthBadge(health)}`,
    description: describeWork(tab, edge),
    facts: [
      ['Blocked by', isBlocked && renderBlocker(tab, view, edge)],
      [
        isBlocked ? 'Waiting' : `Time in ${shortStateName(source?.state ?? '')}`,
        renderVisitDuration(tab, view, source),
      ],
      ...(isBlocked ? [] : describeLastUse(tab, view, taken)),
    ],
    edges: [edge],
    step: edge.to,
    isCurrent: isBlocked,
  };
}

/**
 * Describes the work that must finish before an edge is taken. For a forward edge that leaves a step of a workflow,
 * this is the description of the source state. For all other edges, it is the description of the target state.
 */
function describeWork(tab: ResourceTabContext, { from, to, direction }: GraphEdge): string {
  const [source, target] = [from, to].map((id) => tab.geometry.nodes.find((node) => node.id === id));
  const node = source?.category === 'planned' && direction === 'forward' ? source : target;
  return node === undefined ? '' : describeNode(tab, node);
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
    ['Trigger', taken.trigger && describeTrigger(taken.trigger)],
  ];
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
        ${isOnlyEdge && path.includes('.') && html`<p class="note"><code>${path}</code> is <code>${value}</code>${!satisfied && html`, expected <code>${expected}</code>`}</p>`}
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

/**
 * Renders the Kubernetes objects of a provisioning step, unhealthy objects first. For a current state that is not a
 * provisioning step, it renders the resource's unhealthy objects instead.
 */
function renderObjects(tab: ResourceTabContext, { step, isCurrent }: Details): Html | '' {
  const { kind, children, context } = tab;
  const ids = kind.managedResources.map(({ id }) => id).sort((a, b) => b.length - a.length);
  const declared = kind.plan.steps[step]?.resources;
  const isInStep = ({ metadata }: KubeObject): boolean => {
    const component = metadata.labels?.[Label.component] ?? '';
    const owner = ids.find((id) => component === id || component.startsWith(`${id}-`));
    return declared?.some(({ id }) => id === owner) ?? isCurrent;
  };
  const objects = children.shown
    .filter(isInStep)
    .map((object) => summarizeChild(object, context.view.kinds))
    .filter(({ health }) => declared !== undefined || health !== 'done')
    .sort((a, b) => Number(a.health === 'done') - Number(b.health === 'done'));
  if (objects.length === 0) return '';
  const remaining = objects.length - maxListedObjects;
  return html`<div>
    <h3>${declared === undefined ? 'Objects that are not ready' : 'Objects'}</h3>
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
