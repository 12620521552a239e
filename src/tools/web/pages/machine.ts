import type { Authorizer } from '../access/access.ts';
import { requireStateMachine, listVisibleSummaries, type WebContext } from '../context.ts';
import { findCoveredTransitions, findTransitionCoverage } from '../coverage.ts';
import { buildCoverageOverlay, coverageLegend } from '../../diagram/coverage.ts';
import { getDiagram, layoutStateMachine } from '../../diagram/layout.ts';
import { inspectedCanvasWidth } from '../../diagram/geometry.ts';
import { renderSvg } from '../../diagram/svg.ts';
import { html, unescapedHtml } from '../../markup/html.ts';
import { paginateSummaries } from '../../diagnosis/summary.ts';
import { buildStateCountOverlay } from '../../diagram/overlay.ts';
import type { PageQuery, WebPage } from './page.ts';
import { renderWalk, renderWalkStart } from './step-through.ts';
import { renderChart, renderLegend } from './canvas.ts';
import {
  renderCard,
  renderDownloadLinks,
  renderHtmlTable,
  renderIcon,
  renderPageHeader,
  renderResourceTable,
  withQuery,
} from './components.ts';

export function renderStateMachineListPage({ view }: WebContext): WebPage {
  const body = html`${renderPageHeader('State machines', 'The operator reconciles each kind with a state machine. The diagrams are generated from the definitions that the operator runs.')}
    <div class="cards">
      ${view.kinds.map((definition) => {
        const { kind, description } = definition.declaration;
        const { workflows = [] } = definition.plan;
        const { nodes, edges } = getDiagram(definition);
        return html`<div class="card action-card">
          <header>
            <span class="avatar">${renderIcon('workflow')}</span>
            <div>
              <h2><a href="/statemachines/${kind}">${kind}</a></h2>
              <span class="note"
                >${nodes.filter(({ type, isOutcome }) => type === 'state' && !isOutcome).length} states, ${edges.length}
                transitions</span
              >
            </div>
          </header>
          <p>${description.split(/(?<=\.) /)[0]}</p>
          <div class="chips">
            ${['Provisioning', ...workflows.map(({ name }) => name)].map((name) => html`<span class="tag">${name}</span>`)}
          </div>
        </div>`;
      })}
    </div>`;
  return { title: 'State machines', path: '/statemachines', body };
}

export function renderStateMachinePage(
  context: WebContext,
  authorizer: Authorizer,
  name: string,
  query: PageQuery,
): WebPage {
  const { kind, geometry } = requireStateMachine(context, name);
  const summaries = listVisibleSummaries(context, authorizer, { kind: geometry.id });
  const coverage = findTransitionCoverage(kind);
  const covered = query['walk'] === undefined ? findCoveredTransitions(kind) : undefined;
  const withCoverage = covered !== undefined && query['overlay'] === 'coverage';
  const states = geometry.nodes.filter(({ type, isOutcome }) => type === 'state' && !isOutcome);
  const link = (state: string): string => withQuery('/resources', { kind: geometry.id, state });
  const { items, remaining } = paginateSummaries(context.view.kinds, summaries, 50, undefined);
  const walk = query['walk'] === undefined ? undefined : renderWalk(kind, geometry, query['walk']);
  const svg =
    walk?.svg ??
    renderSvg(
      layoutStateMachine(geometry, geometry, false, inspectedCanvasWidth),
      {
        ...buildStateCountOverlay(geometry, summaries),
        ...(withCoverage ? buildCoverageOverlay(geometry, covered) : {}),
      },
      { href: (id) => (states.some((state) => state.id === id) ? link(id) : undefined) },
    );
  const stateRows = states.map(({ id, description, effects }) => [
    html`<a class="mono" href="${link(id)}">${id}</a>`,
    description,
    html`<span class="mono">${effects.join(', ')}</span>`,
  ]);
  const hint = walk
    ? 'Select a blue transition to take it.'
    : 'The regions run in parallel. Select a state to list the resources in it.';
  const chart = renderChart('diagram', 'Diagram', unescapedHtml(svg), {
    heading: html`<p class="note">${hint}</p>
      ${covered && html`<a class="button small" id="coverage-toggle" href="/statemachines/${geometry.id}${withCoverage ? '' : '?overlay=coverage'}">${renderIcon('flask-conical')}${withCoverage ? 'Hide' : 'Show'} test coverage</a>`}`,
    actions: renderDownloadLinks(`/api/v1/statemachines/${geometry.id}/diagram`, geometry.id),
    footer: renderLegend(withCoverage ? coverageLegend : { back: 'Step runs again', final: 'Final state' }),
  });
  const body = html`${renderPageHeader(geometry.id, kind.declaration.description)}
    <div class="inspected">${chart} ${walk?.inspector ?? renderWalkStart(geometry)}</div>
    ${renderCard('Resources', html`${items.length === 0 ? html`<p class="note">No resources of this kind.</p>` : renderResourceTable(items)}${remaining > 0 && html`<p><a href="/resources?kind=${geometry.id}">and ${remaining} more</a></p>`}`)}
    <details class="card" id="definition">
      <summary>Definition</summary>
      <p class="note">
        Version ${geometry.version}, hash <code>${geometry.hash}</code>.
        ${coverage && html`Model-based tests cover ${coverage.byClusterChange.length} of ${coverage.transitions} provisioning and deletion transitions by changing cluster objects, and ${coverage.byStatusRestore.length} more by restoring an earlier status.`}
      </p>
      ${renderHtmlTable(['State', 'Description', 'Operator actions'], stateRows)}
    </details>`;
  return { title: geometry.id, path: '/statemachines', streamQuery: `?kind=${geometry.id}`, body };
}
