import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';

/** The kinds, grouped by their step names. All kinds in a group reach the same state for the same input. */
export const kindsByStepSequence: readonly (readonly [KindDefinition, ...KindDefinition[]])[] = [
  ...Map.groupBy(kinds, stepSequenceKey).values(),
].flatMap(([first, ...rest]) => (first === undefined ? [] : [[first, ...rest] as const]));

/** Returns the step names of a kind as one string. This is the key of the kind's transition table. */
export function stepSequenceKey({ stepNames }: KindDefinition): string {
  return stepNames.join(' ');
}

export function formatKindNames(group: readonly KindDefinition[]): string {
  return group.map(({ declaration }) => declaration.kind).join(', ');
}
