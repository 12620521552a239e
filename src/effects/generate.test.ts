import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { Builtin } from '../kube/object.ts';
import { buildSecret } from '../tools/sandbox/test-fixtures.ts';
import { createGeneratedSecret } from './generate.ts';

const keys = { password: { generate: 'password', length: 32 } } as const;
const generateAction = (again = false) =>
  ({
    verb: 'generate',
    type: Builtin.Secret,
    object: ownedObject(Builtin.Secret, 'p'),
    keys,
    isRecreation: again,
  }) as const;

describe('createGeneratedSecret', () => {
  it('creates a Secret with random data in one POST request', async () => {
    const ctx = createTestEffectContext();
    await createGeneratedSecret(generateAction(), ctx);
    const created = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'));
    expect(Buffer.from((created['data'] as { password: string }).password, 'base64').toString()).toMatch(
      /^[A-Za-z0-9]{32}$/,
    );
    expect(ctx.calls).toEqual(['create Secret']);
  });

  it('never replaces an existing Secret', async () => {
    const ctx = createTestEffectContext();
    await createGeneratedSecret(generateAction(), ctx);
    const before = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))['data'];
    await createGeneratedSecret(generateAction(), ctx);
    await createGeneratedSecret(generateAction(true), ctx);
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))['data']).toEqual(before);
  });

  it('restores the labels of an owned Secret, whose data survives later applies', async () => {
    const ctx = createTestEffectContext();
    await createGeneratedSecret(generateAction(), ctx);
    const before = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))['data'];
    await ctx.admin.mergePatch(Builtin.Secret, defaultNamespaceRef('p'), { metadata: { labels: null } });
    await createGeneratedSecret(generateAction(true), ctx);
    const after = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'));
    expect(after.metadata.labels).toEqual(ownedObject(Builtin.Secret, 'p').metadata.labels);
    expect(after['data']).toEqual(before);
    await ctx.client.apply(Builtin.Secret, ownedObject(Builtin.Secret, 'p'));
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))['data']).toEqual(before);
  });

  it.each([false, true])('does not modify an unowned Secret (generated before: %s)', async (again) => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Secret, buildSecret('p', { theirs: 'eA==' }));
    await expect(createGeneratedSecret(generateAction(again), ctx)).rejects.toMatchObject({ name: 'TerminalError' });
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))['data']).toEqual({ theirs: 'eA==' });
  });

  it('checks with the API server before regenerating a Secret that existed earlier', async () => {
    const ctx = createTestEffectContext();
    await createGeneratedSecret(generateAction(true), ctx);
    expect(ctx.calls).toEqual(['get Secret', 'create Secret']);
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('p'))).toBeDefined();
  });

  it('throws AlreadyExists while the previous Secret is terminating', async () => {
    const ctx = createTestEffectContext();
    const { metadata, ...rest } = ownedObject(Builtin.Secret, 'p');
    await ctx.admin.create(Builtin.Secret, { ...rest, metadata: { ...metadata, finalizers: ['x/y'] } });
    await ctx.admin.delete(Builtin.Secret, defaultNamespaceRef('p'));
    await expect(createGeneratedSecret(generateAction(), ctx)).rejects.toMatchObject({ reason: 'AlreadyExists' });
  });
});
