import { html, type Html } from '../../../markup/html.ts';
import { isControlledBy } from '../../../diagnosis/owned.ts';
import { buildActivityTimeline } from '../../../diagnosis/history/activity.ts';
import { renderActivityTable } from '../activity.ts';
import { renderCard, resourcePagePath } from '../components.ts';
import { renderOutagesSection, renderTransitionHistory } from '../history.ts';
import { renderWaterfallCard } from '../waterfall.ts';
import type { ResourceTabContext } from './tab.ts';

/**
 * Renders the waterfall chart, the runs, the outages and the transitions of a resource. The query parameter `run`
 * selects the run that the chart shows.
 */
export function renderTimelineTab(tab: ResourceTabContext): Html {
  const { context, authorizer, kind, geometry, cr, summary, children, query } = tab;
  const members = children.shown.flatMap((child) => {
    const definition = context.view.kinds.find(({ declaration }) => declaration.kind === child.kind);
    return definition !== undefined && isControlledBy(child, cr) ? [{ kind: definition, cr: child }] : [];
  });
  const memberCrs = members.map((member) => member.cr);
  return html`${renderWaterfallCard({ kind, cr }, members, { now: context.view.now(), selected: query['run'] })}
    ${renderCard('Changes and outages', renderActivityTable(buildActivityTimeline([cr], [cr, ...memberCrs]), context.view.now(), 'runs', false))}
    <div class="card">${renderOutagesSection(context, authorizer, cr, memberCrs)}</div>
    ${renderCard('Transition history', renderTransitionHistory(`${resourcePagePath(summary)}/machine`, cr, geometry))}`;
}
