import type { KubeObject } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { readStoredStatus } from '../machines/engine/status/stored-status.ts';
import type { OperatorView } from '../runtime/server/operator-view.ts';
import type { DiagramLayout } from './diagram/geometry.ts';
import type { DiagramOverlay, StateAnnotation } from './diagram/svg.ts';
import type { TransitionCoverage } from './diagrams.ts';
import { summarizeResource, type ResourceSummary } from './summary.ts';
import { healthLabels } from './health.ts';
import type { TransitionDiagnosis } from './diagnosis.ts';

/**
 * Builds the diagram overlay for one resource. The overlay marks the current and completed states, the past
 * transitions, and any blocked forward transitions.
 */
export function buildResourceOverlay(
  geometry: DiagramLayout,
  summary: ResourceSummary,
  transitions: readonly TransitionDiagnosis[],
  history: TransitionHistory,
): DiagramOverlay {
  const order = geometry.nodes.filter(({ parent, type }) => parent === 'live' && type === 'state').map(({ id }) => id);
  const currentIndex = order.indexOf(summary.state);
  const states: Record<string, StateAnnotation> = {};
  for (const done of currentIndex > 0 ? order.slice(0, currentIndex) : [])
    states[done] = { health: 'done', note: 'done' };
  states[summary.state] = { health: summary.health, note: healthLabels[summary.health], isCurrent: true };
  for (const state of summary.workflowStates ?? []) {
    const isIdle = geometry.nodes.some(({ id, isInitial }) => id === state && isInitial);
    states[state] = { health: isIdle ? 'done' : 'active', note: 'current', isCurrent: true };
  }
  const compound = summary.state.split('.')[0];
  if (compound !== undefined && compound !== summary.state) states[compound] = { health: summary.health, note: '' };
  const edges: Record<string, 'taken' | 'enabled' | 'blocked'> = {};
  const findEdgeId = (from: string, to: string): string | undefined =>
    geometry.edges.find((edge) => edge.transitions.some((candidate) => candidate.from === from && candidate.to === to))
      ?.id;
  for (const { from, to } of history) {
    const id = findEdgeId(from, to);
    if (id !== undefined) edges[id] = 'taken';
  }
  for (const transition of transitions) {
    const id = findEdgeId(transition.from, transition.to);
    if (id !== undefined && transition.direction === 'forward')
      edges[id] = transition.satisfied ? 'enabled' : 'blocked';
  }
  return { states, edges, title: `${summary.kind} ${summary.namespace}/${summary.name} is in state ${summary.state}` };
}

type TransitionHistory = readonly { readonly from: string; readonly to: string }[];

/** Builds an overlay that shows the number of resources in each state. `href` returns the link target of a state. */
export function buildStateCountOverlay(
  counts: Readonly<Record<string, number>>,
  href?: (state: string) => string,
): DiagramOverlay {
  const states = Object.entries(counts).map(([state, count]) => [
    state,
    {
      ...(count > 0 ? { health: state === 'Ready' ? ('done' as const) : ('active' as const) } : {}),
      note: count === 0 ? '' : String(count),
      ...(href === undefined ? {} : { href: href(state) }),
    },
  ]);
  return { states: Object.fromEntries(states) as NonNullable<DiagramOverlay['states']> };
}

/**
 * Builds an overlay that marks the edges covered by the model-based tests. An edge that bundles several transitions is
 * covered only if all of them are.
 */
export function buildCoverageOverlay(
  { edges }: DiagramLayout,
  { byClusterChange, byStatusRestore }: TransitionCoverage,
): DiagramOverlay {
  const covered = new Set([...byClusterChange, ...byStatusRestore]);
  // Mark only provisioning and deletion edges, because the model-based tests cover only those. Workflows (operations
  // that run in parallel with provisioning) are tested separately.
  const isProvisioning = (state: string): boolean => !state.includes('.') || state.startsWith('Deleting.');
  const marks = edges
    .filter(({ to }) => isProvisioning(to))
    .map(
      ({ id, transitions }) =>
        [id, transitions.every(({ from, to }) => covered.has(`${from}>${to}`)) ? 'taken' : 'blocked'] as const,
    );
  return { edges: Object.fromEntries(marks) };
}

/** Returns the number of resources in each state of the machine, including states with no resources. */
export function countResourcesByState(
  view: OperatorView,
  kind: KindDefinition,
  geometry: DiagramLayout,
  isShown: (cr: KubeObject) => boolean,
) {
  const states = geometry.nodes.filter(({ type }) => type === 'state').map(({ id }) => id);
  const counts: Record<string, number> = Object.fromEntries(states.map((state) => [state, 0]));
  for (const cr of view.all(kind).filter(isShown)) {
    const { state: provisioning, workflowStates = [] } = summarizeResource(kind, cr);
    for (const state of [provisioning, ...workflowStates]) counts[state] = (counts[state] ?? 0) + 1;
  }
  return counts;
}

/** Returns the transitions recorded in the resource's status, oldest first. */
export function getTransitionHistory(
  cr: KubeObject,
): NonNullable<ReturnType<typeof readStoredStatus>>['machine']['history'] {
  return readStoredStatus(cr)?.machine.history ?? [];
}
