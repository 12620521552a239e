import type { KubeObject } from '../../../kube/object.ts';
import { html, type Html } from '../../markup/html.ts';
import { getResourceIdentity } from '../../diagnosis/keys.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import type { ResourceHealth } from '../../diagnosis/health.ts';
import {
  getTimelineStartMs,
  buildAvailabilitySpans,
  type AvailabilitySpan,
} from '../../diagnosis/history/availability.ts';
import { nameOf } from '../../diagnosis/history/activity.ts';
import { renderLegend } from './canvas.ts';
import { capitalize, renderTimestamp, resourcePagePath } from './components.ts';

/**
 * Renders the availability of a resource over time as a bar, and its downtime as a sentence that precedes `link`. Each
 * resource in `others` that had an outage gets its own bar below.
 */
export function renderAvailabilityTimeline(
  cr: KubeObject,
  now: number,
  others: readonly KubeObject[],
  link?: Html,
): Html {
  const startMs = getTimelineStartMs([cr, ...others], now);
  const lanes = [cr, ...others]
    .map((each) => ({
      ...getResourceIdentity(each),
      spans: buildAvailabilitySpans(each, now).filter(({ until }) => until > startMs),
    }))
    .filter(({ spans }, index) => index === 0 || spans.some(({ phase }) => isOutage(phase)));
  const legend = Object.keys(bars).filter((phase) =>
    lanes.some(({ spans }) => spans.some((span) => span.phase === phase)),
  );
  const ticks = [0, 1, 2, 3, 4].map((index) => new Date(startMs + ((now - startMs) * index) / 4).toISOString());
  return html`<div class="timeline ${lanes.length > 1 && 'many'}">
      ${lanes.map((lane) => html`${lanes.length > 1 && html`<a href="${resourcePagePath(lane)}">${lane.kind}</a>`}${renderLane(nameOf(lane), lane.spans, startMs, now)}`)}
      <div class="ticks" aria-hidden="true">
        ${ticks.map((at, index) => html`<span>${index === 4 ? 'now' : renderTimestamp(at)}</span>`)}
      </div>
      ${renderLegend(Object.fromEntries(legend.map((phase) => [phase, capitalize(phase)])))}
    </div>
    <div class="downtime">
      <span class="note">${describeSpans(lanes[0]?.spans ?? [], startMs, now)}</span> ${link}
    </div>`;
}

function isOutage(phase: AvailabilitySpan['phase']): boolean {
  return phase === 'unavailable' || phase === 'degraded';
}

const width = 1000;
/** The bar of each availability phase. The heights differ so that the timeline does not rely on color alone. */
const bars: Readonly<Record<AvailabilitySpan['phase'], { health: ResourceHealth; height: number }>> = {
  available: { health: 'done', height: 6 },
  changing: { health: 'active', height: 10 },
  paused: { health: 'paused', height: 10 },
  degraded: { health: 'waiting', height: 16 },
  unavailable: { health: 'failed', height: 26 },
  unknown: { health: 'unknown', height: 28 },
};

function renderLane(name: string, spans: readonly AvailabilitySpan[], startMs: number, now: number): Html {
  const spansInDrawOrder = [...spans].sort((a, b) => Number(isOutage(a.phase)) - Number(isOutage(b.phase)));
  const toX = (ms: number): number => Math.round(((Math.max(ms, startMs) - startMs) / (now - startMs)) * width);
  return html`<svg
    class="lane"
    viewBox="0 0 ${width} 28"
    preserveAspectRatio="none"
    role="img"
    aria-label="${name}: ${describeSpans(spans, startMs, now)}"
  >
    ${spansInDrawOrder.map(({ phase, from, until, description }) => {
      const [left, right] = [toX(from), toX(until)];
      // Use a minimum width so that short outages remain visible.
      const barWidth = Math.max(right - left, isOutage(phase) ? 6 : 1);
      return html`<rect
        class="${bars[phase].health}"
        x="${Math.min(left, width - barWidth)}"
        y="${14 - bars[phase].height / 2}"
        width="${barWidth}"
        height="${bars[phase].height}"
        ><title>${description}, for ${formatDuration(until - from)}</title></rect
      >`;
    })}
  </svg>`;
}

function describeSpans(spans: readonly AvailabilitySpan[], windowStartMs: number, now: number): string {
  if (!spans.some(({ phase }) => phase === 'available' || isOutage(phase))) return 'No uptime recorded yet.';
  const startMs = spans.findLast(({ phase }) => phase === 'unknown')?.until ?? windowStartMs;
  const within = `in the last ${formatDuration(now - startMs)}`;
  const down = spans.filter(({ phase }) => phase === 'unavailable');
  const total = down.reduce((sum, { from, until }) => sum + until - Math.max(from, startMs), 0);
  if (down.length === 0) return `No downtime ${within}.`;
  // Also show a percentage. The downtime and the period can round to the same duration, which would suggest that the
  // resource was never available.
  const percent = Math.floor((100 * total) / (now - startMs));
  const times = down.reduce((sum, { count = 1 }) => sum + count, 0);
  // A run with many outages merges the oldest ones, and omits the uptime between them.
  if (times > down.length) return `Unavailable ${times} times, for at most ${formatDuration(total)} ${within}.`;
  return `Unavailable ${times === 1 ? 'once,' : `${times} times,`} for ${formatDuration(total)} ${within}${percent === 0 ? '' : ` (${percent}%)`}.`;
}
