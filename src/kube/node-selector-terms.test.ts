import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { matchesLabelSelector } from '../tools/sandbox/store/selector.ts';
import { negateSelectors, toTerm } from './node-selector-terms.ts';

const key = fc.constantFrom('a', 'b', 'c');
const requirement = fc.oneof(
  fc.record({ key, operator: fc.constantFrom('In', 'NotIn'), values: fc.subarray(['', '1'], { minLength: 1 }) }),
  fc.record({ key, operator: fc.constantFrom('Exists', 'DoesNotExist') }),
);
const selector = fc.record({
  matchLabels: fc.dictionary(key, fc.constantFrom('', '1'), { maxKeys: 2 }),
  matchExpressions: fc.array(requirement, { maxLength: 3 }),
});

const labelsFor = (name: string): Record<string, string>[] => [
  {},
  ...['', '1', 'other'].map((value) => ({ [name]: value })),
];
const nodes = labelsFor('a')
  .flatMap((a) => labelsFor('b').flatMap((b) => labelsFor('c').map((c) => ({ ...a, ...b, ...c }))))
  .map((labels) => ({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', labels } }));
const select = (selectors: readonly object[]) =>
  nodes.map((node) => selectors.some((each) => matchesLabelSelector(node, each)));
const selectByTerms = (terms: readonly object[] = []) =>
  select(terms.map((matchExpressions) => ({ matchExpressions })));

it('matches the selected nodes with the terms, and all other nodes with their negation', async () => {
  const property = fc.property(fc.array(selector, { maxLength: 5 }), (selectors) => {
    const selected = select(selectors);
    expect(selectByTerms(selectors.map(toTerm))).toEqual(selected);
    expect(selectByTerms(negateSelectors(selectors, Infinity))).toEqual(selected.map((isSelected) => !isSelected));
  });
  await fc.assert(property, { numRuns: 500 });
});

it.each<{ labels: string; labelsOf: (id: string) => Record<string, string>; terms: number | undefined }>([
  { labels: 'one label each', labelsOf: (id) => ({ [id]: 'x' }), terms: 1 },
  { labels: 'the same two keys', labelsOf: (id) => ({ rack: id, zone: id }), terms: 17 },
  { labels: 'unrelated keys', labelsOf: (id) => ({ [`a${id}`]: 'x', [`b${id}`]: 'x' }), terms: undefined },
])('limits the terms that negate 16 selectors with $labels', ({ labelsOf, terms }) => {
  const selectors = Array.from({ length: 16 }, (_, index) => ({ matchLabels: labelsOf(String(index)) }));
  expect(negateSelectors(selectors, 128)?.length).toBe(terms);
});
