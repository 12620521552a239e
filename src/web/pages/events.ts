import { isApiError } from '../../kube/errors.ts';
import { hiddenFrom, type Reader } from '../access/access.ts';
import { instanceIn, type WebContext } from '../context.ts';
import { toldIn, type Told } from '../events.ts';
import { html } from '../html.ts';
import type { Asked } from './instance.ts';
import type { Page } from './page.ts';
import { clock, linkTo, pill, table } from './row.ts';

/** What was told of a resource and of what belongs to it. A page of its own, since each look asks the API server. */
export async function events(context: WebContext, reader: Reader, asked: Asked, signal: AbortSignal): Promise<Page> {
  const { kind, cr, summary } = instanceIn(context, reader, asked);
  const here = linkTo(summary);
  const { namespace } = summary;
  const isHidden = (await hiddenFrom(reader, ['Event'], namespace)).length > 0;
  const told = isHidden
    ? `You do not have permission to list Events in namespace ${namespace}.`
    : await context.view.events(kind, cr, signal).then(toldIn, (failure: unknown) => {
        if (isApiError(failure)) return failure.message;
        throw failure;
      });
  const body = html`<p class="crumbs"><a href="${here}">${summary.kind}/${summary.name}</a></p>
    <h1>Events</h1>
    <p class="note">
      Events of ${summary.kind}/${summary.name} and the objects that it owns, newest first. By default, Kubernetes
      deletes Events after one hour. The <a href="${here}">transition history</a> is kept longer.
    </p>
    ${typeof told === 'string' ? html`<p class="message failed">Cannot load Events. ${told}</p>` : told.length === 0 ? html`<p>No Events found.</p>` : table(['Last seen', 'Type', 'Object', 'Reason', 'Message', 'Count', 'Source'], told.map(rowOf))}`;
  return { title: `Events: ${summary.kind}/${summary.name}`, path: '/resources', body };
}

function rowOf({ at, type, object, reason, message, count, source }: Told) {
  return [clock(at), type === 'Warning' ? pill('failed', type) : type, object, reason, message, count, source];
}
