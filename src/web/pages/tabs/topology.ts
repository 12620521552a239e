import { html, type Html } from '../../html.ts';
import { renderOwnedResourcesSection } from '../services.ts';
import type { ResourceTabContext } from './tab.ts';

/** Renders the services of a control plane. */
export function renderTopologyTab({ context, authorizer, kind, cr }: ResourceTabContext): Html {
  return html`${renderOwnedResourcesSection(context, authorizer, kind, cr)}`;
}
