import { createHash } from 'node:crypto';
import { goalState, type KindDefinition } from '../../machines/engine/kind.ts';
import { getCompiledMachine, getGuards } from '../../machines/engine/machine/next-state.ts';
import {
  actorsOf,
  childStates,
  descendantStates,
  statePath,
  transitionsOf,
  type StateMeta,
} from '../../machines/engine/machine/machine.ts';
import { stateCategory } from '../../machines/engine/workflow.ts';
import type { WorkflowStateCategory } from '../../machines/engine/status/workflow-status.ts';

/**
 * The states and transitions of a state machine, prepared for drawing. A transition that many states share, such as
 * deletion, is one edge.
 */
export interface StateMachineGraph {
  /** The resource kind that the state machine belongs to, such as `Keystone`. */
  readonly id: string;
  readonly version: number;
  /** The first 12 hexadecimal digits of the SHA-256 of the version, nodes and edges. */
  readonly hash: string;
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly GraphEdge[];
}

export interface GraphNode {
  /**
   * The state's path, such as `Deleting.Stopped`. A frame node is a box around the states that share an XState tag, and
   * its ID is that tag.
   */
  readonly id: string;
  readonly parent?: string;
  readonly type: 'state' | 'compound' | 'frame';
  readonly isInitial: boolean;
  /** Set by `buildDisplayGraph` if a run ends here. */
  readonly isFinal?: true;
  /** Set by `buildDisplayGraph` on a node that is the outcome of a workflow run, and not a state of the machine. */
  readonly isOutcome?: true;
  /** Whether a workflow state is idle, part of a requested change or a fault. Omitted for nodes outside workflows. */
  readonly category?: WorkflowStateCategory;
  readonly description: string;
  /** The lock, the actors and the holds of the state, such as `syncDatabase` or `hold workloads`. */
  readonly effects: readonly string[];
}

export interface GraphEdge {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** The name of the guard. Empty for an unconditional transition. */
  readonly label: string;
  /** The text that is drawn on the edge. Empty if the edge repeats a provisioning step or resets a workflow. */
  readonly text: string;
  /**
   * The edge's direction in the ordered sequence of states. `forward` leads to a later state and `backward` to an
   * earlier one. `other` enters or leaves the sequence, for example on deletion.
   */
  readonly direction: 'forward' | 'backward' | 'other';
  /** The transitions that this edge represents. */
  readonly transitions: readonly { readonly from: string; readonly to: string }[];
}

type StateNode = ReturnType<typeof descendantStates>[number];

/** The ID of the box that the diagram draws around the provisioning states, which exclude pausing and deletion. */
export const liveFrameId = 'live';
/**
 * The label of the edge that resets a workflow (an operation that runs alongside provisioning). Every workflow state
 * can return to the initial state. One edge represents all of these transitions.
 */
const workflowReturnLabel = 'current state no longer applies';

/** Builds the graph from the kind's compiled XState machine, so the diagram shows exactly what runs. */
export function buildStateMachineGraph(kind: KindDefinition): StateMachineGraph {
  // Skip the parallel region that contains the provisioning states, because the diagram draws no box for it. That
  // region has an empty path. The other parallel regions (workflows) are drawn as compound states.
  const states = descendantStates(getCompiledMachine(kind).root).filter((state) => pathOf(state) !== '');
  const live = states.filter((state) => state.tags.includes(liveFrameId)).map(pathOf);
  const nodes: GraphNode[] = [
    {
      id: liveFrameId,
      type: 'frame',
      isInitial: false,
      description: 'Creates and updates the objects of a resource that is neither paused nor being deleted.',
      effects: [],
    },
    ...states.map((state) => toGraphNode(kind, state)),
  ];
  const edges = bundleTransitions(kind, states, live);
  const { version } = kind.plan;
  const text = JSON.stringify({ version, nodes, edges });
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 12);
  return { id: kind.declaration.kind, version, hash, nodes, edges };
}

function pathOf({ path }: StateNode): string {
  return statePath(path);
}

