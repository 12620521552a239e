import { expect, it } from 'vitest';
import { getCompiledMachine } from '../../src/machines/engine/machine/next-state.ts';
import { generateMachineMutants, type MachineMutant } from '../support/mutants.ts';
import { findMismatches, transitionTables } from './transition-table.ts';

it.each(transitionTables)(
  'the table of $kind.type.kind detects each removed transition and each removed or negated guard',
  (table) => {
    const survives = ({ build }: MachineMutant): boolean => {
      const machine = build();
      try {
        return findMismatches(table, machine).next().done === true;
      } catch {
        return false;
      }
    };
    expect([...findMismatches(table, getCompiledMachine(table.kind))]).toEqual([]);
    const mutants = generateMachineMutants(table.kind);
    expect(mutants).not.toHaveLength(0);
    expect(mutants.filter(survives).map(({ mutation }) => mutation)).toEqual([]);
  },
);
