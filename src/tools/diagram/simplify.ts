/** Turns the exact graph of a state machine into the graph that users see (ADR 25). */

import type { KindDefinition } from '../../machines/engine/kind.ts';
import {
  neverProvisioned,
  notBeingDeleted,
  operationFailed,
  stepRepeats,
} from '../../machines/engine/machine/guards.ts';
import { stateCategory, type Workflow } from '../../machines/engine/workflow.ts';
import { buildStateMachineGraph, type GraphEdge, type GraphNode, type StateMachineGraph } from './graph.ts';

const finalStates = ['Succeeded', 'Failed', 'Deleting.Removed'];

const outcomeDescriptions = {
  Completed: 'The run has made its change. The operator records the outcome, and the workflow is idle again.',
  RolledBack: 'The run has ended without the change. The operator records the outcome, and the workflow is idle again.',
};

/**
 * Returns the graph of a kind for display. It omits the transitions that only correct a wrong stored status, and gives
 * each branch of a workflow an end.
 */
export function buildDisplayGraph(kind: KindDefinition): StateMachineGraph {
  const graph = buildStateMachineGraph(kind);
  const exits = (kind.plan.workflows ?? []).flatMap(listExits);
  const edges = [
    ...graph.edges.filter((edge) => isDrawn(kind, edge)).map(clarifySharedEdge),
    ...exits.map(({ edge }) => edge),
  ];
  // Each outcome is placed after the last state that leads to it.
  const lastExits = [...new Map(exits.map((exit) => [exit.edge.to, exit])).values()].filter(({ edge }) =>
    graph.nodes.every(({ id }) => id !== edge.to),
  );
  const nodes = graph.nodes.flatMap((node): GraphNode[] => {
    const isLast = node.category === 'idle' && edges.every(({ from }) => from !== node.id);
    const outcomes = lastExits.flatMap(({ edge: { from, to: id }, description }): GraphNode[] =>
      from === node.id
        ? [{ ...node, id, description, category: 'idle', effects: [], isFinal: true, isOutcome: true }]
        : [],
    );
    return [isLast || finalStates.includes(node.id) ? { ...node, isFinal: true } : node, ...outcomes];
  });
  return { ...graph, nodes, edges };
}

function clarifySharedEdge(edge: GraphEdge): GraphEdge {
  if (edge.label === operationFailed.name) return { ...edge, text: 'any step fails' };
  // A deployed resource is in a state before Ready only when it is resumed, which enters Pending.
  return edge.label === stepRepeats.name ? { ...edge, id: `Pending>${edge.to}`, from: 'Pending' } : edge;
}

function isDrawn({ plan, stepNames }: KindDefinition, { from, label, direction }: GraphEdge): boolean {
  if (label === neverProvisioned.name || label === notBeingDeleted.name) return false;
  if (direction !== 'backward') return true;
  if (finalStates.includes(from)) return false;
  if (plan.workflows?.some(({ name }) => from.startsWith(`${name}.`)) === true) return false;
  // An operation repeats a step only until its next stage starts.
  const stageOf = plan.operation?.stageOf;
  if (stageOf === undefined || !stepNames.includes(from)) return true;
  const next = stepNames[stepNames.indexOf(from) + 1];
  return next !== undefined && (stageOf[from] ?? 0) === (stageOf[next] ?? 0);
}

/** Returns the edges for the returns to the initial state. A return that ends a run leads to the outcome of the run. */
function listExits(workflow: Workflow<never>): { edge: GraphEdge; description: string }[] {
  const initial = `${workflow.name}.${Object.keys(workflow.states)[0]}`;
  return Object.entries(workflow.states).flatMap(([state, { transitions = [], rollsBack, waitsUntil }]) => {
    const category = stateCategory(workflow, state);
    const awaited = waitsUntil ?? (category === 'fault' ? 'fault resolved' : undefined);
    if (awaited === undefined && (category === 'idle' || transitions.length > 0)) return [];
    const outcome = rollsBack === true ? 'RolledBack' : 'Completed';
    const from = `${workflow.name}.${state}`;
    const to = awaited === undefined ? `${workflow.name}.${outcome}` : initial;
    const text = awaited ?? 'step done';
    const direction = to === initial ? 'backward' : 'forward';
    return {
      edge: { id: `${from}>${to}`, from, to, label: text, text, direction, transitions: [{ from, to: initial }] },
      description: outcomeDescriptions[outcome],
    };
  });
}

/** Removes workflow states. `A → omitted → B` becomes `A → B`, with the guard that leaves A. */
export function omitStates(graph: StateMachineGraph, omitted: readonly string[]): StateMachineGraph {
  const bypass = (edge: GraphEdge): GraphEdge[] => {
    if (!omitted.includes(edge.to)) return [edge];
    const { from } = edge;
    return graph.edges
      .filter((next) => next.from === edge.to && next.direction === 'forward')
      .flatMap(({ to, transitions }) =>
        bypass({
          ...edge,
          id: `${from}>${to}`,
          to,
          transitions: [...edge.transitions, ...transitions.map((each) => ({ from, to: each.to }))],
        }),
      );
  };
  const edges = graph.edges.filter(({ from }) => !omitted.includes(from)).flatMap(bypass);
  return {
    ...graph,
    nodes: graph.nodes.filter(({ id }) => !omitted.includes(id)),
    edges: [...new Map(edges.map((edge) => [edge.id, edge])).values()],
  };
}
