import { describe, expect, it } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { nextStateFrom } from '../../src/machines/engine/machine/next-state.ts';
import { toMachineValue } from '../../src/machines/engine/machine/state-value.ts';
import type { KindMachine } from '../../src/machines/engine/machine/machine.ts';
import { kindsByStepSequence, formatKindNames, stepSequenceKey } from '../support/machines.ts';
import { generateMachineMutants } from '../support/mutants.ts';
import { machineInputForRow, type TransitionTableRow } from '../support/transition-row.ts';
import { transitionTables } from '../support/transition-tables.ts';

function satisfiesRow(kind: KindDefinition, machine: KindMachine, row: TransitionTableRow): boolean {
  try {
    const { state, transitions } = nextStateFrom(
      machine,
      toMachineValue(row.storedState),
      machineInputForRow(kind, row),
    );
    return (
      state === row.expectedState && (row.transitionCount === undefined || transitions.length === row.transitionCount)
    );
  } catch {
    return false;
  }
}

describe.each(kindsByStepSequence.map((group) => ({ name: formatKindNames(group), kind: group[0] })))(
  '$name',
  ({ kind }) => {
    const rows = transitionTables[stepSequenceKey(kind)] ?? [];

    it('has a table row that detects each removed transition and each removed or negated guard', () => {
      const mutants = generateMachineMutants(kind);
      expect(mutants).not.toHaveLength(0);
      const survivors = mutants.filter(({ build }) => {
        const machine = build();
        return rows.every((row) => satisfiesRow(kind, machine, row));
      });
      expect(survivors.map(({ mutation }) => mutation)).toEqual([]);
    });
  },
);
