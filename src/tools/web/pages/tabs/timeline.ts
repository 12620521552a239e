import { html, type Html } from '../../../markup/html.ts';
import { buildActivityTimeline } from '../../../diagnosis/history/activity.ts';
import { listReplayFrames } from '../../../diagnosis/history/replay.ts';
import { listVisibleComponents, listVisibleResources } from '../../context.ts';
import { renderActivityTable } from '../activity.ts';
import { renderCard, renderHtmlTable, renderTimestamp, resourcePagePath, withQuery } from '../components.ts';
import { renderAvailabilityTimeline } from '../timeline.ts';
import { describeTrigger } from './machine-details.ts';
import { renderWaterfallCard } from '../waterfall.ts';
import type { ResourceTabContext } from './tab.ts';

/**
 * Renders the waterfall chart, the runs, the availability and the transitions of a resource. The query parameter `run`
 * selects the run that the chart shows.
 */
export function renderTimelineTab(tab: ResourceTabContext): Html {
  const { context, authorizer, kind, cr, summary, query } = tab;
  const now = context.view.now();
  const members = listVisibleComponents(context.view, authorizer, kind, cr);
  const runs = buildActivityTimeline([cr], listVisibleResources(context, authorizer, summary.namespace));
  const memberCrs = members.map((member) => member.cr);
  return html`${renderWaterfallCard({ kind, cr }, members, { now, selected: query['run'] })}
  ${renderCard('Changes and outages', renderActivityTable(runs, now, 'runs', false))}
  ${renderCard('Availability', renderAvailabilityTimeline(cr, now, memberCrs))}
  ${renderCard('Transition history', renderTransitionHistory(tab))}`;
}

/** Renders the recorded transitions of a resource, newest first. Each links to its position in the replay. */
function renderTransitionHistory({ cr, summary, geometry }: ResourceTabContext): Html {
  const rows = listReplayFrames(cr).map(({ at, key, from, to, reason, trigger }) => [
    renderTimestamp(at),
    html`<a href="${withQuery(`${resourcePagePath(summary)}/machine`, { at: key })}">${from} → ${to}</a>
      ${![from, to].every((state) => geometry.nodes.some(({ id }) => id === state)) && html`<em class="note">(not in the current state machine)</em>`}`,
    reason,
    describeTrigger(trigger),
  ]);
  if (rows.length === 0) return html`<p class="note">No transitions yet.</p>`;
  return renderHtmlTable(['Time', 'Transition', 'Cause', 'Trigger'], rows.reverse(), {
    id: 'transitions',
    filter: true,
  });
}
