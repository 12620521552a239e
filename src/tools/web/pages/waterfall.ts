import { estimateTextWidth, fontSizesPx, shortStateName } from '../../diagram/geometry.ts';
import { formatStepDuration } from '../../diagnosis/duration.ts';
import { toInterval } from '../../diagnosis/history/disruptions.ts';
import {
  buildWaterfall,
  durationOf,
  overlapOf,
  subtract,
  type Span,
  type TracedResource,
  type Waterfall,
} from '../waterfall.ts';
import { html, type Html } from '../../markup/html.ts';
import { getResourceIdentity } from '../../diagnosis/keys.ts';
import { listRuns, type Run } from '../../../machines/engine/status/run.ts';
import { renderLegend } from './canvas.ts';
import {
  renderCard,
  renderEmptyState,
  renderIcon,
  renderTimestamp,
  resourcePagePath,
  withQuery,
} from './components.ts';

/** A step gets its own row only if it is still running or took at least this fraction of the chart's duration. */
const minRowFraction = 0.005;
/** The assumed width of the chart's bar area, in pixels. It determines whether a label fits into its bar. */
const minLabeledWidth = 700;

/**
 * Renders the waterfall chart of one run. `selected` is the number of the run, and defaults to the run that
 * ended last.
 */
export function renderWaterfallCard(
  owner: TracedResource,
  members: readonly TracedResource[],
  { now, selected }: { readonly now: number; readonly selected: string | undefined },
): Html {
  const runs = listRuns(owner.cr);
  const run =
    runs.find(({ id }) => String(id) === selected) ??
    runs.toSorted((a, b) => toInterval(a, now).end - toInterval(b, now).end).at(-1);
  if (run === undefined)
    return renderCard(
      'Step durations',
      renderEmptyState(
        'chart-gantt',
        'No recorded work',
        'A chart appears here when the resource is deployed or changed.',
      ),
    );
  const chart = buildWaterfall(owner, members, run, now);
  const ticks = [0, 1, 2, 3, 4].map((index) => formatStepDuration((durationOf(chart) * index) / 4));
  return html`<section class="card" id="waterfall" aria-label="Step durations" data-in-place>
    <div class="card-header">
      <h2>Step durations</h2>
      <span class="note">Run ${run.id}, started at ${renderTimestamp(run.startTime)}</span>
    </div>
    ${selected !== undefined && selected !== String(run.id) && html`<p class="callout">The requested run is no longer in the recorded history. This is the latest run.</p>`}
    ${run.truncated === true && html`<p class="callout">Some states of this run are no longer recorded.</p>`}
    ${renderHeadline(run, chart)}
    <div class="waterfall">
      <div class="waterfall-row" aria-hidden="true">
        <span></span>
        <div class="ticks">${ticks.map((tick) => html`<span>${tick}</span>`)}</div>
      </div>
      ${chart.groups.map((group) => renderGroup(chart, run, group))}
    </div>
    ${renderLegend({ critical: 'Critical path', work: 'Other work', wait: 'Waiting for a dependency', failure: 'Failure' })}
  </section>`;
}

/** Returns the time that the spans cover. Gaps do not count, and overlaps count once. */
function totalOf(spans: readonly Span[]): number {
  return spans
    .flatMap((span, index) => subtract(span, spans.slice(0, index)))
    .reduce((sum, part) => sum + durationOf(part), 0);
}

function renderHeadline(run: Run, chart: Waterfall): Html {
  const { type, endTime, outcome } = run;
  const ending = outcome === 'Refused' ? 'was refused. The run lasted' : 'took';
  const { longest } = chart;
  return html`<p id="waterfall-headline">
    ${type} ${endTime === undefined ? 'has been running for' : ending}
    <strong>${formatStepDuration(durationOf(chart))}</strong>.
    ${
      longest &&
      html`The longest single step on the critical path is
        <a class="ref" href="${spanPath(longest)}">${longest.cr.kind} ${shortStateName(longest.state)}</a>, with
        <strong>${formatStepDuration(durationOf(longest))}</strong>
        (${Math.round((100 * overlapOf(longest, chart)) / durationOf(chart))}% of the run).`
    }
  </p>`;
}

/** Returns the URL of the resource's state diagram at the end of a span, with the span's state selected. */
function spanPath({ cr, state, end, isRunning }: Span): string {
  const at = isRunning ? undefined : new Date(end).toISOString();
  return withQuery(`${resourcePagePath(getResourceIdentity(cr))}/machine`, { at, select: state });
}

/** Renders one resource as a summary row that expands to one row for each step. */
function renderGroup(chart: Waterfall, run: Run, { cr, spans }: Waterfall['groups'][number]): Html | '' {
  if (spans.length === 0) return '';
  const isOpen =
    chart.groups.length === 1 || chart.longest?.cr === cr || spans.some(({ failedAttempts }) => failedAttempts > 0);
  const rows = spans.filter((span) => span.isRunning || durationOf(span) >= durationOf(chart) * minRowFraction);
  return html`<details id="waterfall-${run.id}-${cr.kind}" ${isOpen && html`open`}>
    <summary class="waterfall-row">
      <span class="waterfall-name">${renderIcon('chevron-right')}<strong>${cr.kind}</strong></span>
      ${renderBars(chart, spans, true)}
      <span>${formatStepDuration(totalOf(spans))}</span>
    </summary>
    ${rows.map(
      (span) =>
        html`<div class="waterfall-row">
          <span class="waterfall-name"><a href="${spanPath(span)}">${describeSpan(span)}</a></span>
          ${renderBars(chart, [span], false)}
          <span>${formatStepDuration(durationOf(span))}${span.isRunning && '…'}</span>
        </div>`,
    )}
  </details>`;
}

function describeSpan({ state, waitsFor, failedAttempts, isAbandoned }: Span): string {
  if (failedAttempts > 0) return `${shortStateName(state)} (${failedAttempts} failed)`;
  if (isAbandoned) return `${shortStateName(state)} (abandoned)`;
  return waitsFor === undefined ? shortStateName(state) : `Waiting for ${waitsFor}`;
}

function renderBars(chart: Waterfall, spans: readonly Span[], isLabeled: boolean): Html {
  const toPercent = (ms: number): string => `${((100 * ms) / durationOf(chart)).toFixed(2)}%`;
  const isCritical = spans.some((span) => chart.criticalPath.has(span));
  return html`<svg
    class="bars"
    role="img"
    aria-label="${isCritical ? 'On the critical path' : 'Not on the critical path'}"
  >
    ${spans.map((span) => {
      const hasFailed = span.hasFailed || span.state === 'Degraded';
      const [x, visible] = [toPercent(Math.max(0, span.start - chart.start)), overlapOf(span, chart)];
      const work = hasFailed ? 'failure' : chart.criticalPath.has(span) ? 'critical' : 'work';
      const type = span.waitsFor === undefined ? work : 'wait';
      const height = { failure: 20, critical: 20, work: 16, wait: 4 }[type];
      const hasLabel =
        isLabeled &&
        type !== 'wait' &&
        (minLabeledWidth * visible) / durationOf(chart) > estimateTextWidth(describeSpan(span), fontSizesPx.label) + 6;
      return html`<rect
          class="${type}"
          x="${x}"
          width="${toPercent(visible)}"
          y="${13 - height / 2}"
          height="${height}"
          rx="3"
          ><title>${describeSpan(span)}: ${formatStepDuration(durationOf(span))}</title></rect
        >${hasLabel && html`<text x="${x}" dx="6" y="17">${describeSpan(span)}</text>`}`;
    })}
  </svg>`;
}
