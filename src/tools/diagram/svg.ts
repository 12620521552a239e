import { html, unescapedHtml, type Html } from '../markup/html.ts';
import type { ResourceHealth } from '../diagnosis/health.ts';
import { themeCss } from '../markup/theme.ts';
import {
  inspectedCanvasWidth,
  fontSizesPx,
  estimateTextWidth,
  labelLineHeight,
  shortStateName,
  truncateText,
  type DiagramLayout,
  type PositionedEdge,
  type PositionedNode,
  type Point,
} from './geometry.ts';
import { liveFrameId } from './graph.ts';
import { healthIconPaths } from './icons.ts';
import { diagramCss } from './style.ts';

export interface StateAnnotation {
  readonly health?: ResourceHealth;
  /** A short text, shown below the name of a state or next to the title of a region. */
  readonly note?: string;
  /** True if this is the resource's current state. */
  readonly isCurrent?: boolean;
}

export interface EdgeAnnotation {
  /**
   * `taken` is a transition that led to the current state. `blocked` is one whose guard is not satisfied yet.
   * `possible` is one that a reader who steps through the machine can choose.
   */
  readonly mark: 'taken' | 'blocked' | 'possible';
  /** For a blocked transition, the health of the step or state that blocks it. It determines the edge's color. */
  readonly health?: ResourceHealth;
}

/** Dynamic information that is drawn on top of a state machine diagram. */
export interface DiagramOverlay {
  /** The annotations of states and regions, keyed by node ID. */
  readonly states?: Readonly<Record<string, StateAnnotation>>;
  /** The annotations of edges, keyed by edge ID. */
  readonly edges?: Readonly<Record<string, EdgeAnnotation>>;
  /** The ID of the state or edge that best explains the resource's status. Keyboard navigation starts there. */
  readonly focus?: string;
  /** Accessible title for screen readers. */
  readonly title?: string;
  /** Whether to embed the style sheet, so that the SVG can be viewed as a separate file. */
  readonly isStandalone?: boolean;
}

/** The interactive parts of a diagram in the web UI. */
export interface DiagramInteraction {
  /** Returns the link target of a state or an edge, or undefined if it is not a link. */
  readonly href?: (id: string) => string | undefined;
  /** The ID of the selected state or edge. */
  readonly selected?: string | undefined;
  /**
   * The edges to animate. `key` identifies the recorded transition, so that a page update does not repeat its
   * animation. `delay` is the number of animations that play before this one.
   */
  readonly pulses?: readonly { readonly edge: string; readonly key: string; readonly delay: number }[];
}

type RenderOptions = DiagramOverlay & DiagramInteraction;

/**
 * Renders a state machine diagram as SVG. Elements use CSS classes instead of inline styles, so the SVG works under a
 * strict Content Security Policy.
 */
export function renderSvg(
  geometry: DiagramLayout,
  overlay: DiagramOverlay = {},
  interaction: DiagramInteraction = {},
): string {
  const { width, nodes, edges } = geometry;
  // A separate file has a heading above the diagram.
  const top = overlay.isStandalone === true ? -44 : 0;
  const height = geometry.height - top;
  const title = overlay.title ?? `${geometry.id} state machine`;
  const states = nodes.filter((node) => node.type === 'state');
  const targets = [...states, ...edges.filter(({ labelBox }) => labelBox !== undefined)].map(({ id }) => id);
  const focus = [interaction.selected, overlay.focus].find((id) => targets.includes(id ?? '')) ?? targets[0] ?? '';
  const options = { ...overlay, ...interaction, focus };
  // Edges can share a part of their line, which then has the color of the marked edge.
  const isMarked = ({ id }: PositionedEdge): number => Number(overlay.edges?.[id] !== undefined);
  const markedLast = edges.toSorted((a, b) => isMarked(a) - isMarked(b));
  const pulses = (interaction.pulses ?? []).flatMap(({ edge, key, delay }) => {
    const points = edges.find(({ id }) => id === edge)?.points;
    return points === undefined
      ? []
      : html`<path
          id="pulse-${key}"
          class="pulse delay-${Math.min(delay, 3)}"
          pathLength="1"
          d="${roundedPath(points)}"
        />`;
  });
  return html`<svg
    xmlns="http://www.w3.org/2000/svg"
    class="${classNames('diagram', width < inspectedCanvasWidth && 'narrow')}"
    viewBox="0 ${top} ${width} ${height}"
    width="${width}"
    height="${height}"
    role="group"
    aria-label="${title}"
  >
    ${
      overlay.isStandalone === true
        ? html`<title>${title}</title>
            <style>
              ${unescapedHtml(themeCss + diagramCss)}</style
            ><rect class="paper" y="${top}" width="${width}" height="${height}" /><text class="heading" x="32" y="-15"
              >${title}</text
            >`
        : ''
    }
    <g>${nodes.filter((node) => node.type !== 'state').map((node) => renderLane(node, options))}</g>
    <g>${markedLast.map((edge) => renderEdge(edge, options))}</g>
    <g>${states.map((node) => renderState(node, options))}</g>
    <g>${edges.map((edge) => renderEdgeLabel(edge, options))}</g>
    <g>${pulses}</g>
  </svg>`.text.replaceAll(/\n\s*/g, '\n');
}

