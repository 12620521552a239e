import { html, type Html } from '../../html.ts';
import { getOwnedCustomKinds, isControlledBy } from '../../owned.ts';
import { renderOutagesSection } from '../history.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the availability and outages of a resource and of the custom resources that it owns. */
export function renderTimelineTab({ context, authorizer, kind, cr, children }: ResourceTabContext): Html {
  const ownedKinds = getOwnedCustomKinds(kind);
  const members = children.shown.filter((child) => isControlledBy(child, cr) && ownedKinds.includes(child.kind));
  return html`<div class="card">${renderOutagesSection(context, authorizer, cr, members)}</div>`;
}
