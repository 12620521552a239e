import type { StateMachineGraph, GraphEdge, GraphNode } from './graph.ts';

/** A graph with places: what `renderSvg` draws. Pixels from the top left corner; made by `npm run generate`. */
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
  /** Corners of its line, from its beginning to its tip. */
  readonly points: readonly Point[];
  readonly labelBox?: BoundingBox;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Every monospace font in use is as wide as 0.602 of its size or less. */
export const monospaceCharWidthEm = 0.602;
export const fontSizesPx = { title: 14, note: 12, label: 12 } as const;

export function estimateTextWidth(text: string, size: number): number {
  return Math.ceil([...text].length * size * monospaceCharWidthEm);
}
