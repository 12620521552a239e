import { describe, expect, it } from 'vitest';
import { compiled, decideFrom } from '../../src/machines/engine/machine/decide.ts';
import { kinds } from '../../src/machines/index.ts';
import { stepsOf } from '../support/machines.ts';
import { factsFor } from '../support/table.ts';
import { tables } from '../support/tables.ts';

describe.each(kinds.map((kind) => ({ name: kind.declaration.kind, kind })))('$name', ({ kind }) => {
  const rows = tables[stepsOf(kind)] ?? [];

  it('has a hand-written table', () => expect(rows.length).toBeGreaterThan(0));

  it.each(rows.map((row) => ({ ...row, facts: JSON.stringify([row.upTo, row.but, row.lifecycle, row.gone]) })))(
    'in $at with $facts comes to rest in $rests',
    (row) => {
      const { state, crossed } = decideFrom(compiled(kind), row.at, factsFor(kind, row));
      expect(state).toBe(row.rests);
      if (row.arrows !== undefined) expect(crossed).toHaveLength(row.arrows);
    },
  );
});

it('has no table for a machine that no kind has', () => {
  expect(Object.keys(tables).filter((steps) => !kinds.some((kind) => stepsOf(kind) === steps))).toEqual([]);
});
