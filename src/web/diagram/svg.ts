import { html, unescapedHtml, type Html } from '../html.ts';
import type { ResourceHealth } from '../health.ts';
import {
  fontSizesPx,
  estimateTextWidth,
  type DiagramLayout,
  type PositionedEdge,
  type PositionedNode,
  type Point,
} from './geometry.ts';
import { themeCss } from '../theme.ts';
import { healthIconPaths } from './icons.ts';

export interface StateAnnotation {
  readonly health?: ResourceHealth;
  /** A word or number shown below the state name. */
  readonly note?: string;
  readonly href?: string;
  /** True if this is the resource's current state. */
  readonly isCurrent?: boolean;
}

/** Dynamic information that is drawn on top of a state machine diagram. */
export interface DiagramOverlay {
  /** The health and note of each state, keyed by state ID. */
  readonly states?: Readonly<Record<string, StateAnnotation>>;
  /**
   * How each edge is highlighted, keyed by edge ID. `taken` is a recent transition, `enabled` is the transition that
   * happens next, and `blocked` is a transition whose guard is false.
   */
  readonly edges?: Readonly<Record<string, 'taken' | 'enabled' | 'blocked'>>;
  /** Accessible title for screen readers. */
  readonly title?: string;
  /** Whether to embed the style sheet, so that the SVG can be viewed as a separate file. */
  readonly isStandalone?: boolean;
}

/**
 * Renders a state machine diagram as SVG. Elements use CSS classes instead of inline styles, so the SVG works under a
 * strict Content Security Policy.
 */
export function renderSvg(geometry: DiagramLayout, overlay: DiagramOverlay = {}): string {
  const { width, height, nodes, edges } = geometry;
  const title = overlay.title ?? `${geometry.id} state machine`;
  const frames = nodes.filter((node) => node.type !== 'state');
  const states = nodes.filter((node) => node.type === 'state');
  return html`<svg
    xmlns="http://www.w3.org/2000/svg"
    class="diagram"
    viewBox="0 0 ${width} ${height}"
    width="${width}"
    height="${height}"
    role="group"
    aria-label="${title}"
  >
    <title>${title}</title>
    ${
      overlay.isStandalone === true
        ? html`<style>
              ${unescapedHtml(standaloneCss)}</style
            ><rect class="paper" width="${width}" height="${height}" />`
        : ''
    }
    <defs>
      ${['plain', 'taken', 'enabled', 'blocked'].map(
        (name) =>
          html`<marker
            id="tip-${name}"
            class="tip ${name}"
            viewBox="0 0 8 8"
            refX="7"
            refY="4"
            markerWidth="8"
            markerHeight="8"
            orient="auto"
            ><path d="M0 0 8 4 0 8z"
          /></marker>`,
      )}
    </defs>
    ${frames.map((node) => renderFrame(node, overlay))} ${edges.map((edge) => renderEdge(edge, overlay))}
    ${states.map((node) => renderState(node, overlay))} ${edges.map((edge) => renderEdgeLabel(edge, overlay))}
  </svg>`.text.replaceAll(/\n\s*/g, '\n');
}

function renderFrame(node: PositionedNode, { states = {} }: DiagramOverlay): Html {
  const { health, note } = states[node.id] ?? {};
  const name = node.type === 'frame' ? 'Active' : node.id;
  return html`<g class="${node.type} ${health ?? ''}" data-frame="${node.id}">
    <title>${node.description}</title>
    <rect x="${node.x}" y="${node.y}" width="${node.width}" height="${node.height}" rx="10" />
    <text class="name" x="${node.x + 16}" y="${node.y + 26}">${name}${note === undefined ? '' : ` ${note}`}</text>
  </g>`;
}

function renderState(node: PositionedNode, { states = {} }: DiagramOverlay): Html {
  const { health, note, href, isCurrent = false } = states[node.id] ?? {};
  const centerX = node.x + node.width / 2;
  const name = node.id.split('.').at(-1) ?? node.id;
  const noteText = note ?? '';
  const iconWidth = health !== undefined && noteText !== '' ? 16 : 0;
  const left = centerX - (estimateTextWidth(noteText, fontSizesPx.note) + iconWidth) / 2;
  const body = html`<title>${node.description}</title>
    <rect x="${node.x}" y="${node.y}" width="${node.width}" height="${node.height}" rx="8" />
    <text class="name" x="${centerX}" y="${node.y + (noteText === '' ? 31 : 22)}">${name}</text>
    ${noteText === '' ? '' : html`<text class="note" x="${centerX + iconWidth / 2}" y="${node.y + 40}">${noteText}</text>`}
    ${iconWidth === 0 || health === undefined ? '' : html`<path class="icon" transform="translate(${left} ${node.y + 29}) scale(0.85)" d="${healthIconPaths[health]}" />`}
    ${node.isInitial ? html`<circle class="initial" cx="${node.x}" cy="${node.y}" r="5" />` : ''}`;
  const label = [name, noteText].filter((word) => word !== '').join(', ');
  return href === undefined
    ? html`<g
        class="${['state', health, isCurrent && 'here'].filter(Boolean).join(' ')}"
        data-state="${node.id}"
        role="img"
        tabindex="${isCurrent ? 0 : -1}"
        aria-label="${isCurrent ? `${label}, current state` : label}"
        >${body}</g
      >`
    : html`<a href="${href}" class="state ${health ?? ''}" data-state="${node.id}" aria-label="${label}">${body}</a>`;
}

