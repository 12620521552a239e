import { summarizeChild } from '../../../diagnosis/children.ts';
import { healthLabels, type ResourceHealth } from '../../../diagnosis/health.ts';
import { html, type Html } from '../../../markup/html.ts';
import { summarizeResource } from '../../../diagnosis/summary.ts';
import {
  renderEmptyState,
  renderHealthBadge,
  renderHtmlTable,
  renderIcon,
  renderResourceBadge,
  renderTimestamp,
  resourcePagePath,
} from '../components.ts';
import { linkifyResourceNames } from '../linkify.ts';
import type { ResourceTabContext } from './tab.ts';

const healthRank: Readonly<Record<ResourceHealth, number>> = {
  actionRequired: 0,
  failed: 0,
  unknown: 1,
  paused: 1,
  active: 2,
  waiting: 3,
  done: 4,
};

/** Renders the table of objects that a resource owns, with unhealthy objects first. */
export function renderResourcesTab({ context, authorizer, cr, summary, children }: ResourceTabContext): Html {
  const { view } = context;
  const { namespace } = summary;
  const rows = children.shown
    .map((object) => ({ object, ...summarizeChild(object, view.kinds) }))
    .sort(
      (a, b) =>
        healthRank[a.health] - healthRank[b.health] || a.kind.localeCompare(b.kind) || a.name.localeCompare(b.name),
    )
    .map(({ object, kind, name, health, message = '' }) => {
      const definition = view.kinds.find(({ declaration }) => declaration.kind === kind);
      return [
        definition === undefined
          ? name
          : html`<a class="ref" href="${resourcePagePath({ kind, namespace, name })}">${name}</a>`,
        kind,
        definition === undefined
          ? renderHealthBadge(health, health === 'done' ? 'OK' : healthLabels[health])
          : renderResourceBadge(summarizeResource(definition, object, view.now())),
        definition !== undefined && health === 'done' ? '' : linkifyResourceNames(context, authorizer, cr, message),
        renderTimestamp(object.metadata.creationTimestamp),
      ];
    });
  const { hidden } = children;
  return html`<div class="card">
    ${hidden.length > 0 && html`<p class="callout">${renderIcon('lock')} These kinds are hidden because you do not have permission to list them in namespace ${namespace}: ${hidden.join(', ')}.</p>`}
    ${
      rows.length === 0
        ? renderEmptyState('inbox', 'No objects to show', 'This resource does not own any object that you may list.')
        : renderHtmlTable(['Name', 'Kind', 'Status', 'Message', 'Created'], rows, {
            id: 'objects',
            filter: true,
            actions: html`<span class="note">${rows.length} owned resources</span>`,
          })
    }
  </div>`;
}
