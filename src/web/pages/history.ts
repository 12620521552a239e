import type { Outage, ReconcileTrigger } from '../../machines/engine/status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import type { WebContext } from '../context.ts';
import type { DiagramLayout } from '../../diagram/geometry.ts';
import { listResourceOutages, getRecordedOutages, findRootOutage } from '../../diagnosis/history/outages.ts';
import { html, type Html } from '../../markup/html.ts';
import { listReplayFrames } from '../../diagnosis/history/replay.ts';
import { findEdge } from '../../diagram/overlay.ts';
import { getResourceIdentity } from '../../diagnosis/keys.ts';
import { findVisibleResource } from '../diagnosis.ts';
import { linkifyResourceNames } from './linkify.ts';
import { renderHtmlTable, renderTimestamp, resourcePagePath, withQuery } from './components.ts';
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
    ${outage.startTime !== undefined && html`<a href="${withQuery(`${resourcePagePath(getResourceIdentity(cr))}/machine`, { at: outage.startTime })}">Replay</a>`}
  </li>`;
}

export function describeTrigger(trigger: ReconcileTrigger): string {
  return trigger.type === 'Watch' ? `${trigger.object} ${trigger.change.toLowerCase()}` : trigger.type;
}

/** Renders the recorded transitions of a resource, newest first. Each links to the diagram at `diagramPath`. */
export function renderTransitionHistory(diagramPath: string, cr: KubeObject, geometry: DiagramLayout): Html {
  const frames = listReplayFrames(cr).reverse();
  if (frames.length === 0) return html`<p class="note">No transitions yet.</p>`;
  return renderHtmlTable(
    ['Time', 'Transition', 'Cause', 'Trigger'],
    frames.map((frame) => [
      renderTimestamp(frame.at),
      html`<a href="${withQuery(diagramPath, { at: frame.key })}">${frame.from} → ${frame.to}</a>
        ${findEdge(geometry, frame) === undefined && html`<em class="note">(not in the current state machine)</em>`}`,
      frame.reason,
      frame.trigger === undefined ? '' : describeTrigger(frame.trigger),
    ]),
    { id: 'transitions', filter: true },
  );
}
