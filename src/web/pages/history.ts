import type { Outage } from '../../machines/engine/status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import type { WebContext } from '../context.ts';
import type { DiagramLayout } from '../diagram/geometry.ts';
import { listResourceOutages, getRecordedOutages, findRootOutage } from '../history/outages.ts';
import { html, type Html } from '../html.ts';
import type { getTransitionHistory } from '../overlay.ts';
import { findVisibleResource } from '../diagnosis.ts';
import { linkifyResourceNames } from './linkify.ts';
import { renderTimestamp, resourcePagePath } from './components.ts';
import {
  describeDowntime,
  renderOutagePeriod,
  renderAvailabilityTimeline,
  describeOutageSeverity,
} from './timeline.ts';

/** Renders the availability timeline of a resource and its outages, newest first. */
export function renderOutagesSection(
  context: WebContext,
  authorizer: Authorizer,
  cr: KubeObject,
  members: readonly KubeObject[],
): Html {
  const now = context.view.now();
  const outages = [...getRecordedOutages(cr)].reverse();
  return html`<section aria-label="Outages" id="outages">
    <h2>Outages</h2>
    <p class="note">${describeDowntime(cr, now, members)}</p>
    ${renderAvailabilityTimeline(cr, now, members)}
    ${
      outages.length === 0
        ? ''
        : html`<ul class="history">
            ${outages.map((outage) => renderOutage(context, authorizer, cr, outage))}
          </ul>`
    }
  </section>`;
}

/** Renders the period of an outage and the message of its root cause. */
function renderOutage(context: WebContext, authorizer: Authorizer, cr: KubeObject, outage: Outage): Html {
  const now = context.view.now();
  const { namespace = '' } = cr.metadata;
  const resourceOutage = { kind: cr.kind, cr, outage };
  const root = findRootOutage(resourceOutage, ({ outage: candidate }) => {
    const found = findVisibleResource(context.view, authorizer, namespace, candidate);
    return found === undefined ? [] : listResourceOutages(candidate.kind, found.cr);
  });
  const rootRef = { kind: root.kind, name: root.cr.metadata.name };
  return html`<li id="outage-${outage.startTime ?? outage.endTime}">
    The resource
    <strong class="${outage.remainedAvailable === true ? 'degraded' : 'no'}">${describeOutageSeverity(outage)}</strong>
    ${renderOutagePeriod(outage, now)}:
    ${root === resourceOutage ? '' : html`<a href="${resourcePagePath({ ...rootRef, namespace })}">${rootRef.kind}/${rootRef.name}</a>: `}${linkifyResourceNames(context, authorizer, cr, root.outage.message)}
  </li>`;
}

/**
 * Renders the past state transitions of a resource, newest first. Each entry has a link that shows the resource's state
 * after that transition.
 */
export function renderTransitionHistory(
  resourcePath: string,
  history: ReturnType<typeof getTransitionHistory>,
  seq: number | undefined,
  { edges, nodes }: DiagramLayout,
): Html {
  if (history.length === 0) return html`<p class="note">No transitions yet.</p>`;
  const stateAndInitialChild = (state: string): readonly string[] =>
    nodes.filter(({ id, parent, isInitial }) => id === state || (parent === state && isInitial)).map(({ id }) => id);
  const isKnown = (from: string, to: string): boolean =>
    edges.some(({ transitions }) =>
      transitions.some(
        (transition) =>
          (transition.from === from || from.startsWith(`${transition.from}.`)) &&
          (transition.to === to || stateAndInitialChild(transition.to).includes(to)),
      ),
    );
  return html`<ol class="history" reversed>
    ${[...history.entries()]
      .reverse()
      .map(
        ([index, { at, from, to, reason, trigger }]) =>
          html`<li id="${at}-${to}" ${index === seq ? html` aria-current="true"` : ''}>
            <a href="${resourcePath}?seq=${index}">${renderTimestamp(at)}</a> ${from} → <strong>${to}</strong>:
            ${reason}${trigger === undefined ? '' : html` <span class="note">(trigger: ${trigger.type === 'Watch' ? `${trigger.object} ${trigger.change.toLowerCase()}` : trigger.type.toLowerCase()})</span>`}${isKnown(from, to) ? '' : html` <em class="no">(this transition does not exist in the current state machine)</em>`}
          </li>`,
      )}
  </ol>`;
}
