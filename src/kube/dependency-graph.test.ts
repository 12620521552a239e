import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { computedCell, DependencyGraph } from './dependency-graph.ts';
import { memoizeByIdentity } from './memoize.ts';

interface Source {
  readonly a?: number | undefined;
  readonly b?: number | undefined;
  readonly nested?: Readonly<Record<string, number>> | undefined;
}

/** Returns a function that evaluates `compute` for a source, each time in a new revision. */
function track<Result>(compute: (source: Source, graph: DependencyGraph) => Result) {
  const graph = new DependencyGraph();
  let current: Source = {};
  const input = graph.inputByField(() => current, { nested: {} });
  const cell = computedCell(() => compute(graph.read(input), graph));
  return (source: Source): Result => {
    current = source;
    graph.advance();
    return graph.read(cell);
  };
}

const optionalNumber = fc.option(fc.nat(2), { nil: undefined });
const entries = fc.array(fc.tuple(fc.constantFrom('x', 'y'), fc.nat(1)), { maxLength: 2 });
const anySource: fc.Arbitrary<Source> = fc.record(
  { a: optionalNumber, b: optionalNumber, nested: entries.map((each) => Object.fromEntries(each)) },
  { requiredKeys: [], noNullPrototype: true },
);

describe('DependencyGraph', () => {
  it.each<[string, (source: Source) => unknown]>([
    ['a conditional read', (source) => (source.a === 1 ? source.b : source.nested?.['x'])],
    ['the presence of a field', (source) => 'a' in source],
    ['a copy, in the order of its keys', ({ nested }) => ({ ...nested })],
    ['a serialization', (source) => JSON.stringify(source)],
    ['a function that is memoized by identity', memoizeByIdentity(({ a = -1 }: Source) => a)],
  ])('keeps %s current after any sequence of changes', async (_, compute) => {
    await fc.assert(
      fc.property(fc.array(anySource, { maxLength: 100, size: 'max' }), (sources) => {
        const evaluate = track(compute);
        expect(sources.map((each) => JSON.stringify(evaluate(each)))).toEqual(
          sources.map((each) => JSON.stringify(compute(each))),
        );
      }),
      { seed: 1, numRuns: 20 },
    );
  });

  it('does not recompute a value after a change to a field that it did not read', () => {
    const compute = vi.fn(({ nested }: Source) => nested?.['x']);
    const sources = [{ nested: { x: 1 } }, { a: 1, nested: { y: 2, x: 1 } }];
    expect(sources.map(track(compute))).toEqual([1, 1]);
    expect(compute).toHaveBeenCalledTimes(1);
  });

  it('does not recompute the reader of a value whose new result is equal', () => {
    const compute = vi.fn((source: Source, graph: DependencyGraph) =>
      graph.get('parity', '', () => computedCell(() => [(source.a ?? 0) % 2])),
    );
    expect([{ a: 1 }, { a: 3 }, { a: 4 }].map(track(compute))).toEqual([[1], [1], [0]]);
    expect(compute).toHaveBeenCalledTimes(2);
  });

  it('passes an error to the reader, and recovers afterward', () => {
    const evaluate = track((source, graph) => {
      try {
        return graph.get('repeat', '', () => computedCell(() => 'x'.repeat(source.a ?? 0)));
      } catch {
        return 'failed';
      }
    });
    expect([{ a: 1 }, { a: -1 }, { a: 1 }].map(evaluate)).toEqual(['x', 'failed', 'x']);
  });

  it('drops only the cells that are no longer read', () => {
    const graph = new DependencyGraph();
    const read = (key: string) => graph.get('group', key, () => computedCell(() => Symbol(key)));
    const [used, unused] = [read('used'), read('unused')];
    for (let revision = 0; revision < 100; revision++) {
      graph.advance();
      expect(read('used')).toBe(used);
    }
    expect(read('unused')).not.toBe(unused);
  });
});
