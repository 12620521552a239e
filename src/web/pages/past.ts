import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import type { Reader } from '../access/access.ts';
import type { WebContext } from '../context.ts';
import type { Geometry } from '../diagram/geometry.ts';
import { downTimesOf, outagesOf, rootOf } from '../past/down-time.ts';
import { html, type Html } from '../html.ts';
import type { historyOf } from '../overlay.ts';
import { seenAs } from '../why.ts';
import { linked } from './linked.ts';
import { clock, linkTo } from './row.ts';
import { headlineOf, periodOf, timeline, troubleOf } from './timeline.ts';

/** When a resource was up and when it was down, and why. */
export function served(context: WebContext, reader: Reader, cr: KubeObject, members: readonly KubeObject[]): Html {
  const now = context.view.now();
  const outages = [...outagesOf(cr)].reverse();
  return html`<section aria-label="Outages" id="outages">
    <h2>Outages</h2>
    <p class="note">${headlineOf(cr, now, members)}</p>
    ${timeline(cr, now, members)}
    ${
      outages.length === 0
        ? ''
        : html`<ul class="history">
            ${outages.map((outage) => outageLine(context, reader, cr, outage))}
          </ul>`
    }
  </section>`;
}

/** From when to when, and what was the matter where it came from. */
function outageLine(context: WebContext, reader: Reader, cr: KubeObject, outage: Outage): Html {
  const now = context.view.now();
  const { namespace = '' } = cr.metadata;
  const one = { kind: cr.kind, cr, outage };
  const root = rootOf(one, ({ outage: named }) => {
    const found = seenAs(context.view, reader, namespace, named);
    return found === undefined ? [] : downTimesOf(named.kind, found.cr);
  });
  const of = { kind: root.kind, name: root.cr.metadata.name };
  return html`<li id="outage-${outage.startTime ?? outage.endTime}">
    The resource <strong class="${outage.remainedAvailable === true ? 'partly' : 'no'}">${troubleOf(outage)}</strong>
    ${periodOf(outage, now)}:
    ${root === one ? '' : html`<a href="${linkTo({ ...of, namespace })}">${of.kind}/${of.name}</a>: `}${linked(context, reader, cr, root.outage.message)}
  </li>`;
}

/** The arrows that it followed; each leads to the page as it was then. */
export function passed(
  here: string,
  history: ReturnType<typeof historyOf>,
  seq: number | undefined,
  { edges, nodes }: Geometry,
): Html {
  if (history.length === 0) return html`<p class="note">No transitions yet.</p>`;
  const inside = (state: string): readonly string[] =>
    nodes.filter(({ id, parent, isInitial }) => id === state || (parent === state && isInitial)).map(({ id }) => id);
  const isKnown = (from: string, to: string): boolean =>
    edges.some(({ arrows }) =>
      arrows.some(
        (arrow) =>
          (arrow.from === from || from.startsWith(`${arrow.from}.`)) &&
          (arrow.to === to || inside(arrow.to).includes(to)),
      ),
    );
  return html`<ol class="history" reversed>
    ${[...history.entries()]
      .reverse()
      .map(
        ([index, { at, from, to, why }]) =>
          html`<li id="${at}-${to}" ${index === seq ? html` aria-current="true"` : ''}>
            <a href="${here}?seq=${index}">${clock(at)}</a> ${from} → <strong>${to}</strong>:
            ${why}${isKnown(from, to) ? '' : html` <em class="no">(this transition does not exist in the current state machine)</em>`}
          </li>`,
      )}
  </ol>`;
}
