import type { Authorizer } from '../access/access.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { html } from '../html.ts';
import { paginateSummaries, type ResourceFilter } from '../summary.ts';
import { healthValues, healthLabels } from '../health.ts';
import type { WebPage } from './page.ts';
import { renderResourceTable } from './components.ts';

const pageSize = 100;

/** Renders the filtered resource list. It is paginated so that the page stays fast with many resources. */
export function renderResourceListPage(
  context: WebContext,
  authorizer: Authorizer,
  filter: ResourceFilter,
  after: string | undefined,
): WebPage {
  const found = listVisibleSummaries(context, authorizer, filter);
  const { items, next, remaining } = paginateSummaries(context.view.kinds, found, pageSize, after);
  const query = (extraParams: Record<string, string | undefined>): string => {
    const entries = Object.entries({ ...filter, ...extraParams }).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, value] as [string, string]],
    );
    return entries.length === 0 ? '' : `?${new URLSearchParams(entries).toString()}`;
  };
  const namespaces = [...new Set(listVisibleSummaries(context, authorizer).map(({ namespace }) => namespace))].sort();
  const option = (value: string, selectedValue: string | undefined, label = value) =>
    html`<option value="${value}" ${value === (selectedValue ?? '') ? html` selected` : ''}>${label}</option>`;
  const body = html`<h1>Resources</h1>
    <form class="filter" method="get" action="/resources" role="search">
      <label
        >Search<input type="search" name="q" id="search" value="${filter.q ?? ''}" placeholder="Name or status message"
      /></label>
      <label
        >Kind<select name="kind">
          ${option('', filter.kind, 'All')}${context.view.kinds.map(({ declaration: { kind } }) => option(kind, filter.kind))}
        </select></label
      >
      <label
        >Namespace<select name="namespace">
          ${option('', filter.namespace, 'All')}${namespaces.map((name) => option(name, filter.namespace))}
        </select></label
      >
      <label
        >Status<select name="health">
          ${option('', filter.health, 'All')}${healthValues.map((health) => option(health, filter.health, healthLabels[health]))}
        </select></label
      >
      <label>State<input name="state" value="${filter.state ?? ''}" size="14" /></label>
      <button>Filter</button>
    </form>
    <p class="note" id="count">
      ${found.length} ${found.length === 1 ? 'resource' : 'resources'}${after === undefined ? '' : ', continued'}
    </p>
    ${found.length === 0 ? html`<p>No resources match the filter. <a href="/resources">Clear the filter</a></p>` : renderResourceTable(items)}
    ${next === undefined ? '' : html`<p><a rel="next" href="/resources${query({ after: next })}">Next page (${remaining} more)</a></p>`}`;
  return { title: 'Resources', path: '/resources', streamQuery: query({}), body };
}
