import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';

/**
 * The custom resource kinds, grouped by their sequence of provisioning steps. Within a group, the same input leads
 * every state machine to the same state.
 */
export const kindsByStepSequence: readonly (readonly [KindDefinition, ...KindDefinition[]])[] = [
  ...Map.groupBy(kinds, stepSequenceKey).values(),
].flatMap(([first, ...rest]) => (first === undefined ? [] : [[first, ...rest] as const]));

/**
 * Returns the names of a kind's provisioning steps as one string. The string is the kind's key in `transitionTables`,
 * which holds the expected state transitions.
 */
export function stepSequenceKey({ stepNames }: KindDefinition): string {
  return stepNames.join(' ');
}

export function formatKindNames(group: readonly KindDefinition[]): string {
  return group.map(({ declaration }) => declaration.kind).join(', ');
}
