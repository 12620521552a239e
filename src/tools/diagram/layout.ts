import type { KindDefinition } from '../../machines/engine/kind.ts';
import {
  canvasWidth,
  type BoundingBox,
  type DiagramLayout,
  type PositionedEdge,
  type PositionedNode,
} from './geometry.ts';
import type { GraphEdge, GraphNode, StateMachineGraph } from './graph.ts';
import { centerLabel, layoutLane, measureLabel, minLaneWidth, stateHeight } from './lane.ts';
import { buildDisplayGraph, omitStates } from './simplify.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';

const margin = 2;
const laneGap = 12;
/** The length of the edges above and below the `Paused` state. */
const lifecycleEdgeLength = 46;

/** Returns the diagram of a kind with all of its states. It is computed on first use and then cached. */
export const getDiagram = memoizeByIdentity((kind: KindDefinition) => layoutStateMachine(buildDisplayGraph(kind)));

/** Returns the diagram of one resource, which omits the `skipped` workflow states unless they are in `kept`. */
export function getResourceDiagram(
  kind: KindDefinition,
  skipped: readonly string[],
  kept: readonly string[] = [],
): DiagramLayout {
  const omitted = skipped.filter((id) => !kept.includes(id));
  return omitted.length === 0 ? getDiagram(kind) : layoutStateMachine(omitStates(getDiagram(kind), omitted));
}

/**
 * Computes the coordinates of a state diagram. Each region of the state machine is drawn as a horizontal box, called a
 * lane. The result contains only the nodes and edges in `visible`, and stacks the lanes in that order. The layout is
 * deterministic and fast enough to compute for every request.
 *
 * If `isNarrow` is true, the lanes shrink to two columns of states. The flag is ignored while the `Paused` state is
 * visible, because its edges need the full width.
 */
export function layoutStateMachine(
  graph: StateMachineGraph,
  visible: Pick<StateMachineGraph, 'nodes' | 'edges'> = graph,
  isNarrow = false,
  fullWidth = canvasWidth,
): DiagramLayout {
  const topLevel = visible.nodes.filter(({ parent }) => parent === undefined);
  const contentOf = (lane: string): [GraphNode[], GraphEdge[]] => {
    const states = visible.nodes.filter(({ parent }) => parent === lane);
    const contains = (id: string): boolean => states.some((state) => state.id === id);
    return [
      states,
      visible.edges.filter(({ transitions, to }) => contains(to) && transitions.some(({ from }) => contains(from))),
    ];
  };
  const width =
    isNarrow && topLevel.every(({ type }) => type !== 'state')
      ? Math.max(...topLevel.map(({ id }) => minLaneWidth(...contentOf(id)))) + 2 * margin
      : fullWidth;
  const nodes: PositionedNode[] = [];
  const edges: PositionedEdge[] = [];
  let y = margin;
  for (const node of topLevel) {
    if (node.type === 'state') {
      y += lifecycleEdgeLength - laneGap;
      nodes.push({ ...node, x: 80, y, width: 220, height: stateHeight });
      y += stateHeight + lifecycleEdgeLength;
      continue;
    }
    const bounds = { x: margin, y, width: width - 2 * margin };
    const lane = layoutLane(bounds, ...contentOf(node.id));
    nodes.push({ ...node, ...bounds, height: lane.height }, ...lane.nodes);
    edges.push(...lane.edges);
    y += lane.height + laneGap;
  }
  const outermost = (id: string): PositionedNode | undefined => {
    const node = nodes.find((candidate) => candidate.id === id);
    return node?.parent === undefined ? node : outermost(node.parent);
  };
  for (const edge of visible.edges) {
    const [source, target] = [outermost(edge.from), outermost(edge.to)];
    if (source !== undefined && target !== undefined && source !== target)
      edges.push(routeBetweenLanes(edge, source, target));
  }
  const { id, version, hash } = graph;
  return { id, version, hash, width, height: y - laneGap + margin, nodes, edges };
}

/**
 * Draws a vertical edge between two top-level boxes. By statechart convention, an arrow to a nested initial state ends
 * at the parent's border.
 */
function routeBetweenLanes(edge: GraphEdge, source: BoundingBox, target: BoundingBox): PositionedEdge {
  const isDownward = source.y < target.y;
  const narrower = source.width < target.width ? source : target;
  const center = narrower.x + narrower.width / 2;
  const x = center + (isDownward ? -1 : 1) * Math.min(narrower.width * 0.28, 90);
  const start = { x, y: isDownward ? source.y + source.height : source.y };
  const end = { x, y: isDownward ? target.y : target.y + target.height };
  const middle = { x, y: (start.y + end.y) / 2 + (isDownward ? -3 : 3) };
  return { ...edge, points: [start, end], ...centerLabel(measureLabel(edge.text, 160), middle) };
}
