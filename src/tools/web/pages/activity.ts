import * as z from 'zod';
import type { Authorizer } from '../access/access.ts';
import { listVisibleResources, type WebContext } from '../context.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import type { ResourceHealth } from '../../diagnosis/health.ts';
import { describePeriods, sumDowntime, toInterval } from '../../diagnosis/history/disruptions.ts';
import {
  buildActivityTimeline,
  describeEntry,
  describeRun,
  describeType,
  isActiveSince,
  isOutage,
  listChangedChildren,
  listPeriods,
  nameOf,
  type ResourceRun,
  type TimelineEntry,
} from '../../diagnosis/history/activity.ts';
import { isIncident } from '../../../machines/engine/status/run.ts';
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
  renderTimestamp,
  resourcePagePath,
  withQuery,
} from './components.ts';
import { paginate, parsePageQuery } from './list.ts';
import type { PageQuery, WebPage } from './page.ts';

const ActivityQuery = z.object({
  namespace: z.string().optional(),
  q: z.string().max(200).optional(),
  type: z.enum(['outages', 'incidents', 'changes']).optional(),
  hours: z.coerce.number().positive().optional(),
  page: z.coerce.number().int().min(1).default(1),
});

const typeFilters = { outages: isOutage, incidents: isIncident, changes: (entry: TimelineEntry) => !isIncident(entry) };

/** Renders the recorded runs of all visible resources, newest first. */
export function renderActivityPage(context: WebContext, authorizer: Authorizer, query: PageQuery): WebPage {
  const { namespace, q = '', type, hours = Infinity, page } = parsePageQuery(ActivityQuery, query);
  const now = context.view.now();
  const words = q.toLowerCase().split(/\s+/);
  const found = buildActivityTimeline(listVisibleResources(context, authorizer, namespace)).filter((entry) => {
    if (!isActiveSince(entry, now - hours * 3_600_000)) return false;
    if (type !== undefined && !typeFilters[type](entry)) return false;
    const text = [
      describeType(entry),
      entry.namespace,
      entry.outcome,
      ...describeEntry(entry),
      ...[entry, ...listChangedChildren(entry)].map(nameOf),
    ]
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
            ['incidents', 'Outages and degradations'],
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

const outcomeBadges: Readonly<Record<TimelineEntry['outcome'], readonly [ResourceHealth, string]>> = {
  InProgress: ['active', 'In progress'],
  Blocked: ['waiting', 'Blocked'],
  Completed: ['done', 'Completed'],
  Recovered: ['done', 'Recovered'],
  RolledBack: ['waiting', 'Rolled back'],
  Superseded: ['waiting', 'Superseded'],
  Refused: ['actionRequired', 'Refused'],
  Failed: ['failed', 'Failed'],
  Unknown: ['unknown', 'Unknown'],
};

function renderRunLink(run: ResourceRun): Html {
  const path = withQuery(`${resourcePagePath(run)}/timeline`, { run: String(run.id) });
  return html`<a href="${path}">${run.id}&nbsp;${describeType(run)}</a>`;
}

/** Renders a duration that the browser keeps increasing. */
const renderElapsed = (ms: number, now: number): Html =>
  html`<time datetime="${new Date(now - ms).toISOString()}" data-elapsed>${formatDuration(ms)}</time>`;

function renderEnd(run: ResourceRun, now: number): Html {
  const { start, end } = toInterval(run, now);
  if (run.endTime === undefined)
    return html`Ongoing
      <div class="note">for ${renderElapsed(end - start, now)}</div>`;
  return html`${renderTimestamp(run.endTime)}
    <div class="note">took ${formatDuration(end - start)}</div>`;
}

function renderDowntime(entry: TimelineEntry, now: number): Html | string {
  const periods = listPeriods(entry);
  if (periods.every(({ available, endTime }) => available || endTime !== undefined))
    return describePeriods(periods, now, formatDuration);
  return html`${describePeriods(periods, now, () => '')}${renderElapsed(sumDowntime(periods, now), now)}`;
}

/** Renders the work of other resources as a collapsed list. */
function renderChildren(entry: TimelineEntry, tableID: string): Html | '' {
  const children = listChangedChildren(entry);
  if (children.length === 0) return '';
  const kinds = [...new Set(children.map(({ kind }) => kind))];
  return html`<details id="${tableID}-${entry.namespace}-${entry.kind}-${entry.name}-${entry.id}">
    <summary class="note">Includes ${kinds.join(', ')}</summary>
    <ul>
      ${children.map((child) => html`<li>${renderResourceLink(child)} ${renderRunLink(child)} <span class="note">${outcomeBadges[child.outcome][1]}: ${describeRun(child).join('. ')}</span></li>`)}
    </ul>
  </details>`;
}

/** Renders a list of changes and incidents. Each links to its waterfall chart. */
export function renderActivityTable(
  entries: readonly TimelineEntry[],
  now: number,
  id = 'activity',
  withResource = true,
): Html {
  const rows = entries.map((entry) => {
    const [health, label] = outcomeBadges[entry.outcome];
    const [headline = '', ...details] = describeEntry(entry);
    const replayPath = withQuery(`${resourcePagePath(entry)}/machine`, { at: entry.startTime });
    const isDataLoss = (index: number): boolean =>
      entry.deletedData !== undefined && index + 1 === entry.changes.length;
    return [
      html`${renderTimestamp(entry.startTime)}${isIncident(entry) && html`<div><a href="${replayPath}">Replay</a></div>`}`,
      renderEnd(entry, now),
      renderRunLink(entry),
      renderHealthBadge(isIncident(entry) && health === 'active' ? 'failed' : health, label),
      renderDowntime(entry, now),
      html`<div title="${headline}">
          ${withResource && html`${renderResourceLink(entry)} <span class="note">in ${entry.namespace}</span>:`}
          ${renderMessage(headline)}
        </div>
        ${details.map((detail, index) => html`<div class="${isDataLoss(index) ? 'no' : 'note'}" title="${detail}">${renderMessage(detail)}</div>`)}
        ${renderChildren(entry, id)}`,
    ];
  });
  return html`<div class="runs">
    ${renderHtmlTable(['Start', 'End', 'Run', 'Outcome', 'Downtime', 'Description'], rows, { id })}
  </div>`;
}