/** Returns the title that the diagram shows for a region: `Provisioning`, or otherwise the region's ID. */
export function laneTitle(id: string): string {
  return id === liveFrameId ? 'Provisioning' : id;
}

function renderLane({ id, description, x, y, width, height }: PositionedNode, { states = {} }: RenderOptions): Html {
  const { health, note = description } = states[id] ?? {};
  const left = x + 30 + estimateTextWidth(laneTitle(id), fontSizesPx.title, 'bold') + 12;
  const noteX = left + (health === undefined ? 0 : 19);
  return html`<g class="${classNames('region', health)}" data-frame="${id}">
    <rect x="${x}" y="${y}" width="${width}" height="${height}" rx="10" />
    <text class="name" x="${x + 30}" y="${y + 26}">${laneTitle(id)}</text>
    ${health === undefined ? '' : renderSvgIcon(health, left, y + 15)}
    <text class="note" x="${noteX}" y="${y + 26}"
      ><title>${note}</title>${truncateText(note, fontSizesPx.note, x + width - noteX - 20)}</text
    >
  </g>`;
}

/** Renders the icon of a health value, 14 pixels wide, with its top left corner at the given point. */
export function renderSvgIcon(health: ResourceHealth, x: number, y: number): Html {
  return html`<path class="glyph" transform="translate(${x} ${y}) scale(0.85)" d="${healthIconPaths[health]}" />`;
}

function renderState(node: PositionedNode, options: RenderOptions): Html {
  const { id, x, y, width, height } = node;
  const { health, note = '', isCurrent = false } = options.states?.[id] ?? {};
  const [centerX, centerY] = [x + width / 2, y + height / 2];
  const iconWidth = health !== undefined && note !== '' ? 17 : 0;
  const left = centerX - (estimateTextWidth(note, fontSizesPx.note) + iconWidth) / 2;
  const body = html`<title>${node.description}</title>
    <rect x="${x}" y="${y}" width="${width}" height="${height}" rx="8" />
    <rect class="ring" x="${x - 4}" y="${y - 4}" width="${width + 8}" height="${height + 8}" rx="12" />
    ${node.isFinal && html`<rect class="inner" x="${x + 3}" y="${y + 3}" width="${width - 6}" height="${height - 6}" rx="5" />`}
    <text class="name" x="${centerX}" y="${centerY + (note === '' ? 5 : -4)}">${shortStateName(id)}</text>
    ${note === '' ? '' : html`<text class="note" x="${centerX + iconWidth / 2}" y="${centerY + 15}">${note}</text>`}
    ${iconWidth === 0 || health === undefined ? '' : renderSvgIcon(health, left, centerY + 4)}
    ${node.isInitial ? html`<path class="initial" d="M${x - 22} ${centerY}a4 4 0 1 0 0-.1m8 .1h8v-3l5 3-5 3v-3" />` : ''}`;
  const label = [id.replace('.', ' '), note, node.isFinal && 'final state', isCurrent && 'current state']
    .filter(Boolean)
    .join(', ');
  const classes = classNames(
    'state',
    health,
    isCurrent && 'here',
    node.category === 'fault' && 'fault',
    node.isFinal && 'final',
  );
  return renderTarget(id, html`class="${classes}" data-state="${id}" aria-label="${label}"`, body, options);
}

