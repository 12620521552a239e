import elk, { type ElkExtendedEdge, type ElkLabel, type ElkNode } from 'elkjs';
import {
  fontSizesPx,
  estimateTextWidth,
  type DiagramLayout,
  type PositionedEdge,
  type PositionedNode,
} from '../src/web/diagram/geometry.ts';
import type { StateMachineGraph, GraphEdge, GraphNode } from '../src/web/diagram/graph.ts';

// elkjs is a CommonJS module. Node.js imports its constructor directly, but its types declare it as `exports.default`.
const Elk = elk as unknown as typeof elk.default;

/** Computes the coordinates of a state diagram with ELK's layered algorithm. The result is deterministic. */
export async function layoutGraph(graph: StateMachineGraph): Promise<DiagramLayout> {
  const { x: _x, y: _y, width = 0, height = 0, ...root } = await runElkLayout(graph);
  const boxes = new Map<string, ElkNode>();
  indexNodes(root as ElkNode, boxes);
  const nodes = graph.nodes.map((node): PositionedNode => ({ ...node, ...boundingBox(boxes.get(node.id)) }));
  const elkEdges = new Map(
    [root as ElkNode, ...boxes.values()].flatMap(({ edges = [] }) => edges.map((edge) => [edge.id, edge])),
  );
  const edges = graph.edges.map((edge): PositionedEdge => {
    const { sections = [], labels = [] } = elkEdges.get(edge.id) ?? { sections: [], labels: [] };
    const [section] = sections;
    if (section === undefined) throw new Error(`${graph.id}: ELK did not route the transition ${edge.id}`);
    const points = [section.startPoint, ...(section.bendPoints ?? []), section.endPoint];
    const [label] = labels;
    return {
      ...edge,
      points: points.map(({ x, y }) => ({ x: roundToTenth(x), y: roundToTenth(y) })),
      ...(label === undefined ? {} : { labelBox: boundingBox(label) }),
    };
  });
  return { ...graph, width: Math.ceil(width), height: Math.ceil(height), nodes, edges };
}

/**
 * Arranges top-level states from left to right, and nested states from top to bottom. By statechart convention, an
 * arrow to a nested initial state ends at the parent's border.
 */
async function runElkLayout(graph: StateMachineGraph): Promise<ElkNode> {
  const nodes = new Map(graph.nodes.map((node) => [node.id, node]));
  for (const { id, from, to } of graph.edges) {
    // Reject an edge to an unknown state before ELK runs. ELK's own error message would contain its entire source code.
    if (!nodes.has(from) || !nodes.has(to))
      throw new Error(`${graph.id}: the transition ${id} refers to an unknown state`);
  }
  const parentOf = (node: string): string | undefined => nodes.get(node)?.parent;
  const buildEdges = (parent: string | undefined): ElkExtendedEdge[] =>
    graph.edges.flatMap((edge): ElkExtendedEdge[] => {
      const target = nodes.get(edge.to);
      const crossesContainer = parentOf(edge.from) !== parentOf(edge.to);
      if (crossesContainer && target?.isInitial !== true)
        throw new Error(`${graph.id}: ${edge.id} enters a compound state but does not target its initial state`);
      const to = crossesContainer ? (target?.parent ?? edge.to) : edge.to;
      if (parentOf(edge.from) !== parent) return [];
      return [
        {
          id: edge.id,
          sources: [edge.from],
          targets: [to],
          labels: edgeLabels(edge),
          layoutOptions: edgeLayoutOptions(edge),
        },
      ];
    });
  const buildNodes = (parent: string | undefined): ElkNode[] =>
    graph.nodes
      .filter((node) => node.parent === parent)
      .map((node): ElkNode =>
        node.type === 'state'
          ? { id: node.id, ...nodeSize(node) }
          : {
              id: node.id,
              children: buildNodes(node.id),
              edges: buildEdges(node.id),
              layoutOptions: {
                ...commonLayoutOptions,
                'elk.direction': 'DOWN',
                'elk.padding': '[top=44,left=20,bottom=20,right=20]',
              },
            },
      );
  return new Elk().layout({
    id: 'root',
    layoutOptions: {
      ...commonLayoutOptions,
      'elk.direction': 'RIGHT',
      'elk.json.edgeCoords': 'ROOT',
      'elk.json.shapeCoords': 'ROOT',
      'elk.padding': '[top=12,left=12,bottom=12,right=12]',
    },
    children: buildNodes(undefined),
    edges: buildEdges(undefined),
  });
}

const commonLayoutOptions = {
  'elk.algorithm': 'layered',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.layered.cycleBreaking.strategy': 'MODEL_ORDER',
  'elk.layered.considerModelOrder.strategy': 'PREFER_NODES',
  'elk.spacing.nodeNode': '28',
  'elk.layered.spacing.nodeNodeBetweenLayers': '26',
  'elk.spacing.edgeNode': '16',
  'elk.spacing.edgeEdge': '12',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.spacing.edgeLabel': '4',
};

function edgeLabels({ text }: GraphEdge): ElkLabel[] {
  if (text === '') return [];
  return [{ text, width: estimateTextWidth(text, fontSizesPx.label) + 8, height: fontSizesPx.label + 6 }];
}

function edgeLayoutOptions({ direction }: GraphEdge): Record<string, string> {
  const straightEdgeOptions = {
    'elk.layered.priority.straightness': '10',
    'elk.layered.priority.direction': '10',
    'elk.layered.priority.shortness': '10',
  };
  return { 'elk.edgeLabels.placement': 'CENTER', ...(direction === 'forward' ? straightEdgeOptions : {}) };
}

/**
 * Returns the size of a state's box in the diagram. The box fits the state name and a second line with an icon, a
 * status word and a count.
 */
function nodeSize(node: GraphNode): { width: number; height: number } {
  const name = node.id.split('.').at(-1) ?? node.id;
  return { width: Math.max(168, estimateTextWidth(name, fontSizesPx.title) + 32), height: 52 };
}

function indexNodes(node: ElkNode, nodesById: Map<string, ElkNode>): void {
  nodesById.set(node.id, node);
  for (const child of node.children ?? []) indexNodes(child, nodesById);
}

function boundingBox(shape: { x?: number; y?: number; width?: number; height?: number } | undefined) {
  const { x = 0, y = 0, width = 0, height = 0 } = shape ?? {};
  return { x: roundToTenth(x), y: roundToTenth(y), width: roundToTenth(width), height: roundToTenth(height) };
}

function roundToTenth(value: number): number {
  return Math.round(value * 10) / 10;
}
