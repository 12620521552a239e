import type { CachedPod } from '../../../../machines/engine/render-context.ts';
import { healthLabels } from '../../../diagnosis/health.ts';
import { html, type Html } from '../../../markup/html.ts';
import { summarizeVisible } from '../../context.ts';
import {
  renderEmptyState,
  renderHealthBadge,
  renderHtmlTable,
  renderIcon,
  renderProblemMessages,
  renderResourceBadge,
  renderTimestamp,
  resourcePagePath,
  withQuery,
} from '../components.ts';
import { linkifyResourceNames } from '../linkify.ts';
import { buildObjectTree, maxShownSiblings } from '../../object-tree.ts';
import { findDefaultLog } from './logs.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the tree of objects that a resource owns as a table. */
export async function renderResourcesTab(tab: ResourceTabContext): Promise<Html> {
  const { context, authorizer, cr, summary } = tab;
  const { view } = context;
  const { namespace } = summary;
  const {
    rows: objects,
    hidden,
    omitted,
  } = await buildObjectTree(tab, tab.query['all'] === undefined ? maxShownSiblings : Infinity);
  const rows = objects.map(({ object, depth, kind, name, health, message = '' }) => {
    const definition = view.kinds.find(({ declaration }) => declaration.kind === kind);
    const component = definition && summarizeVisible(view, authorizer, definition, object);
    return [
      definition === undefined
        ? html`<span data-depth="${depth}">${name}</span>`
        : html`<a class="ref" href="${resourcePagePath({ kind, namespace, name })}">${name}</a>`,
      kind,
      component
        ? renderResourceBadge(component)
        : renderHealthBadge(health, health === 'done' ? 'OK' : healthLabels[health]),
      component ? renderProblemMessages(component) : linkifyResourceNames(context, authorizer, cr, message),
      ...(kind === 'Pod' ? renderPodCells(object, `${resourcePagePath(summary)}/logs`) : ['', '', '']),
      renderTimestamp(object.metadata.creationTimestamp),
    ];
  });
  return html`<div class="card">
    ${hidden.length > 0 && html`<p class="callout">${renderIcon('lock')} These kinds are hidden because you do not have permission to list them in namespace ${namespace}: ${hidden.join(', ')}.</p>`}
    ${omitted > 0 && html`<p class="callout">Long lists are shortened, with unhealthy objects first. <a href="${withQuery(tab.href, { all: 'true' })}">Show ${omitted} more</a></p>`}
    ${
      rows.length === 0
        ? renderEmptyState('inbox', 'No objects to show', 'This resource does not own any object that you may list.')
        : renderHtmlTable(['Name', 'Kind', 'Status', 'Message', 'Node', 'Restarts', 'Logs', 'Created'], rows, {
            id: 'objects',
            filter: true,
            actions: html`<span class="note">${rows.length} owned resources</span>`,
          })
    }
  </div>`;
}

function renderPodCells(pod: CachedPod, logsPath: string) {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const container = findDefaultLog(pod);
  return [
    pod.nodeName ?? '',
    [...initContainerStatuses, ...containerStatuses].reduce((sum, { restartCount }) => sum + restartCount, 0),
    container === undefined
      ? ''
      : html`<a href="${withQuery(logsPath, { container })}" aria-label="Logs of ${pod.metadata.name}">Logs</a>`,
  ];
}
