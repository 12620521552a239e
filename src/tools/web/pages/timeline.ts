import type { Disruption } from '../../../machines/engine/status/run.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { html, type Html } from '../../markup/html.ts';
import { getResourceIdentity } from '../../diagnosis/keys.ts';
import { formatDuration } from '../../diagnosis/duration.ts';
import {
  getTimelineStartMs,
  buildAvailabilitySpans,
  type AvailabilitySpan,
} from '../../diagnosis/history/availability.ts';
import { renderLegend } from './canvas.ts';
import { renderTimestamp, resourcePagePath } from './components.ts';

/**
 * Renders the availability of a resource over time as a bar. Each resource in `others` that had an outage gets its own
 * bar below.
 */
export function renderAvailabilityTimeline(cr: KubeObject, now: number, others: readonly KubeObject[] = []): Html {
  const startMs = getTimelineStartMs([cr, ...others], now);
  const shown = others.filter((other) =>
    buildAvailabilitySpans(other, now).some(({ phase, until }) => isOutage(phase) && until > startMs),
  );
  const spans = [cr, ...shown]
    .flatMap((each) => buildAvailabilitySpans(each, now))
    .filter(({ until }) => until > startMs);
  const legend = Object.entries(phaseLabels).filter(([phase]) => spans.some((span) => span.phase === phase));
  const ticks = [0, 1, 2, 3, 4].map((index) => new Date(startMs + ((now - startMs) * index) / 4).toISOString());
  return html`<div class="timeline ${shown.length === 0 ? '' : 'many'}">
    ${shown.length === 0 ? renderLane(cr, startMs, now) : [cr, ...shown].map((resource) => html`<a href="${resourcePagePath(getResourceIdentity(resource))}">${resource.kind}</a>${renderLane(resource, startMs, now)}`)}
    <div class="ticks" aria-hidden="true">
      ${ticks.map((at, index) => html`<span>${index === 4 ? 'now' : renderTimestamp(at)}</span>`)}
    </div>
    ${renderLegend(Object.fromEntries(legend))}
  </div>`;
}

function isOutage(phase: AvailabilitySpan['phase']): boolean {
  return phase === 'unavailable' || phase === 'degraded';
}

const phaseLabels: Readonly<Record<AvailabilitySpan['phase'], string>> = {
  available: 'Available',
  changing: 'Changing',
  paused: 'Paused',
  degraded: 'Degraded',
  unavailable: 'Unavailable',
  unknown: 'Unknown',
};

const width = 1000;
/** The bar height for each availability phase. The heights differ so that the timeline does not rely on color alone. */
const heights: Readonly<Record<AvailabilitySpan['phase'], number>> = {
  available: 6,
  changing: 10,
  paused: 10,
  degraded: 16,
  unavailable: 26,
  unknown: 28,
};

function renderLane(cr: KubeObject, startMs: number, now: number): Html {
  const spans = buildAvailabilitySpans(cr, now).filter(({ until }) => until > startMs);
  const spansInDrawOrder = [...spans].sort((a, b) => Number(isOutage(a.phase)) - Number(isOutage(b.phase)));
  const toX = (ms: number): number => Math.round(((Math.max(ms, startMs) - startMs) / (now - startMs)) * width);
  return html`<svg
    class="lane"
    viewBox="0 0 ${width} 28"
    preserveAspectRatio="none"
    role="img"
    aria-label="${laneAriaLabel(cr, spans, startMs, now)}"
  >
    ${spansInDrawOrder.map(({ phase, from, until, description }) => {
      const [left, right] = [toX(from), toX(until)];
      // Use a minimum width so that short outages remain visible.
      const barWidth = Math.max(right - left, isOutage(phase) ? 6 : 1);
      return html`<rect
        class="${phase}"
        x="${Math.min(left, width - barWidth)}"
        y="${14 - heights[phase] / 2}"
        width="${barWidth}"
        height="${heights[phase]}"
        ><title>${description}, for ${formatDuration(until - from)}</title></rect
      >`;
    })}
  </svg>`;
}

/** Returns the text alternative of a bar for screen readers. */
function laneAriaLabel(
  { kind, metadata }: KubeObject,
  spans: readonly AvailabilitySpan[],
  startMs: number,
  now: number,
): string {
  return `${kind}/${metadata.name}: ${describeSpans(spans, startMs, now)}`;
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

/**
 * Returns a sentence that summarizes the downtime of `cr`. The sentence covers the same period as the availability
 * timeline.
 */
export function describeDowntime(cr: KubeObject, now: number, others: readonly KubeObject[] = []): string {
  const startMs = getTimelineStartMs([cr, ...others], now);
  return describeSpans(
    buildAvailabilitySpans(cr, now).filter(({ until }) => until > startMs),
    startMs,
    now,
  );
}

/** Returns a phrase such as "was degraded" or "has been unavailable". */
export function describeOutageSeverity({ available, endTime }: Disruption): string {
  return `${endTime === undefined ? 'has been' : 'was'} ${available ? 'degraded' : 'unavailable'}`;
}

/** Renders the start, end and duration of a run or a disruption. */
export function renderPeriod(
  { startTime, endTime, count }: Pick<Disruption, 'startTime' | 'endTime' | 'count'>,
  now: number,
): Html {
  const duration =
    startTime === undefined
      ? ''
      : formatDuration((endTime === undefined ? now : Date.parse(endTime)) - Date.parse(startTime));
  const repeats = count === undefined ? '' : `, ${count} times`;
  if (startTime === undefined) return html`until ${renderTimestamp(endTime)} (start time unknown)`;
  if (endTime === undefined)
    return html`since ${renderTimestamp(startTime)} (<time datetime="${startTime}" data-elapsed>${duration}</time
      >${repeats})`;
  return html`${renderTimestamp(startTime)} – ${renderTimestamp(endTime)} (${duration}${repeats})`;
}
