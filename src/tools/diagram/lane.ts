import {
  estimateTextWidth,
  fontSizesPx,
  labelLineHeight,
  shortStateName,
  type BoundingBox,
  type LabelBox,
  type Point,
  type PositionedEdge,
  type PositionedNode,
} from './geometry.ts';
import type { GraphEdge, GraphNode } from './graph.ts';

export const stateHeight = 52;
const minStateWidth = 122;
const minGap = 100;
const headerHeight = 36;
/** The space between the lane's border and the states. Edges that span several rows run through it. */
const sidePadding = 30;

type LaneBounds = Omit<BoundingBox, 'height'>;
type LabelSize = Omit<LabelBox, 'x' | 'y'>;

/** A state and its position in the grid of a lane. A lane is the horizontal box that contains one region's states. */
interface Cell {
  readonly node: GraphNode;
  readonly row: number;
  readonly column: number;
  readonly x: number;
}

/**
 * The point at which an edge attaches to the top or bottom of a state. `towardX` is the x coordinate toward which the
 * edge runs from there.
 */
interface Port {
  readonly cell: Cell;
  readonly channel: number;
  readonly towardX: number;
  x: number;
}

/** A horizontal part of an edge. It runs in a channel, the gap between two rows. Channel `n` is above row `n`. */
interface Segment {
  readonly channel: number;
  readonly from: { readonly x: number };
  readonly to: { readonly x: number };
  label?: LabelSize | undefined;
  y: number;
}

/** The path of an edge between states that are not adjacent. Without `end`, the path ends at its label. */
interface Route {
  readonly edge: GraphEdge;
  readonly start: Port;
  readonly end?: Port;
  readonly segments: readonly Segment[];
}

/**
 * Lays out the states of one state machine region inside a box, called a lane. The states appear in declaration order,
 * in rows that wrap like text. A straight edge connects adjacent states. All other edges run through the gaps between
 * the rows, so that no edge crosses a state.
 */
export function layoutLane(
  bounds: LaneBounds,
  states: readonly GraphNode[],
  edges: readonly GraphEdge[],
): { height: number; nodes: PositionedNode[]; edges: PositionedEdge[] } {
  const { cells, width, gap } = placeInGrid(bounds, states, edges);
  const links = edges.flatMap((edge) => {
    const target = cells.find(({ node }) => node.id === edge.to);
    const source = cells.find(({ node }) => node.id === edge.from);
    if (source === undefined || target === undefined) return [];
    const isDirect = source.row === target.row && Math.abs(source.column - target.column) === 1;
    return [{ edge, source, target, isDirect }];
  });
  const routes: Route[] = [];
  const rowsOf = ({ source, target }: (typeof links)[number]): number => Math.abs(target.row - source.row);
  for (const { edge, source, target } of links
    .filter(({ isDirect }) => !isDirect)
    .sort((a, b) => rowsOf(a) - rowsOf(b))) {
    const isReturn = edge.direction === 'backward' && target.node.category !== undefined;
    routes.push(isReturn ? planReturn(edge, source) : planRoute(edge, source, target, bounds, routes));
  }
  spreadPorts(routes, width);
  for (const { edge, end, segments } of routes) {
    const last = segments.at(-1);
    if (last !== undefined)
      last.label = measureLabel(end ? edge.text : `${edge.text} → ${shortStateName(edge.to)}`, 280);
  }
  const rowCount = (cells.at(-1)?.row ?? 0) + 1;
  const rowTops: number[] = [];
  let y = bounds.y + headerHeight;
  for (let channel = 0; channel <= rowCount; channel++) {
    const segments = [...new Set(routes.flatMap((route) => route.segments))].filter(
      (segment) => segment.channel === channel,
    );
    y = stackSegments(segments, y + (channel === 0 ? 0 : 8), bounds) + (segments.length === 0 ? 8 : 12);
    rowTops.push(y);
    y += stateHeight;
  }
  const boxOf = ({ x, row }: Cell): BoundingBox => ({ x, y: rowTops[row] ?? 0, width, height: stateHeight });
  const pointOf = ({ cell, channel, x }: Port): Point => ({
    x,
    y: boxOf(cell).y + (channel > cell.row ? stateHeight : 0),
  });
  const direct = links.filter(({ isDirect }) => isDirect);
  return {
    height: y - stateHeight - bounds.y,
    nodes: cells.map((cell) => ({ ...cell.node, ...boxOf(cell) })),
    edges: [
      ...direct.map(({ edge, source, target }) => {
        const opposite = direct.find((other) => other.source === target && other.target === source)?.edge;
        return connectNeighbors(edge, opposite, boxOf(source), boxOf(target), gap);
      }),
      ...routes.map(({ edge, start, end, segments }): PositionedEdge => {
        const corners = segments.flatMap(({ from, to, y }) => [from, to].map(({ x }) => ({ x, y })));
        const labeled = segments.find(({ label }) => label !== undefined);
        const labelTop = { x: start.x, y: (labeled?.y ?? 0) - (labeled?.label?.height ?? 0) / 2 };
        return {
          ...edge,
          points: [pointOf(start), ...(end === undefined ? [labelTop] : [...corners, pointOf(end)])],
          ...(labeled && centerLabel(labeled.label, { x: labelCenterX(labeled, bounds), y: labeled.y })),
        };
      }),
    ],
  };
}

