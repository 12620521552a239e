import { isIncident, type RunTransition } from '../../../machines/engine/status/run.ts';
import type { KubeObject } from '../../../kube/object.ts';
import type { Authorizer } from '../access/access.ts';
import { listVisibleResources, type WebContext } from '../context.ts';
import type { DiagramLayout } from '../../diagram/geometry.ts';
import { nameOf, RunIndex } from '../../diagnosis/history/activity.ts';
import { listDisruptions, type ResourceDisruption } from '../../diagnosis/history/disruptions.ts';
import { html, type Html } from '../../markup/html.ts';
import { listReplayFrames } from '../../diagnosis/history/replay.ts';
import { getResourceIdentity } from '../../diagnosis/keys.ts';
import { linkifyResourceNames } from './linkify.ts';
import { renderHtmlTable, renderTimestamp, resourcePagePath, withQuery } from './components.ts';
import { describeDowntime, renderPeriod, renderAvailabilityTimeline, describeOutageSeverity } from './timeline.ts';

/** Renders the availability timeline of a resource and its outages, newest first. */
export function renderOutagesSection(
  context: WebContext,
  authorizer: Authorizer,
  cr: KubeObject,
  members: readonly KubeObject[],
): Html {
  const now = context.view.now();
  const outages = listDisruptions(cr).reverse();
  const resources = listVisibleResources(context, authorizer, cr.metadata.namespace);
  const index = new RunIndex([cr, ...resources.filter(({ metadata }) => metadata.uid !== cr.metadata.uid)]);
  return html`<section aria-label="Outages" id="outages">
    <h2>Outages</h2>
    <p class="note">${describeDowntime(cr, now, members)}</p>
    ${renderAvailabilityTimeline(cr, now, members)}
    ${
      outages.length === 0
        ? ''
        : html`<ul class="history">
            ${outages.map((outage) => renderOutage(context, authorizer, index, outage))}
          </ul>`
    }
  </section>`;
}

/** Renders the period of an outage and the message of its root cause. */
function renderOutage(context: WebContext, authorizer: Authorizer, index: RunIndex, effect: ResourceDisruption): Html {
  const now = context.view.now();
  const { cr, disruption: outage } = effect;
  const own = index.listRuns(cr).find(({ id }) => id === effect.run.id);
  const found = own && index.findRootIncident(own, outage);
  const root = found === own ? undefined : found;
  return html`<li id="outage-${outage.startTime ?? outage.endTime}">
    The resource
    <strong class="${outage.available ? 'degraded' : 'no'}">${describeOutageSeverity(outage)}</strong>
    ${renderPeriod(outage, now)}${(outage.isPlanned === true || !isIncident(effect.run)) && ', during a planned change'}:
    ${root && html`<a href="${resourcePagePath(root)}">${nameOf(root)}</a>: `}${linkifyResourceNames(context, authorizer, cr, (root ?? outage.cause).message)}
    ${outage.startTime !== undefined && html`<a href="${withQuery(`${resourcePagePath(getResourceIdentity(cr))}/machine`, { at: outage.startTime })}">Replay</a>`}
  </li>`;
}

export function describeTrigger({ type, object, change }: NonNullable<RunTransition['trigger']>): string {
  return change === undefined ? type : `${object} ${change.toLowerCase()}`;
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
        ${![frame.from, frame.to].every((state) => geometry.nodes.some(({ id }) => id === state)) && html`<em class="note">(not in the current state machine)</em>`}`,
      frame.reason,
      frame.trigger === undefined ? '' : describeTrigger(frame.trigger),
    ]),
    { id: 'transitions', filter: true },
  );
}
