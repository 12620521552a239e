import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findFirstDifference } from './difference.ts';

const json = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.string({ maxLength: 5 }),
    fc.integer(),
    fc.boolean(),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'spec', 'name', 'ports', 'limits', 'env'), tie('value'), { maxKeys: 4 }),
  ),
})).value;
const record = fc.dictionary(fc.constantFrom('a', 'b', 'spec', 'name', 'ports', 'env'), json, { maxKeys: 4 });

describe('findFirstDifference', () => {
  it.each([
    { desired: { a: 1 }, live: { a: 1 } },
    { desired: { a: 1 }, live: { a: 1, b: 2, c: { d: [] } } },
    { desired: { a: undefined }, live: { a: 5 } },
    // An empty desired value matches a missing live field, because the API server omits empty values.
    { desired: { a: '' }, live: {} },
    { desired: { a: {} }, live: {} },
    { desired: { tolerations: [] }, live: {} },
    { desired: { resources: { requests: {}, limits: {} } }, live: {} },
    { desired: { spec: { resources: { requests: {} } } }, live: { spec: { resources: {} } } },
    // Fields that hold quantities are compared by value.
    { desired: { limits: { cpu: '0.7' } }, live: { limits: { cpu: '700m' } } },
    { desired: { requests: { memory: '1024Mi' } }, live: { requests: { memory: '1Gi' } } },
    { desired: { emptyDir: { sizeLimit: '1024Mi' } }, live: { emptyDir: { sizeLimit: '1Gi' } } },
    { desired: { limits: { cpu: 2 } }, live: { limits: { cpu: '2' } } },
    // The API server rounds quantities up to a multiple of 1m.
    { desired: { limits: { cpu: '0.0685' } }, live: { limits: { cpu: '69m' } } },
    // Admission policies may append list items, or append a digest to an image tag. Neither counts as a difference.
    {
      desired: { tolerations: [{ key: 'a' }, { key: 'b' }] },
      live: { tolerations: [{ key: 'c' }, { key: 'b' }, { key: 'a' }] },
    },
    { desired: { capabilities: { drop: ['ALL'] } }, live: { capabilities: { drop: ['KILL', 'ALL'] } } },
    {
      desired: { containers: [{ name: 'a', image: 'r:1/x:2' }] },
      live: { containers: [{ name: 'a', image: 'r:1/x:2@sha256:0' }] },
    },
    // If a list has a merge key such as `name`, the comparison ignores extra items and item order.
    {
      desired: { containers: [{ name: 'a', image: 'x' }] },
      live: { containers: [{ name: 'side' }, { name: 'a', image: 'x', tty: true }] },
    },
    {
      desired: { ports: [{ containerPort: 1, name: 'p' }] },
      live: { ports: [{ containerPort: 2 }, { containerPort: 1, name: 'p', protocol: 'TCP' }] },
    },
    { desired: { ports: [{ port: 1 }] }, live: { ports: [{ port: 1, targetPort: 1 }] } },
    {
      desired: { ports: [{ port: 53, protocol: 'UDP' }] },
      live: { ports: [{ port: 53 }, { port: 53, protocol: 'UDP' }] },
    },
    { desired: { ownerReferences: [{ uid: 'u' }] }, live: { ownerReferences: [{ uid: 'v' }, { uid: 'u' }] } },
  ])('finds no difference between desired $desired and live $live', ({ desired, live }) => {
    expect(findFirstDifference(desired, live)).toBeUndefined();
  });

  it.each([
    { desired: { spec: { replicas: 1 } }, live: { spec: { replicas: 7 } }, path: 'spec.replicas', actual: '7' },
    { desired: { spec: { replicas: 0 } }, live: { spec: {} }, path: 'spec.replicas', actual: 'nothing' },
    { desired: { a: false }, live: {}, path: 'a', actual: 'nothing' },
    { desired: { a: '1' }, live: { a: 1 }, path: 'a', actual: '1' },
    { desired: { a: { b: 1 } }, live: { a: 'x' }, path: 'a', actual: 'x' },
    { desired: { a: { b: 1 } }, live: {}, path: 'a', actual: 'nothing' },
    { desired: { args: ['a', 'b'] }, live: { args: ['b', 'a'] }, path: 'args[0]', actual: 'b' },
    { desired: { args: ['a'] }, live: { args: ['a', 'b'] }, path: 'args', actual: '["a","b"]' },
    { desired: { args: [] }, live: { args: ['a'] }, path: 'args', actual: '["a"]' },
    { desired: { args: ['a'] }, live: {}, path: 'args', actual: 'nothing' },
    {
      desired: { containers: [{ name: 'a' }] },
      live: { containers: [{ name: 'b' }] },
      path: 'containers[a]',
      actual: 'nothing',
    },
    {
      desired: { env: [{ name: 'A', value: '1' }] },
      live: { env: [{ name: 'A', value: '2' }] },
      path: 'env[A].value',
      actual: '2',
    },
    { desired: { limits: { cpu: '1' } }, live: { limits: { cpu: '1m' } }, path: 'limits.cpu', actual: '1m' },
    { desired: { limits: { cpu: '69m' } }, live: { limits: { cpu: '70m' } }, path: 'limits.cpu', actual: '70m' },
    {
      desired: { tolerations: [{ key: 'a' }] },
      live: { tolerations: [{ key: 'a', effect: 'x' }] },
      path: 'tolerations',
      actual: '[{"key":"a","effect":"x"}]',
    },
    {
      desired: { containers: [{ name: 'a', image: 'x:2@sha256:1' }] },
      live: { containers: [{ name: 'a', image: 'x:2@sha256:0' }] },
      path: 'containers[a].image',
      actual: 'x:2@sha256:0',
    },
    // Label values are compared as strings, even if they look like quantities. `1000m` therefore differs from `1`.
    { desired: { labels: { size: '1000m' } }, live: { labels: { size: '1' } }, path: 'labels.size', actual: '1' },
  ])('finds $path between desired $desired and live $live', ({ desired, live, path, actual }) => {
    expect(findFirstDifference(desired, live)).toMatchObject({ path, actual });
  });

  it('finds no difference between equal values, even if the live value has extra fields', async () => {
    await fc.assert(
      fc.property(json, json, (desired, extra) => {
        expect(findFirstDifference(desired, desired)).toBeUndefined();
        expect(findFirstDifference({ a: desired }, { a: desired, added: extra })).toBeUndefined();
      }),
    );
  });

  it('finds any changed value', async () => {
    await fc.assert(
      fc.property(record, fc.constantFrom('a', 'b', 'spec'), (desired, key) => {
        const difference = findFirstDifference({ ...desired, [key]: 'wanted' }, { ...desired, [key]: 'other' });
        expect(difference).toEqual({ path: key, desired: 'wanted', actual: 'other' });
      }),
    );
  });

  it('shows long values from shortly before their first difference', () => {
    const [desired, live] = ['a', 'b'].map((tag) => ({ image: `registry.example/${'x'.repeat(80)}:${tag}` }));
    expect(findFirstDifference(desired, live)).toEqual({
      path: 'image',
      desired: `…${'x'.repeat(19)}:a`,
      actual: `…${'x'.repeat(19)}:b`,
    });
  });

  it('truncates long values and does not modify its arguments', () => {
    const [desired, live] = [{ a: { b: 'x'.repeat(200) } }, { a: { b: 'y'.repeat(200) } }];
    const before = structuredClone([desired, live]);
    expect(findFirstDifference(desired, live)?.actual).toHaveLength(78);
    expect([desired, live]).toEqual(before);
  });
});
