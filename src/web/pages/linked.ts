import type { KubeObject } from '../../kube/object.ts';
import type { Reader } from '../access/access.ts';
import type { WebContext } from '../context.ts';
import { html, type Html } from '../html.ts';
import { seenAs } from '../why.ts';
import { linkTo } from './row.ts';

/** As an object is named. */
const named = /\b[A-Z][A-Za-z]+\/[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?/g;

/** A message about `cr` as it is, in which the names of resources lead to their pages. */
export function linked({ view }: WebContext, reader: Reader, cr: KubeObject, message: string): Html {
  const { namespace = '' } = cr.metadata;
  let at = 0;
  const parts: Html[] = [];
  for (const { 0: text, index } of message.matchAll(named)) {
    const [kind = '', name = ''] = text.split('/');
    if (seenAs(view, reader, namespace, { kind, name }) === undefined) continue;
    parts.push(html`${message.slice(at, index)}<a href="${linkTo({ kind, namespace, name })}">${text}</a>`);
    at = index + text.length;
  }
  return html`${parts}${message.slice(at)}`;
}
