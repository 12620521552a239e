import type { Authorizer } from '../access/access.ts';
import { requireStateMachine, listVisibleSummaries, type WebContext } from '../context.ts';
import { renderSvg } from '../diagram/svg.ts';
import { html, unescapedHtml } from '../html.ts';
import { paginateSummaries } from '../summary.ts';
import { countResourcesByState, buildStateCountOverlay, buildCoverageOverlay } from '../overlay.ts';
import type { WebPage } from './page.ts';
import { renderHtmlTable, renderResourceTable, renderDownloadLinks } from './components.ts';

export function renderStateMachineListPage({ view, diagrams }: WebContext): WebPage {
  const body = html`<h1>State machines</h1>
    <p class="note">
      The operator reconciles each kind with a state machine. The diagrams are generated from the definitions that the
      operator runs.
    </p>
    <div class="cards">
      ${view.kinds.map(({ declaration: { kind, description } }) => {
        const geometry = diagrams.get(kind);
        return html`<div class="card">
          <strong><a href="/statemachines/${kind}">${kind}</a></strong>
          <p>${description}</p>
          <span class="note"
            >${geometry?.nodes.filter(({ type }) => type === 'state').length} states · definition
            <code>${geometry?.hash}</code></span
          >
        </div>`;
      })}
    </div>`;
  return { title: 'State machines', path: '/statemachines', body };
}

export function renderStateMachinePage(
  context: WebContext,
  authorizer: Authorizer,
  name: string,
  withCoverage: boolean,
): WebPage {
  const { kind, geometry } = requireStateMachine(context, name);
  const counts = countResourcesByState(context.view, kind, geometry, (cr) =>
    authorizer.canView(cr.kind, cr.metadata.namespace ?? ''),
  );
  const coverage = context.coverage.get(geometry.id);
  const link = (state: string): string => `/resources?kind=${geometry.id}&state=${encodeURIComponent(state)}`;
  const { items, remaining } = paginateSummaries(
    context.view.kinds,
    listVisibleSummaries(context, authorizer, { kind: geometry.id }),
    50,
    undefined,
  );
  const body = html`<h1>${geometry.id}</h1>
    <p>
      ${kind.declaration.description}
      <span class="note"
        >Version ${geometry.version}, definition <code>${geometry.hash}</code>. Each state shows how many resources are
        in it. Select a state to list them.</span
      >
    </p>
    ${renderDownloadLinks(`/api/v1/statemachines/${geometry.id}/diagram`, geometry.id)}
    <div class="diagram-container">
      ${unescapedHtml(renderSvg(geometry, { ...buildStateCountOverlay(counts, link), ...(withCoverage && coverage !== undefined ? buildCoverageOverlay(geometry, coverage) : {}) }))}
    </div>
    ${coverage === undefined ? '' : html`<p class="note">Model-based tests cover ${coverage.byClusterChange.length} of ${coverage.transitions} transitions by changing cluster objects, and ${coverage.byStatusRestore.length} more by restoring an earlier status. <a href="/statemachines/${geometry.id}${withCoverage ? '' : '?overlay=coverage'}">${withCoverage ? 'Hide test coverage' : 'Show test coverage'}</a></p>`}
    <h2>States</h2>
    ${renderHtmlTable(
      ['State', 'Resources', 'Description', 'Operator actions'],
      geometry.nodes
        .filter(({ type }) => type === 'state')
        .map(({ id, description, effects }) => [
          html`<span class="mono">${id}</span>`,
          html`<a href="${link(id)}">${counts[id] ?? 0}</a>`,
          description,
          html`<span class="mono">${effects.join(', ')}</span>`,
        ]),
    )}
    <h2>Resources</h2>
    ${renderResourceTable(items)}${remaining > 0 ? html`<p><a href="/resources?kind=${geometry.id}">and ${remaining} more</a></p>` : ''}`;
  return { title: geometry.id, path: '/statemachines', streamQuery: `?kind=${geometry.id}`, body };
}
