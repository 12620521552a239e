import type { KindDefinition } from '../../../machines/engine/kind.ts';
import { inspectedCanvasWidth, shortStateName } from '../../diagram/geometry.ts';
import { liveFrameId, type StateMachineGraph } from '../../diagram/graph.ts';
import { layoutStateMachine } from '../../diagram/layout.ts';
import { laneTitle, renderSvg } from '../../diagram/svg.ts';
import { buildWalkOverlay, listChoices, traceWalk } from '../../diagram/walk.ts';
import { html, type Html } from '../../markup/html.ts';
import { HttpProblemError } from '../api/problem.ts';
import { renderIcon, renderIconLink, withQuery } from './components.ts';
import { renderSection, renderStateWork } from './state-work.ts';

const maxWalkLength = 200;

function walkPath({ id }: StateMachineGraph, walk: readonly string[]): string {
  return withQuery(`/statemachines/${id}`, { walk: walk.join(' ') || undefined });
}

function renderInspector(header: Html, body: Html): Html {
  return html`<section class="card details" id="details" aria-label="Step through" tabindex="0" data-in-place>
    <div class="card-header" aria-live="polite">${header}</div>
    <div class="details-columns">${body}</div>
  </section>`;
}

/** Renders the inspector that offers to step through each region of a state machine. */
export function renderWalkStart(graph: StateMachineGraph): Html {
  const starts = graph.nodes.filter(({ isInitial, parent }) => isInitial && parent !== 'Deleting');
  return renderInspector(
    html`<h2>Step through</h2>`,
    html`<div>
      <p class="note">Select a region, and then choose what happens next. This does not change the cluster.</p>
      ${starts.map(({ id, parent = '' }) => html`<a class="choice" href="${walkPath(graph, [id])}"><strong>${renderIcon('play')} ${laneTitle(parent)}</strong><span>${graph.nodes.find((lane) => lane.id === parent)?.description}</span></a>`)}
    </div>`,
  );
}

/**
 * Renders one region with the path that the reader has chosen, and an inspector with the possible next transitions.
 *
 * @param query The IDs of the visited states, separated by spaces.
 * @throws A 400 `HttpProblemError` if the state machine cannot take that path.
 */
export function renderWalk(kind: KindDefinition, graph: StateMachineGraph, query: string) {
  const walk = query.split(' ');
  const taken = walk.length > maxWalkLength ? undefined : traceWalk(graph, walk);
  const current = graph.nodes.find(({ id }) => id === walk.at(-1));
  if (taken === undefined || current === undefined)
    throw new HttpProblemError(
      400,
      'Invalid path',
      `walk must list at most ${maxWalkLength} consecutive states of ${graph.id}. Remove it from the URL to start again.`,
    );
  const choices = listChoices(graph, walk).map((each) => ({ ...each, href: walkPath(graph, [...walk, each.to]) }));
  const lanes = current.category === undefined ? [liveFrameId, 'Paused', 'Deleting'] : [current.parent];
  const nodes = graph.nodes.filter(({ id, parent }) => lanes.includes(parent ?? id));
  const layout = layoutStateMachine(graph, { ...graph, nodes }, false, inspectedCanvasWidth);
  const svg = renderSvg(layout, buildWalkOverlay(graph, walk), {
    href: (id) => choices.find(({ edge, to }) => id === edge?.id || id === to)?.href,
    pulses: [{ edge: taken.at(-1)?.edge?.id ?? '', key: String(walk.length), delay: 0 }],
  });
  // A provisioning state works on the step that follows it.
  const position = ['Pending', ...kind.stepNames].indexOf(current.id);
  const work = position < 0 ? current.id : (kind.stepNames[position] ?? '');
  const trail = taken.map(({ text, to }) => html`<span class="note">${text}</span> → ${shortStateName(to)}`);
  const inspector = renderInspector(
    html`<h2><span class="note">${current.isFinal ? 'Final state' : 'State'}</span> ${shortStateName(current.id)}</h2>
      <div class="button-group">
        ${renderIconLink('walk-back', 'undo-2', 'Step back', walkPath(graph, walk.slice(0, -1)))}
        ${renderIconLink('details-close', 'x', 'Show all regions', walkPath(graph, []))}
      </div>`,
    html`<p class="note">${current.description}</p>
      <div>
        <h3>${choices.length === 0 ? 'No further transitions' : 'What happens next?'}</h3>
        ${choices.map(({ text, to, href }, index) => html`<a class="choice" id="choice-${index}" href="${href}"><strong>${text}</strong><span>→ ${shortStateName(to)}</span></a>`)}
      </div>
      ${renderStateWork(kind, graph, work)} ${renderSection('Path', trail)}`,
  );
  return { svg, inspector };
}
