import { describe, expect, it } from 'vitest';
import type { Kind } from '../../src/machines/engine/kind.ts';
import { decideFrom } from '../../src/machines/engine/machine/decide.ts';
import type { Machine } from '../../src/machines/engine/machine/machine.ts';
import { machines, namesOf, stepsOf } from '../support/machines.ts';
import { mutantsOf } from '../support/mutants.ts';
import { factsFor, type Row } from '../support/table.ts';
import { tables } from '../support/tables.ts';

function meets(kind: Kind, machine: Machine, row: Row): boolean {
  try {
    const { state, crossed } = decideFrom(machine, row.at, factsFor(kind, row));
    return state === row.rests && (row.arrows === undefined || crossed.length === row.arrows);
  } catch {
    return false;
  }
}

describe.each(machines.map((same) => ({ name: namesOf(same), kind: same[0] })))('$name', ({ kind }) => {
  const rows = tables[stepsOf(kind)] ?? [];

  it('has a table row that detects each removed transition and each removed or negated guard term', () => {
    const mutants = mutantsOf(kind);
    expect(mutants).not.toHaveLength(0);
    const survivors = mutants.filter(({ machine }) => rows.every((row) => meets(kind, machine, row)));
    expect(survivors.map(({ mistake }) => mistake)).toEqual([]);
  });
});
