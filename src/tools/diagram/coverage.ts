import type { StateMachineGraph } from './graph.ts';
import type { DiagramOverlay, EdgeAnnotation } from './svg.ts';

/** The legend of `buildCoverageOverlay`, by swatch name. */
export const coverageLegend = { taken: 'Covered by tests', uncovered: 'Not covered' };

/** Returns the key that identifies a transition in a record of test coverage. */
export function toCoverageKey({ from, to }: { readonly from: string; readonly to: string }): string {
  return `${from}>${to}`;
}

/**
 * Builds an overlay that marks each edge as covered by tests or not. An edge that bundles several transitions is
 * covered only if all of them are.
 */
export function buildCoverageOverlay({ id, edges }: StateMachineGraph, covered: ReadonlySet<string>): DiagramOverlay {
  const marks = edges.map(({ id, transitions }): [string, EdgeAnnotation] => [
    id,
    transitions.every((each) => covered.has(toCoverageKey(each)))
      ? { mark: 'taken' }
      : { mark: 'blocked', health: 'waiting' },
  ]);
  return { edges: Object.fromEntries(marks), title: `Test coverage of the ${id} state machine` };
}
