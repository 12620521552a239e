import * as z from 'zod';
import type { Authorizer } from '../access/access.ts';
import { listVisibleResources, type WebContext } from '../context.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import type { ResourceHealth } from '../../diagnosis/health.ts';
import { describeRunDowntime } from '../../diagnosis/history/disruptions.ts';
import {
  buildActivityTimeline,
  hasOutage,
  isActiveSince,
  listRunDetails,
  type TimelineEntry,
} from '../../diagnosis/history/activity.ts';
import { html, type Html } from '../../markup/html.ts';
import {
  renderEmptyState,
  renderHealthBadge,
  renderHiddenFields,
  renderHtmlTable,
  renderMessage,
  renderPageHeader,
  renderResourceLink,
  renderSearchField,
  renderSelect,
  resourcePagePath,
  withQuery,
} from './components.ts';
import { paginate, parsePageQuery } from './list.ts';
import type { PageQuery, WebPage } from './page.ts';
import { renderPeriod } from './timeline.ts';

const ActivityQuery = z.object({
  namespace: z.string().optional(),
  q: z.string().max(200).optional(),
  type: z.enum(['outages', 'changes']).optional(),
  hours: z.coerce.number().positive().optional(),
  page: z.coerce.number().int().min(1).default(1),
});

/** Renders the recorded runs of all visible resources, newest first. */
export function renderActivityPage(context: WebContext, authorizer: Authorizer, query: PageQuery): WebPage {
  const { namespace, q = '', type, hours = Infinity, page } = parsePageQuery(ActivityQuery, query);
  const now = context.view.now();
  const words = q.toLowerCase().split(/\s+/);
  const found = listActivity(context, authorizer, namespace).filter((entry) => {
    if (!isActiveSince(entry, now - hours * 3_600_000)) return false;
    if (type !== undefined && !(type === 'outages' ? hasOutage(entry) : entry.type !== 'Outage')) return false;
    const text = [`${entry.kind}/${entry.name}`, entry.type, entry.outcome, entry.message, ...listRunDetails(entry)]
      .join(' ')
      .toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const { items, pager } = paginate(found, page, (number) => withQuery('/activity', { ...query, page: number }));
  const body = html`${renderPageHeader('Activity', 'Deployments, changes and outages, newest first.')}
    <div class="card">
      <div class="card-header">
        <form class="filter" method="get" action="/activity" role="search" aria-label="Filter" data-auto-submit>
          ${renderHiddenFields({ namespace })} ${renderSearchField(q, 'Resource, field or message')}
          ${renderSelect('Type', 'type', type, [
            ['', 'All'],
            ['outages', 'Outages'],
            ['changes', 'Changes'],
          ])}
          ${renderSelect('Period', 'hours', query['hours'], [
            ['', 'All'],
            ['1', 'Last hour'],
            ['12', 'Last 12 hours'],
            ['24', 'Last 24 hours'],
            ['168', 'Last 7 days'],
          ])}
          <button class="button">Filter</button>
        </form>
        <span class="note" id="count">${found.length} ${found.length === 1 ? 'entry' : 'entries'}</span>
      </div>
      ${items.length === 0 ? renderEmptyState('history', 'No activity', 'No recorded run matches the filter.') : renderActivityTable(items, now)}
      ${pager}
    </div>`;
  return { title: 'Activity', path: '/activity', streamQuery: withQuery('', { namespace }), body };
}

export function listActivity(
  context: WebContext,
  authorizer: Authorizer,
  namespace: string | undefined,
): TimelineEntry[] {
  return buildActivityTimeline(listVisibleResources(context, authorizer, namespace));
}

const outcomeBadges: Readonly<Record<TimelineEntry['outcome'], readonly [ResourceHealth, string]>> = {
  InProgress: ['active', 'In progress'],
  Blocked: ['waiting', 'Blocked'],
  Completed: ['done', 'Completed'],
  Recovered: ['done', 'Recovered'],
  RolledBack: ['waiting', 'Rolled back'],
  Superseded: ['waiting', 'Superseded'],
  Refused: ['actionRequired', 'Refused'],
  Failed: ['failed', 'Failed'],
};

/** Renders a list of runs. Each links to its waterfall chart. */
export function renderActivityTable(
  entries: readonly TimelineEntry[],
  now: number,
  id = 'activity',
  withResource = true,
): Html {
  const rows = entries.map((entry) => {
    const [health, label] = outcomeBadges[entry.outcome];
    return [
      html`<span class="period">${renderPeriod(entry, now)}</span>`,
      ...(withResource ? [renderResourceLink(entry)] : []),
      html`<a href="${withQuery(`${resourcePagePath(entry)}/timeline`, { run: String(entry.id) })}"
        >${entry.id}&nbsp;${entry.type}</a
      >`,
      renderHealthBadge(entry.type === 'Outage' && health === 'active' ? 'failed' : health, label),
      describeRunDowntime(entry, now, formatDuration),
      html`<span title="${entry.message}">${renderMessage(entry.message)}</span>
        ${listRunDetails(entry).map((detail) => html`<div class="note">${detail}</div>`)}`,
    ];
  });
  return renderHtmlTable(
    ['Time', ...(withResource ? ['Resource'] : []), 'Run', 'Outcome', 'Downtime', 'Message'],
    rows,
    { id },
  );
}
