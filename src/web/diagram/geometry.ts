import type { StateMachineGraph, GraphEdge, GraphNode } from './graph.ts';

/**
 * A state machine graph with coordinates, in pixels from the top left corner. `npm run generate` computes it and
 * `renderSvg` draws it.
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
  readonly labelBox?: BoundingBox;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The maximum character width in the supported monospace fonts, as a fraction of the font size. */
export const monospaceCharWidthEm = 0.602;
export const fontSizesPx = { title: 14, note: 12, label: 12 } as const;

/** Returns an upper bound on the width of monospace text. The font size and the result are in pixels. */
export function estimateTextWidth(text: string, size: number): number {
  return Math.ceil([...text].length * size * monospaceCharWidthEm);
}
