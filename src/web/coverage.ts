import { createHash } from 'node:crypto';
import type { DiagramLayout } from '../diagram/geometry.ts';
import { buildStateMachineGraph } from '../diagram/graph.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { DiagramOverlay, EdgeAnnotation } from '../diagram/svg.ts';
import coverageByKind from './generated/coverage.json' with { type: 'json' };

/**
 * Records which transitions of one state machine the model-based tests cover. The tests write this record to
 * `generated/coverage.json`.
 */
export interface TransitionCoverage {
  /** A hash of the tested state machine's transitions. It covers only their sources, targets and guards. */
  readonly transitionsHash: string;
  /** The hash of the tested state machine's whole graph, as in `StateMachineGraph.hash`. */
  readonly hash: string;
  readonly transitions: number;
  /** The transitions that the tests triggered by changing cluster objects, each written as `from>to`. */
  readonly byClusterChange: readonly string[];
  /** The transitions that the tests could trigger only by restoring an earlier status of the resource. */
  readonly byStatusRestore: readonly string[];
}

/** The model-based tests cover only provisioning and deletion. The workflows have their own generated tests. */
const isProvisioning = (state: string): boolean => !state.includes('.') || state.startsWith('Deleting.');

/**
 * Returns a hash of the source, target and guard of every edge that the model-based tests cover. The hash depends
 * neither on the workflows nor on which Kubernetes objects the state machine manages.
 */
export function hashTransitions({ edges }: { edges: readonly Record<'from' | 'to' | 'label', string>[] }): string {
  const lines = edges.flatMap(({ from, to, label }) => (isProvisioning(to) ? `${from}>${to} ${label}` : [])).toSorted();
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 12);
}

/**
 * Returns the transition coverage of a state machine. If the kind's entry is missing or outdated, the result is another
 * entry with the same transitions. A new service with the standard transitions therefore needs no entry of its own.
 */
export function findTransitionCoverage(kind: KindDefinition): TransitionCoverage | undefined {
  if (coverages.has(kind)) return coverages.get(kind);
  const entries: TransitionCoverage[] = Object.values(coverageByKind);
  const graph = buildStateMachineGraph(kind);
  const transitions = hashTransitions(graph);
  const coverage =
    entries.find(({ hash }) => hash === graph.hash) ??
    entries.find(({ transitionsHash }) => transitionsHash === transitions);
  coverages.set(kind, coverage);
  return coverage;
}

const coverages = new WeakMap<KindDefinition, TransitionCoverage | undefined>();

/**
 * Builds an overlay that marks the edges covered by the model-based tests. An edge that bundles several transitions is
 * covered only if all of them are.
 */
export function buildCoverageOverlay(
  { edges }: DiagramLayout,
  { byClusterChange, byStatusRestore }: TransitionCoverage,
): DiagramOverlay {
  const covered = new Set([...byClusterChange, ...byStatusRestore]);
  const marks = edges
    .filter(({ to }) => isProvisioning(to))
    .map(({ id, transitions }): [string, EdgeAnnotation] => [
      id,
      transitions.every(({ from, to }) => covered.has(`${from}>${to}`))
        ? { mark: 'taken' }
        : { mark: 'blocked', health: 'waiting' },
    ]);
  return { edges: Object.fromEntries(marks) };
}
