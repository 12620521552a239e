import { expect, it } from 'vitest';
import { getCompiledMachine } from '../../src/machines/engine/machine/next-state.ts';
import { findMismatches, transitionTables } from './transition-table.ts';

it.each(transitionTables)('$kind.type.kind follows the handwritten transition table', (table) => {
  expect([...findMismatches(table, getCompiledMachine(table.kind))]).toEqual([]);
});
