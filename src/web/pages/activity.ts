import * as z from 'zod';
import type { Authorizer } from '../access/access.ts';
import { listVisibleResources, type WebContext } from '../context.ts';
import { buildActivityTimeline, type TimelineEntry } from '../../diagnosis/history/activity.ts';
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
  renderUnavailableBadge,
  withQuery,
} from './components.ts';
import { paginate, parsePageQuery } from './list.ts';
import type { PageQuery, WebPage } from './page.ts';
import { renderOutagePeriod } from './timeline.ts';

const ActivityQuery = z.object({
  namespace: z.string().optional(),
  q: z.string().max(200).optional(),
  type: z.enum(['outages', 'transitions']).optional(),
  hours: z.coerce.number().positive().optional(),
  page: z.coerce.number().int().min(1).default(1),
});

/** Renders the recorded state transitions and outages of all visible resources, newest first. */
export function renderActivityPage(context: WebContext, authorizer: Authorizer, query: PageQuery): WebPage {
  const { namespace, q = '', type, hours = Infinity, page } = parsePageQuery(ActivityQuery, query);
  const now = context.view.now();
  const words = q.toLowerCase().split(/\s+/);
  const found = listActivity(context, authorizer, namespace).filter((entry) => {
    const { kind, name, from, to, reason, outage } = entry;
    if (!isWithinHours(entry, hours, now)) return false;
    if (type !== undefined && (type === 'outages') !== (outage !== undefined)) return false;
    const text = `${kind}/${name} ${from} ${to} ${reason}`.toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const { items, pager } = paginate(found, page, (number) => withQuery('/activity', { ...query, page: number }));
  const body = html`${renderPageHeader('Activity', 'State transitions and outages, newest first. Each resource keeps its most recent entries in its status.')}
    <div class="card">
      <div class="card-header">
        <form class="filter" method="get" action="/activity" role="search" aria-label="Filter" data-auto-submit>
          ${renderHiddenFields({ namespace })} ${renderSearchField(q, 'Resource, state or message')}
          ${renderSelect('Type', 'type', type, [
            ['', 'All'],
            ['outages', 'Outages'],
            ['transitions', 'Transitions'],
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
      ${items.length === 0 ? renderEmptyState('history', 'No activity', 'No recorded transition or outage matches the filter.') : renderActivityTable(items, now)}
      ${pager}
    </div>`;
  return { title: 'Activity', path: '/activity', streamQuery: withQuery('', { namespace }), body };
}

/** Returns true if a transition, or any part of an outage, happened in the last `hours` hours. */
export function isWithinHours({ at, outage }: TimelineEntry, hours: number, now: number): boolean {
  const end = outage === undefined ? at : outage.endTime;
  return end === undefined || now - Date.parse(end) <= hours * 3_600_000;
}

export function listActivity(
  context: WebContext,
  authorizer: Authorizer,
  namespace: string | undefined,
): TimelineEntry[] {
  return buildActivityTimeline(
    listVisibleResources(context, authorizer, namespace).map((cr) => ({ kind: cr.kind, cr })),
  );
}

/** Renders the severity of an outage: a colored badge for an ongoing outage, or a neutral tag for a past one. */
function renderOutageSeverity({ remainedAvailable, endTime }: NonNullable<TimelineEntry['outage']>): Html {
  const severity = remainedAvailable === true ? 'degraded' : 'unavailable';
  if (endTime !== undefined) return html`<span class="tag">Was ${severity}</span>`;
  return remainedAvailable === true ? renderHealthBadge('waiting', severity) : renderUnavailableBadge();
}

export function renderActivityTable(entries: readonly TimelineEntry[], now: number, id = 'activity'): Html {
  const rows = entries.map((entry) => {
    const { at, from, to, reason, outage, blocked = [], blockedUntil } = entry;
    const cells =
      outage === undefined
        ? [
            html`<span class="mono transition">${from} → <strong>${to}</strong></span>`,
            html`<span title="${reason}">${renderMessage(reason)}</span>`,
          ]
        : [
            html`${renderOutageSeverity(outage)} <span class="note">${renderOutagePeriod(outage, now)}</span>`,
            html`<span title="${reason}">${renderMessage(reason)}</span
              >${blocked.length > 0 && html`<div class="note">Also affected${blockedUntil !== undefined && html` until ${renderTimestamp(blockedUntil)}`}: ${blocked.join(', ')}</div>`}`,
          ];
    return [renderTimestamp(at), renderResourceLink(entry), ...cells];
  });
  return renderHtmlTable(['Time', 'Resource', 'Transition', 'Message'], rows, { id });
}
