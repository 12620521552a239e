import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import { html, type Html } from '../html.ts';
import { placeOf } from '../keys.ts';
import { lasting } from '../lasting.ts';
import { beginOf, spansOf, type Span } from '../past/timeline.ts';
import { clock, linkTo } from './row.ts';

/** When a resource served and when it did not, as a line; below it those that it is made of, where they had an outage. */
export function timeline(cr: KubeObject, now: number, others: readonly KubeObject[] = []): Html {
  const begin = beginOf([cr, ...others], now);
  const shown = others.filter((other) => spansOf(other, now).some(({ is, until }) => isTrouble(is) && until > begin));
  const ticks = [0, 1, 2, 3, 4].map((part) => new Date(begin + ((now - begin) * part) / 4).toISOString());
  return html`<div class="timeline ${shown.length === 0 ? '' : 'many'}">
    ${shown.length === 0 ? lane(cr, begin, now) : [cr, ...shown].map((one) => html`<a href="${linkTo(placeOf(one))}">${one.kind}</a>${lane(one, begin, now)}`)}
    <div class="ticks" aria-hidden="true">
      ${ticks.map((at, index) => html`<span>${index === 4 ? 'now' : clock(at)}</span>`)}
    </div>
  </div>`;
}

function isTrouble(is: Span['is']): boolean {
  return is === 'down' || is === 'partly';
}

const width = 1000;
/** How high a part of the line stands: it is told by its shape as well as by its colour. */
const heights: Readonly<Record<Span['is'], number>> = { serving: 6, changing: 10, paused: 10, partly: 16, down: 26 };

function lane(cr: KubeObject, begin: number, now: number): Html {
  const spans = spansOf(cr, now).filter(({ until }) => until > begin);
  const placed = [...spans].sort((a, b) => Number(isTrouble(a.is)) - Number(isTrouble(b.is)));
  const at = (ms: number): number => Math.round(((Math.max(ms, begin) - begin) / (now - begin)) * width);
  return html`<svg
    class="lane"
    viewBox="0 0 ${width} 28"
    preserveAspectRatio="none"
    role="img"
    aria-label="${summaryOf(cr, spans, begin, now)}"
  >
    ${placed.map(({ is, from, until, says }) => {
      const [left, right] = [at(from), at(until)];
      // What was short is to be seen, too.
      const wide = Math.max(right - left, isTrouble(is) ? 6 : 1);
      return html`<rect
        class="${is}"
        x="${Math.min(left, width - wide)}"
        y="${14 - heights[is] / 2}"
        width="${wide}"
        height="${heights[is]}"
        ><title>${says}, for ${lasting(until - from)}</title></rect
      >`;
    })}
  </svg>`;
}

/** The same in words. */
function summaryOf({ kind, metadata }: KubeObject, spans: readonly Span[], begin: number, now: number): string {
  return `${kind}/${metadata.name}: ${inWords(spans, begin, now)}`;
}

function inWords(spans: readonly Span[], begin: number, now: number): string {
  if (spans.every(({ is }) => is === 'changing' || is === 'paused')) return 'No uptime recorded yet.';
  const within = `in the last ${lasting(now - begin)}`;
  const down = spans.filter(({ is }) => is === 'down');
  const total = down.reduce((sum, { from, until }) => sum + until - Math.max(from, begin), 0);
  if (down.length === 0) return `No downtime ${within}.`;
  return `Unavailable for ${lasting(total)} ${within}${down.length === 1 ? '' : ` (${down.length} outages)`}.`;
}

export function headlineOf(cr: KubeObject, now: number, others: readonly KubeObject[] = []): string {
  const begin = beginOf([cr, ...others], now);
  return inWords(
    spansOf(cr, now).filter(({ until }) => until > begin),
    begin,
    now,
  );
}

export function troubleOf({ remainedAvailable, endTime }: Pick<Outage, 'remainedAvailable' | 'endTime'>): string {
  return `${endTime === undefined ? 'has been' : 'was'} ${remainedAvailable === true ? 'degraded' : 'unavailable'}`;
}

/** From when to when, and how long. */
export function periodOf(
  { startTime, endTime, count }: Pick<Outage, 'startTime' | 'endTime' | 'count'>,
  now: number,
): Html {
  const long =
    startTime === undefined ? '' : lasting((endTime === undefined ? now : Date.parse(endTime)) - Date.parse(startTime));
  const again = count === undefined ? '' : `, ${count} times`;
  if (startTime === undefined) return html`until ${clock(endTime)} (start time unknown)`;
  if (endTime === undefined)
    return html`since ${clock(startTime)} (<time datetime="${startTime}" data-lasts>${long}</time>${again})`;
  return html`${clock(startTime)} – ${clock(endTime)} (${long}${again})`;
}
