import { liveFrameId, type GraphEdge, type GraphNode, type StateMachineGraph } from './graph.ts';

export interface VisibleNodes {
  /** The nodes to draw. The nodes of active workflows come first, so that they appear at the top. */
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly GraphEdge[];
  /**
   * The lanes (boxes of states) that the user can expand to see more states. `isPartial` is true if the collapsed lane
   * is partly visible, and false if it is hidden completely.
   */
  readonly expandable: readonly { readonly lane: GraphNode; readonly isPartial: boolean }[];
}

/**
 * Selects the states and edges to draw. By default, these are the provisioning states and, for each active workflow,
 * all states on the paths that lead to or from its current state.
 *
 * @param current The current state of each region.
 * @param subject The ID of a state or an edge that must be visible.
 * @param expanded The IDs of the lanes (boxes of states) to show completely.
 */
export function selectVisibleNodes(
  graph: StateMachineGraph,
  current: readonly string[],
  subject: string,
  expanded: readonly string[],
): VisibleNodes {
  const { nodes, edges } = graph;
  const edge = edges.find(({ id }) => id === subject);
  const active = nodes.filter(({ id, category }) => current.includes(id) && category !== 'idle');
  // An edge that several states share has no single source, so only its target must be visible.
  const subjectIds = edge === undefined ? [subject] : [edge.to, ...(edge.transitions.length > 1 ? [] : [edge.from])];
  const required = [...active, ...nodes.filter(({ id }) => subjectIds.includes(id))];
  const requiredLanes = new Set([liveFrameId, ...required.map(laneOf)]);
  const activeLanes = new Set(active.filter(({ category }) => category !== undefined).map(laneOf));
  const onBranch = new Set(
    required.flatMap(({ id }) => [...follow(graph, id, 'from', 'to'), ...follow(graph, id, 'to', 'from')]),
  );
  const isRelevant = (node: GraphNode): boolean =>
    requiredLanes.has(laneOf(node)) &&
    (node.category === undefined || !activeLanes.has(laneOf(node)) || onBranch.has(node.id));
  const showsLifecycle = requiredLanes.has('Deleting') || expanded.includes('Deleting');
  return {
    // Edges outside the normal sequence of states are rarely taken. Show one only if it is the subject, if the edge ends
    // an operation, or if the `Paused` and `Deleting` states are shown.
    edges: edges.filter(
      (each) => each.direction !== 'other' || each === edge || each.to === 'Failed' || showsLifecycle,
    ),
    nodes: nodes
      .filter((node) => isRelevant(node) || expanded.includes(laneOf(node)))
      .sort((a, b) => Number(activeLanes.has(laneOf(b))) - Number(activeLanes.has(laneOf(a)))),
    expandable: nodes
      .filter(({ id, type }) => type === 'compound' && nodes.some((node) => node.parent === id && !isRelevant(node)))
      .sort((a, b) => Number(a.id === 'Deleting') - Number(b.id === 'Deleting'))
      .map((lane) => ({ lane, isPartial: requiredLanes.has(lane.id) })),
  };
}

/**
 * Returns the ID of the lane (box) that a node belongs to: `live` for provisioning, `Deleting` or a workflow name.
 * `Paused` counts as part of `Deleting`, so that both are shown and hidden together.
 */
function laneOf({ id, parent }: GraphNode): string {
  return parent ?? (id === 'Paused' ? 'Deleting' : id);
}

/**
 * Returns `start` and all states that are connected to it through forward edges. Pass `'from', 'to'` for the states
 * after `start`, or `'to', 'from'` for the states before it.
 */
export function follow(
  { edges }: StateMachineGraph,
  start: string,
  near: 'from' | 'to',
  far: 'from' | 'to',
): Set<string> {
  const found = new Set([start]);
  for (const id of found)
    for (const edge of edges) if (edge.direction === 'forward' && edge[near] === id) found.add(edge[far]);
  return found;
}
