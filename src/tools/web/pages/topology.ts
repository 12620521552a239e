import { isFault } from '../../../machines/engine/status/problem.ts';
import type { WorkflowProgress } from '../../../machines/engine/status/workflow-status.ts';
import type { WebContext } from '../context.ts';
import { canvasWidth, fontSizesPx, truncateText, type BoundingBox } from '../../diagram/geometry.ts';
import {
  layoutDependencyColumn,
  layoutDependencyGraph,
  removeTransitiveEdges,
  type RoutedDependencyEdge,
} from '../../diagram/layered-layout.ts';
import { renderArrowhead, renderSvgIcon, roundedPath } from '../../diagram/svg.ts';
import { isDown, isFailure, type ResourceHealth } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { formatResourceKey, parseResourceKey } from '../../diagnosis/keys.ts';
import { listRootCauses } from '../../diagnosis/problems.ts';
import { getStatusMessage, type ResourceSummary } from '../../diagnosis/summary.ts';
import { describeRunningRelease } from '../running-release.ts';
import { renderLegend } from './canvas.ts';
import { capitalize, getStatusLabel, getTone, listProblemMessages, resourcePagePath } from './components.ts';

export interface TopologyNode {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** Undefined if the resource does not exist. */
  readonly summary?: ResourceSummary | undefined;
}

/** An edge from a dependent resource to its dependency. Both are given as `Kind/namespace/name`. */
interface TopologyEdge {
  readonly from: string;
  readonly to: string;
  readonly blocking: boolean;
  readonly owned?: boolean;
}

export function renderTopologyLegend(): Html {
  return renderLegend({ dependency: 'Depends on', blocked: 'Waits for' });
}

/**
 * Draws the dependency graph of one namespace. Each resource is to the right of its dependencies, or below them if
 * `isNarrow` is true. Edges to resources outside `nodes` are ignored. Every dependency is drawn. The edge from an owner
 * to a component is omitted if other edges already lead there, unless the component blocks the owner.
 */
export function renderTopologySvg(
  context: WebContext,
  nodes: readonly TopologyNode[],
  allEdges: readonly TopologyEdge[],
  isNarrow: boolean,
): Html {
  const byKey = new Map(nodes.map((node) => [formatResourceKey(node), node]));
  const edges = allEdges.filter(({ from, to }) => byKey.has(from) && byKey.has(to));
  const layout = (isNarrow ? layoutDependencyColumn : layoutDependencyGraph)(
    [...byKey.keys()],
    removeTransitiveEdges(edges, ({ blocking, owned }) => blocking || owned !== true),
  );
  const faults = listRootCauses(nodes.flatMap(({ summary }) => summary ?? [])).filter(
    ({ problem }) => isFault(problem) && problem.cause === undefined,
  );
  const isRootCause = (summary: ResourceSummary | undefined): boolean =>
    faults.some(({ resource }) => resource === summary);
  const blockedClass = ({ from, to }: RoutedDependencyEdge): string => {
    if (!edges.some((edge) => edge.blocking && edge.from === from && edge.to === to)) return '';
    const { summary } = byKey.get(to) ?? {};
    return faults.some(({ resource, affected }) => summary && [resource, ...affected].includes(summary))
      ? 'blocked failed'
      : 'blocked waiting';
  };
  const focus =
    nodes.find(({ summary }) => isRootCause(summary)) ?? nodes.find(({ summary }) => summary?.health !== 'done');
  const [width, height] = [Math.max(layout.width, isNarrow ? 0 : canvasWidth), layout.height + 24];
  const renderEdge = ({ points }: RoutedDependencyEdge, classes: string): Html => {
    const end = points.at(-1) ?? { x: 0, y: 0 };
    // Draw from the dependency, so that the dashes of merged edges coincide.
    const path = (isNarrow ? roundedPath : curvedPath)(points.toReversed());
    const tip = renderArrowhead([{ x: end.x + (isNarrow ? -1 : 1), y: end.y }, end]);
    return html`<g class="edge ${classes}"><path d="${path}" />${tip}</g>`;
  };
  return html`<svg
    class="diagram topology ${isNarrow && 'narrow'}"
    viewBox="${(layout.width - width) / 2} -16 ${width} ${height}"
    width="${width}"
    height="${height}"
    role="group"
    aria-label="Dependency graph"
  >
    <g>
      ${layout.edges
        .map((edge) => ({ edge, classes: blockedClass(edge) }))
        .toSorted((a, b) => a.classes.length - b.classes.length)
        .map(({ edge, classes }) => renderEdge(edge, classes))}
    </g>
    ${nodes.map((node) => {
      const key = formatResourceKey(node);
      const relations = edges
        .filter(({ from }) => from === key)
        .map(({ to, blocking }) => `${blocking ? 'waiting for' : 'depends on'} ${parseResourceKey(to).kind}`);
      const box = layout.boxes.get(key);
      const details = { relations, isRootCause: isRootCause(node.summary), isFocus: node === focus };
      const own = layout.edges.filter(({ from }) => from === key).map((edge) => renderEdge(edge, 'selected'));
      return box && html`${renderNode(context, node, box, details)}<g class="highlight">${own}</g>`;
    })}
  </svg>`;
}

