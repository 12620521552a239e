import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';

/** Kinds whose machines rest in the same states for the same facts: their steps have the same names. */
export const kindsByStepSequence: readonly (readonly [KindDefinition, ...KindDefinition[]])[] = [
  ...Map.groupBy(kinds, stepSequenceKey).values(),
].flatMap(([first, ...rest]) => (first === undefined ? [] : [[first, ...rest] as const]));

/** By what the table of a machine is found. */
export function stepSequenceKey({ stepNames }: KindDefinition): string {
  return stepNames.join(' ');
}

export function formatKindNames(group: readonly KindDefinition[]): string {
  return group.map(({ declaration }) => declaration.kind).join(', ');
}