/** Returns the width of each state box in a lane, and the minimum horizontal gap between two boxes. */
function measureGrid(states: readonly GraphNode[], edges: readonly GraphEdge[]) {
  const nameWidths = states.map(({ id }) => estimateTextWidth(shortStateName(id), fontSizesPx.title, 'bold') + 16);
  // A label can wrap only between words, so the gap between two states must fit the longest word.
  const wordWidths = edges
    .flatMap(({ text }) => text.split(' '))
    .map((word) => estimateTextWidth(word, fontSizesPx.label) + 26);
  return { width: Math.max(minStateWidth, ...nameWidths), neededGap: Math.max(minGap, ...wordWidths) };
}

/** Returns the minimum width of a lane, which is the width for two columns of states. */
export function minLaneWidth(states: readonly GraphNode[], edges: readonly GraphEdge[]): number {
  const { width, neededGap } = measureGrid(states, edges);
  return 2 * (width + sidePadding) + neededGap;
}

/**
 * Assigns a row and a column to each state. States that follow each other through transitions form a branch. A branch
 * starts a new row unless it fits into the rest of the current row.
 */
function placeInGrid(bounds: LaneBounds, states: readonly GraphNode[], edges: readonly GraphEdge[]) {
  const { width, neededGap } = measureGrid(states, edges);
  const innerWidth = bounds.width - 2 * sidePadding;
  const columns = Math.max(2, Math.floor((innerWidth + neededGap) / (width + neededGap)));
  const pitch = Math.floor((innerWidth - width) / (columns - 1));
  const branches: GraphNode[][] = [];
  for (const [index, state] of states.entries()) {
    const followsPrevious = edges.some(({ from, to }) => from === states[index - 1]?.id && to === state.id);
    // Start a new branch at Ready, to keep it in one row with the states after it. They have edges in both directions,
    // which are easier to read in one row.
    if (followsPrevious && state.id !== 'Ready' && state.id !== 'Succeeded') branches.at(-1)?.push(state);
    else branches.push([state]);
  }
  const cells: Cell[] = [];
  let position = 0;
  for (const branch of branches) {
    if ((position % columns) + branch.length > columns) position = Math.ceil(position / columns) * columns;
    for (const node of branch) {
      const column = position % columns;
      cells.push({ node, row: Math.floor(position / columns), column, x: bounds.x + sidePadding + column * pitch });
      position += 1;
    }
  }
  return { cells, width, gap: pitch - width };
}

/** Draws a straight edge. If there is an edge in the opposite direction, the two are drawn one above the other. */
function connectNeighbors(
  edge: GraphEdge,
  opposite: GraphEdge | undefined,
  source: BoundingBox,
  target: BoundingBox,
  gap: number,
): PositionedEdge {
  const isRightward = source.x < target.x;
  const [label, otherLabel] = [edge, opposite].map((each) => measureLabel(each?.text ?? '', gap - 16));
  const shift =
    label === undefined
      ? stateHeight / 2 - 6
      : otherLabel !== undefined
        ? label.height / 2 + 1
        : Number(opposite !== undefined) * 4;
  const y = source.y + stateHeight / 2 + (isRightward ? -1 : 1) * Math.min(shift, stateHeight / 2 - 2);
  const start = { x: isRightward ? source.x + source.width : source.x, y };
  const end = { x: isRightward ? target.x : target.x + target.width, y };
  // The label is off center, to leave room for the arrowhead.
  const center = { x: (start.x + end.x) / 2 + (isRightward ? -3 : 3), y };
  return { ...edge, points: [start, end], ...centerLabel(label, center) };
}

/** Routes the return of a workflow to its initial state as a short arrow, whose label names that state. */
function planReturn(edge: GraphEdge, source: Cell): Route {
  const channel = source.row + 1;
  const start = { cell: source, channel, towardX: source.x, x: 0 };
  return { edge, start, segments: [{ channel, from: start, to: start, y: 0 }] };
}