/**
 * Wraps a state or an edge label in a link, if `href` returns one for it. The Tab key stops only at the link whose ID
 * is `focus`. The arrow keys move to the other links.
 */
function renderTarget(id: string, attributes: Html, body: Html, { href, selected, focus }: RenderOptions): Html {
  const target = href?.(id);
  if (target === undefined) return html`<g ${attributes} role="img">${body}</g>`;
  return html`<a
    ${attributes}
    id="diagram-${id}"
    href="${target}"
    tabindex="${id === focus ? 0 : -1}"
    ${id === selected ? html`aria-current="true"` : ''}
    >${body}</a
  >`;
}

function edgeClasses({ id, text }: PositionedEdge, { edges = {} }: RenderOptions): string {
  return classNames(text === '' && 'repeat', edges[id]?.mark, edges[id]?.health);
}

function renderEdge(edge: PositionedEdge, options: RenderOptions): Html {
  const classes = classNames('edge', edgeClasses(edge, options), edge.id === options.selected && 'selected');
  return html`<g class="${classes}" data-edge="${edge.id}"
    ><title>${edge.label}</title><path d="${roundedPath(edge.points)}" />${renderArrowhead(edge.points)}</g
  >`;
}

/** Renders the arrowhead at the end of a polyline. Unlike an SVG marker, it inherits the color of its edge. */
export function renderArrowhead(points: readonly Point[]): Html | '' {
  const [before, tip] = points.slice(-2);
  if (before === undefined || tip === undefined) return '';
  const angle = Math.round((Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI);
  return html`<path class="tip" transform="translate(${formatPoint(tip)}) rotate(${angle})" d="M0 0l-7-3.5v7z" />`;
}

function renderEdgeLabel(edge: PositionedEdge, options: RenderOptions): Html | '' {
  const { id, from, to, labelBox: box, text } = edge;
  if (box === undefined) return '';
  const body = html`<rect x="${box.x}" y="${box.y}" width="${box.width}" height="${box.height}" rx="6" />
    ${box.lines.map((line, index) => html`<text x="${box.x + box.width / 2}" y="${box.y + (index + 1) * labelLineHeight}">${line}</text> `)}`;
  const clock =
    options.edges?.[id]?.mark === 'blocked' &&
    html`<circle
        cx="${box.x}"
        cy="${box.y + box.height}"
        r="8"
      />${renderSvgIcon('waiting', box.x - 6.8, box.y + box.height - 6.8)}`;
  const label = [text, `transition from ${laneTitle(from)} to ${to}`, options.edges?.[id]?.mark].filter(Boolean);
  const attributes = html`class="label ${edgeClasses(edge, options)}" data-label="${id}"
  aria-label="${label.join(', ')}"`;
  return renderTarget(id, attributes, html`${body}${clock}`, options);
}

function classNames(...names: readonly (string | false | undefined)[]): string {
  return names.filter(Boolean).join(' ');
}

/** Returns SVG path data for a polyline with rounded corners. */
export function roundedPath(points: readonly Point[]): string {
  return points
    .map((point, index) => {
      const before = points[index - 1];
      const after = points[index + 1];
      if (before === undefined) return `M${formatPoint(point)}`;
      if (after === undefined) return `L${formatPoint(point)}`;
      return `L${formatPoint(towards(point, before))}Q${formatPoint(point)} ${formatPoint(towards(point, after))}`;
    })
    .join('');
}

function towards(from: Point, to: Point): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const fraction = length === 0 ? 0 : Math.min(6, length / 2) / length;
  return { x: from.x + (to.x - from.x) * fraction, y: from.y + (to.y - from.y) * fraction };
}

function formatPoint({ x, y }: Point): string {
  return `${Math.round(x * 10) / 10} ${Math.round(y * 10) / 10}`;
}
