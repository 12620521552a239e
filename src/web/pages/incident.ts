import type { SuggestedAction } from '../advice.ts';
import { html, type Html } from '../html.ts';
import { getStatusMessage, type ResourceSummary } from '../summary.ts';
import { formatResourceKey } from '../keys.ts';
import type { Incident } from '../incidents.ts';
import { resourcePagePath, renderHealthBadge, renderElapsedSince } from './components.ts';
import { renderSuggestedAction } from './suggested-action.ts';

/**
 * Renders an incident with its root cause, start time, affected resources and suggested action. `owner` is left out of
 * the affected resources.
 */
export function renderIncidentCard(
  { root, affected }: Incident,
  advice: SuggestedAction | undefined,
  now: number,
  owner?: ResourceSummary,
): Html {
  const others = affected.filter((other) => other !== owner);
  return html`<article class="card ${root.health}" id="incident-${formatResourceKey(root)}">
    <h3>
      <a href="${resourcePagePath(root)}">${root.kind}/${root.name}</a> ${renderHealthBadge(root.health)}
      <span class="note"
        >${renderElapsedSince(root.cause?.since ?? root.since, now)}${root.available === 'True' ? ', still available' : ''}</span
      >
    </h3>
    <p class="message">${getStatusMessage(root)}</p>
    ${others.length === 0 ? '' : html`<p>Also affected: ${renderResourceLinks(others)}</p>`}
    ${renderSuggestedAction(advice)}
  </article>`;
}

const maxLinks = 12;

function renderResourceLinks(resources: readonly ResourceSummary[]): Html {
  const more = resources.length - maxLinks;
  return html`${resources.slice(0, maxLinks).map((resource, index) => html`${index === 0 ? '' : ', '}<a href="${resourcePagePath(resource)}">${resource.kind}/${resource.name}</a>`)}${more > 0 ? ` and ${more} more` : ''}`;
}
