import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../test/support/messages.ts';
import { findForeignFields, type FieldPolicy } from './foreign-fields.ts';
import { findFirstDifference } from './difference.ts';

const exclusive: FieldPolicy = { isExclusive: true };
const policy: FieldPolicy = {
  fields: {
    type: { defaultValue: 'ClusterIP' },
    addresses: exclusive,
    strategy: { discriminator: 'type' },
    selector: { isExclusive: true, isAtomic: true },
    containers: {
      isExclusive: true,
      fields: { args: exclusive, env: { isExclusive: true, fields: { value: exclusive, valueFrom: exclusive } } },
    },
    volumes: { isExclusive: true, fields: { secret: exclusive, hostPath: exclusive, emptyDir: exclusive } },
  },
};

describe('findForeignFields', () => {
  it.each([
    { desired: {}, live: {} },
    { desired: {}, live: { type: 'ClusterIP', addresses: [], anybodys: 1 } },
    { desired: { selector: { a: 'b' } }, live: { selector: { a: 'b' } } },
    { desired: { containers: [{ name: 'a' }] }, live: { containers: [{ name: 'a', tty: true, args: [], env: [] }] } },
    {
      desired: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0 } } },
      live: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0, maxSurge: '25%' } } },
    },
    // A changed value of a desired field needs no removal, because server-side apply reverts it. Only fields that
    // others added count as foreign.
    { desired: { selector: { a: 'b' } }, live: { selector: { a: 'c' } } },
  ])('finds nothing if $desired became $live', ({ desired, live }) => {
    expect(findForeignFields(desired, live, policy)).toBeUndefined();
  });

  it.each([
    { desired: {}, live: { type: 'NodePort' }, expectedTerms: ['type', 'NodePort'], patch: { type: null } },
    {
      desired: {},
      live: { addresses: ['x'], b: 1 },
      expectedTerms: ['addresses', '["x"]'],
      patch: { addresses: null },
    },
    {
      desired: { selector: { a: 'b' } },
      live: { selector: { a: 'b', c: 'added-value' } },
      expectedTerms: ['selector.c', 'added-value'],
      patch: { selector: { c: null } },
    },
    {
      desired: { containers: [{ name: 'a', image: 'x' }] },
      live: { containers: [{ name: 'b' }, { name: 'a', image: 'x', tty: true }] },
      expectedTerms: ['containers[b]'],
      patch: { containers: [{ name: 'a', image: 'x', tty: true }] },
    },
    {
      desired: { containers: [{ name: 'a', env: [{ name: 'A', value: '1' }] }] },
      live: { containers: [{ name: 'a', env: [{ name: 'A', valueFrom: { from: 'elsewhere' } }] }] },
      expectedTerms: ['containers[a].env[A].valueFrom', '{"from":"elsewhere"}'],
      patch: { containers: [{ name: 'a', env: [{ name: 'A', value: '1' }] }] },
    },
    {
      desired: { selector: {} },
      live: { selector: { c: 'added-value' } },
      expectedTerms: ['selector.c', 'added-value'],
      patch: { selector: { c: null } },
    },
    {
      desired: { strategy: { type: 'Recreate' } },
      live: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%' } } },
      expectedTerms: ['strategy', 'RollingUpdate'],
      patch: { strategy: { type: 'Recreate', rollingUpdate: null } },
    },
    // The patch that removes the added `hostPath` must also restore `emptyDir`, because a volume must have exactly one
    // source.
    {
      desired: { volumes: [{ name: 'a', emptyDir: {} }] },
      live: { volumes: [{ name: 'a', hostPath: { path: '/x' } }] },
      expectedTerms: ['volumes[a].hostPath', '{"path":"/x"}'],
      patch: { volumes: [{ name: 'a', emptyDir: {} }] },
    },
  ])('removes the foreign field if $desired became $live', ({ desired, live, expectedTerms, patch }) => {
    expect(findForeignFields(desired, live, policy)).toEqual({
      descriptions: [mentioning(...expectedTerms)],
      fields: [expectedTerms[0]],
      patch,
      patched: applyMergePatch(live, patch),
    });
  });

  it('removes all foreign fields and restores all desired fields with one patch', async () => {
    const leaf = fc.constantFrom('x', 'y', 1, true);
    const tree = (depth: number): fc.Arbitrary<object> =>
      fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), depth === 0 ? leaf : fc.oneof(leaf, tree(depth - 1)), {
        minKeys: 1,
      });
    await fc.assert(
      fc.property(tree(3), tree(3), (desired, live) => {
        const foreignFields = findForeignFields(desired, live, { isAtomic: true });
        if (foreignFields === undefined) return;
        const repaired = applyMergePatch(live, foreignFields.patch) as object;
        expect(findForeignFields(desired, repaired, { isAtomic: true })).toBeUndefined();
        expect(findFirstDifference(desired, repaired)).toBeUndefined();
      }),
    );
  });
});

/** Applies a JSON merge patch (RFC 7386). */
function applyMergePatch(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const result: Record<string, unknown> =
    typeof target === 'object' && target !== null ? { ...(target as Record<string, unknown>) } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = applyMergePatch(result[name], value);
  }
  return result;
}
