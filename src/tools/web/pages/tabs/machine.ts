import { HttpProblemError } from '../../api/problem.ts';
import { inspectedCanvasWidth, shortStateName, type DiagramLayout } from '../../../diagram/geometry.ts';
import { getResourceDiagram, layoutStateMachine } from '../../../diagram/layout.ts';
import { selectVisibleNodes, type VisibleNodes } from '../../../diagram/visible-nodes.ts';
import { renderSvg, type DiagramInteraction } from '../../../diagram/svg.ts';
import { findFrameIndex, type ReplayFrame } from '../../../diagnosis/history/replay.ts';
import { listStateVisits } from '../../../diagnosis/history/visits.ts';
import { html, unescapedHtml, type Html } from '../../../markup/html.ts';
import {
  buildResourceOverlay,
  currentMoment,
  findEdge,
  labelBlockedEdges,
  pastMoment,
  type MachineMoment,
} from '../../../diagram/overlay.ts';
import { hasNarrowScreen, renderChart, renderLegend } from '../canvas.ts';
import {
  renderDownloadLinks,
  renderIcon,
  renderIconLink,
  renderTimestamp,
  resourcePagePath,
  withQuery,
} from '../components.ts';
import { renderMachineDetails } from './machine-details.ts';
import type { ResourceTabContext } from './tab.ts';
import type { IconName } from '../icon-shapes.ts';

/** Returns the URL of the current view with some query parameters changed. An undefined value removes a parameter. */
type LinkBuilder = (changes: Readonly<Partial<Record<'at' | 'select' | 'show', string | undefined>>>) => string;

/** When the page shows the current state, it animates the transitions of the last 5 seconds. */
const pulseWindowMs = 5_000;

/**
 * Renders the state diagram of a resource. These query parameters determine the view:
 *
 * - `at`: a `ReplayFrame` key or an RFC 3339 time. The diagram shows the recorded state at that time.
 * - `select`: the ID of the state or the transition that the details panel describes.
 * - `show`: a comma-separated list of the regions to show with all their states.
 *
 * @throws A 400 `HttpProblemError` if `at` is not a time.
 */
export function renderMachineTab(tab: ResourceTabContext, width = inspectedCanvasWidth): Html {
  const { context, kind, cr, summary, request, query, href } = tab;
  const { at, select, show } = query;
  const link: LinkBuilder = (changes) => withQuery(href, { ...query, ...changes });
  const now = currentMoment(kind, cr, summary);
  const { requested, index, moment, frame } = selectMoment(now, at);
  const skipped = listSkippedStates(tab, now, moment);
  const geometry = getResourceDiagram(kind, skipped, moment.workflowStates);
  const overlay = buildResourceOverlay(geometry, moment);
  const selected =
    [...geometry.nodes, ...geometry.edges].find(({ id }) => id === select)?.id ?? findTaken(geometry, frame);
  const subject = selected ?? overlay.focus ?? moment.state;
  const expanded = show?.split(',') ?? [];
  const current = [moment.state, ...(overlay.hasFailedStep ? [] : moment.workflowStates)];
  const visible = selectVisibleNodes(geometry, current, subject, expanded);
  const edges = labelBlockedEdges(visible.edges, overlay);
  const layout = layoutStateMachine(geometry, { ...visible, edges }, hasNarrowScreen(request), width);
  const recent = frame
    ? [frame]
    : now.frames.filter((each) => context.view.now() - Date.parse(each.at) < pulseWindowMs);
  const svg = renderSvg(layout, overlay, {
    selected,
    href: (id) => link({ select: id }),
    pulses: listPulses(geometry, recent),
  });
  const chart = renderChart('diagram', 'State machine', unescapedHtml(svg), {
    heading: renderReplayControls(now.frames, index, link),
    actions:
      !frame && renderDownloadLinks(`/api/v1${resourcePagePath(summary)}/graph`, `${summary.kind}-${summary.name}`),
    notice: requested === -1 && html`<p class="callout">The recorded history does not reach back to ${at}.</p>`,
    footer: html`${renderLaneToggles(visible, moment, expanded, link)}
    ${renderLegend({ taken: 'Taken', blocked: 'Waiting', back: 'Step runs again', final: 'Final state' })}`,
  });
  return html`${chart}
  ${renderMachineDetails({ ...tab, geometry }, { subject, overlay, moment, frame, isSelected: selected !== undefined && selected === select, link: (id) => link({ select: id }) })}`;
}

/** Returns the ID of the edge that a frame took, or of its target if the workflow passed several states at once. */
function findTaken(geometry: DiagramLayout, frame: ReplayFrame | undefined): string | undefined {
  return frame && (findEdge(geometry, frame) ?? geometry.nodes.find(({ id }) => id === frame.to))?.id;
}

/**
 * Returns the state of the resource at the time `at`, or its current state if `at` is undefined. If the history starts
 * after `at`, it returns the state after the first recorded transition and sets `requested` to -1.
 */
