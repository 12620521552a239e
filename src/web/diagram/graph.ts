import { createHash } from 'node:crypto';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getCompiledMachine } from '../../machines/engine/machine/next-state.ts';
import type { TakenTransition, MachineEffect } from '../../machines/engine/machine/machine.ts';
import { formatGuardClause } from '../../machines/engine/machine/guards.ts';

/**
 * The states and transitions of a state machine, prepared for drawing. Transitions with the same target and guard are
 * bundled into one edge.
 */
export interface StateMachineGraph {
  /** Name of the kind. */
  readonly id: string;
  readonly version: number;
  /** The first 12 hexadecimal digits of the SHA-256 of the version, nodes and edges. */
  readonly hash: string;
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly GraphEdge[];
}

export interface GraphNode {
  /** The state path, such as `Deleting.Stopped`. For a frame around states that share a tag, this is the tag. */
  readonly id: string;
  readonly parent?: string;
  readonly is: 'state' | 'compound' | 'frame';
  readonly isInitial: boolean;
  readonly description: string;
  /** The effects that the state invokes, such as `apply api`. */
  readonly ensures: readonly string[];
}

export interface GraphEdge {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** The guard condition. Empty for an unconditional transition. */
  readonly label: string;
  /** The label as drawn. It omits the step name if that is the name of the source or target state. */
  readonly text: string;
  /** `forward` leads toward Ready, `back` leads to an earlier state, and `aside` leaves the sequence of steps. */
  readonly goes: 'forward' | 'back' | 'aside';
  /** The transitions that this edge represents. */
  readonly arrows: readonly { readonly from: string; readonly to: string }[];
}

interface StateNode {
  readonly path: readonly string[];
  readonly states: Readonly<Record<string, StateNode>>;
  readonly tags: readonly string[];
  readonly description?: string;
  readonly config: { readonly initial?: string };
  readonly invoke: readonly unknown[];
  readonly always?: readonly unknown[];
}

const liveFrameId = 'live';

/** Builds the graph from the kind's compiled XState machine, so the diagram shows exactly what runs. */
export function buildStateMachineGraph(kind: KindDefinition): StateMachineGraph {
  const root = getCompiledMachine(kind).root as unknown as StateNode;
  const states = descendants(root);
  const live = states.filter((state) => state.tags.includes(liveFrameId)).map(pathOf);
  const nodes: GraphNode[] = [
    {
      id: liveFrameId,
      is: 'frame',
      isInitial: false,
      description: 'States of a resource that is neither paused nor being deleted.',
      ensures: [],
    },
    ...states.map((state) => toGraphNode(root, state)),
  ];
  const edges = bundleTransitions(states, live);
  const { version } = kind.plan;
  const text = JSON.stringify({ version, nodes, edges });
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 12);
  return { id: kind.declaration.kind, version, hash, nodes, edges };
}

function descendants(node: StateNode): StateNode[] {
  return Object.values(node.states).flatMap((state) => [state, ...descendants(state)]);
}

function pathOf({ path }: StateNode): string {
  return path.join('.');
}

function toGraphNode(root: StateNode, state: StateNode): GraphNode {
  const parentPath = state.path.slice(0, -1);
  const parentNode = parentPath.reduce((node, name) => node.states[name] ?? node, root);
  const parent =
    parentPath.length > 0 ? parentPath.join('.') : state.tags.includes(liveFrameId) ? liveFrameId : undefined;
  return {
    id: pathOf(state),
    ...(parent === undefined ? {} : { parent }),
    is: Object.keys(state.states).length > 0 ? 'compound' : 'state',
    isInitial: parentNode.config.initial === state.path.at(-1),
    description: state.description ?? '',
    ensures: state.invoke.map((invoke) => {
      const { verb, child } = (invoke as { input: MachineEffect }).input;
      return child === undefined ? verb : `${verb} ${child}`;
    }),
  };
}

/**
 * Merges transitions with the same target and guard into one edge. The edge starts at the frame if all states in the
 * frame have the transition, and otherwise at the state nearest to the target.
 */
function bundleTransitions(states: readonly StateNode[], live: readonly string[]): GraphEdge[] {
  const order = states.map(pathOf);
  const bundles = new Map<string, { to: string; label: string; from: string[] }>();
  for (const state of states) {
    for (const transition of state.always ?? []) {
      const { to, clauses } = (transition as { actions: readonly { params: TakenTransition }[] }).actions[0]!.params;
      const label = clauses.map(formatGuardClause).join(' and ');
      const bundle = bundles.get(`${to} ${label}`) ?? { to, label, from: [] };
      bundle.from.push(pathOf(state));
      bundles.set(`${to} ${label}`, bundle);
    }
  }
  const groupOf = (state: string): string =>
    live.includes(state) ? liveFrameId : state.split('.').slice(0, -1).join('.');
  return [...bundles.values()].flatMap(({ to, label, from }) => {
    const sourcesByGroup = Map.groupBy(from, groupOf);
    return [...sourcesByGroup].flatMap(([name, members]) => {
      const coversWholeFrame = name === liveFrameId && members.length === live.length;
      // Top-level states outside the frame are not bundled.
      const groups = name === '' ? members.map((state) => [state]) : [members];
      return groups.map((group): GraphEdge => {
        const source = coversWholeFrame ? liveFrameId : findNearestState(group, to, order);
        const isInSequence = name !== '' && !coversWholeFrame && name === groupOf(to);
        const goes = !isInSequence ? 'aside' : order.indexOf(to) > order.indexOf(source) ? 'forward' : 'back';
        const text = shortenLabel(label, source, to);
        return {
          id: `${source}>${to}`,
          from: source,
          to,
          label,
          text,
          goes,
          arrows: group.map((state) => ({ from: state, to })),
        };
      });
    });
  });
}

/**
 * Removes a redundant step name from a label. For example, `done(DBSynced)` becomes `done` on an edge to or from
 * DBSynced.
 */
function shortenLabel(label: string, from: string, to: string): string {
  const [, term, step] = /^(\w+)\((\w+)\)$/.exec(label) ?? [];
  return term !== undefined && [from, to].some((state) => state.split('.').at(-1) === step) ? term : label;
}

function findNearestState(states: readonly string[], to: string, order: readonly string[]): string {
  const distance = (state: string): number => Math.abs(order.indexOf(state) - order.indexOf(to));
  return states.reduce((best, state) => (distance(state) < distance(best) ? state : best));
}
