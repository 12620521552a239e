import { createHash } from 'node:crypto';
import { buildStateMachineGraph } from '../diagram/graph.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import coverageByKind from './generated/coverage.json' with { type: 'json' };
import workflowCoverageByKind from './generated/workflow-coverage.json' with { type: 'json' };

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
  return coverages.getOrInsertComputed(kind, lookUpCoverage);
}

const coverages = new WeakMap<KindDefinition, TransitionCoverage | undefined>();

function lookUpCoverage(kind: KindDefinition): TransitionCoverage | undefined {
  const entries: TransitionCoverage[] = Object.values(coverageByKind);
  const graph = buildStateMachineGraph(kind);
  const transitions = hashTransitions(graph);
  return (
    entries.find(({ hash }) => hash === graph.hash) ??
    entries.find(({ transitionsHash }) => transitionsHash === transitions)
  );
}

/**
 * Returns the transitions that the model tests and the workflow tests cover, as `from>to`. Returns undefined if the kind
 * has no recorded model test.
 */
export function findCoveredTransitions(kind: KindDefinition): ReadonlySet<string> | undefined {
  const coverage = findTransitionCoverage(kind);
  const workflows: Readonly<Record<string, readonly string[]>> = workflowCoverageByKind;
  const inWorkflows = workflows[kind.type.kind] ?? [];
  return coverage && new Set([...coverage.byClusterChange, ...coverage.byStatusRestore, ...inWorkflows]);
}
