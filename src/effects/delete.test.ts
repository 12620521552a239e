import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { Builtin } from '../kube/object.ts';
import { buildSecret } from '../tools/sandbox/test-fixtures.ts';
import { executeAction } from './execute.ts';
import { addFinalizer, removeFinalizer } from './finalizer.ts';
import { writeCheckpointToSecret } from './checkpoint.ts';
import { deleteObject } from './delete.ts';

const deleteAction = (uid: string) =>
  ({
    verb: 'delete',
    type: Builtin.Secret,
    ref: defaultNamespaceRef('a'),
    uid,
    propagation: 'Foreground',
    why: 'test',
  }) as const;

describe('deleteObject', () => {
  it('deletes the object with the given UID', async () => {
    const ctx = createTestEffectContext();
    const { metadata } = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await deleteObject({ ...deleteAction(metadata.uid ?? ''), propagation: 'Background' }, ctx);
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('a'))).toBeUndefined();
  });

  it('does not delete another object with the same name', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await expect(deleteObject(deleteAction('older'), ctx)).rejects.toMatchObject({ reason: 'Conflict' });
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('a'))).toBeDefined();
  });

  it('does not delete a modified object if the action has a resourceVersion', async () => {
    const ctx = createTestEffectContext();
    const { metadata } = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await ctx.admin.mergePatch(Builtin.Secret, defaultNamespaceRef('a'), { metadata: { labels: { x: 'y' } } });
    const stale = { ...deleteAction(metadata.uid ?? ''), resourceVersion: metadata.resourceVersion };
    await expect(deleteObject(stale, ctx)).rejects.toMatchObject({ reason: 'Conflict' });
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('a'))).toBeDefined();
  });

  it('skips an object that is already deleted', async () => {
    await expect(deleteObject(deleteAction('any'), createTestEffectContext())).resolves.toBe('skipped');
  });

  it('uses foreground deletion if requested', async () => {
    const ctx = createTestEffectContext();
    const { metadata } = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await deleteObject(deleteAction(metadata.uid ?? ''), ctx);
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('a'))?.metadata.finalizers).toEqual(['foregroundDeletion']);
  });
});

describe('executeAction', () => {
  it('patches an object only if its UID matches', async () => {
    const ctx = createTestEffectContext();
    const { metadata } = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    const patch = (uid: string | undefined) =>
      executeAction(
        {
          verb: 'patch',
          type: Builtin.Secret,
          ref: defaultNamespaceRef('a'),
          patch: { metadata: { uid, labels: { x: 'y' } } },
          why: '',
        },
        ctx,
      );
    await expect(patch('older')).rejects.toMatchObject({ name: 'ApiError' });
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('a')).metadata.labels).toBeUndefined();
    await patch(metadata.uid);
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('a')).metadata.labels).toEqual({ x: 'y' });
  });
});

describe('finalizer', () => {
  it('is added and removed without affecting other finalizers', async () => {
    const ctx = createTestEffectContext();
    const { metadata, ...rest } = buildSecret('a');
    const created = await ctx.admin.create(Builtin.Secret, { ...rest, metadata: { ...metadata, finalizers: ['x/y'] } });
    await addFinalizer(Builtin.Secret, created, 'here', ctx);
    const withFinalizer = ctx.api.get(Builtin.Secret, defaultNamespaceRef('a'));
    expect(withFinalizer.metadata.finalizers).toEqual(['x/y', 'openstack.k8s.io/cleanup']);
    ctx.calls.length = 0;
    await addFinalizer(Builtin.Secret, withFinalizer, 'here', ctx);
    expect(ctx.calls).toEqual([]);
    await removeFinalizer(Builtin.Secret, withFinalizer, ctx);
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('a')).metadata.finalizers).toEqual(['x/y']);
  });

  it('throws Conflict if the object changed, so that no other finalizer is lost', async () => {
    const ctx = createTestEffectContext();
    const stale = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await ctx.admin.mergePatch(Builtin.Secret, defaultNamespaceRef('a'), { metadata: { finalizers: ['x/y'] } });
    await expect(addFinalizer(Builtin.Secret, stale, 'here', ctx)).rejects.toMatchObject({ reason: 'Conflict' });
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('a')).metadata.finalizers).toEqual(['x/y']);
  });

  it('is not added to a terminating object', async () => {
    const ctx = createTestEffectContext();
    const created = await ctx.admin.create(Builtin.Secret, buildSecret('a'));
    await addFinalizer(
      Builtin.Secret,
      { ...created, metadata: { ...created.metadata, deletionTimestamp: 'x' } },
      'here',
      ctx,
    );
    expect(ctx.calls).toEqual([]);
  });
});

describe('writeCheckpointToSecret', () => {
  it('stores the checkpoint in an annotation and changes nothing else', async () => {
    const ctx = createTestEffectContext();
    const checkpointSecret = await ctx.admin.create(
      Builtin.Secret,
      ownedObject(Builtin.Secret, 'a', { data: { k: 'eA==' } }),
    );
    const { metadata } = checkpointSecret;
    await writeCheckpointToSecret(checkpointSecret, '{"jobs":{}}', ctx);
    const found = ctx.api.get(Builtin.Secret, defaultNamespaceRef('a'));
    expect(found.metadata.annotations).toEqual({
      ...metadata.annotations,
      'openstack.k8s.io/checkpoint': '{"jobs":{}}',
    });
    expect(found['data']).toEqual({ k: 'eA==' });
  });

  it('fails if the Secret was deleted, replaced or modified', async () => {
    const ctx = createTestEffectContext();
    const checkpointSecret = ownedObject(Builtin.Secret, 'a');
    await expect(writeCheckpointToSecret(checkpointSecret, '{}', ctx)).rejects.toMatchObject({ reason: 'NotFound' });
    const { metadata } = await ctx.admin.create(Builtin.Secret, checkpointSecret);
    const replaced = { ...checkpointSecret, metadata: { ...metadata, uid: 'older' } };
    await expect(writeCheckpointToSecret(replaced, '{}', ctx)).rejects.toMatchObject({ name: 'ApiError' });
    // A delayed write must not overwrite a newer checkpoint.
    const older = { ...checkpointSecret, metadata: { ...metadata, resourceVersion: '1' } };
    await expect(writeCheckpointToSecret(older, '{}', ctx)).rejects.toMatchObject({ reason: 'Conflict' });
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('a')).metadata.annotations).not.toHaveProperty([
      'openstack.k8s.io/checkpoint',
    ]);
  });
});
