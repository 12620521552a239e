import { describe, expect, it } from 'vitest';
import { getCompiledMachine, nextStateFrom } from '../../src/machines/engine/machine/next-state.ts';
import { toMachineValue } from '../../src/machines/engine/machine/state-value.ts';
import { kinds } from '../../src/machines/index.ts';
import { stepSequenceKey } from '../support/machines.ts';
import { machineInputForRow } from '../support/transition-row.ts';
import { transitionTables } from '../support/transition-tables.ts';

describe.each(kinds.map((kind) => ({ name: kind.declaration.kind, kind })))('$name', ({ kind }) => {
  const rows = transitionTables[stepSequenceKey(kind)] ?? [];

  it('has a hand-written table', () => expect(rows.length).toBeGreaterThan(0));

  it('settles in the expected state for each row of its table', () => {
    const mismatches = rows.flatMap((row) => {
      const { state, transitions } = nextStateFrom(
        getCompiledMachine(kind),
        toMachineValue(row.storedState),
        machineInputForRow(kind, row),
      );
      const isExpected =
        state === row.expectedState && transitions.length === (row.transitionCount ?? transitions.length);
      return isExpected ? [] : [{ row, state, transitionCount: transitions.length }];
    });
    expect(mismatches).toEqual([]);
  });
});

it('has no table for a machine that no kind has', () => {
  expect(
    Object.keys(transitionTables).filter((steps) => !kinds.some((kind) => stepSequenceKey(kind) === steps)),
  ).toEqual([]);
});
