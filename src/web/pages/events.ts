import { isApiError } from '../../kube/errors.ts';
import { findForbiddenKinds, type Authorizer } from '../access/access.ts';
import { requireVisibleResource, type WebContext } from '../context.ts';
import { summarizeEvents, type EventSummary } from '../events.ts';
import { html } from '../html.ts';
import type { ResourcePathParams } from './resource.ts';
import type { WebPage } from './page.ts';
import { renderTimestamp, resourcePagePath, renderHealthBadge, renderHtmlTable } from './components.ts';

/**
 * Renders the Events of a resource and its owned objects. This is a separate page because every load queries the API
 * server.
 */
export async function renderEventsPage(
  context: WebContext,
  authorizer: Authorizer,
  params: ResourcePathParams,
  signal: AbortSignal,
): Promise<WebPage> {
  const { kind, cr, summary } = requireVisibleResource(context, authorizer, params);
  const resourcePath = resourcePagePath(summary);
  const { namespace } = summary;
  const isHidden = (await findForbiddenKinds(authorizer, ['Event'], namespace)).length > 0;
  const eventsOrError = isHidden
    ? `You do not have permission to list Events in namespace ${namespace}.`
    : await context.view.events(kind, cr, signal).then(summarizeEvents, (failure: unknown) => {
        if (isApiError(failure)) return failure.message;
        throw failure;
      });
  const body = html`<p class="crumbs"><a href="${resourcePath}">${summary.kind}/${summary.name}</a></p>
    <h1>Events</h1>
    <p class="note">
      Events of ${summary.kind}/${summary.name} and the objects that it owns, newest first. By default, Kubernetes
      deletes Events after one hour. The <a href="${resourcePath}">transition history</a> is kept longer.
    </p>
    ${typeof eventsOrError === 'string' ? html`<p class="message failed">Cannot load Events. ${eventsOrError}</p>` : eventsOrError.length === 0 ? html`<p>No Events found.</p>` : renderHtmlTable(['Last seen', 'Type', 'Object', 'Reason', 'Message', 'Count', 'Source'], eventsOrError.map(toEventCells))}`;
  return { title: `Events: ${summary.kind}/${summary.name}`, path: '/resources', body };
}

function toEventCells({ at, type, object, reason, message, count, source }: EventSummary) {
  return [
    renderTimestamp(at),
    type === 'Warning' ? renderHealthBadge('failed', type) : type,
    object,
    reason,
    message,
    count,
    source,
  ];
}
