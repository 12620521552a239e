import type { KubeObject } from '../../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import { findVisibleResource } from '../access/visibility.ts';
import type { WebContext } from '../context.ts';
import { html, type Html } from '../../markup/html.ts';
import { renderMessage, resourcePagePath } from './components.ts';

/** Matches `Kind/name`. */
const objectRefPattern = /\b[A-Z][A-Za-z]+\/[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?/g;

/**
 * Renders a status message of `cr` with links. Each `Kind/name` in the message links to that custom resource's page if
 * the user may view it.
 */
export function linkifyResourceNames(
  { view }: WebContext,
  authorizer: Authorizer,
  cr: KubeObject,
  message: string,
): Html {
  const { namespace = '' } = cr.metadata;
  let offset = 0;
  const parts: Html[] = [];
  for (const { 0: text, index } of message.matchAll(objectRefPattern)) {
    const [kind = '', name = ''] = text.split('/');
    if (findVisibleResource(view, authorizer, namespace, { kind, name }) === undefined) continue;
    parts.push(
      html`${renderMessage(message.slice(offset, index))}<a href="${resourcePagePath({ kind, namespace, name })}"
          >${text}</a
        >`,
    );
    offset = index + text.length;
  }
  return html`${parts}${renderMessage(message.slice(offset))}`;
}
