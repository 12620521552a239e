import { isApiError } from '../../../../kube/errors.ts';
import { findForbiddenKinds } from '../../access/access.ts';
import { abortSignalForRequest } from '../../context.ts';
import { summarizeEvents, type EventSummary } from '../../../diagnosis/events.ts';
import { html, type Html } from '../../../markup/html.ts';
import { renderCommands, renderEmptyState, renderHtmlTable, renderIcon, renderTimestamp } from '../components.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the Events of a resource and its owned objects. Every request queries the API server. */
export async function renderEventsTab(tab: ResourceTabContext): Promise<Html> {
  return html`<div class="card">${await renderEvents(tab)}</div>`;
}

async function renderEvents({
  context,
  authorizer,
  kind,
  cr,
  summary,
  request,
  href,
}: ResourceTabContext): Promise<Html> {
  const { namespace } = summary;
  if ((await findForbiddenKinds(authorizer, ['Event'], namespace)).length > 0)
    return renderEmptyState(
      'lock',
      'Permission required',
      `You do not have permission to list Events in namespace ${namespace}. To check your permissions, run:`,
      renderCommands([`kubectl auth can-i list events -n ${namespace}`]),
    );
  const events = await context.view
    .events(kind, cr, abortSignalForRequest(request))
    .then(summarizeEvents, (failure: unknown) => {
      if (isApiError(failure)) return failure.message;
      throw failure;
    });
  if (typeof events === 'string') return renderEmptyState('triangle-alert', 'Cannot load Events', events);
  if (events.length === 0)
    return renderEmptyState(
      'inbox',
      'No Events',
      'By default, Kubernetes deletes Events after one hour. The Timeline tab covers a longer period.',
    );
  const headers = ['Last seen', 'Type', 'Object', 'Reason', 'Message', 'Count', 'Source'];
  const actions = html`<a class="button small" href="${href}">${renderIcon('refresh-cw')} Reload</a>`;
  return renderHtmlTable(headers, events.map(toEventCells), { id: 'events', filter: true, actions });
}

function toEventCells({ at, type, object, reason, message, count, source }: EventSummary) {
  return [
    renderTimestamp(at),
    type === 'Warning' ? html`<span class="pill failed">${renderIcon('triangle-alert')} Warning</span>` : type,
    object,
    reason,
    message,
    count,
    source,
  ];
}