function renderNode(
  context: WebContext,
  node: TopologyNode,
  { x, y, width, height }: BoundingBox,
  { relations, isRootCause, isFocus }: { relations: readonly string[]; isRootCause: boolean; isFocus: boolean },
): Html {
  const { kind, namespace, name, summary } = node;
  const release = summary === undefined ? '' : describeRunningRelease(context.view, node);
  const progress = readProgress(context, node);
  const status = summary === undefined ? 'Does not exist yet' : describeStatus(summary, progress?.state);
  const fit = (text: string, reserved: number): string => truncateText(text, fontSizesPx.note, width - reserved);
  const messages = summary === undefined ? [] : [getStatusMessage(summary), ...listProblemMessages(summary)];
  const { color, icon } = getAppearance(summary);
  const label = [
    `${kind}/${name}`,
    release && `runs ${release}`,
    status,
    summary && isDown(summary) && 'unavailable',
    isRootCause && 'root cause',
    ...relations,
    ...new Set(messages),
  ]
    .filter(Boolean)
    .join(', ');
  const body = html`<title>${label}</title>
    <rect x="${x}" y="${y}" width="${width}" height="${height}" rx="10" />
    <rect class="ring" x="${x - 4}" y="${y - 4}" width="${width + 8}" height="${height + 8}" rx="14" />
    <circle cx="${x + 26}" cy="${y + 26}" r="14" />${renderSvgIcon(icon, x + 19.2, y + 19.2)}
    <text class="name" x="${x + 48}" y="${y + 23}">${kind}</text>
    <text class="caption" x="${x + 48}" y="${y + 39}">${fit(name, release.includes('+') ? 116 : 54)}</text>
    ${release.split(/ (?=\+)/).map((line, index) => html`<text class="caption release" x="${x + width - 12}" y="${y + 23 + 16 * index}">${line}</text>`)}
    <text class="note" x="${x + 13}" y="${y + (progress ? 56 : 63)}">${fit(status, 18)}</text>
    ${progress && renderProgress(progress, x + 13, y + 66, width - 25)}
    ${isRootCause && html`<g class="flag"><rect x="${x + width - 96}" y="${y - 10}" width="86" height="19" rx="9.5" /><text x="${x + width - 53}" y="${y + 3.5}">Root cause</text></g>`}
    ${summary && isDown(summary) && html`<g class="flag outage"><rect x="${x + 10}" y="${y - 10}" width="86" height="19" rx="9.5" /><text x="${x + 53}" y="${y + 3.5}">Unavailable</text></g>`}`;
  if (summary === undefined)
    return html`<g class="state absent" data-service="${kind}" role="img" aria-label="${label}">${body}</g>`;
  return html`<a
    class="state ${color} ${isRootCause && 'here root-cause'}"
    id="service-${kind}-${namespace}-${name}"
    data-service="${kind}"
    href="${resourcePagePath(summary)}"
    ${isFocus && html`tabindex="0"`}
    >${body}</a
  >`;
}

/** A diagram has no style for a warning, so it uses an amber exclamation mark. */
function getAppearance(summary: ResourceSummary | undefined): Record<'color' | 'icon', ResourceHealth> {
  const tone = summary === undefined ? 'waiting' : getTone(summary);
  return tone === 'warned' ? { color: 'waiting', icon: 'actionRequired' } : { color: tone, icon: tone };
}

function describeStatus(summary: ResourceSummary, step: string | undefined): string {
  const { health, cause, problems } = summary;
  if (health === 'waiting' && cause !== undefined) return `Waiting for ${cause.kind}`;
  const label = capitalize(getStatusLabel(summary));
  if (isFailure(health))
    return `${label}: ${[...new Set(problems.filter(isFault).map(({ reason }) => reason))].join(', ')}`;
  const work = health === 'active' ? step : undefined;
  return work === undefined ? label : `${label}: ${work}`;
}

function renderProgress({ step, total }: WorkflowProgress, x: number, y: number, width: number): Html {
  const length = width - 80;
  return html`<g class="steps">
    <rect class="later" x="${x}" y="${y}" width="${length}" height="4" rx="2" />
    <rect x="${x}" y="${y}" width="${Math.round((length * (step - 0.5)) / total)}" height="4" rx="2" />
    <text class="caption" x="${x + width}" y="${y + 6}">Step ${step} of ${total}</text>
  </g>`;
}

/** Returns the progress of a first deployment or of a running workflow, or undefined if there is neither. */
function readProgress({ view }: WebContext, { kind, summary }: TopologyNode) {
  const { stepNames = [] } = view.kinds.find(({ declaration }) => declaration.kind === kind) ?? {};
  const index = ['Pending', ...stepNames].indexOf(summary?.state ?? '');
  const state = stepNames[index];
  if (state !== undefined) return { state, step: index + 1, total: stepNames.length };
  return summary?.workflows?.find(({ category, step }) => category === 'planned' && step > 0);
}

function curvedPath(points: RoutedDependencyEdge['points']): string {
  return points
    .map(({ x, y }, index) => {
      const before = points[index - 1];
      if (before === undefined) return `M${x} ${y}`;
      const middle = (before.x + x) / 2;
      // An edge is straight within a column and curved between columns.
      return before.y === y ? `L${x} ${y}` : `C${middle} ${before.y} ${middle} ${y} ${x} ${y}`;
    })
    .join('');
}