function toGraphNode({ plan }: KindDefinition, state: StateNode): GraphNode {
  const parent = state.tags.includes(liveFrameId) ? liveFrameId : statePath(state.path.slice(0, -1));
  const workflow = plan.workflows?.find(({ name }) => name === parent);
  const { lock, holds = [] }: StateMeta = state.meta ?? {};
  return {
    id: pathOf(state),
    ...(parent === '' ? {} : { parent }),
    type: childStates(state).length > 0 ? 'compound' : 'state',
    isInitial: state.parent?.config.initial === state.key,
    ...(workflow && { category: stateCategory(workflow, state.key) }),
    description: state.description ?? '',
    effects: [
      ...(lock === undefined ? [] : [`lock ${lock}`]),
      ...actorsOf(state),
      ...holds.map((name) => `hold ${name}`),
    ],
  };
}

/**
 * Converts transitions to edges. Transitions that many states share are merged into one edge: pausing, deletion, the
 * return to an incomplete step and the reset of a workflow.
 *
 * `live` lists the provisioning states, around which the diagram draws a frame. If all of them share a transition, its
 * edge starts at the frame. A workflow reset starts at its last source state. Any other merged edge starts at the
 * source state nearest to the target.
 */
function bundleTransitions(kind: KindDefinition, states: readonly StateNode[], live: readonly string[]): GraphEdge[] {
  const order = states.map(pathOf);
  const groupOf = (state: string): string =>
    live.includes(state) ? liveFrameId : state.split('.').slice(0, -1).join('.');
  // A resource that is resumed or loses its status can jump between a provisioning step and an operating state (Ready
  // or a later state). `isShortcut` detects these transitions, so that they are merged too.
  const isOperating = (state: string): boolean => live.indexOf(state) >= live.indexOf(goalState(kind));
  const isShortcut = (from: string, to: string, guard: string): boolean =>
    guard !== '' &&
    getGuards(kind).get(guard)?.step === undefined &&
    [from, to].every((state) => live.includes(state)) &&
    isOperating(from) !== isOperating(to);
  const bundles = new Map<string, { to: string; label: string; text: string; from: string[] }>();
  for (const { from, to, guard = '', workflow } of states.flatMap(transitionsOf)) {
    const isBackward = order.indexOf(to) < order.indexOf(from);
    const isReset = isBackward && workflow !== undefined;
    const isStepRepeated = isBackward && getGuards(kind).get(guard)?.step !== undefined;
    const label = isReset ? workflowReturnLabel : guard;
    const text = isReset || isStepRepeated ? '' : guard || 'all steps done';
    const isShared = isReset || isStepRepeated || groupOf(from) !== groupOf(to) || isShortcut(from, to, guard);
    const key = `${isShared ? '' : from} ${to} ${label}`;
    const bundle = bundles.get(key) ?? { to, label, text, from: [] };
    bundle.from.push(from);
    bundles.set(key, bundle);
  }
  return [...bundles.values()].flatMap(({ to, label, text, from }) => {
    const sourcesByGroup = Map.groupBy(from, groupOf);
    return [...sourcesByGroup].flatMap(([name, members]) => {
      const coversWholeFrame = name === liveFrameId && members.length === live.length;
      // Give each top-level state outside the `live` frame its own edge. States in the same frame or parent state share
      // one edge.
      const groups = name === '' ? members.map((state) => [state]) : [members];
      return groups.map((group): GraphEdge => {
        const source = coversWholeFrame
          ? liveFrameId
          : findNearestState(label === workflowReturnLabel ? group.slice(-1) : group, to, order);
        const isInSequence = name !== '' && !coversWholeFrame && name === groupOf(to) && !isShortcut(source, to, label);
        const direction = !isInSequence ? 'other' : order.indexOf(to) > order.indexOf(source) ? 'forward' : 'backward';
        return {
          id: `${source}>${to}`,
          from: source,
          to,
          label,
          text,
          direction,
          transitions: group.map((state) => ({ from: state, to })),
        };
      });
    });
  });
}

function findNearestState(states: readonly string[], to: string, order: readonly string[]): string {
  const distance = (state: string): number => Math.abs(order.indexOf(state) - order.indexOf(to));
  return states.reduce((best, state) => (distance(state) < distance(best) ? state : best));
}