function renderEdge(edge: PositionedEdge, { edges = {} }: DiagramOverlay): Html {
  const mark = edges[edge.id];
  return html`<path
    class="edge ${edge.direction} ${mark ?? ''}"
    data-edge="${edge.id}"
    d="${roundedPath(edge.points)}"
    marker-end="url(#tip-${mark ?? 'plain'})"
  />`;
}

function renderEdgeLabel(edge: PositionedEdge, { edges = {} }: DiagramOverlay): Html | '' {
  const { labelBox: box, label, text } = edge;
  if (box === undefined) return '';
  const sources = edge.transitions.length > 1 ? `, from ${edge.transitions.map(({ from }) => from).join(', ')}` : '';
  return html`<g class="label ${edge.direction} ${edges[edge.id] ?? ''}" data-label="${edge.id}">
    <title>${label}${sources}</title>
    <rect x="${box.x}" y="${box.y}" width="${box.width}" height="${box.height}" rx="3" />
    <text x="${box.x + box.width / 2}" y="${box.y + box.height - 5}">${text}</text>
  </g>`;
}

/** Returns SVG path data for a polyline with rounded corners. */
function roundedPath(points: readonly Point[]): string {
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

/** The CSS rules for diagrams, shared by the web UI and standalone SVG files. */
export const diagramCss = `
.diagram text { font-family: ui-monospace, 'DejaVu Sans Mono', 'Liberation Mono', Menlo, Consolas, monospace; fill: var(--text); text-anchor: middle; }
.diagram rect { fill: var(--box); stroke: var(--line); stroke-width: 1.25; }
.diagram .name { font-size: ${fontSizesPx.title}px; font-weight: 600; }
.diagram .note { font-size: ${fontSizesPx.note}px; }
.diagram .icon { fill: none; stroke: var(--text); stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }
.diagram .actionRequired > rect { fill: var(--failed-tint); stroke: var(--failed); stroke-width: 4; }
.diagram .unknown > rect { stroke-dasharray: 4 4; }
.diagram .label text { font-size: ${fontSizesPx.label}px; fill: var(--line); }
.diagram .label > rect { fill: var(--paper); stroke: none; }
.diagram .frame > rect, .diagram .compound > rect { fill: none; stroke-dasharray: 2 4; }
.diagram .frame > .name, .diagram .compound > .name { text-anchor: start; font-weight: 400; fill: var(--line); }
.diagram .paper { fill: var(--paper); stroke: none; }
.diagram .initial { fill: var(--line); }
.diagram .edge { fill: none; stroke: var(--line); stroke-width: 1.25; }
.diagram .edge.backward, .diagram .edge.other { stroke-opacity: 0.55; }
.diagram .tip { fill: var(--line); }
.diagram .active > rect { fill: var(--active-tint); stroke: var(--active); stroke-width: 3; }
.diagram .active > .note { fill: var(--active); }
.diagram .done > rect { fill: var(--done-tint); stroke: var(--done); }
.diagram .done > .note { fill: var(--done); }
.diagram .waiting > rect { fill: var(--waiting-tint); stroke: var(--waiting); stroke-width: 3; stroke-dasharray: 8 4; }
.diagram .waiting > .note { fill: var(--waiting); }
.diagram .failed > rect { fill: var(--failed-tint); stroke: var(--failed); stroke-width: 4; }
.diagram .failed > .note { fill: var(--failed); }
.diagram .paused > rect { fill: var(--paused-tint); stroke: var(--paused); stroke-width: 3; stroke-dasharray: 1 5; stroke-linecap: round; }
.diagram .paused > .note { fill: var(--paused); }
.diagram .edge.taken { stroke: var(--done); stroke-width: 2; stroke-opacity: 1; }
.diagram .edge.enabled { stroke: var(--active); stroke-width: 2.5; stroke-opacity: 1; }
.diagram .edge.blocked { stroke: var(--waiting); stroke-width: 2; stroke-dasharray: 6 4; stroke-opacity: 1; }
.diagram .tip.taken { fill: var(--done); }
.diagram .tip.enabled { fill: var(--active); }
.diagram .tip.blocked { fill: var(--waiting); }
.diagram .label.blocked text { fill: var(--waiting); }
`;

const standaloneCss = themeCss + diagramCss;
