import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../test/support/messages.ts';
import { additionsTo, type Whose } from './additions.ts';
import { firstDifference } from './difference.ts';

const ours: Whose = { isOurs: true };
const whose: Whose = {
  fields: {
    type: { usually: 'ClusterIP' },
    addresses: ours,
    strategy: { discriminator: 'type' },
    selector: { isOurs: true, isWhole: true },
    containers: {
      isOurs: true,
      fields: { args: ours, env: { isOurs: true, fields: { value: ours, valueFrom: ours } } },
    },
    volumes: { isOurs: true, fields: { secret: ours, hostPath: ours, emptyDir: ours } },
  },
};

describe('what others add', () => {
  it.each([
    { wanted: {}, live: {} },
    { wanted: {}, live: { type: 'ClusterIP', addresses: [], anybodys: 1 } },
    { wanted: { selector: { a: 'b' } }, live: { selector: { a: 'b' } } },
    { wanted: { containers: [{ name: 'a' }] }, live: { containers: [{ name: 'a', tty: true, args: [], env: [] }] } },
    {
      wanted: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0 } } },
      live: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0, maxSurge: '25%' } } },
    },
    // Changed and not added: that is mended by an apply.
    { wanted: { selector: { a: 'b' } }, live: { selector: { a: 'c' } } },
  ])('is nothing where $wanted became $live', ({ wanted, live }) => {
    expect(additionsTo(wanted, live, whose)).toBeUndefined();
  });

  it.each([
    { wanted: {}, live: { type: 'NodePort' }, facts: ['type', 'NodePort'], patch: { type: null } },
    { wanted: {}, live: { addresses: ['x'], b: 1 }, facts: ['addresses', '["x"]'], patch: { addresses: null } },
    {
      wanted: { selector: { a: 'b' } },
      live: { selector: { a: 'b', c: 'added-value' } },
      facts: ['selector.c', 'added-value'],
      patch: { selector: { c: null } },
    },
    {
      wanted: { containers: [{ name: 'a', image: 'x' }] },
      live: { containers: [{ name: 'b' }, { name: 'a', image: 'x', tty: true }] },
      facts: ['containers[b]'],
      patch: { containers: [{ name: 'a', image: 'x', tty: true }] },
    },
    {
      wanted: { containers: [{ name: 'a', env: [{ name: 'A', value: '1' }] }] },
      live: { containers: [{ name: 'a', env: [{ name: 'A', valueFrom: { from: 'elsewhere' } }] }] },
      facts: ['containers[a].env[A].valueFrom', '{"from":"elsewhere"}'],
      patch: { containers: [{ name: 'a', env: [{ name: 'A', value: '1' }] }] },
    },
    {
      wanted: { selector: {} },
      live: { selector: { c: 'added-value' } },
      facts: ['selector.c', 'added-value'],
      patch: { selector: { c: null } },
    },
    {
      wanted: { strategy: { type: 'Recreate' } },
      live: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%' } } },
      facts: ['strategy', 'RollingUpdate'],
      patch: { strategy: { type: 'Recreate', rollingUpdate: null } },
    },
    // What is wanted in its place comes back by the same patch: there may be one source only.
    {
      wanted: { volumes: [{ name: 'a', emptyDir: {} }] },
      live: { volumes: [{ name: 'a', hostPath: { path: '/x' } }] },
      facts: ['volumes[a].hostPath', '{"path":"/x"}'],
      patch: { volumes: [{ name: 'a', emptyDir: {} }] },
    },
  ])('is taken away where $wanted became $live', ({ wanted, live, facts, patch }) => {
    expect(additionsTo(wanted, live, whose)).toEqual({
      found: [mentioning(...facts)],
      fields: [facts[0]],
      patch,
      patched: patched(live, patch),
    });
  });

  it('is gone after one patch, with all that is wanted there', () => {
    const leaf = fc.constantFrom('x', 'y', 1, true);
    const tree = (depth: number): fc.Arbitrary<object> =>
      fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), depth === 0 ? leaf : fc.oneof(leaf, tree(depth - 1)), {
        minKeys: 1,
      });
    fc.assert(
      fc.property(tree(3), tree(3), (wanted, live) => {
        const additions = additionsTo(wanted, live, { isWhole: true });
        if (additions === undefined) return;
        const mended = patched(live, additions.patch) as object;
        expect(additionsTo(wanted, mended, { isWhole: true })).toBeUndefined();
        expect(firstDifference(wanted, mended)).toBeUndefined();
      }),
    );
  });
});

/** RFC 7386. */
function patched(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const result: Record<string, unknown> =
    typeof target === 'object' && target !== null ? { ...(target as Record<string, unknown>) } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = patched(result[name], value);
  }
  return result;
}
