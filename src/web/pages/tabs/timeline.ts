import { html, type Html } from '../../../markup/html.ts';
import { isControlledBy } from '../../../diagnosis/owned.ts';
import { renderCard, resourcePagePath } from '../components.ts';
import { renderOutagesSection, renderTransitionHistory } from '../history.ts';
import { renderWaterfallCard } from '../waterfall.ts';
import type { ResourceTabContext } from './tab.ts';

/**
 * Renders the waterfall chart, the outages and the transitions of a resource. The query parameter `run` selects which
 * deployment, update or workflow the chart shows.
 */
export function renderTimelineTab(tab: ResourceTabContext): Html {
  const { context, authorizer, kind, geometry, cr, summary, children, query, href } = tab;
  const members = children.shown.flatMap((child) => {
    const definition = context.view.kinds.find(({ declaration }) => declaration.kind === child.kind);
    return definition !== undefined && isControlledBy(child, cr) ? [{ kind: definition, cr: child }] : [];
  });
  const memberCrs = members.map((member) => member.cr);
  return html`${renderWaterfallCard({ kind, cr }, members, { now: context.view.now(), selected: query['run'], href })}
    <div class="card">${renderOutagesSection(context, authorizer, cr, memberCrs)}</div>
    ${renderCard('Transition history', renderTransitionHistory(`${resourcePagePath(summary)}/machine`, cr, geometry))}`;
}
