import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { Builtin } from '../kube/object.ts';
import { createGeneratedSecret } from './generate.ts';
import { rotateSecret } from './rotate.ts';
import { Annotation } from '../machines/openstack/operator.ts';

const keys = { '0': { generate: 'fernet', keep: 3 } } as const;
const at = '2026-01-02T00:00:00.000Z';

async function setUpKeys() {
  const ctx = createTestEffectContext();
  await createGeneratedSecret(
    { verb: 'generate', type: Builtin.Secret, object: ownedObject(Builtin.Secret, 'k'), keys, isRecreation: false },
    ctx,
  );
  const read = () => ctx.api.get(Builtin.Secret, defaultNamespaceRef('k'));
  const { uid = '' } = read().metadata;
  const runRotation = (overrides: { at?: string; previous?: string; nonce?: string; uid?: string } = {}) =>
    rotateSecret(
      {
        verb: 'rotate',
        type: Builtin.Secret,
        ref: defaultNamespaceRef('k'),
        uid,
        keys,
        at,
        previous: undefined,
        why: 'test',
        ...overrides,
      },
      ctx,
    );
  return { ctx, read, runRotation };
}

describe('rotateSecret', () => {
  it('promotes the staged key, stages a new key and stores the time in one patch', async () => {
    const { ctx, read, runRotation } = await setUpKeys();
    const before = read()['data'] as Record<string, string>;
    ctx.calls.length = 0;
    await runRotation();
    const after = read();
    expect(after['data']).toEqual({ '0': expect.any(String) as string, '1': before['1'], '2': before['0'] });
    expect((after['data'] as Record<string, string>)['0']).not.toBe(before['0']);
    expect(after.metadata.annotations).toMatchObject({ [Annotation.rotatedAt]: at });
    expect(ctx.calls).toEqual(['get Secret', 'mergePatch Secret']);
  });

  it('deletes the oldest key', async () => {
    const { read, runRotation } = await setUpKeys();
    await runRotation();
    await runRotation({ at: '2026-01-03T00:00:00.000Z', previous: at });
    expect(Object.keys(read()['data'] as object).sort()).toEqual(['0', '2', '3']);
  });

  it('skips a rotation that was already performed', async () => {
    const { read, runRotation } = await setUpKeys();
    await runRotation();
    const afterFirstRotation = read();
    expect(await runRotation()).toBe('skipped');
    expect(await runRotation({ at: '2026-01-03T00:00:00.000Z' })).toBe('skipped');
    expect(read()).toEqual(afterFirstRotation);
  });

  it('stores the nonce of the rotation request in an annotation', async () => {
    const { read, runRotation } = await setUpKeys();
    await runRotation({ nonce: 'fernet-keys=7' });
    expect(Object.values(read().metadata.annotations ?? {})).toContain('fernet-keys=7');
  });

  it('throws Conflict for the second of two concurrent rotations', async () => {
    const { ctx, read, runRotation } = await setUpKeys();
    const stale = read();
    await runRotation();
    const { client } = ctx;
    const staleContext = {
      ...ctx,
      client: { ...client, get: () => Promise.resolve(stale) } as never,
    };
    const action = {
      verb: 'rotate',
      type: Builtin.Secret,
      ref: defaultNamespaceRef('k'),
      uid: stale.metadata.uid ?? '',
      keys,
      at: '2026-01-02T00:00:00.001Z',
      previous: undefined,
      why: '',
    } as const;
    const before = read();
    await expect(rotateSecret(action, staleContext)).rejects.toMatchObject({ reason: 'Conflict' });
    expect(read()).toEqual(before);
  });

  it('does not modify another Secret with the same name', async () => {
    const { read, runRotation } = await setUpKeys();
    const before = read();
    await expect(runRotation({ uid: 'older' })).rejects.toMatchObject({ reason: 'Conflict' });
    expect(read()).toEqual(before);
  });
});
