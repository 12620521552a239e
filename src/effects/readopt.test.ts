import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { Builtin } from '../kube/object.ts';
import { buildSecret } from '../tools/sandbox/test-fixtures.ts';
import { executeAction } from './execute.ts';

const action = { verb: 'relabel', type: Builtin.Secret, object: ownedObject(Builtin.Secret, 'p') } as const;

describe('the action relabel', () => {
  it('restores the labels of an owned object and changes nothing else', async () => {
    const ctx = createTestEffectContext();
    const { metadata, ...rest } = ownedObject(Builtin.Secret, 'p', { data: { a: 'eA==' } });
    await ctx.admin.create(Builtin.Secret, { ...rest, metadata: { ...metadata, labels: { theirs: 'x' } } });
    await executeAction(action, ctx);
    const found = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'));
    expect(found.metadata.labels).toEqual({ theirs: 'x', ...metadata.labels });
    expect(found['data']).toEqual({ a: 'eA==' });
    expect(ctx.cachedObjects).toHaveLength(1);
  });

  it('does not create a missing object', async () => {
    const ctx = createTestEffectContext();
    await executeAction(action, ctx);
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('p'))).toBeUndefined();
    expect(ctx.calls).toEqual(['get Secret']);
  });

  it('does not modify an unowned object', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Secret, buildSecret('p'));
    const before = ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'));
    await expect(executeAction(action, ctx)).rejects.toMatchObject({ name: 'TerminalError' });
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('p'))).toEqual(before);
  });

  it('rethrows unexpected errors', async () => {
    const ctx = createTestEffectContext();
    const get = () => Promise.reject(Object.assign(new Error('no'), { name: 'ApiError', reason: 'Forbidden' }));
    await expect(executeAction(action, { ...ctx, client: { ...ctx.client, get } })).rejects.toThrow('no');
  });
});
