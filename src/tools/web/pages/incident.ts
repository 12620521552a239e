import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import type { Authorizer } from '../access/access.ts';
import { findVisibleResource, suggestActionForResource } from '../diagnosis.ts';
import { html, type Html } from '../../markup/html.ts';
import { getStatusMessage, type ResourceSummary } from '../../diagnosis/summary.ts';
import { formatResourceKey } from '../../diagnosis/keys.ts';
import type { Incident } from '../../diagnosis/incidents.ts';
import {
  getStatusLabel,
  isDown,
  renderElapsedSince,
  renderHealthIcon,
  renderMessage,
  renderOutageBadge,
  renderResourceBadge,
  renderResourceLink,
  resourcePagePath,
} from './components.ts';
import { renderSuggestedAction } from './suggested-action.ts';

const maxAffected = 12;

/** Renders an incident with its root cause, start time, affected resources and suggested action. */
export function renderIncidentCard(
  view: OperatorView,
  authorizer: Authorizer,
  { root, affected }: Incident,
  isExpanded: boolean,
): Html {
  const key = formatResourceKey(root);
  const advice = suggestActionForResource(view, authorizer, root);
  // The resource can also be unavailable because of a dependency, apart from its own failure. Show that reason too.
  const { cr } = findVisibleResource(view, authorizer, root.namespace, root) ?? {};
  const dependencyOutage = (cr && readStoredStatus(cr))?.conditions.find(
    ({ type, reason }) => type === 'Available' && reason === 'DependencyNotAvailable',
  );
  // For a Degraded resource, date the incident from the time it became Degraded. `cause.since` can be later, because
  // the cause can change during an incident, for example with each attempt of a Job.
  const since = root.state === 'Degraded' ? root.since : (root.cause?.since ?? root.since);
  return html`<article class="card incident ${root.health}" id="incident-${key}">
    <div class="incident-header">
      <h3>${renderResourceLink(root)}</h3>
      ${renderResourceBadge(root)} ${renderOutageBadge(root)}
      <span class="note"
        >in ${root.namespace}
        ${renderElapsedSince(since, view.now())}${root.available === 'True' ? ', still available' : ''}</span
      >
    </div>
    <p>${renderMessage(getStatusMessage(root))}</p>
    ${isDown(root) && dependencyOutage && html`<p>It is unavailable for another reason: ${dependencyOutage.message}.</p>`}
    ${renderAffected('Unavailable as a result', affected.filter(isDown))}
    ${renderAffected(
      'Also affected',
      affected.filter((other) => !isDown(other)),
    )}
    ${
      advice &&
      html`<details id="advice-${key}" ${isExpanded && html`open`}>
        <summary>Suggested action</summary>
        ${renderSuggestedAction(advice)}
      </details>`
    }
  </article>`;
}

function renderAffected(label: string, affected: readonly ResourceSummary[]): Html | '' {
  if (affected.length === 0) return '';
  const more = affected.length - maxAffected;
  return html`<div class="chips">
    <span class="note">${label}</span
    >${affected.slice(0, maxAffected).map((other) => renderResourceChip(other, other.name))}${more > 0 && html`<span class="note">and ${more} more</span>`}
  </div>`;
}

/** Renders a compact link to a resource, with the icon and color of its health. */
export function renderResourceChip(summary: ResourceSummary, text: string): Html {
  const label = `${summary.kind}/${summary.name}: ${getStatusLabel(summary)}${isDown(summary) ? ', unavailable' : ''}`;
  return html`<a
    class="resource-chip ${summary.health}"
    href="${resourcePagePath(summary)}"
    title="${label}"
    aria-label="${label}"
    >${renderHealthIcon(summary.health)}${text}</a
  >`;
}
