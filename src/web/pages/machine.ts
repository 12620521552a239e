import type { Reader } from '../access/access.ts';
import { machineIn, summaries, type WebContext } from '../context.ts';
import { renderSvg } from '../diagram/svg.ts';
import { html, raw } from '../html.ts';
import { page } from '../instances.ts';
import { countsOf, countsOverlay, coverageOverlay } from '../overlay.ts';
import type { Page } from './page.ts';
import { table, tableOf, takeAlong } from './row.ts';

export function machines({ view, diagrams }: WebContext): Page {
  const body = html`<h1>State machines</h1>
    <p class="note">
      The operator reconciles each kind with a state machine. The diagrams are generated from the definitions that the
      operator runs.
    </p>
    <div class="cards">
      ${view.kinds.map(({ declaration: { kind, about } }) => {
        const geometry = diagrams.get(kind);
        return html`<div class="card">
          <strong><a href="/statemachines/${kind}">${kind}</a></strong>
          <p>${about}</p>
          <span class="note"
            >${geometry?.nodes.filter(({ is }) => is === 'state').length} states · definition
            <code>${geometry?.hash}</code></span
          >
        </div>`;
      })}
    </div>`;
  return { title: 'State machines', path: '/statemachines', body };
}

export function machine(context: WebContext, reader: Reader, name: string, withCoverage: boolean): Page {
  const { kind, geometry } = machineIn(context, name);
  const counts = countsOf(context.view, kind, geometry, (cr) => reader.sees(cr.kind, cr.metadata.namespace ?? ''));
  const coverage = context.coverage.get(geometry.id);
  const link = (state: string): string => `/resources?kind=${geometry.id}&state=${encodeURIComponent(state)}`;
  const { items, remaining } = page(summaries(context, reader, { kind: geometry.id }), 50, undefined);
  const body = html`<h1>${geometry.id}</h1>
    <p>
      ${kind.declaration.about}
      <span class="note"
        >Version ${geometry.version}, definition <code>${geometry.hash}</code>. Each state shows how many resources are
        in it. Select a state to list them.</span
      >
    </p>
    ${takeAlong(`/api/v1/statemachines/${geometry.id}/diagram`, geometry.id)}
    <div class="picture">
      ${raw(renderSvg(geometry, { ...countsOverlay(counts, link), ...(withCoverage && coverage !== undefined ? coverageOverlay(geometry, coverage) : {}) }))}
    </div>
    ${coverage === undefined ? '' : html`<p class="note">Model-based tests cover ${coverage.byFacts.length} of ${coverage.arrows} transitions by changing cluster objects, and ${coverage.restored.length} more by restoring an earlier status. <a href="/statemachines/${geometry.id}${withCoverage ? '' : '?overlay=coverage'}">${withCoverage ? 'Hide test coverage' : 'Show test coverage'}</a></p>`}
    <h2>States</h2>
    ${table(
      ['State', 'Resources', 'Description', 'Operator actions'],
      geometry.nodes
        .filter(({ is }) => is === 'state')
        .map(({ id, description, ensures }) => [
          html`<span class="mono">${id}</span>`,
          html`<a href="${link(id)}">${counts[id] ?? 0}</a>`,
          description,
          html`<span class="mono">${ensures.join(', ')}</span>`,
        ]),
    )}
    <h2>Resources</h2>
    ${tableOf(items)}${remaining > 0 ? html`<p><a href="/resources?kind=${geometry.id}">and ${remaining} more</a></p>` : ''}`;
  return { title: geometry.id, path: '/statemachines', follows: `?kind=${geometry.id}`, body };
}
