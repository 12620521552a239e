import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { WebContext } from '../context.ts';
import { canvasWidth, fontSizesPx, truncateText, type BoundingBox } from '../../diagram/geometry.ts';
import {
  layoutDependencyColumn,
  layoutDependencyGraph,
  removeTransitiveEdges,
  type RoutedDependencyEdge,
} from '../../diagram/layered-layout.ts';
import { renderArrowhead, renderSvgIcon, roundedPath } from '../../diagram/svg.ts';
import { isFailure } from '../../diagnosis/health.ts';
import { html, type Html } from '../../markup/html.ts';
import { formatResourceKey, parseResourceKey } from '../../diagnosis/keys.ts';
import { followBlockingChain } from '../../diagnosis/root-cause.ts';
import { getStatusMessage, type ResourceSummary } from '../../diagnosis/summary.ts';
import { renderLegend } from './canvas.ts';
import { capitalize, getStatusLabel, isDown, resourcePagePath } from './components.ts';

export interface TopologyNode {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** Undefined if the resource does not exist. */
  readonly summary?: ResourceSummary | undefined;
  /** The OpenStack release that the service runs. */
  readonly release?: string | undefined;
}

/** An edge from a dependent resource to its dependency. Both are given as `Kind/namespace/name`. */
interface TopologyEdge {
  readonly from: string;
  readonly to: string;
  readonly blocking: boolean;
}

export function renderTopologyLegend(): Html {
  return renderLegend({ dependency: 'Depends on', blocked: 'Waits for' });
}

