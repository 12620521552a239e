import type { StateMachineGraph, GraphEdge, GraphNode } from './graph.ts';

/**
 * A state machine graph with coordinates, in pixels from the top left corner. `layoutStateMachine` computes it
 * and `renderSvg` draws it.
 */
export interface DiagramLayout extends Omit<StateMachineGraph, 'nodes' | 'edges'> {
  readonly width: number;
  readonly height: number;
  readonly nodes: readonly PositionedNode[];
  readonly edges: readonly PositionedEdge[];
}

export interface BoundingBox {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface PositionedNode extends GraphNode, BoundingBox {}

export interface PositionedEdge extends GraphEdge {
  /** The points of the edge's polyline, from source to arrowhead. */
  readonly points: readonly Point[];
  readonly labelBox?: LabelBox;
}

export interface LabelBox extends BoundingBox {
  readonly lines: readonly string[];
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The width of a diagram in pixels. It matches the content area of a window that is 1440 pixels wide. */
export const canvasWidth = 1150;
/** The width of a diagram that has the inspector next to it. */
export const inspectedCanvasWidth = 920;

export const fontSizesPx = { title: 12.5, note: 11.5, label: 11 } as const;
export const labelLineHeight = 13;

/** Returns the name of a state without its parent, such as `Stopped` for `Deleting.Stopped`. */
export function shortStateName(id: string): string {
  return id.slice(id.lastIndexOf('.') + 1);
}

/**
 * Approximate character widths, as a fraction of the font size. They are taken from DejaVu Sans, the widest common
 * system font.
 */
const characterWidths: readonly (readonly [RegExp, number])[] = [
  [/[ijlI.,:;' /]/, 0.32],
  [/[frt()-]/, 0.41],
  [/[mwMW…]/, 0.95],
  [/[A-Z]/, 0.72],
  [/[cszkvxy]/, 0.56],
];

/** Estimates the width of a text without a browser. The font size and the result are in pixels. */
export function estimateTextWidth(text: string, size: number, weight: 'normal' | 'bold' = 'normal'): number {
  const ems = [...text].reduce(
    (sum, character) => sum + (characterWidths.find(([pattern]) => pattern.test(character))?.[1] ?? 0.635),
    0,
  );
  return Math.ceil(ems * size * (weight === 'bold' ? 1.14 : 1));
}

/** Shortens a text with an ellipsis, so that it fits into `width` pixels. */
export function truncateText(text: string, size: number, width: number): string {
  let used = 0;
  const characters = Array.from(text.slice(0, width));
  const end = characters.findIndex((character) => (used += estimateTextWidth(character, 100) * (size / 100)) > width);
  return end < 0 ? text : `${characters.slice(0, Math.max(0, end - 2)).join('')}…`;
}
