import * as z from 'zod';
import type { Authorizer } from '../access/access.ts';
import { HttpProblemError } from '../api/problem.ts';
import { listVisibleSummaries, type WebContext } from '../context.ts';
import { healthBySeverity, healthValues, healthLabels } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { ResourceFilter, type ResourceSummary } from '../../diagnosis/summary.ts';
import {
  capitalize,
  renderEmptyState,
  renderHiddenFields,
  renderIcon,
  renderPageHeader,
  renderResourceTable,
  renderSearchField,
  renderSelect,
  resourceColumns,
  withQuery,
} from './components.ts';
import type { PageQuery, WebPage } from './page.ts';

const pageSize = 50;
type Column = (typeof resourceColumns)[number];

const sortKeys: Readonly<Record<Column, (summary: ResourceSummary) => string>> = {
  Resource: ({ kind, name }) => `${kind}/${name}`,
  Namespace: ({ namespace }) => namespace,
  Status: ({ health }) => String(healthBySeverity.indexOf(health)),
  State: ({ state }) => state,
  'Waiting for': ({ waitingFor = '' }) => waitingFor,
  Since: ({ since = '' }) => since,
};

const ListQuery = ResourceFilter.extend({
  sort: z.enum(resourceColumns).optional(),
  order: z.literal('desc').optional(),
  page: z.coerce.number().int().min(1).default(1),
});

/** Renders the resource list. The server filters, sorts and paginates it, so that it stays fast with many resources. */
export function renderResourceListPage(context: WebContext, authorizer: Authorizer, query: PageQuery): WebPage {
  const { sort, order, page, ...filter } = parsePageQuery(ListQuery, query);
  const found = listVisibleSummaries(context, authorizer, filter);
  if (sort !== undefined) {
    const [key, sign] = [sortKeys[sort], order === 'desc' ? -1 : 1];
    found.sort((a, b) => sign * (Number(key(a) > key(b)) - Number(key(a) < key(b))));
  }
  const renderHeader = (column: Column): Html => {
    const isSorted = column === sort;
    const href = withQuery('/resources', {
      ...filter,
      sort: column,
      order: isSorted && order === undefined ? 'desc' : undefined,
    });
    return html`<th
      role="columnheader"
      ${isSorted && html`aria-sort="${order === 'desc' ? 'descending' : 'ascending'}"`}
    >
      <a class="sort" href="${href}">${column}${renderIcon('chevrons-up-down')}</a>
    </th>`;
  };
  const { items, pager } = paginate(found, page, (number) => withQuery('/resources', { ...query, page: number }));
  const kinds = context.view.kinds.map(({ declaration: { kind } }) => [kind, kind] as const);
  const clear = html`<a class="button" href="/resources">Clear the filter</a>`;
  const body = html`${renderPageHeader('Resources')}
    <div class="card">
      <div class="card-header">
        <form class="filter" method="get" action="/resources" role="search" aria-label="Filter" data-auto-submit>
          ${renderHiddenFields({ namespace: filter.namespace, waitingOn: filter.waitingOn, sort, order })}
          ${renderSearchField(filter.q ?? '', 'Name or status message')}
          ${renderSelect('Kind', 'kind', filter.kind, [['', 'All'], ...kinds])}
          ${renderSelect('Status', 'health', filter.health, [['', 'All'], ...healthValues.map((health) => [health, capitalize(healthLabels[health])] as const)])}
          <label>State<input name="state" value="${filter.state ?? ''}" size="14" placeholder="Any" /></label>
          <button class="button">Filter</button>
        </form>
        <span class="note" id="count">${found.length} ${found.length === 1 ? 'resource' : 'resources'}</span>
      </div>
      ${
        found.length > 0
          ? renderResourceTable(items, renderHeader)
          : Object.keys(filter).length > 0
            ? renderEmptyState(
                'search-x',
                'No matching resources',
                'No resource that you may list matches the filter.',
                clear,
              )
            : renderEmptyState(
                'inbox',
                'No resources',
                'No custom resources exist, or you do not have permission to list them.',
              )
      }
      ${pager}
    </div>`;
  return { title: 'Resources', path: '/resources', streamQuery: withQuery('', filter), body };
}

/**
 * Validates the query parameters of a page.
 * @throws A 400 `HttpProblemError` if a parameter is invalid.
 */
export function parsePageQuery<T>(schema: z.ZodType<T>, query: PageQuery): T {
  const result = schema.safeParse(query);
  if (result.success) return result.data;
  throw new HttpProblemError(400, 'Invalid filter', result.error.issues.map(({ message }) => message).join('; '));
}

/**
 * Returns the items on one page of a list, and the Previous and Next links. Page numbers start at 1. A number that is
 * too high selects the last page.
 */
export function paginate<T>(
  list: readonly T[],
  requestedPage: number,
  hrefOf: (page: string) => string,
): { items: readonly T[]; pager: Html | '' } {
  const pageCount = Math.ceil(list.length / pageSize);
  if (pageCount <= 1) return { items: list, pager: '' };
  const page = Math.min(requestedPage, pageCount);
  const pager = html`<nav class="pager" aria-label="Pagination">
    <span class="note">Page ${page} of ${pageCount}</span>
    ${page > 1 && html`<a class="button small" rel="prev" href="${hrefOf(String(page - 1))}">Previous</a>`}
    ${page < pageCount && html`<a class="button small" rel="next" href="${hrefOf(String(page + 1))}">Next</a>`}
  </nav>`;
  return { items: list.slice((page - 1) * pageSize, page * pageSize), pager };
}