/**
 * Draws the dependency graph of one namespace. Each resource is to the right of its dependencies, or below them if
 * `isNarrow` is true. Edges to resources outside `nodes` are ignored. If A depends on B and B on C, a direct edge from
 * A to C is drawn only while C blocks A.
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
    removeTransitiveEdges(edges, ({ blocking }) => blocking),
  );
  const rootOf = (summary: ResourceSummary): ResourceSummary | undefined =>
    followBlockingChain(
      summary,
      (ref) => byKey.get(formatResourceKey({ ...ref, namespace: summary.namespace }))?.summary,
    ).at(-1);
  const isRootCause = (summary: ResourceSummary | undefined): boolean =>
    summary !== undefined && isFailure(summary.health) && rootOf(summary) === summary;
  const blockedClass = ({ from, to }: RoutedDependencyEdge): string => {
    if (!edges.some((edge) => edge.blocking && edge.from === from && edge.to === to)) return '';
    const { summary } = byKey.get(to) ?? {};
    return summary !== undefined && isRootCause(rootOf(summary)) ? 'blocked failed' : 'blocked waiting';
  };
  const focus =
    nodes.find(({ summary }) => isRootCause(summary)) ?? nodes.find(({ summary }) => summary?.health !== 'done');
  const [width, height] = [Math.max(layout.width, isNarrow ? 0 : canvasWidth), layout.height + 24];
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
        .map(({ edge, classes }) => {
          const end = edge.points.at(-1) ?? { x: 0, y: 0 };
          return html`<g class="edge ${classes}"
            ><path
              d="${isNarrow ? roundedPath(edge.points) : curvedPath(edge)}"
            />${renderArrowhead([{ x: end.x + (isNarrow ? -1 : 1), y: end.y }, end])}</g
          >`;
        })}
    </g>
    ${nodes.map((node) => {
      const key = formatResourceKey(node);
      const relations = edges
        .filter(({ from }) => from === key)
        .map(({ to, blocking }) => `${blocking ? 'waiting for' : 'depends on'} ${parseResourceKey(to).kind}`);
      const box = layout.boxes.get(key);
      return (
        box &&
        renderNode(context, node, box, { relations, isRootCause: isRootCause(node.summary), isFocus: node === focus })
      );
    })}
  </svg>`;
}

function renderNode(
  context: WebContext,
  node: TopologyNode,
  { x, y, width, height }: BoundingBox,
  { relations, isRootCause, isFocus }: { relations: readonly string[]; isRootCause: boolean; isFocus: boolean },
): Html {
  const { kind, namespace, name, summary, release = '' } = node;
  const { steps, workflow } = readProgress(context, node);
  const currentStep = steps.find(({ isDone }) => !isDone);
  const stepWidth = (width - 23) / steps.length;
  const status = summary === undefined ? 'Does not exist yet' : describeStatus(summary, workflow, currentStep?.name);
  const fit = (text: string, reserved: number): string => truncateText(text, fontSizesPx.note, width - reserved);
  const message = summary && getStatusMessage(summary);
  const label = [`${kind}/${name}`, status, isRootCause && 'root cause', ...relations, message]
    .filter(Boolean)
    .join(', ');
  const body = html`<title>${label}</title>
    <rect x="${x}" y="${y}" width="${width}" height="${height}" rx="10" />
    <rect class="ring" x="${x - 4}" y="${y - 4}" width="${width + 8}" height="${height + 8}" rx="14" />
    <circle cx="${x + 26}" cy="${y + 26}" r="14" />${renderSvgIcon(summary?.health ?? 'waiting', x + 19.2, y + 19.2)}
    <text class="name" x="${x + 48}" y="${y + 23}">${kind}</text>
    <text class="caption" x="${x + 48}" y="${y + 39}">${fit(name, 54)}</text>
    <text class="caption release" x="${x + width - 12}" y="${y + 23}">${release}</text>
    <text class="note" x="${x + 13}" y="${y + 59}">${fit(status, 18)}</text>
    <g class="steps"
      >${steps.map((step, index) => html`<rect class="${step.isDone ? 'done' : step === currentStep ? '' : 'later'}" x="${Math.round(x + 13 + index * stepWidth)}" y="${y + 67}" width="${Math.round(stepWidth - 3)}" height="4" rx="2" />`)}</g
    >
    ${isRootCause && html`<g class="flag"><rect x="${x + width - 96}" y="${y - 10}" width="86" height="19" rx="9.5" /><text x="${x + width - 53}" y="${y + 3.5}">Root cause</text></g>`}`;
  if (summary === undefined)
    return html`<g class="state absent" data-service="${kind}" role="img" aria-label="${label}">${body}</g>`;
  return html`<a
    class="state ${summary.health} ${isRootCause && 'here root-cause'}"
    id="service-${kind}-${namespace}-${name}"
    data-service="${kind}"
    href="${resourcePagePath(summary)}"
    ${isFocus && html`tabindex="0"`}
    >${body}</a
  >`;
}

function describeStatus(summary: ResourceSummary, workflow: string | undefined, step: string | undefined): string {
  const { health, cause, reason } = summary;
  if (health === 'waiting' && cause !== undefined)
    return `${isDown(summary) ? 'Unavailable, needs' : 'Waiting for'} ${cause.kind}`;
  const label = capitalize(getStatusLabel(summary));
  if (isFailure(health)) return `${label}: ${cause?.reason ?? reason}`;
  const work = health === 'active' ? (workflow ?? step) : undefined;
  return work === undefined ? label : `${label}: ${work}`;
}

/** Returns the provisioning steps of a resource and the state of its first active workflow. */
function readProgress({ view }: WebContext, node: TopologyNode) {
  const definition = view.kinds.find(({ declaration }) => declaration.kind === node.kind);
  const cr = definition && node.summary && view.find(definition, node);
  const { conditions = [], workflows } = (cr && readStoredStatus(cr)) ?? {};
  const steps = (definition?.stepNames ?? []).map((name) => ({
    name,
    isDone: conditions.some(({ type, status }) => type === name && status === 'True'),
  }));
  return { steps, workflow: workflows?.[0]?.state };
}

function curvedPath({ points }: RoutedDependencyEdge): string {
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
