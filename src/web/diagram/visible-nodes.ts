import { liveFrameId, type GraphEdge, type GraphNode, type StateMachineGraph } from './graph.ts';

export interface VisibleNodes {
  /** The nodes to draw. The lanes of active workflows come first. */
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly GraphEdge[];
  /** The lanes that have hidden states unless the user expands them. `isPartial` is true if the lane itself is shown. */
  readonly expandable: readonly { readonly lane: GraphNode; readonly isPartial: boolean }[];
}

/**
 * Selects the part of a state machine that matters now: the provisioning lane, and the current branch of each active
 * workflow. `current` lists the state of each region. `subject` is a state or an edge that must be visible, and
 * `expanded` lists the lanes to show completely. The `skipped` states at the end of a branch are omitted.
 */
export function selectVisibleNodes(
  graph: StateMachineGraph,
  current: readonly string[],
  subject: string,
  expanded: readonly string[],
  skipped: readonly string[] = [],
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
  const isUnused = (id: string): boolean =>
    [...follow(graph, id, 'from', 'to')].every(
      (later) => skipped.includes(later) && !required.some((node) => node.id === later),
    );
  const isRelevant = (node: GraphNode): boolean =>
    requiredLanes.has(laneOf(node)) &&
    (node.category === undefined || !activeLanes.has(laneOf(node)) || (onBranch.has(node.id) && !isUnused(node.id)));
  const showsLifecycle = requiredLanes.has('Deleting') || expanded.includes('Deleting');
  return {
    // The edges outside the normal sequence are rare, so they appear together with pausing and deletion.
    edges: edges.filter((each) => each.direction !== 'other' || each === edge || showsLifecycle),
    nodes: nodes
      .filter((node) => isRelevant(node) || expanded.includes(laneOf(node)))
      .sort((a, b) => Number(activeLanes.has(laneOf(b))) - Number(activeLanes.has(laneOf(a)))),
    expandable: nodes
      .filter(({ id, type }) => type === 'compound' && nodes.some((node) => node.parent === id && !isRelevant(node)))
      .sort((a, b) => Number(a.id === 'Deleting') - Number(b.id === 'Deleting'))
      .map((lane) => ({ lane, isPartial: requiredLanes.has(lane.id) })),
  };
}

/** Returns the lane of a node: the live frame, `Deleting` or a workflow. `Paused` is drawn together with `Deleting`. */
function laneOf({ id, parent }: GraphNode): string {
  return parent ?? (id === 'Paused' ? 'Deleting' : id);
}

/** Returns `start` and the states that forward edges connect it to, following each edge from `near` to `far`. */
function follow({ edges }: StateMachineGraph, start: string, near: 'from' | 'to', far: 'from' | 'to'): Set<string> {
  const found = new Set([start]);
  for (const id of found)
    for (const edge of edges) if (edge.direction === 'forward' && edge[near] === id) found.add(edge[far]);
  return found;
}