function planRoute(edge: GraphEdge, source: Cell, target: Cell, bounds: LaneBounds, planned: readonly Route[]): Route {
  const rows = target.row - source.row;
  // Route an edge between two states of the same row below that row, because incoming edges use the space above it. In
  // the first row that space is free, so edges that point right run there.
  const isBelow = rows === 0 && (source.row > 0 || target.column < source.column);
  const first = source.row + Number(rows > 0 || isBelow);
  const last = target.row + Number(rows < 0 || isBelow);
  if (first === last) {
    const start = { cell: source, channel: first, towardX: target.x, x: 0 };
    const end = { cell: target, channel: first, towardX: source.x, x: 0 };
    return { edge, start, end, segments: [{ channel: first, from: start, to: end, y: 0 }] };
  }
  // The edges that leave a state through the margin share one line, and branch off at the rows of their targets.
  const sibling = planned.find(
    ({ start, segments }) => start.cell === source && start.channel === first && segments.length > 1,
  );
  const inset = 22 - (planned.length % 4) * 5;
  const isLeft = source.x + target.x + minStateWidth < 2 * bounds.x + bounds.width;
  const side = sibling?.segments[0]?.to ?? { x: isLeft ? bounds.x + inset : bounds.x + bounds.width - inset };
  const start = sibling?.start ?? { cell: source, channel: first, towardX: side.x, x: 0 };
  const end = { cell: target, channel: last, towardX: side.x, x: 0 };
  const segments = [
    sibling?.segments[0] ?? { channel: first, from: start, to: side, y: 0 },
    { channel: last, from: side, to: end, y: 0 },
  ];
  return { edge, start, end, segments };
}

/** Spreads out the points at which edges attach to the top or bottom of a state, ordered by where the edges lead. */
function spreadPorts(routes: readonly Route[], stateWidth: number): void {
  const ports = new Set(routes.flatMap(({ start, end }) => (end === undefined ? [start] : [start, end])));
  for (const side of Map.groupBy(ports, ({ cell, channel }) => `${cell.node.id} ${channel}`).values()) {
    const spacing = Math.min(14, Math.floor((stateWidth - 50) / side.length));
    // If all edges below a state in the first column lead to the left margin, attach them near the state's left corner.
    // They then do not cross the edges that enter the next row.
    const isLeftward = side.every(
      ({ cell, channel, towardX }) => channel > cell.row && towardX < cell.x && cell.column === 0,
    );
    const center = isLeftward ? 25 + (side.length * spacing) / 2 : stateWidth / 2;
    for (const [index, port] of side.sort((a, b) => a.towardX - b.towardX).entries()) {
      // Shift edges at the bottom of a state by 5 pixels, so that they do not overlap the edges of the state below.
      const shift = port.channel > port.cell.row ? 5 : 0;
      port.x = Math.round(port.cell.x + center + (index - (side.length - 1) / 2) * spacing) + shift;
    }
  }
}

/**
 * Sets the `y` of each horizontal edge segment in the gap between two rows. Segments get the same `y` unless they would
 * overlap. Returns the y coordinate below the lowest segment.
 */
function stackSegments(segments: readonly Segment[], top: number, bounds: LaneBounds): number {
  const extentOf = (segment: Segment): readonly [number, number] => {
    const { from, to, label } = segment;
    const [center, half] = [labelCenterX(segment, bounds), (label?.width ?? 0) / 2];
    return [Math.min(from.x, to.x, center - half) - 2, Math.max(from.x, to.x, center + half) + 2];
  };
  const overlaps = (a: Segment, b: Segment): boolean =>
    extentOf(a)[0] < extentOf(b)[1] && extentOf(b)[0] < extentOf(a)[1];
  const tracks: Segment[][] = [];
  for (const segment of segments.toSorted((a, b) => lengthOf(a) - lengthOf(b))) {
    const track = tracks.find((others) => !others.some((other) => overlaps(segment, other)));
    if (track === undefined) tracks.push([segment]);
    else track.push(segment);
  }
  let y = top;
  for (const track of tracks) {
    // Leave room for an arrow that ends at its label.
    if (track.some(({ from, to }) => from === to)) y += 8;
    const height = Math.max(4, ...track.map(({ label }) => label?.height ?? 0)) + 4;
    for (const segment of track) segment.y = y + height / 2;
    y += height;
  }
  return y;
}

function lengthOf({ from, to }: Segment): number {
  return Math.abs(from.x - to.x);
}

function labelCenterX({ from, to, label }: Segment, bounds: LaneBounds): number {
  const half = (label?.width ?? 0) / 2 + sidePadding - 4;
  return Math.min(Math.max((from.x + to.x) / 2, bounds.x + half), bounds.x + bounds.width - half);
}

/** Wraps a label between words to at most `maxWidth` pixels. Returns undefined for an empty text. */
export function measureLabel(text: string, maxWidth: number): LabelSize | undefined {
  if (text === '') return undefined;
  const widthOf = (line: string): number => estimateTextWidth(line, fontSizesPx.label) + 10;
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const joined = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && widthOf(joined) <= maxWidth) lines[lines.length - 1] = joined;
    else lines.push(word);
  }
  return { lines, width: Math.max(...lines.map(widthOf)), height: lines.length * labelLineHeight + 6 };
}

/** Returns the `labelBox` field of an edge whose label is centered on a point. */
export function centerLabel(label: LabelSize | undefined, { x, y }: Point): { labelBox?: LabelBox } {
  return label === undefined ? {} : { labelBox: { x: x - label.width / 2, y: y - label.height / 2, ...label } };
}