function selectMoment(now: MachineMoment, at: string | undefined) {
  const requested = at === undefined ? undefined : requireFrameIndex(now.frames, at);
  if (requested === undefined || now.frames.length === 0) return { requested, moment: now };
  const index = Math.max(0, requested);
  return { requested, index, moment: pastMoment(now, index), frame: now.frames[index] };
}

/**
 * Returns the workflow states that have nothing to do for the current spec. When the page shows a past
 * state, it excludes the states in which the resource spent time, because the spec may have been different then.
 */
function listSkippedStates(
  { evaluation, kind, cr }: ResourceTabContext,
  now: MachineMoment,
  moment: MachineMoment,
): string[] {
  if (typeof evaluation === 'string') return [];
  const worked = moment === now ? [] : listStateVisits(kind, cr).filter(({ start, end }) => end !== start);
  return evaluation.skippedStates.filter((id) => !worked.some(({ state }) => state === id));
}

function requireFrameIndex(frames: readonly ReplayFrame[], at: string): number {
  const index = findFrameIndex(frames, at);
  if (index === undefined)
    throw new HttpProblemError(400, 'Invalid time', 'at must be an RFC 3339 time, such as 2026-03-01T02:30:00Z.');
  return index;
}

/**
 * Returns the edge animations for a list of transitions. Transitions of one region in the same reconcile have the same
 * timestamp, so they get increasing delays and play one after another.
 */
function listPulses(
  geometry: DiagramLayout,
  frames: readonly ReplayFrame[],
): NonNullable<DiagramInteraction['pulses']> {
  return frames.flatMap((frame, index) => {
    const edge = findEdge(geometry, frame)?.id;
    const earlier = frames.slice(0, index).filter(({ at, workflow }) => at === frame.at && workflow === frame.workflow);
    return edge === undefined ? [] : [{ edge, key: frame.key, delay: earlier.length }];
  });
}

/** Renders a toggle link for each region of the diagram that the user can expand or collapse. */
function renderLaneToggles(
  { expandable }: VisibleNodes,
  { workflowStates }: MachineMoment,
  expanded: readonly string[],
  link: LinkBuilder,
): Html {
  return html`<div class="toolbar">
    ${expandable.map(({ lane: { id, description }, isPartial }) => {
      const isOpen = expanded.includes(id);
      const show = (isOpen ? expanded.filter((other) => other !== id) : [...expanded, id]).join(',') || undefined;
      const state = workflowStates.find((candidate) => candidate.startsWith(`${id}.`)) ?? '';
      return html`<a
        class="chip"
        id="lane-${id}"
        href="${link({ show })}"
        aria-expanded="${String(isOpen)}"
        title="${description}"
        >${renderIcon(isOpen ? 'minus' : 'plus')}${id === 'Deleting' ? 'Pause and deletion' : id}
        <span class="note">${isPartial ? 'all states' : shortStateName(state)}</span></a
      >`;
    })}
  </div>`;
}

/**
 * Renders the replay buttons and slider. The slider has a position for each recorded transition, and a last position
 * for the current state.
 */
function renderReplayControls(frames: readonly ReplayFrame[], index: number | undefined, link: LinkBuilder): Html {
  if (frames.length === 0) return html`<div class="replay note">No transitions recorded yet</div>`;
  const position = index ?? frames.length;
  const frame = frames[position];
  const step = (id: string, icon: IconName, label: string, target: number): Html =>
    renderIconLink(id, icon, label, link({ at: frames[target]?.key }));
  return html`<div class="replay ${frame === undefined ? '' : 'past'}" role="group" aria-label="Replay">
    <div class="button-group">
      ${step('replay-previous', 'chevron-left', 'Previous transition', Math.max(0, position - 1))}
      <button
        type="button"
        class="button icon-only needs-script"
        id="replay-play"
        aria-pressed="false"
        aria-label="Play the history"
        title="Play the history"
        data-preserve
      >
        ${renderIcon('play')}${renderIcon('pause')}
      </button>
      ${step('replay-next', 'chevron-right', 'Next transition', position + 1)}
    </div>
    <input
      type="range"
      class="needs-script"
      id="replay-slider"
      min="0"
      max="${frames.length}"
      value="${position}"
      data-frames="${frames.map(({ key }) => key).join(' ')}"
      aria-label="Position in the history"
      aria-valuetext="${frame === undefined ? 'Live' : `${frame.from} to ${frame.to} at ${frame.at}`}"
    />
    <p id="replay-position">
      ${
        frame === undefined
          ? html`<span class="note hint">Current state. Move the slider to replay the history.</span>`
          : html`<strong>${renderTimestamp(frame.at)}</strong>
              <span class="note">${position + 1} of ${frames.length}</span>
              <a class="button small primary" id="replay-live" href="${link({ at: undefined })}">Back to live</a>`
      }
    </p>
  </div>`;
}
