/** Lets a reader step through one region of a state machine. A walk is the list of the visited state IDs. */

import { stepRepeats } from '../../machines/engine/machine/guards.ts';
import type { GraphEdge, StateMachineGraph } from './graph.ts';
import type { DiagramOverlay, EdgeAnnotation, StateAnnotation } from './svg.ts';

/** Something that can happen in a state. */
export interface Choice {
  readonly text: string;
  readonly to: string;
  /** Undefined for a return of a workflow to its initial state that the diagram does not draw. */
  readonly edge?: GraphEdge;
}

/** Returns what can happen after the last state of `walk`. Forward transitions come first. */
export function listChoices({ nodes, edges }: StateMachineGraph, walk: readonly string[]): Choice[] {
  const current = nodes.find(({ id }) => id === walk.at(-1));
  if (current === undefined) return [];
  const initialOf = (lane: string | undefined) => nodes.find(({ parent, isInitial }) => isInitial && parent === lane);
  const choices = edges
    .filter(({ transitions }) => transitions.some(({ from }) => from === current.id))
    // Offer to repeat only the previous step. The reader can go further back from there.
    .filter(({ from, text }) => text !== '' || from === current.id)
    .filter(({ label }) => label !== stepRepeats.name || (current.isInitial && walk.includes('Ready')))
    .sort((a, b) => Number(b.direction === 'forward') - Number(a.direction === 'forward'))
    .map((edge) => ({ text: edge.text || edge.label, to: initialOf(edge.to)?.id ?? edge.to, edge }));
  const initial = current.category === undefined || current.isInitial ? undefined : initialOf(current.parent);
  if (initial === undefined || choices.some(({ to }) => to === initial.id)) return choices;
  const text = current.isOutcome === true ? 'outcome recorded' : 'the spec or the cluster changes';
  return [...choices, { text, to: initial.id }];
}

/** Returns the choice that led to each later state of `walk`, or undefined if the machine cannot take that path. */
export function traceWalk(graph: StateMachineGraph, walk: readonly string[]): Choice[] | undefined {
  const taken = walk
    .slice(1)
    .flatMap((state, index) => listChoices(graph, walk.slice(0, index + 1)).find(({ to }) => to === state) ?? []);
  const hasStart = graph.nodes.some(({ id, isInitial }) => isInitial && id === walk[0]);
  return hasStart && taken.length === walk.length - 1 ? taken : undefined;
}

/** Builds an overlay that marks the path of a walk, its current state and the possible next transitions. */
export function buildWalkOverlay(graph: StateMachineGraph, walk: readonly string[]): DiagramOverlay {
  const current = walk.at(-1) ?? '';
  const states: Record<string, StateAnnotation> = Object.fromEntries(walk.map((id) => [id, { note: 'visited' }]));
  states[current] = { health: 'active', note: 'current', isCurrent: true };
  const edges: Record<string, EdgeAnnotation> = {};
  for (const { edge } of traceWalk(graph, walk) ?? []) if (edge) edges[edge.id] = { mark: 'taken' };
  for (const { edge } of listChoices(graph, walk)) if (edge) edges[edge.id] = { mark: 'possible', health: 'active' };
  return { states, edges };
}
