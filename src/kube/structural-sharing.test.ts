import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { shareStructure } from './structural-sharing.ts';

/** Generates random JSON from a small set of keys and values, so that two samples often have equal subtrees. */
const { text } = fc.letrec<{ text: string }>((tie) => ({
  text: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom('null', '0', '"a"', '{}', '[]'),
    fc.array(tie('text'), { maxLength: 2 }).map((items) => `[${items.join()}]`),
    fc
      .array(fc.tuple(fc.constantFrom('a', 'b', '0', 'length', '__proto__'), tie('text')), { maxLength: 3 })
      .map((fields) => `{${fields.map(([key, value]) => `"${key}":${value}`).join()}}`),
  ),
}));

it('returns identical JSON for any inputs and does not modify them', async () => {
  await fc.assert(
    fc.property(fc.tuple(text, text, text), (texts) => {
      const [value, first, second] = texts.map((each): unknown => JSON.parse(each));
      const before = JSON.stringify([value, value, first, second]);
      expect(JSON.stringify([shareStructure(value, first, second), value, first, second])).toBe(before);
    }),
    { numRuns: 5000, examples: [[['{"a":0,"b":0}', '{"b":0,"a":0}', '0']]] },
  );
});

it('reuses each subtree from the first candidate that has it', () => {
  const before = { spec: { replicas: 1 }, status: { ready: [false] } };
  const sibling = { spec: { replicas: 1 }, status: { ready: [true] } };
  const result = shareStructure({ name: 'm', ...structuredClone(sibling) }, before, sibling);
  expect(result.spec).toBe(before.spec);
  expect(result.status).toBe(sibling.status);
});

it('stops at the given depth', () => {
  const value = { a: { b: {} } };
  expect(shareStructure(value, structuredClone(value), undefined, 1).a).toBe(value.a);
});
